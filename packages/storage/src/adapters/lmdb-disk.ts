/**
 * The Disk port: a write-ahead journal makes commits durable, and LMDB holds the tables.
 *
 * On its own, LMDB commits by writing every touched page and a meta page, and waits for the disk twice. Measured CPU
 * time per 1 KiB commit: 25 µs in groups of 64, and 80 µs in groups of 8. The journal needs one sequential write and
 * one wait (3 and 12 µs). Its writes are applied to LMDB later, in bulk, and only the newest value of each key. Until
 * then, reads are served from memory.
 *
 * The journal is two files, its segments, which are written in turn. Each group of commits is one frame in a segment. A
 * layer holds one segment's writes in memory, until a checkpoint has applied them to LMDB.
 *
 * A commit is durable once its frame is. A journal segment is reused only when all its frames are durable in LMDB.
 * After a crash at any point, the next start replays the frames that LMDB lacks, in order.
 *
 * A checkpoint that finds no room waits for some, while reads and commits go on; see `hole-ballast.ts`.
 */
import { dirname, join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Disk, type Log, QuorumError, type Table, type TableWrite } from "@quorumfs/core";
import { lockDirectory, volumeSpace } from "@quorumfs/platform";
import { isUnreadable } from "../content/system-error.js";
import type { DataKeys } from "../encryption/data-keys.js";
import type { FrameCipher } from "../encryption/frame-cipher.js";
import type { Rewritable, RewriteStep } from "../encryption/rewrite-step.js";
import { GroupCommit, writeFailureOf } from "../group-commit.js";
import { encodeFrame, encryptFrame, frameBytes } from "../journal/frame.js";
import { Layer } from "../journal/layer.js";
import { LayeredTable } from "../journal/layered-table.js";
import { journalTable } from "../journal/lost-commits.js";
import { SealedTable } from "../sealed-table.js";
import { HoleBallast } from "./hole-ballast.js";
import { JournalFile, type JournalOptions, segmentBytes } from "./journal-file.js";
import { appliedWrite, drainedWrite, replay, type ReplayResult, writesOf } from "./journal-replay.js";
import { bytesOfRows, transactionBytesMin, writeFailureText } from "./lmdb-copy-on-write.js";
import { type DamageOptions, isDamage, type LmdbWrite, type Tables } from "./lmdb-tables.js";
import { openTables } from "./open-tables.js";
import { resumeRebuild, resumeRebuildInPlace } from "./rebuild-store.js";
import { syncDirectory } from "./sync-directory.js";
import { type SpaceWatchOptions, watchedSpace } from "../watched-space.js";

/** LMDB's limit with pages of 4 KiB. */
const keyBytesMax = 1978;

/** An idle store flushes its journal to the tables, and frees the memory, after this time. */
const settleMsDefault = 1000;

/** Longer with encryption, so that a frequently written row is encrypted only once per interval. */
const settleMsEncrypted = 5000;

/** Writes per LMDB batch. Submitting this many blocks the event loop for about a millisecond. */
const writesPerBatch = 512;

const roomPollMs = 500;

export interface LmdbDiskOptions extends JournalOptions, DamageOptions, SpaceWatchOptions {
  /** Created if missing. Only one process may use it at a time. */
  readonly directory: string;
  /**
   * How long a write may stay in the journal only, unless the segment fills first. Default: 1 s, or 5 s with `keys`.
   */
  readonly settleMs?: number;
  /** Called for each group of commits once it is durable. */
  readonly onCommit?: (group: CommittedGroup) => void;
  /** Encrypts everything that is written from now on. `rewriteSome` encrypts the rest. */
  readonly keys?: DataKeys | undefined;
  /**
   * Tables to open for writing at once. LMDB does that on the main thread, so otherwise the first write to each would
   * stop the whole process if the disk hangs by then.
   */
  readonly opensTables?: readonly string[];
}

