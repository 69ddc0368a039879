import type { Ballot, Content, RequestMark, Value } from "@quorumfs/core";
import type { StoredRecord } from "./record.js";

const omitted: Content = Object.freeze({ kind: "omitted" });
const none: Content = Object.freeze({ kind: "none" });
const noRing: readonly RequestMark[] = Object.freeze([]);

/**
 * A value as listings show it, without its content or ring of recent requests. Each field is decoded on demand, so that
 * a listing can pass on the attributes in their stored form.
 *
 * Its fields are getters, which a spread would drop: copy it with `withContent`.
 */
export class ListedValue implements Value {
  readonly record: StoredRecord;

  constructor(record: StoredRecord) {
    this.record = record;
  }

  get kind(): Value["kind"] {
    return this.record.isTombstone ? "tombstone" : "live";
  }

  get version(): Ballot {
    return this.record.version;
  }

  get size(): number {
    return this.record.size;
  }

  get etag(): Uint8Array {
    return this.record.etag;
  }

  get modifiedAtMs(): number {
    return this.record.modifiedAtMs;
  }

  get attributes(): ReadonlyMap<string, string> {
    return this.record.attributes;
  }

  get content(): Content {
    return this.record.isTombstone ? none : omitted;
  }

  get ring(): readonly RequestMark[] {
    return noRing;
  }
}
