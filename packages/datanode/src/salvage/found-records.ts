/** Decides from the remains of any number of stores what each file was, and what cannot be known. Only reads. */
import { Buffer } from "node:buffer";
import {
  assignmentAt,
  assignmentsOf,
  type BucketId,
  bucketOfTwin,
  compareBallots,
  type Content,
  filePartition,
  invalidArgument,
  isTwinBucketId,
  type PartitionAssignment,
} from "@quorumfs/core";
import { Cluster, StoreHistory } from "@quorumfs/proto";
import { type DamagedStore, isInRange, joinedRanges, type LostRange, soleKeyOf, unsealed } from "@quorumfs/storage";
import { ClusterView } from "../cluster/cluster-view.js";
import { classifyRow, intactIn, type RowCondition } from "../damage/classify.js";
import { doubtText, isAhead, parseState, stateKey } from "../damage/spare/spare-rows.js";
import type { StorePosition } from "../store/chunks/chunk-name.js";
import { lostRangeOfRow, lostTable } from "../damage/lost-ranges.js";
import { bucketBytes, bucketOfKey, pathOfKey, rawKey } from "../store/records/record-key.js";
import type { StoredRecord } from "../store/records/record.js";
import type { Finding } from "./finding.js";

export interface FoundStore {
  readonly directory: string;
  /** The data directory of its node. */
  readonly home: string;
  /** The last two are records of a damaged store that may be outdated: found by a scan, or in its journal. */
  readonly kind: "current" | "spare" | "set aside" | "unproven" | "unreplayed";
  readonly tables: Pick<DamagedStore, "table" | "commits" | "areCommitsLost" | "damage">;
}

interface Source extends FoundStore {
  /** In hexadecimal. */
  readonly storeId: string | undefined;
  readonly nodeId: number | undefined;
  /** The keys of which it may have lost records. */
  readonly lost: readonly LostRange[];
}

export interface FoundRecord {
  readonly record: StoredRecord;
  /** Why there may have been a later change; undefined if nothing suggests one. */
  readonly doubt: string | undefined;
  readonly isFromCurrentStore: boolean;
}

const doubts = {
  current: "which was no longer in use for it",
  "set aside": "which was no longer in use for it",
  unproven: "whose damage may have destroyed a newer record",
  unreplayed: "in a journal that may be outdated or another store's",
};

export class FoundRecords {
  readonly #sources: readonly Source[];
  readonly #current: readonly Source[];
  /** The spares whose stores are old copies. */
  readonly #laterSpares: readonly Source[];
  readonly #view: ClusterView;
  readonly #bucketNames: ReadonlyMap<number, string>;

