/** GET and HEAD of an object. */
import { ignore, plaintextSizeOf, QuorumError } from "@quorumfs/core";
import type { FileInfo, ReadResult } from "@quorumfs/client";
import { type ContentFacts, factsOf } from "@quorumfs/platform";
import { followsMinio, settingsOf } from "../buckets/settings-operations.js";
import { customerKeyOf } from "../encryption/headers.js";
import { checkCustomerKey, keyOfObject } from "../encryption/object-key.js";
import type { Answer, AnswerHeaders } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { checkReadConditions, satisfiesIfRange } from "./conditions.js";
import { checksumHeaders, objectHeaders } from "./object-headers.js";
import { partNumberOf, type PartLocation, locatePart } from "./object-parts.js";
import { type ObjectVersion, requestedVersion, statVersion } from "./object-version.js";
import { type FoundObject, withChecksum } from "./part-checksums.js";
import { type ByteRange, rangeOfHeader } from "./range.js";
import { cancelDownload, type ObjectContent, readContent } from "./read-content.js";

/** If the object changes this many times between the stat and the read of a range, the client is told to retry. */
const attemptsMax = 5;
/** The checksum is a header, so the client hears nothing while a part is read for it. */
const summedPartBytesMax = 256 * 1024 * 1024;

const overridableHeaders = [
  "cache-control",
  "content-disposition",
  "content-encoding",
  "content-language",
  "content-type",
  "expires",
];

export async function headObject(call: Call): Promise<Answer> {
  const version = await requestedVersion(call);
  const file = await statVersion(call, version);
  checkConditions(call, file);
  const customerKey = customerKeyOf(call);
  checkCustomerKey(file, customerKey);
  // Only the checksum needs the key service.
  const key = wantsChecksum(call) ? await keyOfObject(call, file, customerKey) : undefined;
  const facts = key?.factsOf(file) ?? factsOf(file);
  const partOrRange = await requestedRangeWithChecksum(call, { version, file, facts });
  const headers = { ...objectHeaders(call, file, facts), ...overrideHeaders(call) };
  if (!partOrRange)
    return {
      status: 200,
      headers: { ...headers, ...wholeObjectHeaders(call, facts), "Content-Length": plaintextSizeOf(file) },
    };
  return { status: 206, headers: { ...headers, ...rangeHeaders(call, file, partOrRange) } };
}

export async function getObject(call: Call): Promise<Answer> {
  const version = await requestedVersion(call);
  // Validate before the download starts, since nothing would close it afterwards.
  overrideHeaders(call);
  const range = rangeOfHeader(call.header("range"));
  const isPart = call.parameter("partNumber") !== undefined;
  if (!range && !isPart) return readWholeObject(call, version);
  const isOffsetKnown = range?.kind === "from" && !isPart && call.header("if-range") === undefined;
  return isOffsetKnown ? readRangeFromOffset(call, version, range) : readRangeAfterStat(call, version);
}

async function readWholeObject(call: Call, version: ObjectVersion): Promise<Answer> {
  const { download, facts } = await read(call, version, {});
  const { file, length } = download;
  const headers = { ...objectHeaders(call, file, facts), ...overrideHeaders(call), ...wholeObjectHeaders(call, facts) };
  // The length comes last, because Node.js garbles a Content-Disposition that follows it and is not ASCII.
  return { status: 200, headers: { ...headers, "Content-Length": length }, body: download.content ?? download };
}

/** Takes one round trip, since the range does not depend on the object's size. */
async function readRangeFromOffset(
  call: Call,
  version: ObjectVersion,
  range: Extract<ByteRange, { kind: "from" }>,
): Promise<Answer> {
  const { offset, length } = range;
  let download: ReadResult;
  try {
    ({ download } = await read(call, version, { offset, ...(length !== undefined && { length }) }));
  } catch (thrown) {
    // The SDK refuses an offset past the end. The 416 needs the object's size, and a failed condition takes precedence.
    if (QuorumError.from(thrown).code !== "invalid_argument") throw thrown;
    const file = await statVersion(call, version);
    checkConditions(call, file);
    throw unsatisfiableRange(file);
  }
  // An offset exactly at the end is an empty read for the SDK, but an error in HTTP.
  if (download.length > 0) return rangeAnswer(call, download);
  await cancelDownload(download);
  throw unsatisfiableRange(download.file);
}

/** Reads a suffix range or a part, whose offset is only known after a stat of the object. */
async function readRangeAfterStat(call: Call, version: ObjectVersion): Promise<Answer> {
  for (let attempt = 1; ; attempt += 1) {
    const file = await statVersion(call, version);
    checkConditions(call, file);
    const needsKey = wantsChecksum(call) && call.parameter("partNumber") !== undefined;
    const key = needsKey ? await keyOfObject(call, file, customerKeyOf(call)) : undefined;
    const facts = key?.factsOf(file) ?? factsOf(file);
    const partOrRange = await requestedRangeWithChecksum(call, { version, file, facts });
    if (!partOrRange) return readWholeObject(call, version);
    // The SDK refuses an offset past the end, so the object has been replaced by a smaller one since the stat.
    const found = await read(call, version, partOrRange).catch(ignore("invalid_argument"));
    if (found?.download.file.version === file.version) return rangeAnswer(call, found.download, partOrRange);
    if (found) await cancelDownload(found.download);
    if (attempt === attemptsMax) throw new S3Error("SlowDown", "The object changes too fast to be read.");
  }
}

