/** Sends a small file's ACCEPT as an encoded record, which replicas can store as it is; see {@link RecordedValue}. */
import { Buffer } from "node:buffer";
import {
  type Ballot,
  checkStoredAttributes,
  compareBallots,
  type ReplicaRequest,
  ringSizeMax,
  type Value,
} from "@quorumfs/core";
import type { AcceptVote } from "@quorumfs/proto";
import type { ReplicaTarget } from "../../store/records/messages.js";
import { recordKey } from "../../store/records/record-key.js";
import { contentInRecordBytesMax, encodeRecord, openRecord, type StoredRecord } from "../../store/records/record.js";
import { RecordedValue } from "../../store/records/recorded-value.js";
import { malformed } from "./wire-check.js";

export type AcceptRequest = Extract<ReplicaRequest, { kind: "accept" }>;

type File = Pick<ReplicaTarget, "bucket" | "path">;

/**
 * Attaches the encoded record to an ACCEPT whose content fits into one. Other requests are returned unchanged.
 *
 * @param encoded the value that this function returned earlier in the same round; it is reused, not encoded again
 */
export function withRecord({ bucket, path }: File, request: ReplicaRequest, encoded?: Value): ReplicaRequest {
  if (request.kind !== "accept") return request;
  const { ballot, value, next, followsChosen = false, creates = false } = request;
  if (encoded) return { kind: "accept", ballot, value: encoded, next, followsChosen, creates };
  // The record includes the promise for the next ballot, so an ACCEPT without one is sent as separate fields.
  if (!next || value.content.kind !== "inline" || value.size > contentInRecordBytesMax) return request;
  const { record } = encodeRecord(recordKey(bucket, path), { promised: next, accepted: ballot, value });
  return { kind: "accept", ballot, value: new RecordedValue(record, value.content), next, followsChosen, creates };
}

/** @returns undefined unless {@link withRecord} has given the request a record */
export function recordToWire(request: ReplicaRequest): AcceptVote | undefined {
  if (request.kind !== "accept" || !(request.value instanceof RecordedValue)) return undefined;
  const { followsChosen = false, value } = request;
  return { ballot: undefined, value: undefined, next: undefined, followsChosen, record: value.record.bytes };
}

/** @throws QuorumError `invalid_argument` */
export function recordFromWire({ bucket, path }: File, bytes: Uint8Array, followsChosen: boolean): AcceptRequest {
  const key = recordKey(bucket, path);
  // Copy the bytes. Otherwise the cached record would keep its whole frame in memory.
  const copy = Buffer.allocUnsafe(bytes.length);
  copy.set(bytes);
  const record = openRecord(key, copy);
  const content = record?.checkedContent(key, record.contentInRecord);
  if (!record || !content) throw malformed("the record does not match its checksums");
  if (content.kind !== "inline" || content.bytes.length !== record.size || !isSmallFile(record)) {
    throw malformed("the record is not that of a small file");
  }
  const { accepted: ballot, promised: next, version } = record;
  if (!isValid(ballot) || !isValid(next) || !isValid(version)) throw malformed("the record has an invalid ballot");
  if (compareBallots(version, ballot) > 0) throw malformed("the value is newer than its ballot");
  checkStoredAttributes(record.attributes);
  return { kind: "accept", ballot, value: new RecordedValue(record, content), next, followsChosen };
}

function isSmallFile(record: StoredRecord): boolean {
  const isInline = !record.isTombstone && !record.contentInTable && record.size <= contentInRecordBytesMax;
  return isInline && record.ringSize <= ringSizeMax && record.isWellFormed;
}

function isValid({ counter, node }: Ballot): boolean {
  return Number.isSafeInteger(counter) && counter > 0 && node !== 0;
}
