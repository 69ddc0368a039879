import { createHash } from "node:crypto";
import { QuorumError } from "@quorumfs/core";
import type { S3Client, S3Headers } from "../s3/s3-client.js";
import { unlessMissing } from "../unless-missing.js";
import { optionalHeaders } from "./s3-headers.js";
import type { SourceFile, Task } from "./target.js";

const partBytesMin = 8 * 1024 * 1024;
const partsMax = 10_000;

export interface ObjectUpload {
  readonly key: string;
  readonly headers: S3Headers;
  readonly source: SourceFile;
  readonly task: Task;
  /**
   * Called when the store has accepted the headers, with the attributes that had to be left out to get them accepted.
   */
  readonly onAccepted: (refused: readonly string[]) => void;
}

/** How much of a file is in memory while it is uploaded. */
export function partBytesOf(size: number): number {
  return Math.min(size, Math.max(partBytesMin, Math.ceil(size / partsMax)));
}

/** Creates the object only after the source was read to its end, which is when its SHA-256 is checked. */
export async function uploadObject(s3: S3Client, upload: ObjectUpload): Promise<void> {
  const { key, source } = upload;
  if (source.file.size > partBytesMin) return uploadInParts(s3, upload);
  await forEachPart(source, (body) => withHeaders(upload, (headers) => s3.put(key, body, headers)));
}

async function uploadInParts(s3: S3Client, object: ObjectUpload): Promise<void> {
  const { key, source, task } = object;
  const storedParts = task.upload && (await unlessMissing(s3.listParts({ key, uploadId: task.upload.id })));
  if (!task.upload || !storedParts) {
    const { uploadId } = await withHeaders(object, (headers) => s3.createUpload(key, headers));
    task.upload = { id: uploadId, version: source.file.version };
  }
  const upload = { key, uploadId: task.upload.id };
  const etags: string[] = [];
  await forEachPart(source, async (body) => {
    const partNumber = etags.length + 1;
    const etag = storedParts?.get(partNumber);
    // A part from an earlier attempt is reused only if its ETag holds the MD5 of these bytes.
    const isStored = etag !== undefined && etag.includes(createHash("md5").update(body).digest("hex"));
    etags.push(isStored ? etag : await s3.uploadPart(upload, partNumber, body));
  });
  await s3.completeUpload(upload, etags);
  task.upload = undefined;
}

/** If the store refuses the request, retries it, dropping one more optional header each time. */
async function withHeaders<T>(
  { headers, onAccepted }: ObjectUpload,
  send: (headers: S3Headers) => Promise<T>,
): Promise<T> {
  const keptHeaders: Record<string, string> = { "content-type": "binary/octet-stream", ...headers };
  const optional = Object.entries(optionalHeaders).filter(([name]) => name in headers);
  const refusedAttributes: string[] = [];
  for (;;) {
    try {
      const result = await send(keptHeaders);
      onAccepted(refusedAttributes);
      return result;
    } catch (thrown) {
      const [name, attribute] = optional.shift() ?? [];
      if (name === undefined || attribute === undefined || QuorumError.from(thrown).retryable) throw thrown;
      delete keptHeaders[name];
      refusedAttributes.push(attribute);
    }
  }
}

/** At least one part, all in the same buffer. The last one comes after the content has ended. */
async function forEachPart({ file, content }: SourceFile, send: (part: Buffer) => Promise<void>): Promise<void> {
  const part = Buffer.allocUnsafe(partBytesOf(file.size));
  let filled = 0;
  await content.writeTo(async (bytes) => {
    for (let at = 0; at < bytes.length;) {
      if (filled === part.length) {
        await send(part);
        filled = 0;
      }
      const piece = bytes.subarray(at, at + part.length - filled);
      part.set(piece, filled);
      filled += piece.length;
      at += piece.length;
    }
  });
  await send(part.subarray(0, filled));
}
