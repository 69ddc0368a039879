/** Recognizes the faults that the generators put into requests. */
import { hasSent, type Mismatch } from "./mismatch.js";
import { sourceKeyOf } from "./operations.js";

/** Each matches a step as JSON. */
const badValues = [
  /"content-md5":"(nonsense|AAAA)/,
  /"x-amz-checksum-crc32":"AAAA/,
  /a=1&a=2|<Value>2</,
  /"COLD"/,
  // The bucket may have no Object Lock, or the version may be locked.
  /x-amz-object-lock|Retention|LegalHold/,
  /"partNumber":"(0|10001)"/,
  /"max-keys":"-1"/,
  // Any range may lie beyond the source.
  /"x-amz-copy-source-range"/,
  /<CompleteMultipartUpload><\//,
  /<PartNumber>/,
  /<PartNumber>2<.*<PartNumber>1</,
  /"partNumber":"2".*"name":"(Get|Head)Object"/,
  /"partNumber".*"range"/,
  /"response-content-type".*"signature":"none"/,
  /"signature":"none".*"authorization":"Basic/,
];

/** Whether both stores refuse the request, and it has a fault of its own for each of the two errors. */
export function hasTwoFaults(mismatch: Mismatch): boolean {
  const { fact, keys, step, minio, ours } = mismatch;
  const text = JSON.stringify({
    query: step.query,
    headers: step.headers,
    body: step.body,
    manner: step.manner,
    name: step.name,
  });
  const isSelfCopy = step.name === "CopyObject" && sourceKeyOf(step) === step.key;
  const isTooLong = [step.key, sourceKeyOf(step)].some((key) => keys[key].length > 1024);
  const mayBeLocked =
    /versionId.*"DeleteObject"/.test(text) && hasSent(mismatch, /x-amz-object-lock|Retention|LegalHold/);
  const conditions = text.match(/if-(match|none-match|(un)?modified-since)/g)?.length ?? 0;
  const faultsByStatus = {
    304: conditions,
    400: [...badValues.map((value) => value.test(text)), isSelfCopy, isTooLong, mayBeLocked].filter(Boolean).length,
    403:
      Number(/"signer":"(wrong|unknown|an hour)/.test(text)) +
      Number(step.manner?.signature === "none") +
      Number(/"v2.*x-amz-cf-id/.test(text)),
    // Whether something is missing depends on the state, which other requests compare.
    404: step.name === "UploadPartCopy" ? 2 : 1,
    405: Number(/versionId|Retention|LegalHold|Tagging/.test(text)),
    412: conditions,
    416: Number(/range|partNumber/.test(text)),
  };
  const [first, second] = [minio, ours].map(({ outcome }) => outcome.slice(0, 3));
  if (fact !== "outcome") return false;
  return first === second ? faultsByStatus[first] > 1 : faultsByStatus[first] > 0 && faultsByStatus[second] > 0;
}
