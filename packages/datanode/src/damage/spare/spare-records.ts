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
  assert,
  assignmentsOf,
  type BucketId,
  type CancelSignal,
  type Clock,
  type Disk,
  isTwinBucketId,
  type Log,
  noop,
  pause,
  QuorumError,
  Semaphore,
  twinBucketId,
} from "@quorumfs/core";
import { type Rewritable, SealedTable } from "@quorumfs/storage";
import type { Job } from "../../jobs/job.js";
import type { Worker } from "../../jobs/worker.js";
import type { EventOutbox } from "../../observe/event-outbox.js";
import { keyAfter, type KeyRange, pageOf, wholeTable } from "../../store/chunks/row-range.js";
import type { FileState } from "../../store/records/file-state.js";
import type { RecordChanges } from "../../store/records/record-changes.js";
import { prefixRange, rawKey } from "../../store/records/record-key.js";
import type { StoredRecord } from "../../store/records/record.js";
import { copyRow, fetchStep, readStep } from "../../store/scan-steps.js";
import { classifyRow } from "../classify.js";
import { RowCopier, type RowCopierOptions } from "./row-copier.js";
import { SpareLog } from "./spare-log.js";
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

/** The spare notes its place in the log after this many rows, even if they changed nothing. A start reads the rest. */
const logRowsBehindMax = 32;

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
  /** This is the first run on a store that was mended or rebuilt. */
  readonly isStoreRebuilt?: boolean | undefined;
  readonly next: RecordChanges;
  readonly job: Job;
  readonly events: Pick<EventOutbox, "notice">;
  readonly clock: Clock;
  readonly log: Log;
}

type Spare =
  | { readonly kind: "closed"; readonly disk?: undefined }
  /** `ahead`: it has later records than the store, which takes them before anything changes the spare. */
  | { readonly kind: "ahead" | "following"; readonly disk: Disk & Rewritable }
  /** It is damaged, or another store's, and gives way to a new one. If it may be needed, it is set aside. */
  | { readonly kind: "unusable"; readonly disk: (Disk & Rewritable) | undefined; readonly mayBeNeeded: boolean };

/** A `complete` spare lacks only the noted changes, also while `verifying`. A comparison continues at `from`. */
type Coverage =
  | { readonly kind: "unknown" | "complete"; readonly from?: undefined }
  | { readonly kind: "filling" | "verifying"; readonly from: Uint8Array };

const fromStart = (kind: "filling" | "verifying"): Coverage => ({ kind, from: wholeTable.start });

export class SpareRecords implements RecordChanges {
  readonly #options: SpareRecordsOptions;
  readonly #worker: Worker;
  readonly #copier: RowCopier;
  readonly #log: SpareLog;
  readonly #opening = new Semaphore({ unitsMax: 1 });
  /** The keys of the records that may differ, by their bytes. */
  readonly #changed = new Map<string, Buffer>();
  #spare: Spare = { kind: "closed" };
  #coverage: Coverage = { kind: "unknown" };
  #isWanted = false;
  #hasViewChanged = true;
  #asOfMs: number | undefined;
  #putBackCount = 0;
  /** What the spare's state says. */
  #saved: { readonly logRow: number; readonly coverage?: Coverage } = { logRow: 0 };
  /** Whether it has yet to copy the last changes before a crash. */
  #isBehind = false;

