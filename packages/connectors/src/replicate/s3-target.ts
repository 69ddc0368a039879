import {
  hasEnvelope,
  invalidArgument,
  QuorumError,
  type Random,
  refused,
  s3EncryptionAttribute,
  s3TagsAttribute,
  Semaphore,
} from "@quorumfs/core";
import { digestOf } from "@quorumfs/platform";
import { dateOf } from "../backup/adapters/host.js";
import { partBytesOf, sourceOfBody } from "../s3/content.js";
import { type S3Client, sourceEntry } from "../s3/s3-client.js";
import { checkTags } from "../s3/s3-tags.js";
import type { BucketPrefix } from "./cluster-bucket.js";
import type { FileLoss } from "./losses.js";
import { alteredHeaders, fingerprintOf, headersOf, type KeepsHeader, originOf } from "./s3-headers.js";
import { addLock, lockIn } from "./s3-lock.js";
import { S3Names } from "./s3-names.js";
import { S3Probe } from "./s3-probe.js";
import { uploadObject } from "./s3-upload.js";
import type { Target, TargetFile } from "./target.js";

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
  { signal, random }: { readonly signal: AbortSignal; readonly random: Random },
): Target {
  const memory = new Semaphore({ unitsMax: bufferedBytesMax });
  // Writes scratch objects to learn which names and headers the store preserves.
  const probe = new S3Probe(s3, prefix, random);
  const names = new S3Names(s3, prefix, probe);
  const keepsHeader: KeepsHeader = (name, value) => probe.keepsHeader(name, value);
  let hasObjectLock = false;
  return {
    identity: s3.url + prefix,
    async *list(after) {
      for await (const one of s3.list({ prefix, after: prefix + after }))
        if (!probe.isScratch(one)) yield { ...emptyMetadata, path: one.key.slice(prefix.length), size: one.size };
    },
    async stat(path) {
      await names.check(path);
      const head = await s3.head(prefix + path);
      if (!head) return undefined;
      const { fingerprint, isOfOtherPath } = originOf(head, path);
      // This catches name collisions that S3Names does not know about, such as `A` and `a` on a disk that ignores case.
      // HEAD has returned a copy of another path, and `find` shows that the listing has no object with this exact key.
      if (isOfOtherPath && !(await s3.find(head.key)))
        throw refused("the target treats this name as the name of a different file");
      return {
        ...emptyMetadata,
        size: head.size,
        etag: fingerprint,
        modifiedAt: dateOf(head.header("last-modified")),
        lock: lockIn(head),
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
      // Some stores ignore the header. An empty file hides nothing, so it has AES256 only where that is offered.
      const isMarked = source.needsEncryption || (file.size === 0 && s3EncryptionAttribute in file.attributes);
      const encrypts = isMarked && (await keepsHeader(encryptionHeader, "AES256"));
      if (source.needsEncryption && !encrypts)
        source.losses.accept({ part: "encryption", message: "it has AES256, which the store does not offer" });
      await names.check(task.path);
      const { headers: ofFile, dropped } = await headersOf(task.path, file, keepsHeader);
      if (dropped.includes(s3TagsAttribute))
        source.losses.acceptWithoutTags("a Deny may test its tags, which are too long for a header");
      const headers = { ...ofFile, ...(encrypts && { [encryptionHeader]: "AES256" }) };
      const write = async (): Promise<void> => {
        const release =
          file.size <= smallBytesMax
            ? undefined
            : await memory.acquire(Math.min(bufferedBytesMax, partBytesOf(file.size)), signal);
        await uploadObject(s3, { key, headers, source, task }).finally(release);
      };
      await (replacing ? write() : names.create(task.path, write));
    },
    async mend(path, source) {
      const { headers, dropped } = await headersOf(path, source, keepsHeader);
      const lacking = dropped.filter((attribute) => attribute !== s3TagsAttribute);
      if ("expires" in headers && !(await s3.head(prefix + path))?.header("expires")) lacking.push("expires");
      const losses: FileLoss[] = [];
      if (lacking.length > 0)
        losses.push({ part: "metadata", message: `its copy lacks what the store cannot take: ${lacking.join(", ")}` });
      if (!(await mendTags(s3, prefix + path, source)))
        losses.push({
          part: "tags",
          message: "its copy lacks the tags, which the store does not take, or has changed",
        });
      return losses;
    },
    async addLock(path, _copy, lock) {
      // A store that knows no locks might take the request for an upload.
      hasObjectLock ||= await s3.hasObjectLock();
      if (!hasObjectLock) throw invalidArgument("the store's bucket has no Object Lock");
      await addLock(s3, prefix + path, lock);
    },
    removeLeftovers: () => probe.removeLeftovers(),
    delete: (path) => s3.delete(prefix + path),
    abandon: (path, { id }) => s3.abortUpload({ key: prefix + path, uploadId: id }),
    close: async () => s3.close(),
  };
}

/**
 * Some stores accept the header for tags and ignore it. Tags that somebody has set in the store are never replaced.
 *
 * @returns whether the object has the source's tags now
 */
async function mendTags(s3: S3Client, key: string, { attributes }: TargetFile): Promise<boolean> {
  const tags = attributes[s3TagsAttribute];
  if (!tags) return true;
  let state = await checkTags(s3, key, tags);
  try {
    if (state === "untagged") state = await s3.putTags(key, tags).then(() => checkTags(s3, key, tags));
  } catch (thrown) {
    if (QuorumError.from(thrown).retryable) throw thrown;
  }
  return state === "kept" || state === "hidden";
}
