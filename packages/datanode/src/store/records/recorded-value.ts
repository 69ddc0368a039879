import type { Ballot, Content, RequestMark, Value } from "@quorumfs/core";
import type { StoredRecord } from "./record.js";

/** The fields of a value that its record holds. They are getters, which a spread would drop: copy it with `withContent`. */
export abstract class RecordFields {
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
}

/**
 * A value together with its encoded record. The record is the same on all replicas, so the coordinator encodes it once,
 * and the others verify its bytes and store them. They rarely need the ring, so it is decoded lazily.
 */
export class RecordedValue extends RecordFields implements Value {
  readonly content: Content;

  /** @param content the content from which the record's checksum was computed */
  constructor(record: StoredRecord, content: Content) {
    super(record);
    this.content = content;
  }

  get ring(): readonly RequestMark[] {
    return this.record.register.value.ring;
  }
}

export function ringSizeOf(value: Value): number {
  return value instanceof RecordedValue ? value.record.ringSize : value.ring.length;
}
