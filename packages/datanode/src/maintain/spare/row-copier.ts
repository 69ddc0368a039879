import type { Buffer } from "node:buffer";
import {
  type Disk,
  entryPrefix,
  isTwinBucketId,
  sameBallot,
  type TableWrite,
  twinBucketId,
  withContent,
} from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";
import type { LocalState } from "../../cluster/local-state.js";
import { ownerOfRecord } from "../../store/chunks/chunk-key.js";
import { pageOf, wholeTable } from "../../store/chunks/row-range.js";
import { asBuffer } from "../../store/records/as-buffer.js";
import type { DamagedFile } from "../../store/records/file-table.js";
import { bucketOfKey, keySeed, pathOfKey, prefixRange, recordKey } from "../../store/records/record-key.js";
import { openRecord } from "../../store/records/record.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import { isLarge, nodeKeys, openWhole } from "./spare-rows.js";

const bytesPerCommit = 4 * 1024 * 1024;

export interface RowCopierOptions {
  /** The node's own store. */
  readonly disk: Disk;
  readonly local: LocalState;
  readonly replica: () => Pick<LocalReplica, "settled" | "repair">;
  readonly onPutBack: (file: DamagedFile) => void;
}

/** Makes rows of the spare follow the node's store, and puts back from the spare what the store has lost. */
export class RowCopier {
  readonly #options: RowCopierOptions;

  constructor(options: RowCopierOptions) {
    this.#options = options;
  }

  /** Brings the rows under these keys up to date. @returns the last writes, for the caller to commit */
  async copy(spare: Disk, keys: readonly Buffer[]): Promise<readonly TableWrite[]> {
    const entries = distinct(keys.filter((key) => isTwinBucketId(bucketOfKey(key))));
    const files = keys.filter((key) => !isTwinBucketId(bucketOfKey(key)));
    let writes: TableWrite[] = [];
    let bytes = 0;
    // Entries come first, because they decide whether a head is needed.
    for (const group of [entries, distinct([...files, ...entries.map(headKeyOf)])]) {
      for (const [at, key] of group.entries()) {
        for (const write of this.#writesFor(spare, key)) {
          writes.push(write);
          bytes += write.value?.length ?? 0;
        }
        const isLastEntry = group === entries && at === group.length - 1;
        if (writes.length === 0 || (bytes < bytesPerCommit && !isLastEntry)) continue;
        await spare.commit(writes);
        [writes, bytes] = [[], 0];
      }
    }
    return writes;
  }

  /** The writes that bring the node's identity and its view of the cluster up to date. */
  viewWrites(spare: Disk): readonly TableWrite[] {
    const { disk } = this.#options;
    const [node, spareNode] = [new SealedTable(disk.table("node")), spare.table("node")];
    const holdings = spare.table("holdings");
    const held = new SealedTable(disk.table("holdings")).entries();
    const heldKeys = new Set(held.map(({ key }) => asBuffer(key).toString("latin1")));
    const givenUp = pageOf(holdings, wholeTable, Infinity).filter(({ key }) => !heldKeys.has(key.toString("latin1")));
    return [
      ...nodeKeys.map((key) => new SealedTable(spareNode).write(key, node.get(key))),
      ...held.map(({ key, value }) => new SealedTable(holdings).write(key, value)),
      ...givenUp.map(({ key }) => ({ table: holdings, key, value: undefined })),
    ].filter(({ table, key, value = new Uint8Array() }) => !asBuffer(value).equals(table.get(key) ?? new Uint8Array()));
  }

  #writesFor(spare: Disk, key: Buffer): readonly TableWrite[] {
    const { disk, local, replica, onPutBack } = this.#options;
    const [records, contents] = [spare.table("records"), spare.table("contents")];
    const [row, sparedRow] = [disk.table("records").get(key), records.get(key)];
    const spared = sparedRow && openWhole(key, sparedRow, () => contents.get(key));
    const removal = sparedRow ? [records, contents].map((table) => ({ table, key, value: undefined })) : [];
    const file = { bucket: bucketOfKey(key), path: pathOfKey(key) };
    if (local.store.view.isDeleted(ownerOfRecord(file.bucket, file.path).bucket)) return removal;

    const record = row && openRecord({ seed: keySeed(key) }, asBuffer(row));
    if (record && !isLarge(record) && !(record.isVersioned && hasEntries(spare, file))) return removal;
    const own = row && openWhole(key, row, () => disk.table("contents").get(key));
    if (own) {
      if (spared?.record.bytes.equals(own.record.bytes)) return [];
      const content = own.record.contentInTable && "bytes" in own.content ? own.content.bytes : undefined;
      const touchesContents = content !== undefined || (sparedRow && spared?.record.contentInTable !== false);
      return [
        { table: records, key, value: row },
        ...(touchesContents ? [{ table: contents, key, value: content }] : []),
      ];
    }
    if (!spared || !this.#isOnlyCopy(file)) return removal;
    if (record && !sameBallot(record.version, spared.record.version)) return removal;
    const { accepted, value } = spared.record.decode();
    const outcome = replica().repair.putBack(file, { accepted, value: withContent(value, spared.content) });
    if (outcome === "put back") onPutBack(file);
    return outcome === "outdated" ? removal : [];
  }

  #isOnlyCopy({ bucket: id, path }: DamagedFile): boolean {
    const { view } = this.#options.local.store;
    const bucket = view.buckets.get(id);
    return bucket !== undefined && view.place(bucket, path)?.voters.members.length === 1;
  }
}

function hasEntries(spare: Disk, { bucket, path }: DamagedFile): boolean {
  if (isTwinBucketId(bucket)) return false;
  return pageOf(spare.table("records"), prefixRange(twinBucketId(bucket), entryPrefix(path)), 1).length > 0;
}

function headKeyOf(entryKey: Buffer): Buffer {
  const { bucket, path } = ownerOfRecord(bucketOfKey(entryKey), pathOfKey(entryKey));
  return recordKey(bucket, path).bytes;
}

function distinct(keys: readonly Buffer[]): readonly Buffer[] {
  return [...new Map(keys.map((key) => [key.toString("latin1"), key])).values()];
}
