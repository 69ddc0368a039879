import { createHash } from "node:crypto";
import type { ReadResult } from "@quorumfs/client";
import { childrenOf, type S3Connection, textOf } from "../adapters/s3-connection.js";
import { unlessMissing } from "./cluster-bucket.js";
import type { Task } from "./target.js";

const partBytesMin = 8 * 1024 * 1024;
const partsMax = 10_000;

export interface S3Upload {
  readonly key: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly source: ReadResult;
  readonly task: Task;
}

/** How much of a file is in memory while it is uploaded. */
export function partBytesOf(size: number): number {
  return Math.min(size, Math.max(partBytesMin, Math.ceil(size / partsMax)));
}

/** Makes the object only after the source was read to its end, which is when its SHA-256 is checked. */
export async function uploadObject(s3: S3Connection, upload: S3Upload): Promise<void> {
  const { key, headers, source } = upload;
  if (source.file.size > partBytesMin) return uploadInParts(s3, upload);
  for await (const body of partsOf(source)) await s3.call({ method: "PUT", key, headers, body });
}

async function uploadInParts(s3: S3Connection, { key, headers, source, task }: S3Upload): Promise<void> {
  const stored = task.upload && (await unlessMissing(storedParts(s3, key, task.upload.id)));
  if (!task.upload || !stored) {
    const { document } = await s3.call({ method: "POST", key, query: { uploads: "" }, headers });
    task.upload = { id: textOf(document, "UploadId"), version: source.file.version };
  }
  const uploadId = task.upload.id;
  const parts: string[] = [];
  for await (const body of partsOf(source)) {
    const partNumber = String(parts.length + 1);
    let etag = stored?.get(partNumber);
    if (!etag?.includes(createHash("md5").update(body).digest("hex"))) {
      etag = (await s3.call({ method: "PUT", key, query: { partNumber, uploadId }, body })).header("etag");
    }
    parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${etag}</ETag></Part>`);
  }
  const body = Buffer.from(`<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`);
  await s3.call({ method: "POST", key, query: { uploadId }, headers: { "content-type": "application/xml" }, body });
  task.upload = undefined;
}

/** @returns ETags by part number */
async function storedParts(s3: S3Connection, key: string, uploadId: string): Promise<ReadonlyMap<string, string>> {
  const etags = new Map<string, string>();
  for (let marker = "0"; ;) {
    const { document } = await s3.call({ method: "GET", key, query: { uploadId, "part-number-marker": marker } });
    const before = etags.size;
    for (const part of childrenOf(document, "Part")) etags.set(textOf(part, "PartNumber"), textOf(part, "ETag"));
    if (textOf(document, "IsTruncated") !== "true" || etags.size === before) return etags;
    marker = textOf(document, "NextPartNumberMarker");
  }
}

/** Yields at least one part, all in the same buffer. The last one comes after the stream has ended. */
async function* partsOf({ file, body }: ReadResult): AsyncGenerator<Buffer> {
  const part = Buffer.allocUnsafe(partBytesOf(file.size));
  let filled = 0;
  for await (const bytes of body) {
    for (let at = 0; at < bytes.length;) {
      if (filled === part.length) {
        yield part;
        filled = 0;
      }
      const piece = bytes.subarray(at, at + part.length - filled);
      part.set(piece, filled);
      filled += piece.length;
      at += piece.length;
    }
  }
  yield part.subarray(0, filled);
}