/** Commits that shared one wait for the disk. */
export interface CommittedGroup {
  /** Total number of writes in the group. */
  readonly writes: number;
  /** Bytes that went to the journal. */
  readonly bytes: number;
  /** Time from submission until durable, including the wait in the thread pool's queue. */
  readonly elapsedMs: number;
}

/**
 * Opens or creates a store.
 *
 * @throws QuorumError `unavailable`: another process has it open, or it cannot be read or written; `corrupt`;
 *   `permission_denied`: it is encrypted
 */
export function openLmdbDisk(options: LmdbDiskOptions): Disk & Rewritable {
  const directory = resolve(options.directory);
  const unlock = lockDirectory(directory);
  let tables: Tables | undefined;
  let disk: JournaledDisk | undefined;
  const onDamage = (cause: QuorumError): void => {
    // While the store is being opened, the error is thrown instead.
    if (!disk) return;
    const { message } = cause;
    options.log?.error("store.damaged", { reason: message });
    disk.refuse(new QuorumError({ code: "unavailable", message, cause }));
    // Report `internal`, because a service that exits with `corrupt` is not restarted.
    options.onDamage?.(new QuorumError({ code: "internal", message, cause }));
  };
  try {
    const { keys, log, rowChecks, reads, onRead } = options;
    resumeRebuild(directory);
    tables = openTables({ directory, keys, log, rowChecks, onDamage, reads, onRead });
    resumeRebuildInPlace(directory, tables);
    const start = replay(tables, { directory, keys, log });
    tables.openForWriting?.(options.opensTables ?? []);
    const ballast = new HoleBallast(join(directory, keys ? "encrypted" : ""));
    const journal = new JournalFile(directory, { ...options, ballast });
    // The directory entries must survive a crash too.
    syncDirectory(directory);
    syncDirectory(dirname(directory));
    const { settleMs = keys ? settleMsEncrypted : settleMsDefault, onCommit } = options;
    const space = watchedSpace(directory, volumeSpace, options);
    disk = new JournaledDisk({ directory, space, tables, journal, ballast, start, settleMs, unlock, onCommit, log });
    return disk;
  } catch (error) {
    // Nothing is pending, so the tables close immediately.
    void tables?.close();
    unlock();
    if (error instanceof QuorumError) throw error;
    throw new QuorumError({
      code: isDamage(error) || isUnreadable(error) ? "corrupt" : "unavailable",
      message: `cannot open the store in ${directory}: ${writeFailureText(error, directory)}`,
      cause: error,
    });
  }
}

