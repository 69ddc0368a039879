/**
 * KEEP: applies a chosen version of a file to the chunks that are here (PROTOCOL.md, "When a chunk may go").
 *
 * A notice for an ordinary file takes one change of the index, so notices that arrive together share a commit. A file
 * may have a million chunks, though, so the work is a generator that yields after every 1,024 chunks and continues in a
 * later change. The order makes a crash between two changes harmless: first protect the chunks that the version
 * references, then record the version, so that older ones are refused, and only then retire the other chunks.
 */
import { Buffer } from "node:buffer";
import {
  type Ballot,
  type BucketId,
  type ChunkRange,
  type Clock,
  fateOf,
  isNews,
  isZeroBallot,
  KeyedQueue,
  QuorumError,
  sameBallot,
  type UploadStanding,
  zeroBallot,
} from "@quorumfs/core";
import { GenerationCache } from "../../records/generation-cache.js";
import type { ChunkIndex } from "../chunk-index.js";
import {
  type ChunkKey,
  type FileOwner,
  indexedKeyBytes,
  isShardKey,
  ownerKeyBytes,
  uploadIdBytes,
  uploadPartOf,
} from "../chunk-key.js";
import { openChunkRow } from "../chunk-rows.js";
import type { IndexChange } from "../index-change.js";
import { type KeyRange, prefixRange, rangeAfter, type RowEntry } from "../row-range.js";
import { NamedChunks } from "./named-chunks.js";

/** Rows per change: a commit of a few hundred KiB, which takes a few milliseconds. */
const stepRows = 1024;

/** The most notices in progress at once; refusing more is safe, since notices are hints. */
const keepsMax = 1024;

const retryAfterMs = 200;

/**
 * These two limits keep the `#applied` cache to a few MiB. A file with more than `appliedUploadsMax` uploads is not
 * cached, and is scanned in full for every notice.
 */
const appliedMax = 1024;
const appliedUploadsMax = 64;

const kept: UploadStanding = { kind: "kept" };

export interface ChunkKeeperOptions {
  readonly index: ChunkIndex;
  readonly clock: Clock;
  /** Whether this node is among the replicas of a chunk. */
  readonly belongsHere: (upload: Uint8Array, index: number) => boolean;
  /** Whether the bucket may have shards. */
  readonly hasStore: (bucket: BucketId) => boolean;
  /** Erasure-coded buckets only: called when a copy or shard of this chunk is marked as referenced, or retired. */
  readonly onChanged: (chunk: ChunkKey) => void;
  readonly onMissing: (chunk: ChunkKey) => void;
  readonly onForeign: (chunk: ChunkKey) => void;
}

interface Notice {
  readonly owner: FileOwner;
  /** Undefined if the file's bucket was deleted. */
  readonly version: Ballot | undefined;
  readonly named: NamedChunks;
  readonly afterIdentityRound: boolean;
  /**
   * The notice covers only one of the file's versions. Such notices may be applied in any order, and retire nothing.
   */
  readonly adds: boolean;
}

/** A notice that is being applied. */
interface Job extends Notice {
  readonly ownerKey: Buffer;
  /** `ownerKey` as a string, for use as a map key. */
  readonly name: string;
  readonly hasStore: boolean;
  /** Reported once the current change is durable. */
  readonly changed: ChunkKey[];
  readonly missing: ChunkKey[];
  readonly foreign: ChunkKey[];
}

/** The chunks of one upload that a notice lists. */
interface NamedSpan {
  readonly upload: Uint8Array;
  readonly start: number;
  readonly end: number;
  /**
   * False if the bucket is erasure-coded and the upload was already referenced. A missing copy has then most likely
   * been replaced by shards, which only the coding loop can check.
   */
  readonly isNew: boolean;
}

/** Yields when it has done enough for one change, and is resumed with the next. */
type Steps = Generator<void, void, IndexChange>;

export class ChunkKeeper {
  readonly #options: ChunkKeeperOptions;
  /** The notices of one file are applied one after the other. */
  readonly #turns = new KeyedQueue();
  readonly #underWay = new Set<Promise<void>>();
  /**
   * For recently scanned files, the chunks that their newest version references. All their other chunks are retired or
   * leased, so the next notice scans only the uploads that differ, however many retired chunks earlier appends have
   * left.
   */
  readonly #applied = new GenerationCache<string, NamedChunks>({ entriesMax: appliedMax });
  readonly #doubtful = new Map<string, FileOwner>();

  constructor(options: ChunkKeeperOptions) {
    this.#options = options;
  }

