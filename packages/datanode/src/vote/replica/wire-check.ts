/**
 * Validates untrusted wire messages and converts them to core messages. Every field has a limit, so that whatever is
 * stored can be encoded and sent again.
 */
import { Buffer } from "node:buffer";
import {
  type Ballot,
  type BucketId,
  bucketId,
  checkPath,
  checkStoredAttributes,
  compareBallots,
  type Content,
  entrySuffixBytes,
  inlineBytesMax,
  invalidArgument,
  isTwinBucketId,
  manifestBytesMax,
  parseEntryPath,
  pathBytesMax,
  type QuorumError,
  ringSizeMax,
  type Value,
  zeroBallot,
} from "@quorumfs/core";
import type { Ballot as BallotMessage, Value as ValueMessage } from "@quorumfs/proto";

const etagBytes = 32;
const requestIdBytes = 16;
// The longest path of an older version's entry. A cursor that skips a prefix (a path plus one character) is shorter.
const afterBytesMax = pathBytesMax + entrySuffixBytes;

const none: Content = Object.freeze({ kind: "none" });
const omitted: Content = Object.freeze({ kind: "omitted" });

export function malformed(what: string): QuorumError {
  return invalidArgument(`malformed message: ${what}`);
}

export function checkBucketId(value: number): BucketId {
  if (value === 0) throw malformed("the bucket is missing");
  return bucketId(value);
}

export function checkTarget(bucket: number, path: string): { readonly bucket: BucketId; readonly path: string } {
  if (isTwinBucketId(bucket)) parseEntryPath(path);
  else checkPath(path);
  return { bucket: checkBucketId(bucket), path };
}

/**
 * Where a page resumes: a path, or the position after all paths with a prefix. It is only compared, so any text is
 * valid.
 */
export function checkAfter(after: string): string {
  const bytes = Buffer.byteLength(after);
  if (bytes > afterBytesMax) throw malformed(`the position has ${bytes} bytes; the limit is ${afterBytesMax}`);
  return after;
}

/** Checks that a ballot is valid for a proposal. The decoder has already refused counters above 2^53 - 1. */
export function checkBallot(ballot: BallotMessage | undefined, what: string): Ballot {
  if (!ballot || ballot.counter === 0 || ballot.node === 0) throw malformed(`${what} is not valid`);
  return ballot;
}

export function optionalBallot(ballot: BallotMessage | undefined, what: string): Ballot {
  return ballot ? checkBallot(ballot, what) : zeroBallot;
}

export function checkRequestId(requestId: Uint8Array): Uint8Array {
  if (requestId.length !== 0 && requestId.length !== requestIdBytes) {
    throw malformed(`the request id has ${requestId.length} bytes`);
  }
  return requestId;
}

/** A value with or without content. */
export function checkValue(message: ValueMessage): Value {
  const { tombstone, size, etag, attributes, ring, modifiedAtMs } = message;
  const version = checkBallot(message.version, "the value's version");
  if (etag.length !== (tombstone ? 0 : etagBytes)) throw malformed(`the etag has ${etag.length} bytes`);
  if (tombstone && size !== 0) throw malformed("a tombstone has a size");
  if (ring.length > ringSizeMax)
    throw malformed(`the value's ring has ${ring.length} requests; the limit is ${ringSizeMax}`);
  for (const mark of ring)
    if (mark.requestId.length !== requestIdBytes) throw malformed("the value's ring has an invalid request id");
  checkStoredAttributes(attributes);
  const content = checkContent(message);
  return { kind: tombstone ? "tombstone" : "live", version, size, etag, modifiedAtMs, content, attributes, ring };
}

/** Checks a proposed value: it must have content, and be no newer than its ballot. */
export function checkProposal(message: ValueMessage | undefined, ballot: Ballot): Value {
  if (!message) throw malformed("the value is missing");
  const value = checkValue(message);
  if (value.content.kind === "omitted") throw malformed("the proposed value has no content");
  if (compareBallots(value.version, ballot) > 0) throw malformed("the value is newer than its ballot");
  return value;
}

function checkContent({ tombstone, content, size }: ValueMessage): Content {
  if (!content) return tombstone ? none : omitted;
  if (tombstone) throw malformed("a tombstone has content");
  const bytes = content.value;
  switch (content.$case) {
    case "inline":
      if (bytes.length > inlineBytesMax)
        throw malformed(`the content has ${bytes.length} bytes; the limit is ${inlineBytesMax}`);
      if (bytes.length !== size) throw malformed(`the content has ${bytes.length} bytes, but the size is ${size}`);
      return { kind: "inline", bytes };
    case "manifest":
      if (bytes.length > manifestBytesMax)
        throw malformed(`the manifest has ${bytes.length} bytes; the limit is ${manifestBytesMax}`);
      if (size <= inlineBytesMax) throw malformed(`a file of ${size} bytes is too small for a manifest`);
      return { kind: "manifest", bytes };
  }
}
