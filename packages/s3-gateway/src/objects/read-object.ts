/** GET and HEAD of an object. */
import { QuorumError } from "@quorumfs/core";
import type { FileInfo, ReadResult } from "@quorumfs/client";
import { checkAcl } from "../auth/authorize.js";
import type { Answer, AnswerHeaders } from "../http/answer.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { checkReadConditions, isRangeWanted } from "./conditions.js";
import { type ContentFacts, factsOf } from "./content-facts.js";
import { checksumHeaders, objectHeaders } from "./object-headers.js";
import { partNumberOf, type PlacedPart, placedPart } from "./object-parts.js";
import { type ObjectVersion, onVersion, requestedVersion, statVersion } from "./object-version.js";
import { type ByteRange, rangeOfHeader } from "./range.js";

/** If the object changes this many times between the stat and the read of a range, the client is told to retry. */
const versionsMax = 5;

const overridable = [
  "cache-control",
  "content-disposition",
  "content-encoding",
  "content-language",
  "content-type",
  "expires",
];

export async function headObject(call: Call): Promise<Answer> {
  const version = await requestedVersion(call, "read");
  const file = await statVersion(call, version);
  checkConditions(call, file);
  const facts = factsOf(file);
  const wanted = wantedRange(call, file, facts);
  const headers = { ...objectHeaders(call, file, facts), ...overrides(call) };
  if (!wanted)
    return { status: 200, headers: { ...headers, ...wholeHeaders(call, facts), "Content-Length": file.size } };
  return { status: 206, headers: { ...headers, ...rangeHeaders(call, file, wanted) } };
}

export async function getObject(call: Call): Promise<Answer> {
  const version = await requestedVersion(call, "read");
  // Validate before the download starts, since nothing would close it afterwards.
  overrides(call);
  const range = rangeOfHeader(call.header("range"));
  const isPart = call.parameter("partNumber") !== undefined;
  if (!range && !isPart) return whole(call, version);
  const isKnownToFit = range?.kind === "from" && !isPart && call.header("if-range") === undefined;
  return isKnownToFit ? rangeFrom(call, version, range) : rangeAfterStat(call, version);
}

async function whole(call: Call, version: ObjectVersion): Promise<Answer> {
  const found = await read(call, version, {});
  const { file, length } = found;
  const facts = factsOf(file);
  const headers = { ...objectHeaders(call, file, facts), ...overrides(call), ...wholeHeaders(call, facts) };
  return { status: 200, headers: { ...headers, "Content-Length": length }, body: found.content ?? found };
}

/** Takes one round trip, since the range does not depend on the object's size. */
async function rangeFrom(
  call: Call,
  version: ObjectVersion,
  range: Extract<ByteRange, { kind: "from" }>,
): Promise<Answer> {
  const { offset, length } = range;
  let found: ReadResult;
  try {
    found = await read(call, version, { offset, ...(length !== undefined && { length }) });
  } catch (thrown) {
    if (QuorumError.from(thrown).code !== "invalid_argument") throw thrown;
    const file = await statVersion(call, version);
    checkConditions(call, file);
    throw unsatisfiable(file);
  }
  if (found.length > 0) return ranged(call, found);
  await cancel(found);
  throw unsatisfiable(found.file);
}

/** Reads a suffix range or a part, whose offset is only known after a stat of the object. */
async function rangeAfterStat(call: Call, version: ObjectVersion): Promise<Answer> {
  for (let attempt = 1; ; attempt += 1) {
    const file = await statVersion(call, version);
    checkConditions(call, file);
    const wanted = wantedRange(call, file, factsOf(file));
    if (!wanted) return whole(call, version);
    const found = await read(call, version, wanted);
    if (found.file.version === file.version) return ranged(call, found, wanted);
    await cancel(found);
    if (attempt === versionsMax) throw new S3Error("SlowDown", "The object changes too fast to be read.");
  }
}

async function read(
  call: Call,
  version: ObjectVersion,
  range: { readonly offset?: number; readonly length?: number },
): Promise<ReadResult> {
  // No signal needed: when the client disconnects, the response stops reading, which ends the download.
  const found = await onVersion(version, (name, named) => call.fs.read(name, { ...named, ...range }));
  try {
    checkConditions(call, found.file);
  } catch (refusal) {
    await cancel(found);
    throw refusal;
  }
  return found;
}

function checkConditions(call: Call, file: FileInfo): void {
  if (call.needsAcl) checkAcl(file, call.identity);
  checkReadConditions(file, call.headers, { overrides: overrides(call) });
}

async function cancel(found: ReadResult): Promise<void> {
  if (!found.content) await found.body.cancel();
}

function ranged(call: Call, found: ReadResult, part: Partial<PlacedPart> = {}): Answer {
  const { file, offset, length } = found;
  const headers = {
    ...objectHeaders(call, file),
    ...overrides(call),
    ...rangeHeaders(call, file, { ...part, offset, length }),
  };
  return { status: 206, headers, body: found.content ?? found };
}

/** Resolves the requested part or range. @throws S3Error `InvalidRange`, `InvalidPart` */
function wantedRange(call: Call, file: FileInfo, facts: ContentFacts): PlacedPart | undefined {
  const part = call.parameter("partNumber");
  const range = rangeOfHeader(call.header("range"));
  if (part !== undefined && range) {
    throw new S3Error("InvalidRequest", "Cannot specify both Range header and partNumber query parameter");
  }
  if (part !== undefined) return placedPart(partNumberOf(part), file, facts);
  if (!range || !isRangeWanted(file, call.headers)) return undefined;
  const offset = range.kind === "from" ? range.offset : Math.max(0, file.size - range.length);
  const length = Math.min(range.length ?? Infinity, file.size - offset);
  if (length <= 0) throw unsatisfiable(file);
  return { offset, length };
}

function rangeHeaders(call: Call, { size }: FileInfo, wanted: PlacedPart): AnswerHeaders {
  const { offset, length, partsCount, checksum } = wanted;
  return {
    "Content-Length": length,
    "Content-Range": length === 0 ? undefined : `bytes ${offset}-${offset + length - 1}/${size}`,
    "x-amz-mp-parts-count": partsCount,
    ...(wantsChecksum(call) && checksumHeaders(checksum)),
  };
}

/** Clients verify the checksum against what they receive, so it is only sent with the whole object. */
function wholeHeaders(call: Call, { checksum }: ContentFacts): AnswerHeaders {
  return wantsChecksum(call) ? checksumHeaders(checksum) : {};
}

function wantsChecksum(call: Call): boolean {
  return call.header("x-amz-checksum-mode")?.toUpperCase() === "ENABLED";
}

function overrides(call: Call): AnswerHeaders {
  if (call.head.query.length === 0) return {};
  const given = overridable.flatMap((name) => {
    const value = call.parameter(`response-${name}`);
    return value === undefined ? [] : [[name === "content-type" ? "Content-Type" : name, headerValue(value)] as const];
  });
  if (given.length > 0 && call.identity.accessKey === undefined) {
    throw new S3Error("InvalidRequest", "Request specific response headers cannot be used for anonymous GET requests.");
  }
  return Object.fromEntries(given);
}

function headerValue(value: string): string {
  if (/[\r\n\0]/.test(value)) throw new S3Error("InvalidArgument", "A response header cannot have line breaks.");
  return Buffer.from(value).toString("latin1");
}

function unsatisfiable({ size }: FileInfo): S3Error {
  return new S3Error("InvalidRange", "The requested range is not satisfiable", {
    elements: { ActualObjectSize: String(size) },
    headers: { "Content-Range": `bytes */${size}` },
  });
}