class JournaledDisk implements Disk, Rewritable {
  readonly #directory: string;
  readonly #space: Disk["space"];
  readonly #tables: Tables;
  /** Records how much of the journal has been applied to the tables. */
  readonly #meta: SealedTable;
  readonly #journal: JournalFile;
  readonly #ballast: HoleBallast;
  readonly #log: Log | undefined;
  readonly #salt: Uint8Array;
  readonly #cipher: FrameCipher | undefined;
  readonly #settleMs: number;
  readonly #unlock: () => void;
  readonly #onCommit: ((group: CommittedGroup) => void) | undefined;
  readonly #layeredTables = new Map<string, LayeredTable>();
  readonly #groupCommit: GroupCommit;
  /** Frames of the active segment. */
  #activeLayer = new Layer();
  /** Frames of the other segment, while they are being applied to the tables. */
  #checkpointLayer: Layer | undefined;
  #layers: readonly Layer[] = [];
  #lastFrameNumber: number;
  #isAppending = false;
  #isCheckpointDue = false;
  #checkpointTimer: NodeJS.Timeout | undefined;
  #checkpointing: Promise<void> | undefined;
  /** Set while a checkpoint waits for room: about how much a start would have to write. */
  #backlogBytes: number | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: {
    directory: string;
    space: Disk["space"];
    tables: Tables;
    journal: JournalFile;
    ballast: HoleBallast;
    log: Log | undefined;
    start: ReplayResult;
    settleMs: number;
    unlock: () => void;
    onCommit: ((group: CommittedGroup) => void) | undefined;
  }) {
    this.#directory = options.directory;
    this.#space = options.space;
    this.#tables = options.tables;
    this.#meta = new SealedTable(options.tables.table(journalTable));
    this.#journal = options.journal;
    this.#ballast = options.ballast;
    this.#log = options.log;
    this.#salt = options.start.salt;
    this.#cipher = options.start.cipher;
    this.#settleMs = options.settleMs;
    this.#lastFrameNumber = options.start.applied;
    this.#unlock = options.unlock;
    this.#onCommit = options.onCommit;
    this.#groupCommit = new GroupCommit({
      apply: (writes) => this.#apply(writes),
      endOfTurn: (action) => void setImmediate(action),
    });
  }

  table(name: string): Table {
    return this.#layeredTables.getOrInsertComputed(
      name,
      () => new LayeredTable(this.#tables.table(name), () => this.#layers),
    );
  }

  commit(writes: readonly TableWrite[]): Promise<void> {
    // Validate before queueing anything: a write rejected midway would split the commit.
    for (const { table, key } of writes) {
      if (this.#layeredTables.get(table.name) !== table)
        throw new RangeError(`table ${table.name} belongs to another disk`);
      if (key.length >= 1 && key.length <= keyBytesMax) continue;
      throw new RangeError(`a key must be 1 to ${keyBytesMax} bytes long, got ${key.length}`);
    }
    if (this.#backlogBytes !== undefined) this.#backlogBytes += bytesOfRows(writes);
    return this.#groupCommit.commit(writes);
  }

  /** Makes all later commits fail. */
  refuse(error: QuorumError): void {
    this.#groupCommit.refuse(error);
  }

  get commits(): number {
    return this.#lastFrameNumber;
  }

  /** Half of the ballast and of the segment are left for the owner's own commits, and for a start that fails. */
  get isBacklogged(): boolean {
    if (this.#backlogBytes === undefined) return false;
    return this.#backlogBytes > this.#ballast.bytes / 2 || this.#journal.wouldFill(segmentBytes / 2);
  }

  space(): ReturnType<Disk["space"]> {
    return { ...this.#space(), reusableBytes: this.#tables.reusableBytes };
  }

  async rewriteSome(): Promise<RewriteStep | undefined> {
    return this.#closing ? undefined : this.#tables.rewriteSome?.();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#groupCommit.refuse(new QuorumError({ code: "unavailable", message: "the store is closed" }));
    await this.#groupCommit.idle();
    clearTimeout(this.#checkpointTimer);
    try {
      await this.#checkpointing;
      this.#checkpoint();
      await this.#checkpointing;
      await this.#tables.apply([drainedWrite(this.#meta, this.#salt)]);
    } catch {
      // Anything not applied is still in the journal, and is replayed at the next start.
    }
    this.#journal.close();
    await this.#tables.close();
    this.#unlock();
  }

  #apply(writes: readonly TableWrite[]): Promise<void> {
    const bytes = frameBytes(writes);
    // On a full volume, an early checkpoint lets the journal reuse the blocks that it has.
    const isAtEnd = this.#journal.wouldFill(bytes) || this.#journal.lacksRoomFor(bytes);
    return isAtEnd ? this.#appendToNextSegment(writes, bytes) : this.#append(writes, bytes);
  }

  async #appendToNextSegment(writes: readonly TableWrite[], bytes: number): Promise<void> {
    // Back-pressure: wait until the other segment has been applied to the tables.
    await this.#checkpointing;
    this.#checkpoint();
    await this.#append(writes, bytes);
  }

  #append(writes: readonly TableWrite[], bytes: number): Promise<void> {
    // The active layer owns the frame's memory, so the layers must not be switched until the frame has been added.
    this.#isAppending = true;
    const frame = encodeFrame(
      { salt: this.#salt, number: this.#lastFrameNumber + 1, writes },
      this.#activeLayer.allocate(bytes),
    );
    const stored = this.#cipher ? encryptFrame(frame, this.#cipher) : frame;
    const sinceMs = performance.now();
    return this.#journal.append(stored, () => {
      this.#isAppending = false;
      this.#onCommit?.({ writes: writes.length, bytes: stored.length, elapsedMs: performance.now() - sinceMs });
      this.#lastFrameNumber += 1;
      this.#activeLayer.addFrame(frame);
      this.#updateLayers();
      if (this.#isCheckpointDue) this.#checkpoint();
      else this.#checkpointTimer ??= setTimeout(() => this.#checkpointWhenDue(), this.#settleMs).unref();
    });
  }

  /** Defers to an append in progress: its frame belongs to this segment and must be applied with this layer. */
  #checkpointWhenDue(): void {
    this.#checkpointTimer = undefined;
    if (this.#isAppending) this.#isCheckpointDue = true;
    else this.#checkpoint();
  }

  /** Starts a checkpoint: switches segments and applies the writes so far to the tables. */
  #checkpoint(): void {
    this.#isCheckpointDue = false;
    clearTimeout(this.#checkpointTimer);
    this.#checkpointTimer = undefined;
    if (this.#activeLayer.isEmpty) return;
    if (this.#checkpointing) {
      // The other segment is not free yet. Try again after the next frame, or when this timer fires.
      this.#checkpointTimer = setTimeout(() => this.#checkpointWhenDue(), this.#settleMs).unref();
      return;
    }
    const layer = this.#activeLayer;
    layer.isCheckpointing = true;
    this.#checkpointLayer = layer;
    this.#activeLayer = new Layer();
    this.#updateLayers();
    this.#journal.switchSegment();
    this.#checkpointing = this.#applyToTables(layer, this.#lastFrameNumber);
    this.#checkpointing.then(
      () => (this.#checkpointing = undefined),
      // The promise stays rejected, so every commit that needs the segment fails.
      (error: unknown) => this.#groupCommit.refuse(writeFailureOf(error)),
    );
  }

  async #applyToTables(layer: Layer, number: number): Promise<void> {
    let batch: LmdbWrite[] = [];
    for (const write of writesOf(layer)) {
      batch.push(write);
      if (batch.length < writesPerBatch) continue;
      await this.#applyWithRoom(batch);
      batch = [];
    }
    await this.#applyWithRoom([...batch, appliedWrite(this.#meta, number)]);
    this.#checkpointLayer = undefined;
    this.#updateLayers();
    layer.release();
  }

  async #applyWithRoom(batch: readonly LmdbWrite[]): Promise<void> {
    for (;;) {
      try {
        await this.#tables.apply(batch);
        this.#backlogBytes = undefined;
        return;
      } catch (thrown) {
        // Only a refusal has this code. After a write that has failed, nobody knows what the disk holds.
        if (!(thrown instanceof QuorumError))
          throw new Error(writeFailureText(thrown, this.#directory), { cause: thrown });
        if (thrown.code !== "resource_exhausted" || this.#closing) throw thrown;
      }
      if (this.#backlogBytes === undefined) {
        this.#log?.warn("store.waiting-for-room", { directory: this.#directory });
        this.#backlogBytes = transactionBytesMin + bytesOfRows(this.#layers.flatMap((layer) => [...writesOf(layer)]));
      }
      // Each attempt leaves an encrypted store more rows to write.
      const freeBytes = () => volumeSpace(this.#directory).freeBytes;
      do await sleep(roomPollMs);
      while (!this.#closing && freeBytes() < transactionBytesMin);
    }
  }

  #updateLayers(): void {
    const layers = this.#checkpointLayer ? [this.#activeLayer, this.#checkpointLayer] : [this.#activeLayer];
    this.#layers = layers.filter((layer) => !layer.isEmpty);
  }
}
