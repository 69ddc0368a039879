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
  expiryTimeMs,
  fateOf,
  GenerationCache,
  hasEnded,
  isAbortable,
  isNews,
  isZeroBallot,
  KeyedQueue,
  QuorumError,
  sameBallot,
  type UploadEnd,
  type UploadStanding,
  zeroBallot,
} from "@quorumfs/core";
import type { ChosenVersion } from "../chunk.js";
import { allFetched } from "../../all-fetched.js";
import type { ChunkIndex } from "../chunk-index.js";
import {
  chunkKeyOf,
  type FileOwner,
  indexedKeyBytes,
  isShardKey,
  ownerKeyBytes,
  ownerPartOf,
  uploadIdBytes,
  uploadPartOf,
} from "../chunk-key.js";
import { openChunkRow } from "../chunk-rows.js";
import type { OwedChunks } from "../tasks/owed-chunks.js";
import type { IndexChange } from "../index-change.js";
import type { ChunkQuarantine } from "../quarantine/chunk-quarantine.js";
import { type KeyRange, prefixRange, rangeAfter, type RowEntry } from "../row-range.js";
import { ChunkSet } from "./chunk-set.js";

/** Rows per change: a commit of a few hundred KiB, which takes a few milliseconds. */
const stepRows = 1024;

/** The most notices in progress at once; refusing more is safe, since notices are hints. */
const noticesMax = 1024;

const retryAfterMs = 200;

/**
 * These two limits keep the `#lastReferenced` cache to a few MiB. A file with more than `cachedUploadsMax` uploads is
 * not cached, and is scanned in full for every notice.
 */
const cachedFilesMax = 1024;
const cachedUploadsMax = 64;

/** A late chunk that is forgotten only goes into quarantine instead of being retired. */
const lateChunksMax = 4096;

const keptStanding: UploadStanding = { kind: "kept" };

export interface ChunkKeeperOptions {
  readonly index: ChunkIndex;
  readonly quarantine: Pick<ChunkQuarantine, "take">;
  readonly clock: Clock;
  /** Whether this node is among the replicas of a chunk. */
  readonly belongsHere: (upload: Uint8Array, index: number) => boolean;
  /** Whether the bucket may have shards. */
  readonly hasStore: (bucket: BucketId) => boolean;
  readonly owed: OwedChunks;
}

interface Notice {
  readonly owner: FileOwner;
  /** Undefined if the file's bucket was deleted. */
  readonly version: Ballot | undefined;
  readonly referencedChunks: ChunkSet;
  readonly afterIdentityRound: boolean;
  /**
   * The notice covers only one of the file's versions. Such notices may be applied in any order, and retire only
   * chunks of the uploads that they end.
   */
  readonly adds: boolean;
  /** See `KeepOptions`. */
  readonly quarantines: boolean;
  readonly ended: readonly UploadEnd[];
}

/** A notice that is being applied. */
interface Job extends Notice {
  readonly ownerKey: Buffer;
  /** `ownerKey` as a string, for use as a map key. */
  readonly mapKey: string;
  readonly hasStore: boolean;
  steps?: Steps;
  /** A newer notice was applied first, and only a read can tell which chunks are still needed. */
  needsCheck?: boolean;
}

/** A lease that a notice ends. */
interface EndingLease {
  readonly end: UploadEnd;
  readonly uploadKey: Buffer;
  /** The notice names some of its chunks. */
  readonly isNamed: boolean;
  /** A vote or a node may have relied on the chunks, and only their absence from the file speaks against them. */
  readonly isInDoubt: boolean;
}

/** The chunks of one upload that a notice lists. */
interface ReferencedSpan {
  readonly upload: Uint8Array;
  readonly start: number;
  readonly end: number;
  /**
   * False if the bucket is erasure-coded and the upload was already referenced. A missing copy has then most likely
   * been replaced by shards, which only a comparison with the other holders can show.
   */
  readonly isNew: boolean;
}

/** Yields when it has done enough for one change, and is resumed with the next. */
type Steps<Result = void> = Generator<void, Result, IndexChange>;

