/**
 * Schedules the lifecycle passes of buckets that have rules. It runs only on the leader, so each bucket has one
 * scheduler.
 */
import { dayMs, type LifecycleRule, noop, pause, QuorumError, Semaphore, isReadOnlyHere } from "@quorumfs/core";
import { type Bucket, LifecyclePass } from "@quorumfs/proto";
import type { LifecyclePasses, LifecyclePassesOptions } from "./passes.js";

export interface ScheduledPass {
  readonly rules: readonly LifecycleRule[];
  readonly signal: AbortSignal;
}

export interface LifecycleScheduleOptions extends LifecyclePassesOptions {
  readonly passes: LifecyclePasses;
  /** Runs a pass, which reports its own result. */
  readonly run: (bucket: string, pass: ScheduledPass) => Promise<void>;
  readonly stopping: AbortSignal;
}

/** More than one pass may run at a time, so that a large bucket does not hold up the others. */
const runningMax = 2;
/** A large bucket is scanned for at most a tenth of the time, but still once a day. */
const pauseFactor = 9;
const checkEveryMsMax = 60_000;

interface RuleSchedule {
  readonly revision: number;
  /** The enabled rules as JSON, each with the time from which it applies. */
  readonly rules: ReadonlyMap<string, number>;
}

export class LifecycleSchedule {
  readonly #options: LifecycleScheduleOptions;
  readonly #hourMs: number;
  readonly #slots = new Semaphore({ unitsMax: runningMax });
  /** Both maps are keyed by bucket id. A bucket stays in `#busy` for an hour after a failed pass. */
  #schedules = new Map<number, RuleSchedule>();
  readonly #busy = new Map<number, Promise<void>>();
  #loop: Promise<void> | undefined;

  constructor(options: LifecycleScheduleOptions) {
    this.#options = options;
    this.#hourMs = options.dayMs / 24;
  }

  start(): void {
    const { dayMs: day, log } = this.#options;
    if (day !== dayMs)
      log.warn("lifecycle.day-shortened", { dayMs: day, reason: "files expire early; only for tests" });
    this.#loop = this.#runLoop();
  }

  /** Resolves once `stopping` is aborted and all passes have ended. */
  async ended(): Promise<void> {
    await this.#loop;
  }

  async #runLoop(): Promise<void> {
    const { changes, clock, stopping } = this.#options;
    for (;;) {
      await pause(clock, Math.min(this.#hourMs, checkEveryMsMax), stopping);
      if (stopping.aborted) break;
      // If the lock's queue is full, the next check catches up.
      await changes.run(async () => this.#startDue()).catch(noop);
    }
    await Promise.all(this.#busy.values());
  }

  #startDue(): void {
    const { state, clock } = this.#options;
    if (!state.isConfirmed) return;
    const previousSchedules = this.#schedules;
    this.#schedules = new Map();
    for (const bucket of state.buckets) {
      const { id, name, settingsRevision, deleting } = bucket;
      // A bucket without a settings revision has never had settings, and so has no rules.
      if (settingsRevision === undefined || deleting || isReadOnlyHere(bucket)) continue;
      const schedule = this.#scheduleOf(bucket, previousSchedules.get(id));
      this.#schedules.set(id, schedule);
      const dueRules = [...schedule.rules].filter(([, fromMs]) => fromMs <= clock.wallMs());
      if (dueRules.length === 0 || this.#busy.has(id) || this.#isPausing(id)) continue;
      const rules = dueRules.map(([rule]) => JSON.parse(rule) as LifecycleRule);
      const running = this.#run({ id, name }, rules).finally(() => this.#busy.delete(id));
      this.#busy.set(id, running);
    }
  }

  /**
   * A new or changed rule waits for an hour, so that there is time for a dry run. The settings revision is the
   * wall-clock time of the change.
   */
  #scheduleOf(bucket: Bucket, previous: RuleSchedule | undefined): RuleSchedule {
    const { settingsOf, clock } = this.#options;
    const { settingsRevision: revision = 0 } = bucket;
    if (previous?.revision === revision) {
      // The clock may have been set back.
      const latestMs = clock.wallMs() + this.#hourMs;
      return { revision, rules: new Map([...previous.rules].map(([rule, ms]) => [rule, Math.min(ms, latestMs)])) };
    }
    const fromMs = Math.min(revision, clock.wallMs()) + this.#hourMs;
    const rules = (settingsOf(bucket).lifecycle ?? []).flatMap((rule) => (rule.disabled ? [] : JSON.stringify(rule)));
    return { revision, rules: new Map(rules.map((rule) => [rule, previous?.rules.get(rule) ?? fromMs])) };
  }

  #isPausing(bucketId: number): boolean {
    const { passes, clock } = this.#options;
    const { startedAtMs = 0, endedAtMs = 0 } = passes.lastOf(bucketId) ?? {};
    const pauseMs = Math.max(this.#hourMs, Math.min(this.#options.dayMs, pauseFactor * (endedAtMs - startedAtMs)));
    // The clock may have been set back.
    return Math.abs(clock.wallMs() - endedAtMs) < pauseMs;
  }

  async #run({ id, name }: Pick<Bucket, "id" | "name">, rules: readonly LifecycleRule[]): Promise<void> {
    const { run, passes, clock, stopping: signal } = this.#options;
    const startedAtMs = clock.wallMs();
    try {
      await this.#slots.run(async () => (signal.aborted ? undefined : run(name, { rules, signal })));
    } catch (thrown) {
      const hasReported = (passes.lastOf(id)?.startedAtMs ?? 0) >= startedAtMs;
      const failure = { startedAtMs, endedAtMs: clock.wallMs(), error: QuorumError.from(thrown).message };
      if (!signal.aborted && !hasReported) passes.announce(name, LifecyclePass.create(failure));
      await pause(clock, this.#hourMs, signal);
    }
  }
}
