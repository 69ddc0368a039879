/** What a damaged store still has of its lost files outside of its trees: in pages that a scan finds, or in its journal. */
import type { Buffer } from "node:buffer";
import { compareBallots } from "@quorumfs/core";
import { type DamagedStore, isLost, type RebuiltStore, type SalvagedTable } from "@quorumfs/storage";
import { classifyRow } from "../damage/classify.js";
import { unprovenKey, unprovenRecordsOf, unprovenTable } from "../damage/unproven-records.js";
import { rawKey } from "../store/records/record-key.js";
import type { StoredRecord } from "../store/records/record.js";

type Remains = Pick<DamagedStore, "table" | "unproven" | "unreplayed">;

/** The keys of the lost records that have an unproven one. A plain tombstone would bring nothing back. */
export function* survivorKeys(remains: Remains): Generator<Buffer> {
  const sources = sourcesOf(remains);
  for (const [index, source] of sources.entries()) {
    for (const { key } of source.rows((one) => !sources.slice(0, index).some((other) => other.get(one)))) {
      const record = isLost(remains.table("records"), key) ? survivorOf(remains, key) : undefined;
      if (record && (!record.isTombstone || record.isVersioned)) yield key;
    }
  }
}

/** The unproven records under these keys, and the content that only the journal has of them or of any proven record. */
export function* survivorWrites(remains: Remains, keys: readonly Buffer[]): RebuiltStore["writes"] {
  function* contentWrites(key: Buffer, row: Buffer | undefined): RebuiltStore["writes"] {
    const contents = remains.unreplayed("contents");
    const found = classifyRow(rawKey(key), row, { contents });
    if (found.kind === "intact" && found.record.contentInTable)
      yield { table: "contents", key, value: contents.get(key) };
  }
  for (const key of keys) {
    const value = survivorOf(remains, key)?.bytes;
    yield { table: unprovenTable, key: unprovenKey(key), value };
    yield* contentWrites(key, value);
  }
  for (const { key } of remains.unreplayed("contents").rows())
    yield* contentWrites(key, remains.table("records").get(key));
}

/** The last has what an earlier mend or rebuild has left. */
function sourcesOf(remains: Remains): readonly SalvagedTable[] {
  return [remains.unproven("records"), remains.unreplayed("records"), unprovenRecordsOf(remains.table(unprovenTable))];
}

/** The newest record whose content is intact too. */
function survivorOf(remains: Remains, key: Buffer): StoredRecord | undefined {
  const candidates = sourcesOf(remains).map((source) => source.get(key));
  const found = candidates.flatMap((candidate) =>
    [remains.table("contents"), remains.unreplayed("contents")].flatMap((contents) => {
      const row = classifyRow(rawKey(key), candidate, { contents });
      return row.kind === "intact" ? row.record : [];
    }),
  );
  return found.sort((a, b) => compareBallots(b.accepted, a.accepted))[0];
}