export class ChunkKeeper {
  readonly #options: ChunkKeeperOptions;
  /** The notices of one file are applied one after the other. */
  readonly #fileQueue = new KeyedQueue();
  readonly #idleListeners: (() => void)[] = [];
  #noticeCount = 0;
  /**
   * For recently scanned files, the chunks that their newest version references. All their other chunks are retired or
   * leased, so the next notice scans only the uploads that differ, however many retired chunks earlier appends have
   * left.
   */
  readonly #lastReferenced = new GenerationCache<string, ChunkSet>({ entriesMax: cachedFilesMax });
  readonly #lateChunks = new GenerationCache<string, object>({ entriesMax: lateChunksMax });
  readonly #filesWithUnknownVersion = new Map<string, FileOwner>();

  constructor(options: ChunkKeeperOptions) {
    this.#options = options;
  }

  /** Files whose owner row is damaged or lost. Their notices are ignored until an identity round finds the version. */
  get filesWithUnknownVersion(): readonly FileOwner[] {
    return [...this.#filesWithUnknownVersion.values()];
  }

  /** Called when a chunk arrives for an upload that is already kept. The next notice may have to retire it. */
  onLateChunk(key: Buffer): void {
    this.#lateChunks.set(key.toString("latin1"), {});
    this.#lastReferenced.delete(ownerPartOf(uploadPartOf(key)).toString("latin1"));
  }

  /** See `ChunkStore.keep`. */
  keep(
    owner: FileOwner,
    version: Ballot,
    ranges: readonly ChunkRange[],
    options: Pick<Notice, "afterIdentityRound" | "adds" | "quarantines" | "ended">,
  ): Promise<readonly FileOwner[]> {
    return this.#submit([{ owner, version, referencedChunks: new ChunkSet(ranges), ...options }]);
  }

  /** See `ChunkStore.keepAll`. */
  keepAll(notices: readonly ChosenVersion[]): Promise<readonly FileOwner[]> {
    return this.#submit(
      notices.map(({ owner, version, ranges, adds = false, closed = [] }) => {
        return {
          owner,
          version,
          referencedChunks: new ChunkSet(ranges),
          adds,
          afterIdentityRound: false,
          quarantines: false,
          ended: closed.map((upload) => ({ kind: "closed", upload })),
        };
      }),
    );
  }

