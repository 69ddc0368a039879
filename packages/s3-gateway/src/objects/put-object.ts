import type { Answer } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { appendObject } from "./append-object.js";
import { checksumHeaders, expirationHeader } from "./object-headers.js";
import { type ObjectToStore, requestedChecksum, storeObject } from "./store-object.js";

export async function putObject(call: Call): Promise<Answer> {
  if (!call.knownBucket) await call.bucketInfo();
  const { key, headers } = call;
  const offset = headers["x-amz-write-offset-bytes"];
  if (offset !== undefined) return appendObject(call, offset);
  const openBody: ObjectToStore["openBody"] = ({ isSha256Given }) =>
    call.openBody({ isSha256Given, isRequired: true, checksum: requestedChecksum(headers) });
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
