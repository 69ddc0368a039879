/**
 * The queue of damaged items. Each is added once, however often it is found, and stays across restarts until it is
 * repaired or no longer needed. While no good copy is available, it is retried with back-off, and whenever the cluster
 * changes.
 */
import {
  backOffMs,
  type CancelTimer,
  type Clock,
  type Log,
  type LogFields,
  QuorumError,
  type Random,
} from "@quorumfs/core";
import type { DamageKind, DamageLedger } from "./damage-ledger.js";

/** `gone`: no longer needed. `failed`: no good copy is available right now. */
export type RepairOutcome = "repaired" | "gone" | "failed";

/** Queue limit; entries take about 2 KiB each. Items that do not fit are found again by the next scrub or read. */
const entriesMaxDefault = 4096;

// The scrub waits unless this many queue slots are free, which is more than one step can fill (128 records or 32
// chunks).
const freeSlotsMin = 256;

// Repairing a chunk takes a second. If no repair succeeds for this long, there are no good copies, and the scrub stops
// waiting.
const stalledMs = 60_000;

// Peers return either within seconds or after a long time, hence the wide range. An attempt costs only a few messages.
const retryBounds = { firstMs: 1000, longestMs: 5 * 60_000 };

// The timeout of one attempt, so that a hung repair cannot block the others: ten times what a chunk takes on a slow
// network.
const attemptMaxMs = 120_000;

export interface RepairQueueOptions<Item> {
  readonly kind: DamageKind;
  readonly ledger: DamageLedger;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** The maximum number of concurrent repairs. */
  readonly concurrency: number;
  readonly entriesMax?: number;
  readonly encode: (item: Item) => Uint8Array;
  /** @returns undefined if the key is invalid */
  readonly decode: (key: Buffer) => Item | undefined;
  /** The log fields of an item. */
  readonly describe: (item: Item) => LogFields;
  /** Called when a repair is durable. */
  readonly onRepaired?: (item: Item) => void;
  /** Repairs the item, and returns `repaired` only after reading it back. */
  readonly repair: (item: Item, signal: AbortSignal) => Promise<RepairOutcome>;
}

interface Entry<Item> {
  readonly item: Item;
  readonly key: Uint8Array;
  failures: number;
  isRunning: boolean;
  /** Earliest time of the next attempt, on the monotonic clock. */
  dueMs: number;
}

export class RepairQueue<Item> {
  readonly #options: RepairQueueOptions<Item>;
  readonly #entriesMax: number;
  /** The entries by key, in the order in which they are to be tried. */
  readonly #entries = new Map<string, Entry<Item>>();
  readonly #stop = new AbortController();
  readonly #runningTasks = new Set<Promise<void>>();
  #repairedAtMs = -Infinity;
  #timer: { readonly dueMs: number; readonly cancel: CancelTimer } | undefined;

  constructor(options: RepairQueueOptions<Item>) {
    this.#options = options;
    this.#entriesMax = options.entriesMax ?? entriesMaxDefault;
  }

  /** Items waiting for repair, including those in progress. */
  get size(): number {
    return this.#entries.size;
  }

  /** Whether the queue is nearly full but still draining, in which case the scrub should wait. */
  get isCongested(): boolean {
    const isRepairing = this.#options.clock.nowMs() - this.#repairedAtMs < stalledMs;
    return isRepairing && this.#entries.size > this.#entriesMax - freeSlotsMin;
  }

