import type { Answer } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { appendObject } from "./append-object.js";
import { checksumHeaders, expirationHeader } from "./object-headers.js";
import { storeObject, requestedChecksum } from "./store-object.js";

export async function putObject(call: Call): Promise<Answer> {
  if (!call.knownBucket) await call.bucketInfo();
  const { key, headers } = call;
  const offset = headers["x-amz-write-offset-bytes"];
  if (offset !== undefined) return appendObject(call, offset);
  // `isSha256Given`: the SDK computes the SHA-256 while it stores the content, so the body need not compute it too.
  const openBody = () => call.openBody({ isSha256Given: true, isRequired: true, checksum: requestedChecksum(headers) });
  const stored = await storeObject(call, { key, headers, openBody });
  return {
    status: 200,
    headers: {
      ETag: `"${stored.etag}"`,
      ...checksumHeaders(stored.checksum),
      ...stored.headers,
      ...expirationHeader(call, stored.file),
    },
  };
}