  /**
   * @param bucketNames by id, for buckets that no DataNode's store knows any more
   * @throws QuorumError `invalid_argument`: the stores belong to several clusters
   */
  constructor(stores: readonly FoundStore[], bucketNames: ReadonlyMap<number, string>) {
    const views = stores.flatMap((store) => {
      const row = sealedRow(store, "node", "cluster");
      return row ? [{ store, view: ClusterView.of(Cluster.decode(row)) }] : [];
    });
    views.sort((a, b) => b.view.revision - a.view.revision);
    const [newest] = views;
    const other = views.find(({ view }) => view.clusterId !== newest?.view.clusterId);
    if (newest && other) {
      const [one, another] = [newest.store.directory, other.store.directory];
      throw invalidArgument(`${one} and ${another} belong to different clusters; salvage each cluster by itself`);
    }
    this.#view = newest?.view ?? ClusterView.empty;
    const known = views.reverse().flatMap(({ view }) => [...view.buckets.values()]);
    this.#bucketNames = new Map([...bucketNames, ...known.map(({ id, name }) => [id, name] as const)]);
    this.#sources = stores.map((store) => {
      const member = sealedRow(store, "node", "member")?.toString();
      const storeId = sealedRow(store, "node", "store-id")?.toString("hex");
      const nodeId = member === undefined ? undefined : Number.parseInt(member, 10);
      return { ...store, storeId, nodeId, lost: lostRangesOf(store) };
    });
    // A store whose own rows are gone is still the one that its spare has copied.
    this.#current = this.#sources
      .filter(({ kind }) => kind === "current")
      .map((source) => {
        const spare = this.#sources.find(({ kind, home }) => kind === "spare" && home === source.home);
        return { ...source, storeId: source.storeId ?? spare?.storeId, nodeId: source.nodeId ?? spare?.nodeId };
      });
    this.#laterSpares = this.#sources.filter((spare) => {
      const own = this.#current.filter(({ storeId }) => storeId === spare.storeId);
      return spare.kind === "spare" && own.length > 0 && own.every((store) => isAheadOf(spare, store));
    });
  }

  /** How far each current store has got. */
  get positions(): readonly StorePosition[] {
    return this.#current.flatMap(({ storeId, tables: { commits } }) =>
      storeId === undefined ? [] : [{ storeId: Buffer.from(storeId, "hex"), commits }],
    );
  }

  /** A bucket whose name is lost gets one that no bucket can have. Undefined if the bucket was deleted. */
  bucketName(bucket: BucketId): string | undefined {
    return this.#view.isDeleted(bucket) ? undefined : (this.#bucketNames.get(bucket) ?? `_bucket-${bucket}`);
  }

  /** Every key of which some store has a record, once and in order. */
  *keys(): Generator<Buffer> {
    const scans = this.#sources.map(({ tables }) => tables.table("records").rows()[Symbol.iterator]());
    const next = (at: number): Buffer | undefined => {
      const step = scans[at]?.next();
      return step?.done === false ? step.value.key : undefined;
    };
    const heads = scans.map((_, at) => next(at));
    for (;;) {
      const [lowest] = heads.filter((key) => key !== undefined).sort((a, b) => a.compare(b));
      if (!lowest) return;
      yield lowest;
      for (const [at, key] of heads.entries()) if (key?.equals(lowest)) heads[at] = next(at);
    }
  }

  /** The newest record of a file. A journal that was not replayed may have a later one than the tables. */
  newest(key: Buffer): FoundRecord | undefined {
    const stored = this.#newestStored(key);
    const journals = this.#sources.filter(({ kind }) => kind === "unreplayed");
    const journaled = newestIn(journals, key);
    if (!journaled || (stored && !isLater(journaled.record, stored.record))) return stored;
    const { source, record } = journaled;
    // A store that has been rebuilt since, and has no record, may have deleted the file.
    const isOwner = ({ directory, storeId }: Source) =>
      directory === source.directory || (stored !== undefined && storeId !== undefined && storeId === source.storeId);
    if (record.isTombstone || !this.#holdersOf(key).some(isOwner))
      return stored && { ...stored, doubt: `${source.directory} has a later change, ${doubts.unreplayed}` };
    return { record, doubt: `only ${source.directory} has it, ${doubts.unreplayed}`, isFromCurrentStore: false };
  }

  /** Other stores count only if no current one, and no later spare, has a record. */
  #newestStored(key: Buffer): FoundRecord | undefined {
    const holders = this.#holdersOf(key);
    const current = newestIn([...holders, ...this.#laterSpares], key);
    if (current) {
      const unsure = holders.find((source) => !isSure(source, key));
      const sureCount = holders.filter((source) => isSure(source, key)).length;
      const isDoubtful = unsure && sureCount < readQuorumOf(this.#assignmentOf(key)?.nodes.length ?? holders.length);
      const doubt = isDoubtful ? `${unsure.directory} may have lost a newer record` : undefined;
      return { record: current.record, doubt, isFromCurrentStore: current.source.kind === "current" };
    }
    // What the same store has deleted since does not come back from its copies.
    const isSuperseded = ({ storeId }: Source) =>
      storeId !== undefined && holders.some((source) => source.storeId === storeId && isSure(source, key));
    const others = this.#sources.filter(
      (source) => !holders.some(({ tables }) => tables === source.tables) && !isSuperseded(source),
    );
    const found = newestIn(others, key);
    if (!found) return undefined;
    // The doubt about a spare is the same for all of its files; see `findings`.
    const { kind, directory } = found.source;
    const doubt = kind === "spare" ? undefined : `only ${directory} has it, ${doubts[kind]}`;
    return { record: found.record, doubt, isFromCurrentStore: false };
  }

  /** Whether a current store lacks its last changes, which may have been to any file. */
  get areCommitsLost(): boolean {
    return this.#current.some(({ tables }) => tables.areCommitsLost);
  }

  /** Whether a current store can tell that there is no such record. */
  isKnownAbsent(key: Buffer): boolean {
    return this.#holdersOf(key).some((source) => isSure(source, key));
  }

  /** The verified content of a record, from any store that has the same file. */
  contentOf(key: Buffer, { etag }: StoredRecord): Content | undefined {
    for (const { tables } of this.#sources) {
      if (!tables.table("records").get(key)) continue;
      // A rebuild that sets a record aside leaves its content in the store.
      for (const other of this.#sources) {
        const whole = intactIn({ table: (name) => (name === "contents" ? other.tables : tables).table(name) }, key);
        if (whole && Buffer.compare(whole.record.etag, etag) === 0) return whole.content;
      }
    }
    return undefined;
  }

  /** What is lost or doubtful beyond the files that have a record. */
  *findings({ withVersions }: { readonly withVersions: boolean }): Generator<Finding> {
    yield* this.#absentStores();
    for (const source of this.#current) {
      const { directory, tables, lost } = source;
      if (tables.damage.length > 0) yield { kind: "note", reason: `${directory}: ${tables.damage.join("; ")}` };
      if (tables.areCommitsLost && !this.#isCovered(source, ({ tables }) => !tables.areCommitsLost))
        yield { kind: "possibly old", reason: `${directory} may lack its last changes, so any file may be old` };
      for (const range of lost) {
        if (!withVersions && isTwinBucketId(bucketNumberOf(range.start))) continue;
        if (this.#isCovered(source, (other) => !other.lost.some((gap) => overlap(gap, range)))) continue;
        const key = soleKeyOf(range);
        const reason = `${directory} has lost records; any file ${this.#rangeText(range)} that was not written is gone`;
        if (!key) yield { kind: "lost", reason };
        else if (!this.newest(key)) yield { kind: "lost", name: this.#keyText(key), reason: "its record is damaged" };
      }
    }
    for (const { directory } of this.#laterSpares) {
      const reason = `the records are older than ${directory}, so small files may be old, and deleted ones back`;
      yield { kind: "possibly old", reason };
    }
    for (const spare of this.#sources.filter(({ kind }) => kind === "spare")) {
      const own = this.#current.find(({ storeId }) => storeId === spare.storeId);
      const state = parseState(sealedRow(spare, "spare", stateKey.toString()));
      if (own?.lost.length === 0 || state?.completeRun !== undefined) continue;
      yield { kind: "possibly old", reason: `some records come from ${spare.directory}: ${doubtText(state?.asOfMs)}` };
    }
  }

  *#absentStores(): Generator<Finding> {
    if (this.#current.length === 0) {
      const reason = "no records/ was found, so files of up to 128 KiB are gone, unless an old store had them";
      yield { kind: "lost", reason };
      return;
    }
    // Without its number, a store may be any of them.
    if (this.#current.some(({ nodeId }) => nodeId === undefined)) return;
    const isAbsent = (node: number) => !this.#current.some(({ nodeId }) => nodeId === node);
    const groups = assignmentsOf(this.#view.layout).map(({ nodes }) => nodes);
    const absent = [...new Set(groups.flat().filter(isAbsent))].sort((a, b) => a - b);
    const lacking = (least: (size: number) => number) =>
      groups.filter((nodes) => nodes.filter((node) => !isAbsent(node)).length < least(nodes.length)).length;
    const without = `without the records of DataNode ${absent.join(", ")}`;
    const [lost, doubtful] = [lacking(() => 1), lacking(readQuorumOf)];
    if (lost > 0) {
      const reason = `${without}, the files of ${lost} of ${groups.length} partitions are missing, unless they were large`;
      yield { kind: "lost", reason };
    }
    if (doubtful > lost) yield { kind: "possibly old", reason: `${without}, any file may be old or missing` };
  }

  /** Whether each partition of a store is also in another one that passes a test. */
  #isCovered({ nodeId }: Source, passes: (other: Source) => boolean): boolean {
    const groups = assignmentsOf(this.#view.layout).filter(({ nodes }) => nodes.some((node) => node === nodeId));
    const others = this.#current.filter((other) => other.nodeId !== nodeId && passes(other));
    const countIn = ({ nodes }: PartitionAssignment) =>
      nodes.filter((node) => others.some((other) => other.nodeId === node)).length;
    return groups.length > 0 && groups.every((group) => countIn(group) >= readQuorumOf(group.nodes.length));
  }

  /** The current stores that have voted on a file. A node may still have records of partitions that it has given up. */
  #holdersOf(key: Buffer): readonly Source[] {
    const assignment = this.#assignmentOf(key);
    const voters: readonly number[] = [...(assignment?.nodes ?? []), ...(assignment?.joining ?? [])];
    return this.#current.filter(({ nodeId }) => !assignment || nodeId === undefined || voters.includes(nodeId));
  }

  #assignmentOf(key: Buffer): PartitionAssignment | undefined {
    const { layout } = this.#view;
    return layout && assignmentAt(layout, filePartition(layout, bucketOfKey(key), pathOfKey(key)));
  }

  #rangeText({ start, end }: LostRange): string {
    const from = bucketNumberOf(start) === 0 ? "" : `from ${this.#keyText(start)}`;
    const before = end ? `before ${this.#keyText(end)}` : "";
    return [from, before].filter((bound) => bound !== "").join(" and ") || "at all";
  }

  /** The bounds of a range need not be whole keys. */
  #keyText(key: Buffer): string {
    const number = bucketNumberOf(key);
    const [path = ""] = key.toString("utf8", bucketBytes).split("\0");
    const bucket = isTwinBucketId(number) ? bucketOfTwin(number) : number;
    const name = `${this.#bucketNames.get(bucket) ?? `_bucket-${bucket}`}/${path}`;
    return isTwinBucketId(number) ? `${name} (older versions)` : name;
  }
}

/** What is damaged now, and what a rebuild of the store has found lost earlier. */
function lostRangesOf({ tables }: FoundStore): readonly LostRange[] {
  const [{ lost }, noted] = [tables.table("records"), tables.table(lostTable)];
  const everything: LostRange = { start: Buffer.alloc(0), end: undefined };
  const earlier = [...noted.rows()].map(({ key, value }) => {
    const end = unsealed(key, value);
    return end ? lostRangeOfRow(key, end) : everything;
  });
  const ranges = [...lost.filter((range) => !soleKeyOf(range)), ...earlier, ...noted.lost.map(() => everything)];
  // A key that is known stays apart, so that its file is named.
  return [...joinedRanges(ranges), ...lost.filter((range) => soleKeyOf(range))];
}

function isAheadOf(spare: FoundStore, store: FoundStore): boolean {
  const state = parseState(sealedRow(spare, "spare", stateKey.toString()));
  const { starts } = StoreHistory.decode(sealedRow(store, "node", "history") ?? new Uint8Array());
  return state !== undefined && isAhead(state, { starts, commits: store.tables.commits });
}

function newestIn(sources: readonly Source[], key: Buffer) {
  const found = sources.flatMap((source) => {
    const row = conditionIn(source, key);
    return row.kind === "intact" ? [{ source, record: row.record }] : [];
  });
  return found.sort((a, b) => compareBallots(b.record.accepted, a.record.accepted))[0];
}

/** Ballots alone cannot tell: a store that has lost commits uses theirs again. */
function isLater(record: StoredRecord, other: StoredRecord): boolean {
  const timeOf = (one: StoredRecord) => one.decode().value.modifiedAtMs;
  return compareBallots(record.accepted, other.accepted) > 0 && timeOf(record) >= timeOf(other);
}

/** Whether a store has the record of a key, or knows that it has none. */
function isSure(source: Source, key: Buffer): boolean {
  const { kind } = conditionIn(source, key);
  return kind === "intact" || kind === "absent";
}

function conditionIn({ lost, tables }: Source, key: Buffer): RowCondition {
  const has = () => lost.some((range) => isInRange(key, range));
  return classifyRow(rawKey(key), tables.table("records").get(key), { lost: { has } });
}

/** So many of a group include one that has voted for each write, since every write quorum is a majority. */
function readQuorumOf(replicas: number): number {
  return Math.ceil(replicas / 2);
}

function overlap(a: LostRange, b: LostRange): boolean {
  return isInRange(a.start, b) || isInRange(b.start, a);
}

function bucketNumberOf(key: Buffer): number {
  return Buffer.concat([key, Buffer.alloc(bucketBytes)]).readUInt32BE(0);
}

function sealedRow({ tables }: FoundStore, table: string, name: string): Buffer | undefined {
  const row = tables.table(table).get(Buffer.from(name));
  return row && unsealed(Buffer.from(name), row);
}
