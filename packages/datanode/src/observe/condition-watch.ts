/**
 * Checks this node's condition once a second and emits events when it changes: disk full, refusing load, catching up,
 * damage found or repaired. Each is debounced, so that a flapping condition causes one event instead of hundreds.
 */
import { alignedMs, type CancelTimer, type Clock, routineOf } from "@quorumfs/core";
import { SyncState, type SyncStatus } from "@quorumfs/proto";
import type { EventOutbox } from "./event-outbox.js";
import { operationKinds, type OperationMeter } from "./operation-meter.js";

const checkEveryMs = 1000;

/** The threshold for an event. A few refusals are normal: they are how clients discover the limit. */
const refusedPerSecondMin = 10;

/** The condition ends once nothing has been refused for this long. */
const overloadEndsAfterMs = 30_000;

/** Free space must last this long before it is reported, because waiting writes often consume it at once. */
const freeSpaceDebounceMs = 10_000;

export type DamagedKind = "record" | "chunk";

export interface ConditionWatchOptions {
  readonly events: EventOutbox;
  readonly meter: OperationMeter;
  readonly isFull: () => boolean;
  readonly sync: () => SyncStatus;
  readonly clock: Clock;
}

export class ConditionWatch {
  readonly #options: ConditionWatchOptions;
  readonly #damageFound: Readonly<Record<DamagedKind, BurstCounter>> = {
    record: new BurstCounter(),
    chunk: new BurstCounter(),
  };
  readonly #damageRepaired: Readonly<Record<DamagedKind, BurstCounter>> = {
    record: new BurstCounter(),
    chunk: new BurstCounter(),
  };
  #cancelTimer: CancelTimer | undefined;
  /** When space became free again after the disk was reported full. */
  #hasRoomSinceMs: number | undefined;
  #isFull = false;
  #previousRefusedTotal = 0;
  /** The current period of refusals; undefined while the node is not refusing load. */
  #overload: { refused: number; readonly sinceMs: number; lastMs: number } | undefined;
  /** The current catch-up; undefined if there is none. */
  #catchUp: { readonly sinceMs: number; records: number; isReported: boolean } | undefined;

  constructor(options: ConditionWatchOptions) {
    this.#options = options;
  }

  start(): void {
    const { clock } = this.#options;
    this.#cancelTimer = routineOf(clock).after(alignedMs(clock, checkEveryMs), () => {
      this.check();
      this.start();
    });
  }

  /** Idempotent. */
  close(): void {
    this.#cancelTimer?.();
  }

  /** Reports new damage. @param description names the damaged item */
  found(kind: DamagedKind, description: string): void {
    this.#damageFound[kind].add(description);
  }

  repaired(kind: DamagedKind, description: string): void {
    this.#damageRepaired[kind].add(description);
  }

  /** Reports that missing records are being fetched from another replica. */
  fetching(): void {
    this.#catchUp ??= { sinceMs: this.#options.clock.nowMs(), records: 0, isReported: false };
  }

  /** Reports how many records were fetched. */
  fetched(records: number): void {
    this.fetching();
    if (this.#catchUp) this.#catchUp.records += records;
  }

  /** Runs all checks. Called once a second. */
  check(): void {
    const nowMs = this.#options.clock.nowMs();
    this.#checkDamage(nowMs);
    this.#checkDiskSpace(nowMs);
    this.#checkRefusals(nowMs);
    this.#checkSync(nowMs);
  }

  #checkDamage(nowMs: number): void {
    const { events } = this.#options;
    for (const kind of ["record", "chunk"] as const) {
      const found = this.#damageFound[kind].due(nowMs);
      if (found) {
        const message = `${countPhrase(found.count, kind)} found damaged: ${found.example}${othersPhrase(found.count)}`;
        events.notice("damage.found", message, { kind, count: found.count, example: found.example });
      }
      const repaired = this.#damageRepaired[kind].due(nowMs);
      if (repaired) {
        const message = `${countPhrase(repaired.count, kind)} repaired: ${repaired.example}${othersPhrase(repaired.count)}`;
        events.notice("damage.repaired", message, { kind, count: repaired.count, example: repaired.example });
      }
    }
  }

  #checkDiskSpace(nowMs: number): void {
    const { events, isFull } = this.#options;
    if (isFull()) {
      this.#hasRoomSinceMs = undefined;
      if (!this.#isFull) events.notice("node.full", "the disk is nearly full; accepting no new content");
      this.#isFull = true;
      return;
    }
    if (!this.#isFull) return;
    this.#hasRoomSinceMs ??= nowMs;
    if (nowMs - this.#hasRoomSinceMs < freeSpaceDebounceMs) return;
    this.#isFull = false;
    events.notice("node.has-room", "the disk has space again; accepting new content");
  }

  #checkRefusals(nowMs: number): void {
    const { events, meter } = this.#options;
    const refusedTotal = operationKinds.reduce((sum, kind) => sum + meter.kind(kind).refused, 0);
    const refused = refusedTotal - this.#previousRefusedTotal;
    this.#previousRefusedTotal = refusedTotal;
    if (this.#overload) {
      this.#overload.refused += refused;
      if (refused > 0) this.#overload.lastMs = nowMs;
      if (nowMs - this.#overload.lastMs < overloadEndsAfterMs) return;
      const { sinceMs, lastMs, refused: refusedCount } = this.#overload;
      this.#overload = undefined;
      const elapsedMs = Math.round(lastMs - sinceMs);
      const message = `no longer overloaded; ${refusedCount} requests were refused in ${formatSeconds(elapsedMs + checkEveryMs)}`;
      events.notice("overload.over", message, { refused: refusedCount, elapsed_ms: elapsedMs });
    } else if (refused >= refusedPerSecondMin) {
      this.#overload = { refused, sinceMs: nowMs, lastMs: nowMs };
      const message = `overloaded: ${refused} requests refused in the last second`;
      events.notice("overload.refusing", message, { refused });
    }
  }

  #checkSync(nowMs: number): void {
    const { events, sync } = this.#options;
    const { state, behindRecords, behindBytes, behindChunks } = sync();
    if (state === SyncState.SYNC_STATE_CATCHING_UP) this.fetching();
    const catchUp = this.#catchUp;
    if (!catchUp) return;
    if (!catchUp.isReported) {
      catchUp.isReported = true;
      const records = behindRecords + catchUp.records;
      const chunks = behindChunks === 0 ? "" : ` and ${behindChunks} chunks`;
      const fields = { records, bytes: behindBytes, chunks: behindChunks };
      events.notice("repair.started", `catching up: ${records} records${chunks} to fetch from other replicas`, fields);
    }
    if (state !== SyncState.SYNC_STATE_IN_SYNC) return;
    this.#catchUp = undefined;
    const elapsedMs = Math.round(nowMs - catchUp.sinceMs);
    const message = `back in sync; fetched ${catchUp.records} records in ${formatSeconds(elapsedMs)}`;
    events.notice("repair.completed", message, { records: catchUp.records, elapsed_ms: elapsedMs });
  }
}

function countPhrase(count: number, kind: DamagedKind): string {
  return count === 1 ? `a ${kind} was` : `${count} ${kind}s were`;
}

function othersPhrase(count: number): string {
  return count === 1 ? "" : ", and others";
}

function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

/** Minimum time between two reports, so that an hour-long burst produces about one screen of events. */
const reportIntervalMinMs = 60_000;

/** Aggregates bursts: reports the first occurrence at once, and later ones as a periodic sum. */
class BurstCounter {
  #count = 0;
  #example = "";
  #reportedAtMs = -Infinity;

  add(example: string): void {
    if (this.#count === 0) this.#example = example;
    this.#count += 1;
  }

  /** @returns the occurrences since the last report; undefined if there are none or it is too soon */
  due(nowMs: number): { readonly count: number; readonly example: string } | undefined {
    if (this.#count === 0 || nowMs - this.#reportedAtMs < reportIntervalMinMs) return undefined;
    const burst = { count: this.#count, example: this.#example };
    this.#count = 0;
    this.#reportedAtMs = nowMs;
    return burst;
  }
}
