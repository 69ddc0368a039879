import { type Answer, noContent } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { uploadIdOf } from "./upload-records.js";

/** How long an abort waits for unresponsive DataNodes to free the chunks. */
const abortTimeoutMs = 5_000;

export async function abortMultipartUpload(call: Call): Promise<Answer> {
  const { id: bucketId } = await call.bucketInfo();
  const { uploads } = call.context;
  const uploadId = uploadIdOf(call);
  const target = { bucketId, key: call.key };
  // Called only to throw `NoSuchUpload` if the upload is not open.
  await uploads.find(target, uploadId);
  await uploads.close(target, uploadId);
  // The upload is closed either way. Chunks that are not freed now are deleted when their lease ends.
  await call.fs.uploads
    .abort(`${call.bucket}/${call.key}`, { uploadId, timeoutMs: abortTimeoutMs })
    .catch((error: unknown) => {
      call.context.log.warn("s3.upload-not-freed", { key: call.key, uploadId, error });
    });
  return noContent;
}
