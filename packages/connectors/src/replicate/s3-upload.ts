import { createHash } from "node:crypto";
import { QuorumError } from "@quorumfs/core";
import { forEachPart, partBytesMin } from "../s3/content.js";
import type { S3Client, S3Headers } from "../s3/s3-client.js";
import { S3Refusal } from "../s3/s3-refusal.js";
import { taggingHeader } from "../s3/s3-tags.js";
import { unlessMissing } from "../unless-missing.js";
import type { SourceFile, Task } from "./target.js";

export interface ObjectUpload {
  readonly key: string;
  readonly headers: S3Headers;
  readonly source: SourceFile;
  readonly task: Task;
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

/** If the store refuses the request, sends it again without `expires`, without the tags, and without both. */
async function withHeaders<T>({ headers, source }: ObjectUpload, send: (headers: S3Headers) => Promise<T>): Promise<T> {
  const attempt = async (all: S3Headers): Promise<T> => {
    const { expires, ...others } = all;
    try {
      return await send(all);
    } catch (thrown) {
      if (expires === undefined || QuorumError.from(thrown).retryable) throw thrown;
      return send(others);
    }
  };
  const all: S3Headers = { "content-type": "binary/octet-stream", ...headers };
  const { [taggingHeader]: tags, ...untagged } = all;
  try {
    return await attempt(all);
  } catch (thrown) {
    const { retryable, message } = QuorumError.from(thrown);
    if (tags === undefined || retryable) throw thrown;
    const refusal = S3Refusal.of(thrown);
    if (source.isUnderDeny || !refusal?.isUnsupported)
      source.losses.acceptWithoutTags(`a Deny may test its tags, and the store refuses it with them: ${message}`);
    // Only 501 says that the store has no tags at all. Backblaze B2 answers 400, as others do to tags that they dislike.
    else if (refusal.status !== 501)
      source.losses.accept({ part: "tags", message: `it is left out, since the store refuses its tags: ${message}` });
    return attempt(untagged);
  }
}