  constructor(options: SpareRecordsOptions) {
    const { job, local } = options;
    this.#options = options;
    this.#log = new SpareLog(options.disk, local.identity.incarnation);
    this.#copier = new RowCopier({
      ...options,
      onPutBack: (file) => {
        this.#putBackCount += 1;
        options.log.warn("record.put-back", { ...file, isCertain: this.#isComplete });
      },
    });
    this.#worker = job.worker({ retryLongestMs, work: (signal) => this.#work(signal) });
    job.watch(() => ({ items: this.#changed.size + Number(this.#coverage.from !== undefined) }));
    local.store.onInstalled((view, before) => {
      for (const bucket of before.buckets.keys())
        if (!isTwinBucketId(bucket) && view.isDeleted(bucket)) this.#noteRowsOf([bucket, twinBucketId(bucket)]);
      this.#onView();
    });
  }

  /** Whether the node is the only voter of any partition. */
  get isWanted(): boolean {
    return this.#isWanted;
  }

  /** @returns the disk to write records through */
  attachTo(disk: Disk): Disk {
    return this.#log.attachTo(disk);
  }

  /** Call it before the node joins, so that the spare knows of every run that the cluster has seen. Never rejects. */
  async open(): Promise<void> {
    this.#onView();
    // After a failure, the worker tries again. The node must start on a full disk, too.
    if (this.#isWanted) await this.#openAndCopy().catch((thrown: unknown) => this.#warn(thrown));
    if (this.#isBehind) this.#reportPutBack();
    this.#isBehind = false;
  }

  changed(file: FileState, before: StoredRecord | undefined): void {
    this.#options.next.changed(file, before);
    if (!this.#isWanted) return;
    const isHead = (file.record ?? before)?.isVersioned === true && !isTwinBucketId(file.bucket);
    if (!(isHead || isLarge(file.record) || isLarge(before))) return;
    this.#note(file.key.bytes);
    this.#log.add(file.key.bytes);
  }

  invalidated(): void {
    this.#options.next.invalidated();
  }

  emptied(partitions: ReadonlySet<number>): void {
    this.#options.next.emptied(partitions);
    this.compare();
  }

  /** The spare may have what the store has lost. */
  onDamage(key: Buffer): void {
    if (!this.#spare.disk) return this.compare();
    if (!this.#ifOpen((spare) => spare.table("records").get(key))) return;
    this.#note(key);
    this.#worker.wakeWithin(0);
  }

  /** Puts a lost record back at once, if the spare is open and has it. Never throws. */
  putBack({ key }: FileState): void {
    this.#ifOpen((spare) => this.#copier.putBack(spare, key.bytes));
  }

  /** The keys around this one, if the spare is open. Never throws. */
  keysNear(key: Buffer): readonly Buffer[] {
    const ranges = [{ start: key }, { ...wholeTable, end: key, reverse: true }];
    const rows = this.#ifOpen((spare) => ranges.flatMap((range) => pageOf(spare.table("records"), range, nearKeysMax)));
    return rows?.map((row) => row.key) ?? [];
  }

  /** Compares every row of the two stores, in the background. That also verifies the spare. */
  compare(): void {
    if (!this.#isWanted) return;
    this.#coverage = fromStart(this.#isComplete ? "verifying" : "filling");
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
    if (this.#spare.disk || !this.#options.directory.exists()) return this.#spare.disk?.rewriteSome();
    throw new QuorumError({ code: "unavailable", message: "the spare records are not open yet" });
  }

  /** Call it after the last vote, and once the jobs have ended. Never rejects. */
  async close(): Promise<void> {
    if (this.#spare.kind === "following")
      await this.#copyChanges(this.#spare.disk, { isLast: true }).catch((thrown: unknown) => this.#warn(thrown));
    await this.#closeSpare();
  }

  get #isComplete(): boolean {
    return !this.#isBehind && (this.#coverage.kind === "complete" || this.#coverage.kind === "verifying");
  }

  #ifOpen<T>(read: (spare: Disk) => T): T | undefined {
    try {
      return this.#spare.disk && read(this.#spare.disk);
    } catch (thrown) {
      return void this.#warn(thrown);
    }
  }

  #warn(thrown: unknown): void {
    this.#options.log.warn("spare-records.failed", { reason: QuorumError.from(thrown).message });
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
      this.#coverage = fromStart("filling");
    }
    if (this.#changed.size === 0) this.#worker.wakeWithin(copyAfterMs);
    this.#changed.set(key.toString("latin1"), key);
  }

  /** Only an empty bucket is deleted, so the spare has few rows of it, if any. */
  #noteRowsOf(buckets: readonly BucketId[]): void {
    const ranges = buckets.map((bucket) => prefixRange(bucket, ""));
    const rows = this.#ifOpen((spare) => ranges.flatMap((range) => pageOf(spare.table("records"), range, rowsPerStep)));
    if (!rows || rows.length >= rowsPerStep) return this.compare();
    for (const { key, value } of rows) if (classifyRow(rawKey(key), value).kind === "intact") this.#note(key);
  }

  async #work(signal: AbortSignal): Promise<boolean> {
    const { directory, local, job, clock } = this.#options;
    if (!this.#isWanted) {
      // A new store has no layout yet, and does not know whether the spare of an earlier one is needed.
      if (local.store.view.layout && directory.exists()) await this.#discard();
      return true;
    }
    const spare = await this.#openAndCopy();
    for (let copiedAtMs = clock.nowMs(); this.#coverage.from && !signal.aborted;) {
      await this.#compareSome(spare).catch(this.#onFailure);
      await job.yieldToClients(signal);
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
      if (this.#coverage.from && clock.nowMs() - copiedAtMs < copyAfterMs) continue;
      copiedAtMs = clock.nowMs();
      await this.#copyChanges(spare).catch(this.#onFailure);
    }
    this.#reportPutBack();
    return true;
  }

  async #openAndCopy(): Promise<Disk> {
    const spare = await this.#opening.run(() => this.#open().catch(this.#onFailure));
    await this.#copyChanges(spare).catch(this.#onFailure);
    return spare;
  }

  /** Takes the spare from any state to `following`. */
  async #open(): Promise<Disk> {
    const spare = this.#spare;
    switch (spare.kind) {
      case "following":
        return spare.disk;
      case "closed":
        try {
          this.#load();
        } catch (thrown) {
          const { code } = QuorumError.from(thrown);
          // `permission_denied`: the key was replaced in a run that did not use the spare.
          if (code !== "corrupt" && code !== "permission_denied") throw thrown;
          this.#onSpareDamage({ mayBeNeeded: code === "corrupt" });
        }
        break;
      case "ahead":
        await this.#putBackLater(spare.disk);
        if (this.#spare === spare) this.#spare = { kind: "following", disk: spare.disk };
        break;
      case "unusable":
        await this.#dispose(spare);
        this.#load();
    }
    return this.#open();
  }

  /** Opens or creates the spare, and finds out how it stands to the store. */
  #load(): SpareState | undefined {
    const { directory } = this.#options;
    assert(this.#spare.kind === "closed", "only a closed spare is opened");
    const disk = directory.open(() => this.#onSpareDamage({ mayBeNeeded: this.#spare.kind !== "following" }));
    // Until its state has been read, nothing shows that the store has all that it holds.
    this.#spare = { kind: "ahead", disk };
    const state = parseState(new SealedTable(disk.table("spare")).get(stateKey));
    const hasLaterRecords = state !== undefined && isAhead(state, this.#progress);
    if (state && state.store !== this.#storeId) this.#spare = { kind: "unusable", disk, mayBeNeeded: true };
    else if (!hasLaterRecords) this.#spare = { kind: "following", disk };
    const isFirstUse = this.#spare.kind === "following" && this.#coverage.kind === "unknown";
    this.#coverage = (isFirstUse && this.#resume(state)) || fromStart("filling");
    this.#asOfMs = state?.asOfMs;
    this.#hasViewChanged = true;
    return state;
  }

  /** Goes on where the previous run has ended. @returns undefined if nothing says what the spare lacks */
  #resume(state: SpareState | undefined): Coverage | undefined {
    const { local, isStoreRebuilt = false } = this.#options;
    const { incarnation, summarizedSince } = local.identity;
    // A loss of records resets `summarizedSince`, which still shows if the start that found it was killed.
    const mayHaveLostRows = isStoreRebuilt || summarizedSince >= incarnation;
    // The first state that this run saves must already owe the comparison.
    if (state?.completeRun === local.identity.incarnation - 1)
      return mayHaveLostRows ? fromStart("verifying") : { kind: "complete" };
    // A rebuild may have cost the end of the log.
    const hasLog = state?.position?.incarnation === incarnation - 1 && summarizedSince < incarnation;
    const keys = hasLog && state?.logRow !== undefined ? this.#log.keysOfPreviousRun(state.logRow) : undefined;
    if (!state || !keys) return undefined;
    for (const key of keys) this.#changed.set(key.toString("latin1"), key);
    this.#isBehind = keys.length > 0;
    const { comparison } = state;
    if (mayHaveLostRows) return fromStart(comparison?.kind ?? "verifying");
    return comparison ? { kind: comparison.kind, from: Buffer.from(comparison.from, "hex") } : { kind: "complete" };
  }

  async #putBackLater(spare: Disk): Promise<void> {
    const files = await this.#copier.putBackLater(spare);
    const message =
      `the records are an old copy; later ones restored from the spare: ${files}. ` +
      `Files and versions of up to 128 KiB may be old or missing, and deleted files may be back`;
    if (files > 0) this.#options.events.notice("records.restored", message, { files });
  }

  #onSpareDamage({ mayBeNeeded }: { readonly mayBeNeeded: boolean }): void {
    if (this.#spare.kind === "unusable") return;
    this.#options.log.warn("spare-records.damaged", { reason: "they are written anew from the records" });
    this.#spare = { kind: "unusable", disk: this.#spare.disk, mayBeNeeded };
    this.#worker.wakeWithin(copyAfterMs);
  }

  /** A store that has failed once takes no more commits, and nobody knows what it holds. */
  readonly #onFailure = async (error: unknown): Promise<never> => {
    await this.#closeSpare();
    throw error;
  };

  async #closeSpare(): Promise<void> {
    const spare = this.#spare;
    this.#spare = spare.kind === "unusable" ? { ...spare, disk: undefined } : { kind: "closed" };
    this.#coverage = fromStart("filling");
    await spare.disk?.close().catch(noop);
  }

  async #dispose({ mayBeNeeded }: { readonly mayBeNeeded: boolean }): Promise<void> {
    await this.#closeSpare();
    if (mayBeNeeded) this.#options.directory.setAside();
    else this.#options.directory.remove();
    this.#spare = { kind: "closed" };
  }

  /** The other replicas have taken the spare's place. Another store's, or one that is ahead, may be needed. */
  async #discard(): Promise<void> {
    let mayBeNeeded = true;
    try {
      if (this.#spare.kind !== "closed" || this.#load()) mayBeNeeded = this.#spare.kind !== "following";
    } catch {
      // What cannot be read is kept for the operator.
    }
    await this.#dispose({ mayBeNeeded });
    this.#changed.clear();
    this.#coverage = { kind: "unknown" };
  }

  get #progress(): StoreProgress {
    return { starts: this.#options.local.identity.starts, commits: this.#options.disk.commits };
  }

  get #storeId(): string {
    return this.#options.local.identity.storeId.toHex();
  }

  async #copyChanges(spare: Disk, { isLast = false } = {}): Promise<void> {
    const { local, replica, clock } = this.#options;
    assert(this.#spare.kind !== "ahead", "nothing changes a spare that is ahead of its store");
    const [keys, hasViewChanged, wasComplete] = [[...this.#changed.values()], this.#hasViewChanged, this.#isComplete];
    const [takenAtMs, logRow, coverage] = [clock.wallMs(), this.#log.endRow(), this.#coverage];
    this.#changed.clear();
    this.#hasViewChanged = false;
    await replica().settled();
    const rows = await this.#copier.copy(spare, keys);
    if (wasComplete) this.#asOfMs = takenAtMs;
    const isStateDue = isLast || coverage !== this.#saved.coverage || logRow - this.#saved.logRow >= logRowsBehindMax;
    if (rows.length === 0 && !hasViewChanged && !isStateDue) return;
    this.#saved = { logRow, coverage };
    const state: SpareState = {
      store: this.#storeId,
      asOfMs: this.#asOfMs,
      ceiling: replica().repair.ceiling ?? 0,
      completeRun: isLast && wasComplete && !this.#coverage.from ? local.identity.incarnation : undefined,
      logRow,
      comparison: coverage.from && { kind: coverage.kind, from: coverage.from.toHex() },
      position: positionOf(this.#progress),
    };
    await spare.commit([...rows, ...(hasViewChanged ? this.#copier.viewWrites(spare) : []), stateWrite(spare, state)]);
  }

  async #compareSome(spare: Disk): Promise<void> {
    const { disk, replica, job, clock } = this.#options;
    const coverage = this.#coverage;
    assert(coverage.from !== undefined, "a comparison is owed");
    const own = await stepOf(disk, { start: coverage.from }, clock);
    const end = own.lastKey && { end: keyAfter(own.lastKey) };
    const spared = await stepOf(spare, { start: coverage.from, ...end }, clock);
    const last = spared.lastKey ?? own.lastKey;
    const keys = spared.items.flatMap(({ key, value }) =>
      classifyRow(rawKey(key), value).kind === "intact" ? [key] : [],
    );
    for (const { key, value } of own.items) {
      const row = classifyRow(rawKey(key), value);
      // The file of a misplaced row may look deleted, and would lose its row in the spare.
      if (row.kind !== "intact" && value.length > 0) await replica().repair.rescue(key, this);
      if (row.kind === "intact" && isLarge(row.record)) keys.push(key);
    }
    const writes = await this.#copier.copy(spare, last ? keys.filter((key) => key.compare(last) <= 0) : keys);
    if (writes.length > 0) await spare.commit(writes);
    job.count({ items: own.items.length });
    // Another comparison may have begun meanwhile.
    if (this.#coverage !== coverage) return;
    if (!last) this.#reportPutBack();
    this.#coverage = last ? { ...coverage, from: keyAfter(last) } : { kind: "complete" };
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

async function stepOf(disk: Disk, range: KeyRange, clock: Clock) {
  const records = disk.table("records");
  await fetchStep(records, range, rowsPerStep);
  return readStep(records, range, { clock, rowsMax: rowsPerStep }, copyRow);
}
