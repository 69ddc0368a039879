/**
 * A file's value keeps its last mutations in a ring buffer, so that any coordinator can tell that a retry has already
 * run. Each entry, a *mark*, holds the request id and the counter of the version that it created. The counters tell why
 * a request is missing from a full ring: either the ring reaches back to the request's first attempt, so it never ran,
 * or marks since then have been evicted, so the outcome is unknown.
 */
import { revisionOf } from "../versions/block.js";
import { sameBytes } from "./condition.js";
import { type RequestMark, type Value, ringSizeMax } from "./value.js";

export function findMark(value: Pick<Value, "ring"> | undefined, requestId: Uint8Array): RequestMark | undefined {
  return value?.ring.find((mark) => sameBytes(mark.requestId, requestId));
}

export function withMark(value: Value | undefined, mark: RequestMark): readonly RequestMark[] {
  const ring = value?.ring ?? [];
  return [...ring.slice(Math.max(0, ring.length - ringSizeMax + 1)), mark];
}

/**
 * A *refusal* is the mark of a mutation that was answered "condition failed" while another attempt of it may be
 * running. It keeps that attempt from taking effect if the condition holds again later. Its counter is 0, because the
 * mutation made no version.
 */
export function refusalOf(requestId: Uint8Array): RequestMark {
  return { requestId, counter: 0 };
}

export function isRefusal(mark: RequestMark): boolean {
  return mark.counter === 0;
}

/**
 * Whether a mutation may have run although it is not in `value`'s ring. `lowest` is the lowest counter that its version
 * can have. Its mark may have dropped out of the ring, or have been erased with a tombstone whose counter was at most
 * `erased`. There is no doubt if the ring reaches back to `lowest`, or if the last mutation is below `lowest`.
 */
export function mayBeForgotten(options: {
  readonly value: (Pick<Value, "version" | "ring"> & Partial<Pick<Value, "attributes">>) | undefined;
  readonly erased: number;
  readonly lowest: number;
  /** Whether the ring reaches back to the file's creation; by default, whether it is not full. */
  readonly fromStart?: boolean | undefined;
}): boolean {
  const { value, erased, lowest, fromStart = (value?.ring.length ?? 0) < ringSizeMax } = options;
  if (value && revisionOf(value) < lowest) return false;
  const ring = value?.ring ?? [];
  const oldest = ring.find((mark) => !isRefusal(mark));
  if (oldest && oldest.counter <= lowest) return false;
  return !fromStart || erased >= lowest;
}
