import { createHash } from "node:crypto";
import { QuorumError } from "@quorumfs/core";
import { forEachPart, partBytesMin } from "../s3/content.js";
import type { S3Client, S3Headers } from "../s3/s3-client.js";
import { unlessMissing } from "../unless-missing.js";
import { optionalHeaders } from "./s3-headers.js";
import type { SourceFile, Task } from "./target.js";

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

/** Creates the object only after the source was read to its end, which is when its SHA-256 is checked. */
export async function uploadObject(s3: S3Client, upload: ObjectUpload): Promise<void> {
  const { key, source } = upload;
  if (source.file.size > partBytesMin) return uploadInParts(s3, upload);
  await forEachPart(source.content, source.file.size, (body) =>
    withHeaders(upload, (headers) => s3.put(key, body, headers)),
  );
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
  await forEachPart(source.content, source.file.size, async (body) => {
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
