/**
 * A node that holds the only copy of its files keeps the records of the large ones twice (PROTOCOL.md, "Spare
 * records"). Without a record, a file's chunks are bytes without a name, an order or a checksum.
 *
 * The spare is a second store beside the chunks. A vote only notes the file's name; the changes of a second are then
 * copied in one commit. So the spare may lag, and it says until when it is complete. A file beside each upload was
 * refused: it costs an inode and several system calls per upload, and its removal would need a flush of its own.
 */
import { Buffer } from "node:buffer";
import {
  assignmentsOf,
  type CancelSignal,
  type Clock,
  type Disk,
  isTwinBucketId,
  type Log,
  noop,
  pause,
  QuorumError,
} from "@quorumfs/core";
import { type Rewritable, SealedTable } from "@quorumfs/storage";
import type { Job } from "../../jobs/job.js";
import type { Worker } from "../../jobs/worker.js";
import type { EventOutbox } from "../../observe/event-outbox.js";
import { keyAfter, pageOf, wholeTable } from "../../store/chunks/row-range.js";
import type { FileState } from "../../store/records/file-state.js";
import type { DamagedFile } from "../../store/records/file-table.js";
import type { RecordChanges } from "../../store/records/record-changes.js";
import { keySeed, recordKey } from "../../store/records/record-key.js";
import { openRecord, type StoredRecord } from "../../store/records/record.js";
import { RowCopier, type RowCopierOptions } from "./row-copier.js";
import {
  doubtText,
  isAhead,
  isLarge,
  parseState,
  positionOf,
  type SpareState,
  stateKey,
  stateWrite,
  type StoreProgress,
} from "./spare-rows.js";

/** A crash, together with the loss of `records/`, costs the changes of about this long. */
const copyAfterMs = 1000;

/** More than a second brings. Beyond it, as while the spare cannot be written, the stores are compared instead. */
const changedMax = 65_536;

/** A step of a comparison takes a few milliseconds. */
const rowsPerStep = 1024;

/** On each side of a garbled key. It is still in order, so only later files lie between it and the right one. */
const nearKeysMax = 64;

const pollMs = 20;

// A failure such as a full disk lasts.
const retryLongestMs = 60_000;

/** The place of the spare. Its methods throw QuorumError. */
export interface SpareDirectory {
  exists(): boolean;
  /** Opens or creates the spare. The caller closes it. */
  open(onDamage: () => void): Disk & Rewritable;
  remove(): void;
  /** Moves the closed spare into the quarantine. */
  setAside(): void;
}

export interface SpareRecordsOptions extends Omit<RowCopierOptions, "onPutBack"> {
  readonly directory: SpareDirectory;
  readonly next: RecordChanges;
  readonly job: Job;
  readonly events: Pick<EventOutbox, "notice">;
  readonly clock: Clock;
  readonly log: Log;
}

export class SpareRecords implements RecordChanges {
  readonly #options: SpareRecordsOptions;
  readonly #worker: Worker;
  readonly #copier: RowCopier;
  #isWanted = false;
  #spare: (Disk & Rewritable) | undefined;
  #opening: Promise<Disk> | undefined;
  #isDamaged = false;
  /** Whether the spare has later records than the store. Nothing may change it then. */
  #isAhead = false;
  /** The keys of the records that may differ, by their bytes. */
  #changed = new Map<string, Buffer>();
  #hasViewChanged = true;
  /** Where the comparison of the two stores continues; undefined if none is owed. */
  #compareFrom: Uint8Array | undefined;
  /** Whether the spare lacks nothing but {@link #changed}. */
  #isComplete = false;
  #asOfMs: number | undefined;
  #putBackCount = 0;

