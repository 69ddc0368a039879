import type { S3UploadTarget } from "@quorumfs/core";
import { followsMinio, settingsOf } from "../buckets/settings-operations.js";
import { type Answer, noContent } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { uploadIdOf } from "./upload-records.js";

/** How long an abort waits for unresponsive DataNodes to free the chunks. */
const abortTimeoutMs = 5_000;

export async function abortMultipartUpload(call: Call): Promise<Answer> {
  const { id: bucketId } = await call.bucketInfo();
  const target = { bucketId, key: call.key };
  try {
    const { uploadId } = await call.context.uploads.find(target, uploadIdOf(call));
    await discardUpload(call, target, uploadId);
  } catch (thrown) {
    // MinIO lets a client clean up twice, or after the upload has expired.
    if (S3Error.from(thrown).code !== "NoSuchUpload" || !followsMinio(await settingsOf(call))) throw thrown;
  }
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
