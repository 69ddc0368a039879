import type { Buffer } from "node:buffer";
import {
  type Disk,
  entryPrefix,
  isTwinBucketId,
  sameBallot,
  noop,
  type Table,
  type TableWrite,
  twinBucketId,
  unavailable,
  withContent,
} from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { SealedTable } from "@quorumfs/storage";
import type { LocalState } from "../../cluster/local-state.js";
import { type FileOwner, ownerOfRecord } from "../../store/chunks/chunk-key.js";
import { distinctKeys, pageOf, pagesOf, type RowEntry, wholeTable } from "../../store/chunks/row-range.js";
import { bucketOfKey, fileOfKey, pathOfKey, prefixRange, rawKey, recordKey } from "../../store/records/record-key.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import { classifyRow, intactIn } from "../classify.js";
import { clusterIn, isLarge, lastSharedRun, nodeKeys } from "./spare-rows.js";

const bytesPerCommit = 4 * 1024 * 1024;
const rowsPerCommit = 1024;
const keysPerFetch = 64;

export interface RowCopierOptions {
  /** The node's own store. */
  readonly disk: Disk;
  readonly local: LocalState;
  readonly replica: () => Pick<LocalReplica, "settled" | "repair" | "registerHint">;
  readonly onPutBack: (file: FileOwner) => void;
  /** The record that was put back may be older than the lost one. What this writes joins the same commit. */
  readonly onLostReplaced: (file: FileOwner) => void;
}

/** Makes rows of the spare follow the node's store, and puts back from the spare what the store has lost. */
export class RowCopier {
  readonly #options: RowCopierOptions;

  constructor(options: RowCopierOptions) {
    this.#options = options;
  }

