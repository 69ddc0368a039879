import { hasEnvelope, invalidArgument, QuorumError, type Random, Semaphore } from "@quorumfs/core";
import { digestOf } from "@quorumfs/platform";
import { dateOf } from "../backup/adapters/host.js";
import type { Reporter } from "../reporter.js";
import { partBytesOf, sourceOfBody } from "../s3/content.js";
import type { S3Client } from "../s3/s3-client.js";
import type { BucketPrefix } from "./cluster-bucket.js";
import { alteredHeaders, fingerprintOf, headersOf, type KeepsHeader, originOf, sourceEntry } from "./s3-headers.js";
import { S3Names } from "./s3-names.js";
import { S3Probe } from "./s3-probe.js";
import { uploadObject } from "./s3-upload.js";
import type { Target } from "./target.js";

// The memory for all uploads together, enough for eight parts. Files above 625 GiB have parts larger than this limit,
// and are uploaded one at a time.
const bufferedBytesMax = 64 * 1024 * 1024;
// Files up to this size do not wait behind large files; --parallel limits their number.
const smallBytesMax = 1024 * 1024;
const encryptionHeader = "x-amz-server-side-encryption";
const emptyMetadata = { etag: "", version: 0, attributes: {} };

/** Uses only the basic operations that all S3 stores have. A file's `etag` is the fingerprint of its source. */
export function s3Target(
  s3: S3Client,
  { bucket, prefix }: BucketPrefix,
  { signal, random, reporter }: { readonly signal: AbortSignal; readonly random: Random; readonly reporter: Reporter },
): Target {
  const memory = new Semaphore({ unitsMax: bufferedBytesMax });
  // Writes scratch objects under `probe.root` to learn which names and headers the store preserves.
  const probe = new S3Probe(s3, prefix, random);
  const names = new S3Names(s3, prefix, probe);
  const keepsHeader: KeepsHeader = (name, value) => probe.keepsHeader(name, value);
  return {
    identity: s3.url + prefix,
    async *list(after) {
      for await (const { key, size } of s3.list({ prefix, after: prefix + after }))
        if (!key.startsWith(probe.root)) yield { ...emptyMetadata, path: key.slice(prefix.length), size };
    },
    async stat(path) {
      await names.check(path);
      const head = await s3.head(prefix + path);
      if (!head) return undefined;
      const { fingerprint, isOfOtherPath } = originOf(head, path);
      // This catches name collisions that S3Names does not know about, such as `A` and `a` on a disk that ignores case.
      // HEAD has returned a copy of another path, and `find` shows that the listing has no object with this exact key.
      if (isOfOtherPath && !(await s3.find(head.key)))
        throw new QuorumError({
          code: "precondition_failed",
          message: "the target treats this name as the name of a different file",
        });
      return {
        ...emptyMetadata,
        size: head.size,
        etag: fingerprint,
        modifiedAt: dateOf(head.header("last-modified")),
      };
    },
    isListed: async (path) => (await s3.find(prefix + path)) !== undefined,
    isCopyOf: (copy, source) => copy.size === source.size && copy.etag === fingerprintOf(source),
    async digest(path) {
      return digestOf(sourceOfBody(await s3.get(prefix + path)));
    },
    async alteredAttributes(path, source) {
      const head = await s3.head(prefix + path);
      return head ? alteredHeaders((await headersOf(path, source, keepsHeader)).headers, head) : [];
    },
    async put(task, source, replacing) {
      const { file } = source;
      if (hasEnvelope(file)) {
        throw invalidArgument(
          "the file is encrypted with a key of its own, and an S3 store would serve its ciphertext as content; replicate to a cluster, or use quorumfs backup",
        );
      }
      const key = prefix + task.path;
      // If the target is a gateway to the source bucket, each copy would be copied again under a longer name, forever.
      if (
        sourceEntry in file.attributes &&
        file.name.startsWith(`${bucket}/${prefix}`) &&
        key.length > file.path.length
      ) {
        throw invalidArgument("the file is itself a copy; the target seems to be inside the source");
      }
      // Some stores ignore the header.
      if (source.needsEncryption && !(await keepsHeader(encryptionHeader, "AES256"))) {
        throw invalidArgument(
          "the file has AES256, which the store does not offer; turn that on, or add --allow-plaintext",
        );
      }
      await names.check(task.path);
      const { headers: ofFile, dropped } = await headersOf(task.path, file, keepsHeader);
      const headers = { ...ofFile, ...(source.needsEncryption && { [encryptionHeader]: "AES256" }) };
      const onAccepted = (refused: readonly string[]): void => {
        const lostAttributes = [...dropped, ...refused];
        if (lostAttributes.length > 0)
          reporter.note(`the target cannot store these attributes of ${file.name}: ${lostAttributes.join(", ")}`);
      };
      const write = async (): Promise<void> => {
        const release =
          file.size <= smallBytesMax
            ? undefined
            : await memory.acquire(Math.min(bufferedBytesMax, partBytesOf(file.size)), signal);
        await uploadObject(s3, { key, headers, source, task, onAccepted }).finally(release);
      };
      await (replacing ? write() : names.create(task.path, write));
    },
    delete: (path) => s3.delete(prefix + path),
    abandon: (path, { id }) => s3.abortUpload({ key: prefix + path, uploadId: id }),
    close: async () => s3.close(),
  };
}