  /** Files whose row is damaged or lost. Their notices are ignored until an identity round has found their version. */
  get doubtful(): readonly FileOwner[] {
    return [...this.#doubtful.values()];
  }

  /** Called when a chunk arrives for an upload that is already kept. The next notice may have to retire it. */
  onLateArrival(ownerKey: Buffer): void {
    this.#applied.delete(ownerKey.toString("latin1"));
  }

  /** See `ChunkStore.keep`. */
  keep(
    owner: FileOwner,
    version: Ballot,
    ranges: readonly ChunkRange[],
    terms: Pick<Notice, "afterIdentityRound" | "adds">,
  ): Promise<void> {
    return this.#submit({ owner, version, named: new NamedChunks(ranges), ...terms });
  }

  /** See `ChunkStore.release`. */
  release(owner: FileOwner): Promise<void> {
    return this.#submit({
      owner,
      version: undefined,
      named: new NamedChunks([]),
      afterIdentityRound: true,
      adds: false,
    });
  }

  /** Resolves when no notice is being applied. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#underWay);
  }

  async #submit(notice: Notice): Promise<void> {
    if (this.#underWay.size >= keepsMax) throw overloaded();
    const ownerKey = ownerKeyBytes(notice.owner);
    const name = ownerKey.toString("latin1");
    const hasStore = this.#options.hasStore(notice.owner.bucket);
    const job: Job = { ...notice, ownerKey, name, hasStore, changed: [], missing: [], foreign: [] };
    const applied = this.#turns.run(job.name, () => this.#run(job));
    this.#underWay.add(applied);
    try {
      await applied;
    } finally {
      this.#underWay.delete(applied);
    }
  }

  async #run(job: Job): Promise<void> {
    const { index, onChanged, onMissing, onForeign } = this.#options;
    const { version } = job;
    let steps: Steps | undefined;
    const step = (change: IndexChange) => {
      steps ??= version ? this.#apply(change, job, version) : this.#retireOthers(change, job);
      return steps.next(change).done === true;
    };
    try {
      for (let done = false; !done;) {
        done = await index.change(step);
        for (const chunk of job.changed.splice(0)) onChanged(chunk);
        for (const chunk of job.foreign.splice(0)) onForeign(chunk);
        for (const chunk of job.missing.splice(0)) onMissing(chunk);
      }
    } catch (thrown) {
      this.#applied.delete(job.name);
      throw thrown;
    }
  }

  *#apply(firstChange: IndexChange, job: Job, version: Ballot): Steps {
    const { ownerKey, named } = job;
    let change = firstChange;
    const known = this.#knownVersion(change, job);
    if (known === "unknown" || (!job.adds && !isNews(known, version))) return;
    if (job.adds) this.#applied.delete(job.name);
    let isRelevant = false;
    let rows = 0;
    for (const upload of named.uploads) {
      const isNew = !job.hasStore || change.keptAtMs(Buffer.concat([ownerKey, upload])) === undefined;
      for (const span of named.spansOf(upload)) {
        for (let start = span.first; start < span.end; start += stepRows) {
          const end = Math.min(span.end, start + stepRows);
          if (this.#protect(change, job, { upload, start, end, isNew })) isRelevant = true;
          rows += end - start;
          if (rows < stepRows) continue;
          rows = 0;
          change = yield;
        }
      }
    }
    if (!isRelevant && !known && !change.hasAny(this.#options.index.tables.leases, ownerKey)) return;
    if (!isNews(known, version)) return;
    // Skip the write if the version is already known, as it usually is in the periodic checks.
    if (!known || isZeroBallot(known) || !sameBallot(known, version)) change.setOwner(ownerKey, version);
    if (!job.adds) yield* this.#retireOthers(change, job);
  }

  /** The newest version that this node has heard of; undefined if there is none. */
  #knownVersion(change: IndexChange, job: Job): Ballot | "unknown" | undefined {
    const known = change.owner(job.ownerKey);
    if (known !== undefined && known !== "damaged") return known;
    // A file with a referenced upload always has an owner row. If it has such an upload but no row, the row was lost.
    if (known === undefined && !change.hasAny(this.#options.index.tables.kept, job.ownerKey)) return undefined;
    if (job.afterIdentityRound) return zeroBallot;
    if (this.#doubtful.size < keepsMax) this.#doubtful.set(job.name, job.owner);
    return "unknown";
  }

  /** Marks the upload as kept and revives its referenced chunks. @returns whether any is here, or should be */
  #protect(
    change: IndexChange,
    { owner, ownerKey, hasStore, changed, missing, foreign }: Job,
    { upload, start, end, isNew }: NamedSpan,
  ): boolean {
    const { index, belongsHere } = this.#options;
    const uploadKey = Buffer.concat([ownerKey, upload]);
    const lastKey = indexedKeyBytes(uploadKey, end - 1);
    let keys = change.chunk(lastKey) ? [lastKey] : [];
    // A single chunk without shards needs no scan.
    if (hasStore || end - start > 1) {
      const range = { ...prefixRange(lastKey), start: indexedKeyBytes(uploadKey, start) };
      keys = change.rows(index.tables.chunks, range, Infinity).map(({ key }) => key);
    }
    const indexOf = (key: Buffer) => key.readUInt32BE(uploadKey.length);
    const here = new Set(keys.map(indexOf));
    const copies = hasStore ? new Set(keys.filter((key) => !isShardKey(key)).map(indexOf)) : here;
    const missingBefore = missing.length;
    for (let at = start; at < end; at += 1) {
      if (copies.has(at) && !belongsHere(upload, at)) foreign.push({ owner, upload, index: at });
      if (isNew && !here.has(at) && belongsHere(upload, at)) missing.push({ owner, upload, index: at });
      if (isNew && hasStore && here.has(at)) changed.push({ owner, upload, index: at });
    }
    if (here.size === 0 && missing.length === missingBefore) return false;
    change.updateUpload(uploadKey, () => kept);
    for (const key of keys) {
      const row = change.chunk(key);
      if (row !== undefined && row !== "damaged" && row.retiredAtMs > 0) change.revive(key, row);
    }
    return true;
  }

  *#retireOthers(firstChange: IndexChange, job: Job): Steps {
    const { tables } = this.#options.index;
    const { ownerKey, name, named } = job;
    let change = firstChange;
    this.#doubtful.delete(name);
    const before = job.afterIdentityRound ? undefined : this.#applied.get(name);
    const prefixes = before?.changedIn(named).map((upload) => Buffer.concat([ownerKey, upload])) ?? [ownerKey];
    // Set before the scan, so that a chunk which arrives during it clears the entry.
    if (named.uploads.length <= appliedUploadsMax) this.#applied.set(name, named);
    else this.#applied.delete(name);
    const withChunks = new Set<string>();
    for (const prefix of prefixes) {
      for (let range: KeyRange | undefined = prefixRange(prefix); range;) {
        const page = change.rows(tables.chunks, range, stepRows);
        this.#retire(change, job, { page, withChunks });
        range = rangeAfter(range, page, stepRows);
        if (range) change = yield;
      }
    }
    // Forget the uploads that are no longer referenced and have no chunks here.
    for (const prefix of prefixes) {
      for (let range: KeyRange | undefined = prefixRange(prefix); range;) {
        const page = change.rows(tables.kept, range, stepRows);
        for (const { key } of page) {
          const isNamed = named.spansOf(key.subarray(ownerKey.length)).length > 0;
          if (!isNamed && !withChunks.has(key.toString("latin1"))) change.tidy(key);
        }
        range = rangeAfter(range, page, stepRows);
        if (range) change = yield;
      }
    }
  }

  /** @param scan.withChunks collects the uploads that have an unreferenced chunk here */
  #retire(
    change: IndexChange,
    { owner, ownerKey, named, afterIdentityRound, hasStore, changed }: Job,
    { page, withChunks }: { readonly page: readonly RowEntry[]; readonly withChunks: Set<string> },
  ): void {
    const nowMs = Math.floor(this.#options.clock.wallMs());
    const uploadEnd = ownerKey.length + uploadIdBytes;
    for (const { key, value } of page) {
      const chunk = { owner, upload: key.subarray(ownerKey.length, uploadEnd), index: key.readUInt32BE(uploadEnd) };
      if (named.has(chunk.upload, chunk.index)) continue;
      const row = openChunkRow(key, value);
      if (row) withChunks.add(key.toString("latin1", 0, uploadEnd));
      if (row && row.retiredAtMs > 0) continue;
      const upload = change.upload(uploadPartOf(key));
      if (!upload || fateOf({ named: false, upload, afterIdentityRound, nowMs }) !== "retire") continue;
      if (row) change.retire(key, row, nowMs);
      else change.dropDamaged(key);
      if (hasStore) changed.push(chunk);
    }
  }
}

function overloaded(): QuorumError {
  return new QuorumError({
    code: "resource_exhausted",
    message: "too many keep notices in progress; retry later",
    details: { retryAfterMs, mayHaveRun: false },
  });
}