  /** Resumes the repairs that the previous process left unfinished. */
  resume(): void {
    const { ledger, kind, decode } = this.#options;
    for (const key of ledger.pending(kind, this.#entriesMax)) {
      const item = decode(key);
      if (item !== undefined) this.#enqueue(item, key);
    }
    this.#startDueRepairs();
  }

  /**
   * Adds a damaged item, unless it is already queued or the queue is full. Never throws.
   *
   * @returns whether it was added
   */
  add(item: Item): boolean {
    const { ledger, kind, encode } = this.#options;
    const key = encode(item);
    if (this.#stop.signal.aborted || this.#entries.has(mapKeyOf(key)) || this.#entries.size >= this.#entriesMax)
      return false;
    const entry = this.#enqueue(item, key);
    // Hold the item until the ledger has it, so that the repair is never counted before the damage.
    entry.isRunning = true;
    this.#track(
      ledger.recordDamage(kind, key).then(() => {
        entry.isRunning = false;
        this.#startDueRepairs();
      }),
    );
    return true;
  }

  /** Retries everything soon, for example because a node is back. */
  retryNow(): void {
    const nowMs = this.#options.clock.nowMs();
    for (const entry of this.#entries.values()) entry.dueMs = Math.min(entry.dueMs, nowMs);
    this.#startDueRepairs();
  }

  /** Aborts running repairs; they stay in the ledger. Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort();
    this.#timer?.cancel();
    while (this.#runningTasks.size > 0) await Promise.all(this.#runningTasks);
  }

  #enqueue(item: Item, key: Uint8Array): Entry<Item> {
    const entry = { item, key, failures: 0, isRunning: false, dueMs: 0 };
    this.#entries.set(mapKeyOf(key), entry);
    return entry;
  }

  #startDueRepairs(): void {
    const { clock, concurrency } = this.#options;
    if (this.#stop.signal.aborted) return;
    const nowMs = clock.nowMs();
    let running = 0;
    let nextMs = Infinity;
    for (const entry of this.#entries.values()) if (entry.isRunning) running += 1;
    for (const entry of this.#entries.values()) {
      if (running >= concurrency) return;
      if (entry.isRunning) continue;
      if (entry.dueMs > nowMs) {
        nextMs = Math.min(nextMs, entry.dueMs);
        continue;
      }
      running += 1;
      entry.isRunning = true;
      this.#track(this.#repair(entry));
    }
    this.#wakeAt(nextMs);
  }

  async #repair(entry: Entry<Item>): Promise<void> {
    const { kind, ledger, log, describe } = this.#options;
    const outcome = await this.#attempt(entry);
    const mapKey = mapKeyOf(entry.key);
    this.#entries.delete(mapKey);
    if (outcome === "failed") {
      // Move the item to the end, so that unrepairable items do not block the others.
      entry.failures += 1;
      entry.dueMs = this.#options.clock.nowMs() + this.#delayMs(entry.failures);
      this.#entries.set(mapKey, entry);
    } else if (outcome === "repaired") {
      this.#repairedAtMs = this.#options.clock.nowMs();
      await ledger.recordRepair(kind, entry.key);
      log.info(`${kind}.repaired`, describe(entry.item));
      this.#options.onRepaired?.(entry.item);
    } else {
      await ledger.recordDrop(kind, entry.key);
      log.info(`${kind}.repair-dropped`, describe(entry.item));
    }
    entry.isRunning = false;
    this.#startDueRepairs();
  }

  async #attempt(entry: Entry<Item>): Promise<RepairOutcome> {
    const { kind, clock, log, describe, repair } = this.#options;
    const abort = new AbortController();
    const abortAttempt = () => abort.abort();
    const cancelTimeout = clock.after(attemptMaxMs, abortAttempt);
    this.#stop.signal.addEventListener("abort", abortAttempt, { once: true });
    try {
      return await repair(entry.item, abort.signal);
    } catch (thrown) {
      const { message: reason } = QuorumError.from(thrown);
      const fields = { ...describe(entry.item), reason };
      // Warn only once, so that an item that fails for days does not fill the log.
      if (entry.failures === 0 && !this.#stop.signal.aborted) log.warn(`${kind}.repair-failed`, fields);
      else log.debug(`${kind}.repair-failed`, fields);
      return "failed";
    } finally {
      cancelTimeout();
      this.#stop.signal.removeEventListener("abort", abortAttempt);
    }
  }

  #delayMs(failures: number): number {
    return backOffMs(failures, retryBounds, this.#options.random);
  }

  #wakeAt(dueMs: number): void {
    if (this.#timer?.dueMs === dueMs) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (dueMs === Infinity) return;
    const fire = () => {
      this.#timer = undefined;
      this.#startDueRepairs();
    };
    const cancel = this.#options.clock.after(Math.max(1, dueMs - this.#options.clock.nowMs()), fire);
    this.#timer = { dueMs, cancel };
  }

  /** The ledger fails only if the disk does, and the replica then stops the process. */
  #track(work: Promise<void>): void {
    const tracked = work
      .catch((error: unknown) => this.#options.log.error(`${this.#options.kind}.repair-stopped`, { error }))
      .finally(() => this.#runningTasks.delete(tracked));
    this.#runningTasks.add(tracked);
  }
}

function mapKeyOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1");
}
