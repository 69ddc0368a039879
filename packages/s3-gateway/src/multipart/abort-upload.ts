import type { S3UploadTarget } from "@quorumfs/core";
import { type Answer, noContent } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { uploadIdOf } from "./upload-records.js";

/** How long an abort waits for unresponsive DataNodes to free the chunks. */
const abortTimeoutMs = 5_000;

export async function abortMultipartUpload(call: Call): Promise<Answer> {
  const { id: bucketId } = await call.bucketInfo();
  const uploadId = uploadIdOf(call);
  const target = { bucketId, key: call.key };
  // Called only to throw `NoSuchUpload` if the upload is not open.
  await call.context.uploads.find(target, uploadId);
  await discardUpload(call, target, uploadId);
  return noContent;
}

/** Removes an upload's records, and frees the parts that no object uses. */
export async function discardUpload(call: Call, target: S3UploadTarget, uploadId: string): Promise<void> {
  await call.context.uploads.close(target, uploadId);
  // The upload is closed either way. Chunks that are not freed now are deleted when their lease ends.
  await call.fs.uploads.abort(call.name, { uploadId, timeoutMs: abortTimeoutMs }).catch((error: unknown) => {
    call.context.log.warn("s3.upload-not-freed", { key: call.key, uploadId, error });
  });
}
