/**
 * The life of a damaged record (PROTOCOL.md, "Damaged records"):
 *
 * 1. A vote, a scan or the scrub meets a row that is not intact, and reports its key. Damage always travels as the raw
 *    key, because the key may be what is damaged, and then has no name or a wrong one.
 * 2. `damage-ledger.ts` keeps the key until the damage has ended. Meanwhile the replica abstains on the file.
 * 3. `record-repair.ts` moves a misplaced row back, or gets the record from the other replicas. An only copy may come
 *    back from `spare/`. Both change the replica through `replica-repair.ts`.
 * 4. What remains is lost, like the files in `lost-ranges.ts`. It is neither handed over nor dropped, and
 *    `lost-records.ts` reports it until the operator accepts the loss.
 *
 * Each step asks {@link classifyRow} what a row is, and decides only what to do about that.
 */
import { Buffer } from "node:buffer";
import type { BucketId, Content, Table } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { openPromise } from "../store/records/promise-row.js";
import { type FileId, fileOfKey, rawKey, type RecordKey } from "../store/records/record-key.js";
import { openRecord, type StoredRecord } from "../store/records/record.js";

/** A row that fails its checksum, which covers its key too. */
type Unreadable =
  /** Its key names one of the node's files, so the replica no longer knows its vote on that file. */
  | { readonly kind: "forgotten" }
  /** It passes under the key of `home`, so only its key is damaged. */
  | { readonly kind: "misplaced"; readonly home: FileId }
  /** None of the node's files can have its key, so it may belong to any of them. */
  | { readonly kind: "stray" };

export type RowCondition =
  | { readonly kind: "intact"; readonly record: StoredRecord; readonly content: Content }
  | { readonly kind: "content lost"; readonly record: StoredRecord }
  | Unreadable
  /** There is no row, but there may have been one. */
  | { readonly kind: "in lost range" }
  | { readonly kind: "absent" };

/** Which files a node can have. */
export interface NodeFiles {
  holds(file: FileId): boolean;
  hasBucket(bucket: BucketId): boolean;
  /** Keys that the node is known to have had, and that have no row. They help where more than one bit has flipped. */
  vacantKeysNear?(key: Buffer): Iterable<Buffer>;
}

/** What is known besides the row. A caller leaves out what it need not pay for. */
export interface Evidence {
  /** Without them, content is neither checked nor returned. */
  readonly contents?: Pick<Table, "get">;
  readonly lost?: { has(key: Buffer): boolean };
  /** Without it, no other key is tried, and every well-formed name counts as one of the node's. */
  readonly node?: NodeFiles;
}

const omitted: Content = { kind: "omitted" };

/** Says what is stored under a key of the table `records`. Pure; key and row may be any bytes. */
export function classifyRow(key: RecordKey, row: Uint8Array | undefined, evidence?: Evidence): RowCondition {
  if (!row) return evidence?.lost?.has(key.bytes) ? { kind: "in lost range" } : { kind: "absent" };
  const record = openRecord(key, asBuffer(row));
  if (!record) return classifyUnreadable(key.bytes, asBuffer(row), openRecord, evidence?.node);
  if (!evidence?.contents) return { kind: "intact", record, content: omitted };
  if (record.isTombstone) return { kind: "intact", record, content: { kind: "none" } };
  const bytes = record.contentInTable ? evidence.contents.get(key.bytes) : record.contentInRecord;
  const content = bytes && record.checkedContent(key, bytes);
  return content ? { kind: "intact", record, content } : { kind: "content lost", record };
}

/** Like {@link classifyRow}, for the table `promises`. */
export function classifyPromise(key: RecordKey, row: Uint8Array | undefined, evidence?: Evidence) {
  if (row && !openPromise(key, asBuffer(row)))
    return classifyUnreadable(key.bytes, asBuffer(row), openPromise, evidence?.node);
  return row ? ({ kind: "intact" } as const) : ({ kind: "absent" } as const);
}

/** A store's record with its content, if both are intact. */
export function intactIn(store: { table(name: string): Pick<Table, "get"> }, key: Buffer) {
  const row = classifyRow(rawKey(key), store.table("records").get(key), { contents: store.table("contents") });
  return row.kind === "intact" ? row : undefined;
}

type Open = (key: RecordKey, row: Buffer) => object | undefined;

function classifyUnreadable(key: Buffer, row: Buffer, open: Open, node: NodeFiles | undefined): Unreadable {
  // A rebuild leaves an empty row in place of each lost record, and that passes under no key.
  for (const other of node && row.length > 0 ? likelyKeys(key, node) : []) {
    const home = open(rawKey(other), row) && fileOfKey(other);
    if (home && node?.holds(home)) return { kind: "misplaced", home };
  }
  const file = fileOfKey(key);
  const isOwn = file && (!node || (node.hasBucket(file.bucket) && node.holds(file)));
  return isOwn ? { kind: "forgotten" } : { kind: "stray" };
}

/** The key with each bit flipped in turn, in a buffer that is reused; then the vacant keys. */
function* likelyKeys(key: Buffer, node: NodeFiles): Generator<Buffer> {
  const bytes = Buffer.from(key);
  for (const [at, byte] of key.entries()) {
    for (let bit = 0; bit < 8; bit += 1) yield bytes.fill(byte ^ (1 << bit), at, at + 1);
    bytes[at] = byte;
  }
  yield* node.vacantKeysNear?.(key) ?? [];
}