  constructor(options: SpareRecordsOptions) {
    const { job, local } = options;
    this.#options = options;
    this.#copier = new RowCopier({
      ...options,
      onPutBack: (file) => {
        this.#putBackCount += 1;
        options.log.warn("record.put-back", { ...file, isCertain: this.#isComplete });
      },
    });
    this.#worker = job.worker({ retryLongestMs, work: (signal) => this.#work(signal) });
    job.watch(() => ({ items: this.#changed.size + Number(this.#compareFrom !== undefined) }));
    local.store.onInstalled((view, before) => {
      if ([...before.buckets.keys()].some((bucket) => view.isDeleted(bucket))) this.compare();
      this.#onView();
    });
  }

  /** Whether the node is the only voter of any partition. */
  get isWanted(): boolean {
    return this.#isWanted;
  }

  /** Call it before the node joins, so that the spare knows of every run that the cluster has seen. Never rejects. */
  async open(): Promise<void> {
    this.#onView();
    try {
      if (this.#isWanted) await this.#copyChanges(await this.#opened());
    } catch (thrown) {
      // The worker tries again. The node must start on a full disk, too.
      this.#options.log.warn("spare-records.failed", { reason: QuorumError.from(thrown).message });
    }
  }

  changed(file: FileState, before: StoredRecord | undefined): void {
    this.#options.next.changed(file, before);
    if (!this.#isWanted) return;
    const isHead = (file.record ?? before)?.isVersioned === true && !isTwinBucketId(file.bucket);
    if (isHead || isLarge(file.record) || isLarge(before)) this.#note(file.key.bytes);
  }

  invalidated(): void {
    this.#options.next.invalidated();
  }

  emptied(partitions: ReadonlySet<number>): void {
    this.#options.next.emptied(partitions);
    this.compare();
  }

  /** The spare may have what the store has lost. */
  onDamage({ bucket, path }: DamagedFile): void {
    if (!this.#isWanted) return;
    this.#note(recordKey(bucket, path).bytes);
    this.#worker.wakeWithin(0);
  }

  /** Puts a lost record back at once, if the spare is open and has it. Never throws. */
  putBack({ key }: FileState): void {
    try {
      if (this.#spare) this.#copier.putBack(this.#spare, key.bytes);
    } catch (thrown) {
      this.#options.log.warn("spare-records.failed", { reason: QuorumError.from(thrown).message });
    }
  }

  /** The keys around this one, if the spare is open. Never throws. */
  keysNear(key: Buffer): readonly Buffer[] {
    try {
      const records = this.#spare?.table("records");
      const ranges = [{ start: key }, { ...wholeTable, end: key, reverse: true }];
      return ranges.flatMap((range) => (records ? pageOf(records, range, nearKeysMax) : [])).map((row) => row.key);
    } catch (thrown) {
      this.#options.log.warn("spare-records.failed", { reason: QuorumError.from(thrown).message });
      return [];
    }
  }

  /** Compares every row of the two stores, in the background. That also verifies the spare. */
  compare(): void {
    if (!this.#isWanted) return;
    this.#compareFrom = wholeTable.start;
    this.#worker.wakeWithin(copyAfterMs);
  }

  /**
   * Resolves once every lost record that the spare has is back in the store, so that none is reported or given up.
   *
   * @throws QuorumError `unavailable`: the spare cannot be used right now; `cancelled`
   */
  async putBackAll(signal: CancelSignal): Promise<void> {
    if (!this.#isWanted) return;
    this.compare();
    this.#worker.wake();
    do await pause(this.#options.clock, pollMs, signal);
    while (this.#worker.state === "running" && !signal.aborted);
    if (signal.aborted) throw new QuorumError({ code: "cancelled", message: "cancelled by the caller" });
    if (this.#worker.state === "done" || !this.#options.directory.exists()) return;
    const message = "the spare records may have some of the lost files, but cannot be used now; see quorumfs jobs";
    throw new QuorumError({ code: "unavailable", message });
  }

  /** Encrypts a part of the spare with the current key. Call it only after {@link open}. */
  async rewriteSome(): ReturnType<Rewritable["rewriteSome"]> {
    if (this.#spare || !this.#options.directory.exists()) return this.#spare?.rewriteSome();
    throw new QuorumError({ code: "unavailable", message: "the spare records are not open yet" });
  }

  /** Call it after the last vote, and once the jobs have ended. Never rejects. */
  async close(): Promise<void> {
    const spare = this.#spare;
    try {
      if (spare && !this.#isAhead) await this.#copyChanges(spare, { isLast: true });
    } catch (thrown) {
      this.#options.log.warn("spare-records.failed", { reason: QuorumError.from(thrown).message });
    }
    await this.#closeSpare();
  }

  #onView(): void {
    const { store, self } = this.#options.local;
    const wasWanted = this.#isWanted;
    const id = self.member?.nodeId;
    this.#isWanted = assignmentsOf(store.view.layout).some(({ nodes }) => nodes.length === 1 && nodes[0] === id);
    this.#hasViewChanged = true;
    // Without delay: the files of a new bucket would come back without its name.
    if (this.#isWanted || wasWanted) this.#worker.wake();
  }

  #note(key: Buffer): void {
    if (this.#changed.size >= changedMax) {
      this.#changed.clear();
      this.#isComplete = false;
      this.compare();
    }
    if (this.#changed.size === 0) this.#worker.wakeWithin(copyAfterMs);
    this.#changed.set(key.toString("latin1"), key);
  }

  async #work(signal: AbortSignal): Promise<boolean> {
    const { directory, local, job } = this.#options;
    if (!this.#isWanted) {
      // A new store has no layout yet, and does not know whether the spare of an earlier one is needed.
      if (local.store.view.layout && directory.exists()) await this.#discard();
      return true;
    }
    const spare = await this.#opened();
    await this.#copyChanges(spare);
    for (let copiedAtMs = this.#options.clock.nowMs(); this.#compareFrom && !signal.aborted;) {
      await this.#compareSome(spare, this.#compareFrom);
      await job.yieldToClients(signal);
      await new Promise<void>((resolve) => this.#options.clock.endOfTurn(resolve));
      if (this.#compareFrom && this.#options.clock.nowMs() - copiedAtMs < copyAfterMs) continue;
      copiedAtMs = this.#options.clock.nowMs();
      await this.#copyChanges(spare);
    }
    this.#reportPutBack();
    return true;
  }

  #opened(): Promise<Disk> {
    return (this.#opening ??= this.#open().finally(() => (this.#opening = undefined)));
  }

  async #open(): Promise<Disk> {
    const { directory, local, log } = this.#options;
    if (this.#spare && !this.#isDamaged) return this.#spare;
    const isFirst = !this.#spare && this.#compareFrom === undefined;
    let state: SpareState | undefined;
    try {
      if (!this.#isDamaged) state = this.#openSpare();
    } catch (thrown) {
      const { code } = QuorumError.from(thrown);
      await this.#onFailure();
      // `permission_denied`: an earlier release has replaced the key, and has not known of the spare.
      if (code !== "corrupt" && code !== "permission_denied") throw thrown;
      this.#isDamaged = true;
      // Nothing shows that the store has all that it holds.
      this.#isAhead ||= code === "corrupt";
    }
    if (this.#isDamaged) {
      log.warn("spare-records.damaged", { reason: "they are written anew from the records" });
      await this.#closeSpare();
      if (this.#isAhead) directory.setAside();
      else directory.remove();
    } else if (state && state.store !== this.#storeId) {
      await this.#closeSpare();
      directory.setAside();
    }
    this.#isDamaged = false;
    if (!this.#spare) state = this.#openSpare();
    this.#asOfMs = state?.asOfMs;
    this.#isAhead = state !== undefined && isAhead(state, this.#progress);
    this.#isComplete = isFirst && !this.#isAhead && state?.completeRun === local.identity.incarnation - 1;
    this.#hasViewChanged = true;
    if (!this.#isComplete) this.#compareFrom = wholeTable.start;
    if (this.#spare && this.#isAhead) await this.#putBackLater(this.#spare);
    return this.#open();
  }

  async #putBackLater(spare: Disk): Promise<void> {
    try {
      const files = await this.#copier.putBackLater(spare);
      const message =
        `the records are an old copy; later ones restored from the spare: ${files}. ` +
        `Files and versions of up to 128 KiB may be old or missing, and deleted files may be back`;
      if (files > 0) this.#options.events.notice("records.restored", message, { files });
      this.#isAhead = false;
    } catch (error) {
      await this.#onFailure();
      throw error;
    }
  }

  get #progress(): StoreProgress {
    return { starts: this.#options.local.identity.starts, commits: this.#options.disk.commits };
  }

  #openSpare(): SpareState | undefined {
    this.#spare = this.#options.directory.open(() => {
      this.#isDamaged = true;
      this.#worker.wake();
    });
    return parseState(new SealedTable(this.#spare.table("spare")).get(stateKey));
  }

  async #closeSpare(): Promise<void> {
    const spare = this.#spare;
    this.#spare = undefined;
    this.#isComplete = false;
    await spare?.close().catch(noop);
  }

  /** The other replicas have taken the spare's place. Another store's, or one that is ahead, may be needed. */
  async #discard(): Promise<void> {
    const { directory } = this.#options;
    let isOwn = this.#spare !== undefined && !this.#isAhead;
    try {
      const state = this.#spare ? undefined : this.#openSpare();
      isOwn ||= state?.store === this.#storeId && !isAhead(state, this.#progress);
    } catch {
      // What cannot be read is kept for the operator.
    }
    await this.#closeSpare();
    this.#changed.clear();
    this.#compareFrom = undefined;
    if (isOwn) directory.remove();
    else directory.setAside();
  }

  get #storeId(): string {
    return Buffer.from(this.#options.local.identity.storeId).toString("hex");
  }

  async #copyChanges(spare: Disk, { isLast = false } = {}): Promise<void> {
    const { local, replica, clock } = this.#options;
    const [keys, hasViewChanged, wasComplete] = [[...this.#changed.values()], this.#hasViewChanged, this.#isComplete];
    const takenAtMs = clock.wallMs();
    this.#changed = new Map();
    this.#hasViewChanged = false;
    try {
      await replica().settled();
      const writes = [
        ...(await this.#copier.copy(spare, keys)),
        ...(hasViewChanged ? this.#copier.viewWrites(spare) : []),
      ];
      if (wasComplete) this.#asOfMs = takenAtMs;
      if (writes.length === 0 && !hasViewChanged && !isLast) return;
      const state: SpareState = {
        store: this.#storeId,
        asOfMs: this.#asOfMs,
        ceiling: replica().repair.ceiling ?? 0,
        completeRun: isLast && wasComplete && !this.#compareFrom ? local.identity.incarnation : undefined,
        position: positionOf(this.#progress),
      };
      await spare.commit([...writes, stateWrite(spare, state)]);
    } catch (error) {
      await this.#onFailure();
      throw error;
    }
  }

  /** A store that has failed once takes no more commits, and nobody knows what it holds. */
  async #onFailure(): Promise<void> {
    this.#compareFrom = wholeTable.start;
    await this.#closeSpare();
  }

  async #compareSome(spare: Disk, start: Uint8Array): Promise<void> {
    try {
      const own = pageOf(this.#options.disk.table("records"), { start }, rowsPerStep);
      const spared = pageOf(spare.table("records"), { start }, rowsPerStep);
      const [last] = [own, spared].flatMap((page) => page[rowsPerStep - 1]?.key ?? []).sort((a, b) => a.compare(b));
      const large = own.filter(({ key, value }) => isLarge(openRecord({ seed: keySeed(key) }, value)));
      const keys = [...large, ...spared].map(({ key }) => key).filter((key) => !last || key.compare(last) <= 0);
      this.#compareFrom = last && keyAfter(last);
      const writes = await this.#copier.copy(spare, keys);
      if (writes.length > 0) await spare.commit(writes);
      this.#options.job.count({ items: own.length });
    } catch (error) {
      await this.#onFailure();
      throw error;
    }
    if (this.#compareFrom) return;
    this.#reportPutBack();
    this.#isComplete = true;
    // So that the next commit says until when the spare is complete.
    this.#hasViewChanged = true;
  }

  #reportPutBack(): void {
    const files = this.#putBackCount;
    if (files === 0) return;
    this.#putBackCount = 0;
    const doubt = this.#isComplete ? "" : `; ${doubtText(this.#asOfMs)}`;
    this.#options.events.notice("records.restored", `damaged records were restored from the spare: ${files}${doubt}`, {
      files,
    });
  }
}