function read(
  call: Call,
  version: ObjectVersion,
  range: { readonly offset?: number; readonly length?: number },
): Promise<ObjectContent> {
  // No signal needed: when the client disconnects, the response stops reading, which ends the download.
  return readContent(call, version, {
    customerKey: customerKeyOf(call),
    check: (file) => checkConditions(call, file),
    ...range,
  });
}

function checkConditions(call: Call, file: FileInfo): void {
  call.access.checkAcl(file);
  call.checkFile?.(file);
  checkReadConditions(file, call.headers, { overrides: overrideHeaders(call) });
}

function rangeAnswer(call: Call, download: ReadResult, part: Partial<PartLocation> = {}): Answer {
  const { file, offset, length } = download;
  const headers = {
    ...objectHeaders(call, file),
    ...overrideHeaders(call),
    ...rangeHeaders(call, file, { ...part, offset, length }),
  };
  return { status: 206, headers, body: download.content ?? download };
}

async function requestedRangeWithChecksum(call: Call, object: FoundObject): Promise<PartLocation | undefined> {
  const range = await requestedRange(call, object.file, object.facts);
  if (range?.partsCount === undefined || !wantsChecksum(call)) return range;
  return range.length <= summedPartBytesMax ? withChecksum(call, object, range) : range;
}

/** Resolves the requested part or range. @throws S3Error `InvalidRange`, `InvalidPart` */
async function requestedRange(call: Call, file: FileInfo, facts: ContentFacts): Promise<PartLocation | undefined> {
  const part = call.parameter("partNumber");
  const range = rangeOfHeader(call.header("range"));
  if (part !== undefined && range) {
    throw new S3Error("InvalidRequest", "Cannot specify both Range header and partNumber query parameter");
  }
  if (part !== undefined) return locatePart(partNumberOf(part), file, facts);
  if (!range || !satisfiesIfRange(file, call.headers)) return undefined;
  const offset = range.kind === "from" ? range.offset : Math.max(0, plaintextSizeOf(file) - range.length);
  const length = Math.min(range.length ?? Infinity, plaintextSizeOf(file) - offset);
  if (length > 0) return { offset, length };
  // MinIO serves the last bytes of an empty object, which S3 refuses.
  if (range.kind === "last" && range.length > 0 && followsMinio(await settingsOf(call)))
    return { offset: 0, length: 0 };
  throw unsatisfiableRange(file);
}

function rangeHeaders(call: Call, file: FileInfo, partOrRange: PartLocation): AnswerHeaders {
  const { offset, length, partsCount, checksum } = partOrRange;
  return {
    "Content-Length": length,
    "Content-Range": length === 0 ? undefined : `bytes ${offset}-${offset + length - 1}/${plaintextSizeOf(file)}`,
    "x-amz-mp-parts-count": partsCount,
    ...(wantsChecksum(call) && checksumHeaders(checksum)),
  };
}

/** Clients verify the checksum against what they receive, so it is only sent with the whole object. */
function wholeObjectHeaders(call: Call, { checksum }: ContentFacts): AnswerHeaders {
  return wantsChecksum(call) ? checksumHeaders(checksum) : {};
}

function wantsChecksum(call: Call): boolean {
  return call.header("x-amz-checksum-mode")?.toUpperCase() === "ENABLED";
}

function overrideHeaders(call: Call): AnswerHeaders {
  if (call.head.query.length === 0) return {};
  const given = overridableHeaders.flatMap((name) => {
    const value = call.parameter(`response-${name}`);
    return value === undefined ? [] : [[name === "content-type" ? "Content-Type" : name, headerValue(value)] as const];
  });
  // Anybody may ask for a download. With the others, a stranger's link could have a browser run an upload as a page.
  const isDownload = given.every(
    ([name, value]) => name === "content-disposition" && /^attachment *(;|$)/i.test(value),
  );
  if (!isDownload && call.identity.accessKey === undefined) {
    throw new S3Error("InvalidRequest", "Request specific response headers cannot be used for anonymous GET requests.");
  }
  return Object.fromEntries(given);
}

function headerValue(value: string): string {
  if (/[^\t -~\u0080-\uffff]/.test(value)) {
    throw new S3Error("InvalidArgument", "A response header cannot have line breaks or other control characters.");
  }
  return Buffer.from(value).toString("latin1");
}

function unsatisfiableRange(file: FileInfo): S3Error {
  const size = plaintextSizeOf(file);
  return new S3Error("InvalidRange", "The requested range is not satisfiable", {
    elements: { ActualObjectSize: String(size) },
    headers: { "Content-Range": `bytes */${size}` },
  });
}