  /** See `ChunkStore.release`. */
  async release(owner: FileOwner): Promise<void> {
    await this.#submit([
      {
        owner,
        version: undefined,
        referencedChunks: new ChunkSet([]),
        afterIdentityRound: true,
        adds: false,
        quarantines: false,
        ended: [],
      },
    ]);
  }

  /** Resolves when no notice is being applied. */
  async settled(): Promise<void> {
    if (this.#noticeCount > 0) await new Promise<void>((resolve) => this.#idleListeners.push(resolve));
  }

  /** @returns the files that need a check */
  #submit(notices: readonly Notice[]): Promise<readonly FileOwner[]> {
    if (this.#noticeCount + notices.length > noticesMax) return Promise.reject(overloaded());
    const jobs = notices.map((notice): Job => {
      const ownerKey = ownerKeyBytes(notice.owner);
      const hasStore = this.#options.hasStore(notice.owner.bucket);
      return { ...notice, ownerKey, mapKey: ownerKey.toString("latin1"), hasStore };
    });
    // The jobs whose files are free run together.
    const ready: Job[] = [];
    const runs: Promise<void>[] = [];
    this.#noticeCount += jobs.length;
    for (const job of jobs) {
      if (this.#fileQueue.isTaken(job.mapKey)) runs.push(this.#runLater(job));
      else this.#fileQueue.enter(job.mapKey, () => ready.push(job) > 0);
    }
    if (ready.length > 0) runs.push(this.#run(ready));
    return Promise.all(runs).then(() => jobs.filter(({ needsCheck }) => needsCheck).map(({ owner }) => owner));
  }

  #runLater(job: Job): Promise<void> {
    return new Promise((resolve) => {
      this.#fileQueue.enter(job.mapKey, () => {
        resolve(this.#run([job]));
        return true;
      });
    });
  }

  /** Runs jobs that have their files' turns, and ends those. */
  async #run(jobs: readonly Job[]): Promise<void> {
    const { index } = this.#options;
    let unfinished = jobs;
    const step = (change: IndexChange) =>
      unfinished.filter((job) => {
        job.steps ??= job.version ? this.#apply(change, job, job.version) : this.#retireOthers(change, job);
        return job.steps.next(change).done !== true;
      });
    try {
      const fetching = allFetched(jobs.map(({ ownerKey }) => index.prefetchOwner(ownerKey)));
      if (fetching) await fetching;
      while (unfinished.length > 0) unfinished = await index.change(step);
    } catch (thrown) {
      for (const { mapKey } of jobs) this.#lastReferenced.delete(mapKey);
      throw thrown;
    } finally {
      this.#noticeCount -= jobs.length;
      for (const { mapKey } of jobs) this.#fileQueue.leave(mapKey);
      if (this.#noticeCount === 0) for (const resolve of this.#idleListeners.splice(0)) resolve();
    }
  }

  *#apply(firstChange: IndexChange, job: Job, version: Ballot): Steps {
    const { ownerKey, referencedChunks } = job;
    let change = firstChange;
    const knownVersion = this.#knownVersion(change, job);
    if (knownVersion === "unknown") return;
    const leases = leasesEndedBy(change, job);
    const isStale = !isNews(knownVersion, version);
    if (isStale) job.needsCheck = this.#leavesChunks(job, leases);
    if (isStale && !job.adds) {
      if (job.needsCheck) this.#lastReferenced.delete(job.mapKey);
      for (const lease of leases) change = yield* this.#endLease(change, job, lease);
      return;
    }
    if (job.adds) this.#lastReferenced.delete(job.mapKey);
    let hasOrNeedsChunks = false;
    let rows = 0;
    for (const upload of referencedChunks.uploads) {
      const isNew = !job.hasStore || change.keptAtMs(Buffer.concat([ownerKey, upload])) === undefined;
      for (const span of referencedChunks.spansOf(upload)) {
        for (let start = span.first; start < span.end; start += stepRows) {
          const end = Math.min(span.end, start + stepRows);
          if (this.#protect(change, job, { upload, start, end, isNew })) hasOrNeedsChunks = true;
          rows += end - start;
          if (rows < stepRows) continue;
          rows = 0;
          change = yield;
        }
      }
    }
    // Write no row for a file that has no chunks here and needs none.
    if (!hasOrNeedsChunks && !knownVersion && !change.hasAny(this.#options.index.tables.leases, ownerKey)) return;
    // Skip the write if the version is already known, as it usually is in the periodic checks.
    if (!isStale && (!knownVersion || isZeroBallot(knownVersion) || !sameBallot(knownVersion, version)))
      change.setOwner(ownerKey, version);
    for (const lease of leases) change = yield* this.#endLease(change, job, lease);
    if (!job.adds) yield* this.#retireOthers(change, job);
  }

  /** Whether a notice that a newer one has overtaken may leave chunks here that nobody needs. */
  #leavesChunks({ mapKey, adds }: Job, leases: readonly EndingLease[]): boolean {
    const hasNewerNamedAll = this.#lastReferenced.get(mapKey) !== undefined;
    // A newer notice that only adds has replaced nothing, but neither has it done the work of a sweep.
    return hasNewerNamedAll ? leases.some(({ isNamed }) => isNamed) : !adds;
  }

  /** Retires the chunks of an upload that the notice does not name. @returns the change to go on with */
  *#endLease(
    firstChange: IndexChange,
    job: Job,
    { end, uploadKey, isNamed, isInDoubt }: EndingLease,
  ): Steps<IndexChange> {
    const { index, quarantine, clock } = this.#options;
    const hasTakenEffect = end.kind === "closed" || isNamed;
    let change = firstChange;
    // An aborted upload stays leased, so that it may be sent again under the same id.
    if (hasTakenEffect) change.updateUpload(uploadKey, () => keptStanding);
    for (let range: KeyRange | undefined = prefixRange(uploadKey); range;) {
      if (!hasTakenEffect && !hasEnded(change.upload(uploadKey), end)) break;
      const nowMs = Math.floor(clock.wallMs());
      const page = change.rows(index.tables.chunks, range, stepRows);
      for (const { key, value } of page) {
        const row = openChunkRow(key, value);
        if (job.referencedChunks.has(end.upload, key.readUInt32BE(uploadKey.length))) change.updateDigests(key);
        else if (!row) change.dropDamaged(key);
        else if (row.retiredAtMs > 0) continue;
        else if (isInDoubt) quarantine.take(change, key, row, nowMs);
        else change.retire(key, row, nowMs);
      }
      range = rangeAfter(range, page, stepRows);
      if (range) change = yield;
    }
    return change;
  }

  /** The newest version known here; undefined if none, "unknown" if the owner row is damaged or lost. */
  #knownVersion(change: IndexChange, job: Job): Ballot | "unknown" | undefined {
    const knownVersion = change.owner(job.ownerKey);
    if (knownVersion !== undefined && knownVersion !== "damaged") return knownVersion;
    // A file with a referenced upload always has an owner row. If it has such an upload but no row, the row was lost.
    if (knownVersion === undefined && !change.hasAny(this.#options.index.tables.kept, job.ownerKey)) return undefined;
    if (job.afterIdentityRound) return zeroBallot;
    if (this.#filesWithUnknownVersion.size < noticesMax) this.#filesWithUnknownVersion.set(job.mapKey, job.owner);
    return "unknown";
  }

  /** Marks the upload as kept and revives its referenced chunks. @returns whether any is here, or should be */
  #protect(change: IndexChange, job: Job, { upload, start, end, isNew }: ReferencedSpan): boolean {
    const { ownerKey, hasStore } = job;
    const { index, owed, belongsHere } = this.#options;
    const uploadKey = Buffer.concat([ownerKey, upload]);
    const lastKey = indexedKeyBytes(uploadKey, end - 1);
    let keys = change.chunk(lastKey) ? [lastKey] : [];
    // A single chunk without shards needs no scan.
    if (hasStore || end - start > 1) {
      const range = { ...prefixRange(lastKey), start: indexedKeyBytes(uploadKey, start) };
      keys = change.rows(index.tables.chunks, range, Infinity).map(({ key }) => key);
    }
    const indexOf = (key: Buffer) => key.readUInt32BE(uploadKey.length);
    const localIndices = new Set(keys.map(indexOf));
    let isAnyMissing = false;
    for (let chunkIndex = start; chunkIndex < end; chunkIndex += 1) {
      if (isNew && !localIndices.has(chunkIndex) && belongsHere(upload, chunkIndex)) {
        owed.onMissing(change, indexedKeyBytes(uploadKey, chunkIndex));
        isAnyMissing = true;
      }
    }
    if (localIndices.size === 0 && !isAnyMissing) return false;
    // All of such an upload has come from a client within the last minute, and no other node has asked about it.
    const isFresh = hasStore && index.newUploads.has(uploadKey.toString("latin1"));
    change.updateUpload(uploadKey, () => keptStanding);
    for (const key of keys) {
      const row = change.chunk(key);
      if (row !== undefined && row !== "damaged" && row.retiredAtMs > 0) change.revive(key, row);
      else change.updateDigests(key);
      // The vote has counted either all shards, or copies, whose holders will complete them.
      if (isFresh && typeof row === "object" && owed.isSettledShard(change, key, row)) continue;
      const isForeign = !isShardKey(key) && !belongsHere(upload, indexOf(key));
      if (isForeign || (isNew && hasStore)) owed.onPiece(change, key, typeof row === "object" ? row.size : 0);
    }
    return true;
  }

  *#retireOthers(firstChange: IndexChange, job: Job): Steps {
    const { tables } = this.#options.index;
    const { owed } = this.#options;
    const { ownerKey, mapKey, referencedChunks } = job;
    let change = firstChange;
    this.#filesWithUnknownVersion.delete(mapKey);
    const previousChunks = job.afterIdentityRound ? undefined : this.#lastReferenced.get(mapKey);
    const prefixes = previousChunks
      ?.uploadsChangedIn(referencedChunks)
      .map((upload) => Buffer.concat([ownerKey, upload])) ?? [ownerKey];
    // Set before the scan, so that a chunk which arrives during it clears the entry.
    if (referencedChunks.uploads.length <= cachedUploadsMax) this.#lastReferenced.set(mapKey, referencedChunks);
    else this.#lastReferenced.delete(mapKey);
    const uploadsWithChunks = new Set<string>();
    for (const prefix of prefixes) {
      for (let range: KeyRange | undefined = prefixRange(prefix); range;) {
        const page = change.rows(tables.chunks, range, stepRows);
        this.#retire(change, job, { page, uploadsWithChunks });
        range = rangeAfter(range, page, stepRows);
        if (range) change = yield;
      }
    }
    for (const key of owed.chunksOf(change, ownerKey)) {
      const chunk = chunkKeyOf(key);
      // Only a kept upload is known to be older than this notice.
      const isKept = change.keptAtMs(uploadPartOf(key)) !== undefined;
      if (chunk && isKept && !referencedChunks.has(chunk.upload, chunk.index)) owed.forgive(change, key);
    }
    // Forget the uploads that are no longer referenced and have no chunks here.
    for (const prefix of prefixes) {
      for (let range: KeyRange | undefined = prefixRange(prefix); range;) {
        const page = change.rows(tables.kept, range, stepRows);
        for (const { key } of page) {
          const isReferenced = referencedChunks.spansOf(key.subarray(ownerKey.length)).length > 0;
          if (!isReferenced && !uploadsWithChunks.has(key.toString("latin1"))) change.dropUploadIfEmpty(key);
        }
        range = rangeAfter(range, page, stepRows);
        if (range) change = yield;
      }
    }
  }

  /** @param scan.uploadsWithChunks collects the uploads that have an unreferenced chunk here */
  #retire(
    change: IndexChange,
    { owner, ownerKey, version, referencedChunks, afterIdentityRound, quarantines }: Job,
    { page, uploadsWithChunks }: { readonly page: readonly RowEntry[]; readonly uploadsWithChunks: Set<string> },
  ): void {
    const nowMs = Math.floor(this.#options.clock.wallMs());
    // All leases end with their bucket.
    const expiryMs = version ? expiryTimeMs(this.#options.clock) : Infinity;
    const uploadEnd = ownerKey.length + uploadIdBytes;
    for (const { key, value } of page) {
      const chunk = { owner, upload: key.subarray(ownerKey.length, uploadEnd), index: key.readUInt32BE(uploadEnd) };
      if (referencedChunks.has(chunk.upload, chunk.index)) continue;
      const row = openChunkRow(key, value);
      if (row) uploadsWithChunks.add(key.toString("latin1", 0, uploadEnd));
      if (row && row.retiredAtMs > 0) continue;
      const upload = change.upload(uploadPartOf(key));
      if (!upload || fateOf({ named: false, upload, afterIdentityRound, nowMs: expiryMs }) !== "retire") continue;
      if (!row) change.dropDamaged(key);
      else if (quarantines && !isAbortable(upload) && !this.#isUnusedPart(key, chunk.upload, referencedChunks))
        this.#options.quarantine.take(change, key, row, nowMs);
      else change.retire(key, row, nowMs);
    }
  }

  /** Whether a chunk that no version names has arrived after its upload's end, and that upload's version is there. */
  #isUnusedPart(key: Buffer, upload: Uint8Array, named: ChunkSet): boolean {
    return this.#lateChunks.get(key.toString("latin1")) !== undefined && named.spansOf(upload).length > 0;
  }
}

/**
 * Leaves out uploads that are kept already. Callers choose their request ids, so a later put can have the id of an
 * upload that an older version still needs.
 */
function leasesEndedBy(change: IndexChange, job: Job): readonly EndingLease[] {
  const { ownerKey, referencedChunks, ended, quarantines } = job;
  // Such a notice lists all versions. Once these uploads were kept, their unused parts would go into quarantine.
  const named = quarantines ? referencedChunks.uploads.map((upload): UploadEnd => ({ kind: "closed", upload })) : [];
  return [...named, ...ended].flatMap((end) => {
    const uploadKey = Buffer.concat([ownerKey, end.upload]);
    const upload = change.upload(uploadKey);
    const isNamed = referencedChunks.spansOf(end.upload).length > 0;
    const isInDoubt = quarantines && end.kind === "closed" && !isNamed && !isAbortable(upload);
    return hasEnded(upload, end) ? [{ end, uploadKey, isNamed, isInDoubt }] : [];
  });
}

function overloaded(): QuorumError {
  return new QuorumError({
    code: "resource_exhausted",
    message: "too many keep notices in progress; retry later",
    details: { retryAfterMs, mayHaveRun: false },
  });
}
