import type { Ballot } from "./ballot.js";

/** One mutation that is part of a value's history: its request id, and the counter of the version that it made. */
export interface RequestMark {
  /** 16 bytes, chosen by the client. */
  readonly requestId: Uint8Array;
  /** 0 if the mutation's condition failed, so that it created no version and never will. */
  readonly counter: number;
}

/** How many of its last mutations a value remembers. */
export const ringSizeMax = 8;

/** A value's content. Replicas answer `omitted` unless they were asked for it, so that replies stay small. */
export type Content =
  | { readonly kind: "inline"; readonly bytes: Uint8Array }
  | { readonly kind: "manifest"; readonly bytes: Uint8Array }
  | { readonly kind: "omitted" }
  | { readonly kind: "none" };

/** Content up to this size lives in the record itself. */
export const inlineBytesMax = 128 * 1024;

/** What the replicas of a file agree on. A deleted file is a tombstone, so that a delete is a write like any other. */
export interface Value {
  readonly kind: "live" | "tombstone";
  /** The ballot at which this content was first accepted; its counter is the version that users see. */
  readonly version: Ballot;
  /** Bytes of the content; 0 for a tombstone. */
  readonly size: number;
  /** SHA-256 of the content, 32 bytes; empty for a tombstone. */
  readonly etag: Uint8Array;
  /** The coordinator's wall clock at the write, for display. */
  readonly modifiedAtMs: number;
  readonly content: Content;
  readonly attributes: ReadonlyMap<string, string>;
  /** The last mutations, oldest first; at most {@link ringSizeMax}. */
  readonly ring: readonly RequestMark[];
}

const omitted: Content = Object.freeze({ kind: "omitted" });

/** The value as it goes into a reply that was not asked for content. */
export function withoutContent(value: Value): Value {
  if (value.content.kind !== "inline" && value.content.kind !== "manifest") return value;
  return withContent(value, omitted);
}

/**
 * Not a spread: that would give the copy a different V8 hidden class, which slows down all code that handles values.
 */
export function withContent(value: Value, content: Content): Value {
  const { kind, version, size, etag, modifiedAtMs, attributes, ring } = value;
  return { kind, version, size, etag, modifiedAtMs, content, attributes, ring };
}

export function tombstoneAt(version: Ballot, nowMs: number): Value {
  return {
    kind: "tombstone",
    version,
    size: 0,
    etag: new Uint8Array(0),
    modifiedAtMs: nowMs,
    content: { kind: "none" },
    attributes: new Map(),
    ring: [],
  };
}

export function hasContent(value: Value): boolean {
  return value.content.kind !== "omitted";
}