  /** Brings the rows under these keys up to date. @returns the last writes, for the caller to commit */
  async copy(spare: Disk, keys: readonly Buffer[]): Promise<readonly TableWrite[]> {
    const entries = distinctKeys(keys.filter((key) => isTwinBucketId(bucketOfKey(key))));
    const files = keys.filter((key) => !isTwinBucketId(bucketOfKey(key)));
    let writes: TableWrite[] = [];
    let bytes = 0;
    // Entries come first, because they decide whether a head is needed.
    for (const group of [entries, distinctKeys([...files, ...entries.map(headKeyOf)])]) {
      let fetchedUntil = 0;
      for (const [at, key] of group.entries()) {
        const fetching = at < fetchedUntil ? undefined : this.#prefetch(spare, group, at);
        if (fetching) {
          fetchedUntil = at + keysPerFetch;
          await fetching;
        }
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

  /** Puts one record back if the store has lost it. Changes nothing in the spare. */
  putBack(spare: Disk, key: Buffer): void {
    this.#writesFor(spare, key);
  }

  /**
   * Gives a store that is an old copy the later records of its spare. Idempotent.
   *
   * @returns their number, once they are durable
   * @throws QuorumError `unavailable`: to be called again
   */
  async putBackLater(spare: Disk): Promise<number> {
    const { local, replica } = this.#options;
    const cluster = clusterIn(spare);
    // The ids of later buckets must not be given out again. A later layout is left to the SuperNode.
    if (cluster && cluster.layout?.number === local.store.view.layoutNumber)
      await local.store.install(cluster).catch(noop);
    const sharedRun = lastSharedRun(spare, local.identity.starts) ?? Infinity;
    let count = 0;
    for (const page of pagesOf(spare.table("records"), rowsPerCommit)) {
      for (const { key } of page) {
        const spared = intactIn(spare, key);
        const file = fileOfKey(key);
        if (!spared || !file || local.store.view.isDeleted(ownerOfRecord(file.bucket, file.path).bucket)) continue;
        // If the old copy has run without its spare, what it has written is newer, but may have a lower ballot.
        const own = replica().registerHint(file.bucket, file.path)?.value?.version;
        if (own && own.node === local.self.member?.nodeId && own.incarnation > sharedRun) continue;
        const { accepted, value } = spared.record.decode();
        const outcome = replica().repair.putBackLater(file, { accepted, value: withContent(value, spared.content) });
        if (outcome === "not now") throw unavailable("a later record cannot be put back yet");
        if (outcome === "put back") count += 1;
      }
      await replica().settled();
    }
    return count;
  }

  /** The writes that bring the node's identity and its view of the cluster up to date. */
  viewWrites(spare: Disk): readonly TableWrite[] {
    const { disk } = this.#options;
    const [node, spareNode] = [new SealedTable(disk.table("node")), new SealedTable(spare.table("node"))];
    return [
      ...nodeKeys.map((key) => spareNode.write(key, node.get(key))),
      ...mirrorWrites({ from: disk.table("holdings"), to: spare.table("holdings") }),
    ].filter(({ table, key, value = new Uint8Array() }) => !asBuffer(value).equals(table.get(key) ?? new Uint8Array()));
  }

  /** Fetches what {@link #writesFor} reads for the next keys. Few manifests have rows of their own, so those are left. */
  #prefetch(spare: Disk, keys: readonly Buffer[], from: number): Promise<unknown> | undefined {
    const [own, spared] = [this.#options.disk, spare].map((store) => store.table("records").prefetcher);
    if (!own && !spared) return undefined;
    const next = keys.slice(from, from + keysPerFetch);
    const entries = next
      .filter((key) => !isTwinBucketId(bucketOfKey(key)))
      .map((key) => recordKey(twinBucketId(bucketOfKey(key)), entryPrefix(pathOfKey(key))).bytes);
    return Promise.all([own?.keys(next), spared?.keys([...next, ...entries])]);
  }

  #writesFor(spare: Disk, key: Buffer): readonly TableWrite[] {
    const { disk, local, replica, onPutBack, onLostReplaced } = this.#options;
    const [records, contents] = [spare.table("records"), spare.table("contents")];
    const [row, sparedRow] = [disk.table("records").get(key), records.get(key)];
    const spared = sparedRow && intactIn(spare, key);
    const removal = sparedRow ? [records, contents].map((table) => ({ table, key, value: undefined })) : [];
    const file = { bucket: bucketOfKey(key), path: pathOfKey(key) };
    if (local.store.view.isDeleted(ownerOfRecord(file.bucket, file.path).bucket)) return removal;

    const header = classifyRow(rawKey(key), row);
    const record = header.kind === "intact" ? header.record : undefined;
    if (record && !isLarge(record) && !(record.isVersioned && hasEntries(spare, file))) return removal;
    const own = record && intactIn(disk, key);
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
    if (outcome === "put back" && !record) onLostReplaced(file);
    return outcome === "outdated" ? removal : [];
  }

  /** Nodes that are joining do not count: nothing is chosen without this one until they have taken over. */
  #isOnlyCopy({ bucket: id, path }: FileOwner): boolean {
    const { view } = this.#options.local.store;
    const bucket = view.buckets.get(id);
    return bucket !== undefined && view.placement(bucket, path)?.voters.groups[0]?.members.length === 1;
  }
}

/** Makes one sealed table like another. They rarely differ, and comparing their rows costs far less than unsealing them. */
function mirrorWrites({ from, to }: { readonly from: Table; readonly to: Table }): readonly TableWrite[] {
  const [rows, mirrored] = [pageOf(from, wholeTable, Infinity), pageOf(to, wholeTable, Infinity)];
  const isMirrored = ({ key, value }: RowEntry, at: number) =>
    mirrored[at]?.key.equals(key) === true && mirrored[at].value.equals(value);
  if (rows.length === mirrored.length && rows.every(isMirrored)) return [];
  const entries = new SealedTable(from).entries();
  const keys = new Set(entries.map(({ key }) => asBuffer(key).toString("latin1")));
  const removed = mirrored.filter(({ key }) => !keys.has(key.toString("latin1")));
  return [
    ...entries.map(({ key, value }) => new SealedTable(to).write(key, value)),
    ...removed.map(({ key }) => ({ table: to, key, value: undefined })),
  ];
}

function hasEntries(spare: Disk, { bucket, path }: FileOwner): boolean {
  if (isTwinBucketId(bucket)) return false;
  return pageOf(spare.table("records"), prefixRange(twinBucketId(bucket), entryPrefix(path)), 1).length > 0;
}

function headKeyOf(entryKey: Buffer): Buffer {
  const { bucket, path } = ownerOfRecord(bucketOfKey(entryKey), pathOfKey(entryKey));
  return recordKey(bucket, path).bytes;
}
