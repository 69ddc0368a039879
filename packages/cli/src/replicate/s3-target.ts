import { invalidArgument, Semaphore } from "@quorumfs/core";
import { childrenOf, S3Connection, textOf } from "../adapters/s3-connection.js";
import type { Context } from "../context.js";
import { unlessMissing } from "./cluster-bucket.js";
import { fingerprintOf, headersOf, metaPrefix, sourceEntry } from "./s3-headers.js";
import { partBytesOf, uploadObject } from "./s3-upload.js";
import type { Target } from "./target.js";
import { type TargetAddress, urlOf } from "./target-address.js";

// Eight parts. Files above 640 GiB have larger parts than that, and go one at a time.
const bufferedBytesMax = 64 * 1024 * 1024;
// These do not wait behind large files; --parallel limits their number.
const smallBytesMax = 1024 * 1024;
const unknown = { etag: "", version: 0, attributes: {} };

/** Uses only the basic operations that all S3 stores have. The `etag` of its files is the fingerprint of their source. */
export function s3Target(
  { environment, config, signal, printer }: Context,
  address: TargetAddress & { kind: "s3" },
): Target {
  const {
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_SESSION_TOKEN: sessionToken,
  } = environment;
  if (!accessKeyId || !secretAccessKey)
    throw invalidArgument("an S3 target needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  const s3 = new S3Connection({
    ...address,
    credentials: { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) },
    timeoutMs: config.timeoutMs,
    signal,
  });
  const memory = new Semaphore({ unitsMax: bufferedBytesMax });
  const { bucket, prefix } = address;
  return {
    identity: urlOf(address),
    async *list(after) {
      let position: Record<string, string> = prefix + after === "" ? {} : { "start-after": prefix + after };
      for (;;) {
        const { document } = await s3.call({
          method: "GET",
          query: { "list-type": "2", "encoding-type": "url", prefix, ...position },
        });
        if (document?.name !== "ListBucketResult")
          throw invalidArgument(`${urlOf(address)} does not answer like an S3 bucket`);
        const isEncoded = textOf(document, "EncodingType") === "url";
        for (const object of childrenOf(document, "Contents")) {
          const text = textOf(object, "Key");
          const key = isEncoded ? decodeURIComponent(text.replaceAll("+", " ")) : text;
          yield { ...unknown, path: key.slice(prefix.length), size: Number(textOf(object, "Size")) };
        }
        if (textOf(document, "IsTruncated") !== "true") return;
        const token = textOf(document, "NextContinuationToken");
        if (token === "") throw invalidArgument(`${urlOf(address)} does not support ListObjectsV2`);
        position = { "continuation-token": token };
      }
    },
    async stat(path) {
      const found = await unlessMissing(s3.call({ method: "HEAD", key: prefix + path }));
      return (
        found && {
          ...unknown,
          size: Number(found.header("content-length")),
          etag: found.header(metaPrefix + sourceEntry),
        }
      );
    },
    isCopyOf: (copy, source) => copy.size === source.size && copy.etag === fingerprintOf(source),
    read: (path) => s3.download(prefix + path),
    async put(task, source) {
      const { file } = source;
      const key = prefix + task.path;
      // Through a gateway of the source cluster, each copy would be copied again under a longer name.
      if (
        sourceEntry in file.attributes &&
        file.name.startsWith(`${bucket}/${prefix}`) &&
        key.length > file.path.length
      ) {
        throw invalidArgument("it is a copy itself; the target seems to be inside the source");
      }
      const { headers, dropped } = headersOf(file);
      const release =
        file.size <= smallBytesMax
          ? undefined
          : await memory.acquire(Math.min(bufferedBytesMax, partBytesOf(file.size)), signal);
      await uploadObject(s3, { key, headers, source, task }).finally(release);
      if (dropped.length > 0)
        printer.note(`quorumfs: S3 cannot store these attributes of ${file.name}: ${dropped.join(", ")}`);
    },
    async delete(path) {
      await unlessMissing(s3.call({ method: "DELETE", key: prefix + path }));
    },
    async abandon(path, { id }) {
      await unlessMissing(s3.call({ method: "DELETE", key: prefix + path, query: { uploadId: id } }));
    },
    close: async () => s3.close(),
  };
}
