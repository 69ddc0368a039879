/**
 * Two producers queue paths that may differ: the change feed, and full passes over both listings. Workers reconcile
 * these paths. A producer advances only after its paths are in the backlog, so a checkpoint is valid at any moment.
 */
import { isCursorExpired } from "@quorumfs/client";
import { type Clock, gapError, type ListingGap, ListingGaps, pause, QuorumError } from "@quorumfs/core";
import type { Reporter } from "../reporter.js";
import { Backlog, type BacklogEntry, backlogMax, type PendingTask } from "./backlog.js";
import { type Checkpoint, completeUntilMs, type Pass, requireSameSource } from "./checkpoint.js";
import { Downtimes } from "./downtimes.js";
import type { Copier, Sides } from "./reconcile.js";
import { onceAttemptsMax, isOutage, type Retries } from "./retries.js";
import { SourceHistory, type SourceHistoryOptions } from "./source-history.js";
import { hasFiles, type Target } from "./target.js";

// An idle feed answers every two seconds, so a silence shorter than this means that nothing has changed.
const feedSilenceMs = 3000;
const passCheckMs = 500;
// A pause after each failure, which keeps the workers from racing through the whole backlog while one side is down.
const outagePauseMs = 250;
// Kept paths are written to the state file. Further ones are kept too, but not counted.
const keptMax = 1000;

export interface ReplicationStatus {
  readonly state: "connecting" | "comparing" | "behind" | "failing" | "diverged" | "in sync";
  /** The target has every change that is older than this. */
  readonly lagSeconds: number;
  /** Files that are known to need work; more may wait in the feed. */
  readonly pending: number;
  /** Pending files whose last attempt failed, and ranges of names that the source has lost. */
  readonly failing: number;
  /** Copies that differ from the source for no known reason, and were left alone; counted up to 1,000. */
  readonly kept: number;
  /** Files and bytes since this process started. */
  readonly copied: number;
  readonly deleted: number;
  readonly unchanged: number;
  readonly bytes: number;
}

export interface ReplicatorOptions extends Pick<Sides, "readsBack">, SourceHistoryOptions {
  readonly target: Pick<Target, "list">;
  readonly copier: Copier;
  /** Catch up and then end, instead of following the feed forever. */
  readonly once: boolean;
  /** Time between routine passes; Infinity for none. */
  readonly passEveryMs: number;
  readonly parallel: number;
  readonly retries: Retries;
  readonly clock: Clock;
  readonly reporter: Reporter;
}

export class Replicator {
  readonly #options: ReplicatorOptions;
  readonly #position: Omit<Checkpoint, "pending">;
  readonly #backlog: Backlog;
  readonly #history: SourceHistory;
  readonly #downtimes: Downtimes;
  readonly #kept: Set<string>;
  #gaps = new ListingGaps();
  readonly #totals = { copied: 0, deleted: 0, unchanged: 0, bytes: 0 };
  /** The replication counts as caught up with the feed until this time. */
  #feedIdleUntilMs = -Infinity;
  /** Like `readUntilMs`, but by the monotonic clock. */
  #caughtUpAtMs = -Infinity;
  /** Paths that were given up on. They stay in the backlog, so the replication fails once they would fill it. */
  #abandonedCount = 0;

  constructor(options: ReplicatorOptions, { pending, gaps = [], ...position }: Checkpoint) {
    this.#options = options;
    this.#position = position;
    this.#history = new SourceHistory(options, position.seen);
    this.#downtimes = new Downtimes(options.clock, position.downtimes);
    this.#kept = new Set(position.kept);
    this.#backlog = new Backlog({ ...options, signal: options.stop.signal, attempt: (entry) => this.#attempt(entry) });
    // Reading back must cover every copy, so start a pass from the first path.
    if (options.readsBack) position.pass = { ...position.pass, after: "" };
    for (const gap of gaps) this.#gaps.add(gap);
    for (const task of pending) this.#backlog.add(task);
    this.#recheckKept();
  }

  /**
   * With `once`, resolves when everything that can be copied has been copied. Otherwise it runs until it is stopped.
   */
  async run(): Promise<void> {
    const {
      once,
      clock,
      stop: { signal },
    } = this.#options;
    if (once) {
      await this.#catchUp();
      // The pass may have seen changes that the feed had not reported yet.
      if (this.#kept.size > 0) await this.#catchUp();
      await this.#confirmSource();
      return;
    }
    const passes = async (): Promise<void> => {
      for (; !signal.aborted; await pause(clock, passCheckMs, signal)) await this.#passIfDue();
    };
    await Promise.all([this.#followFeed(), passes()]);
  }

  get checkpoint(): Checkpoint {
    return {
      ...this.#position,
      seen: this.#history.seen,
      downtimes: this.#downtimes.stored,
      kept: [...this.#kept],
      gaps: this.#gaps.condensed(),
      pending: this.#backlog.entries.map(({ path, sinceMs, proof, upload }) => ({ path, sinceMs, proof, upload })),
    };
  }

  /** Whether nothing is owed, and the feed was read to its end after this time of the monotonic clock. */
  isDrainedAfter(timeMs: number): boolean {
    return this.#caughtUpAtMs > timeMs && !this.#position.pass?.proof && this.#backlog.entries.length === 0;
  }

  /** The last error of each path that is failing, and one for each gap. */
  get errors(): readonly QuorumError[] {
    const ofGaps = this.#gaps.all.map((gap) => gapError(this.#options.source.scope.bucket, [gap]));
    return [...this.#backlog.entries.flatMap(({ error }) => error ?? []), ...ofGaps];
  }

  get status(): ReplicationStatus {
    const nowMs = this.#options.clock.wallMs();
    const pending = this.#backlog.entries;
    const failing = this.errors.length;
    const lagMs = nowMs - completeUntilMs({ ...this.#position, readUntilMs: this.#readUntilMs(), pending });
    const isBehind = pending.length > 0 || nowMs > this.#feedIdleUntilMs;
    const kept = this.#kept.size;
    const atRest = kept > 0 ? "diverged" : "in sync";
    const state = failing > 0 ? "failing" : this.#position.pass ? "comparing" : isBehind ? "behind" : atRest;
    return {
      state,
      lagSeconds: Math.max(0, Math.round(lagMs)) / 1000,
      pending: pending.length,
      failing,
      kept,
      ...this.#totals,
    };
  }

  /** All changes before this time have been read from the feed. While a followed feed is idle, that time is now, which is too rough for a promotion. */
  #readUntilMs(): number {
    const nowMs = this.#options.clock.wallMs();
    return nowMs <= this.#feedIdleUntilMs && !this.#options.once && !this.#options.copier.copiesHistory
      ? nowMs
      : this.#position.readUntilMs;
  }

  async #catchUp(): Promise<void> {
    await this.#followFeed();
    await this.#passIfDue();
    await this.#backlog.drained();
  }

  async #followFeed(): Promise<void> {
    const { retries, reporter } = this.#options;
    for (;;) {
      try {
        return await retries.retryThroughOutage(() => this.#readFeed());
      } catch (error) {
        if (!isCursorExpired(error)) throw error;
        // If the cluster could not tell because its feed is off, this says how to turn it on.
        if (QuorumError.from(error).details.wentBack === undefined) await this.#confirmSource();
        if (QuorumError.from(error).details.wentBack !== false) throw error;
      }
      const cursor = await this.#confirmSource();
      reporter.note("the change feed no longer reaches back far enough; comparing all files");
      this.#position.pass = {
        after: "",
        sinceMs: completeUntilMs(this.checkpoint),
        proof: this.#options.copier.copiesHistory ? "forked" : "missed",
      };
      this.#position.cursor = cursor;
    }
  }

  async #readFeed(): Promise<void> {
    const { source, copier, once, clock } = this.#options;
    const { bucket, prefix } = source.scope;
    const copiesLocks = copier.copiesLocks?.();
    const watch = source.client.watch(bucket, {
      ...source.call,
      prefix,
      since: this.#position.cursor,
      follow: !once,
      onGap: (gap) => this.#onGap(gap),
      withHistory: copier.copiesHistory ?? copiesLocks,
    });
    let requestedAt = { wallMs: clock.wallMs(), nowMs: clock.nowMs() };
    for await (const { changes, cursor, caughtUp } of watch.batches()) {
      // This batch may lack the first locks, so it is read again.
      if (copier.copiesLocks?.() !== copiesLocks) return this.#readFeed();
      const sinceMs = this.#readUntilMs();
      const answeredAtMs = clock.wallMs();
      this.#feedIdleUntilMs = -Infinity;
      // Skip the directory marker of the prefix itself.
      for (const { path, type } of changes) {
        const proof = type === "delete" ? "deleted" : "written";
        if (path !== prefix) await this.#add({ path: path.slice(prefix.length), sinceMs, proof });
      }
      this.#position.cursor = cursor;
      if (caughtUp) {
        this.#position.readUntilMs = requestedAt.wallMs;
        this.#caughtUpAtMs = requestedAt.nowMs;
        this.#feedIdleUntilMs = once ? Infinity : answeredAtMs + feedSilenceMs;
      }
      requestedAt = { wallMs: clock.wallMs(), nowMs: clock.nowMs() };
    }
  }

  async #passIfDue(): Promise<void> {
    const { clock, passEveryMs, retries } = this.#options;
    if (clock.wallMs() - this.#position.lastPassMs >= passEveryMs) this.#position.pass ??= { after: "" };
    const { pass } = this.#position;
    if (!pass) return;
    await this.#checkSource();
    this.#recheckKept();
    await retries.retryThroughOutage(() => this.#compare(pass));
  }

  async #compare(pass: Pass): Promise<void> {
    const { clock, readsBack, copier } = this.#options;
    if (pass.after === "") this.#gaps = new ListingGaps();
    const gaps = new ListingGaps((gap) => this.#onGap(gap));
    for await (const { isEqual, proof = pass.proof, ...task } of copier.compare(pass.after, gaps)) {
      if (isEqual && !readsBack) this.#totals.unchanged += 1;
      else await this.#add({ ...task, proof, sinceMs: pass.sinceMs ?? clock.wallMs() });
      pass.after = task.path;
    }
    // Clear only our own pass: an expired cursor may have started a new one in the meantime.
    if (this.#position.pass === pass) this.#position.pass = undefined;
    this.#position.lastPassMs = clock.wallMs();
  }

  /** A single lost file is retried like any that fails. A range stays until its acceptance ends the cursor. */
  #onGap(gap: ListingGap): void {
    const { source, copier, once, reporter, clock } = this.#options;
    const path = gap.from.slice(source.scope.prefix.length);
    if (gap.from === gap.to && !gap.olderVersions && path !== "") {
      // If the file is written again, the copy may have the only one of the lost version.
      this.#backlog.add({ path, sinceMs: clock.wallMs(), proof: copier.copiesHistory && "forked" });
      return;
    }
    if (!once && !this.#gaps.has(gap)) reporter.problem(gapError(source.scope.bucket, [gap]));
    this.#gaps.add(gap);
  }

  #recheckKept(): void {
    for (const path of this.#kept) this.#backlog.add({ path, sinceMs: this.#options.clock.wallMs() });
  }

  #confirmSource(): Promise<string> {
    return this.#options.retries.retryThroughOutage(() => this.#history.confirm());
  }

  async #checkSource(): Promise<void> {
    const { retries, source } = this.#options;
    requireSameSource(this.checkpoint, await retries.retryThroughOutage(() => source.identify()));
  }

  async #add(task: PendingTask): Promise<void> {
    await this.#backlog.waitForRoom();
    this.#backlog.add(task);
  }

  /** @returns undefined on success, otherwise the delay until the next attempt, or Infinity to give up on the path */
  async #attempt(entry: BacklogEntry): Promise<number | undefined> {
    const { source, copier, once, reporter, retries, clock, stop } = this.#options;
    const name = source.nameOf(entry.path);
    try {
      // The feed may name a path before the pass has reached it.
      if (this.#position.pass?.proof === "forked") entry.proof = "forked";
      // Any path may be among those that a full list has left out. So a site's list stays full until its next resync.
      const hasOverflowed = () => copier.copiesHistory === true && this.#kept.size >= keptMax;
      const wasKept = this.#kept.has(entry.path) || hasOverflowed();
      const evidence = { history: this.#history, downtimes: this.#downtimes, wasKept };
      const { action, bytes } = await copier.reconcile(entry, evidence);
      if (!hasOverflowed()) this.#kept.delete(entry.path);
      if (action !== "kept") this.#totals[action] += 1;
      else if (this.#kept.size < keptMax) this.#kept.add(entry.path);
      this.#totals.bytes += bytes;
      reporter.detail(`${action} ${name}`);
      entry.failures = 0;
      entry.error = undefined;
      return undefined;
    } catch (cause) {
      if (stop.signal.aborted) return Infinity;
      const { code, message } = QuorumError.from(cause);
      const error = new QuorumError({ code, message: `cannot replicate ${name}: ${message}`, cause });
      // Reset the back-off when the outage is over and a different kind of error appears.
      if (entry.error && isOutage(entry.error) && !isOutage(error)) entry.failures = 0;
      entry.error = error;
      const delayMs = retries.delayMs(error, (entry.failures += 1));
      // Some stores answer 500 to a name that they cannot store. That looks like an outage, but affects only this file.
      // To tell the two apart, check whether both sides can still be listed. Do so only when the path has failed
      // `onceAttemptsMax` times, which is also when a run with `once` gives up on it.
      const affectsOnlyThisFile =
        isOutage(error) &&
        (once ? delayMs === Infinity : entry.failures === onceAttemptsMax) &&
        (await this.#bothSidesAnswer());
      if (affectsOnlyThisFile && !once) reporter.problem(error);
      const isSideDown = isOutage(error) && !affectsOnlyThisFile;
      if (delayMs === Infinity && (isSideDown || (this.#abandonedCount += 1) >= backlogMax)) stop.abort(error);
      if (isSideDown) await pause(clock, outagePauseMs, stop.signal);
      return delayMs;
    }
  }

  #bothSidesAnswer(): Promise<boolean> {
    const { source, target } = this.#options;
    return Promise.all([hasFiles(source), hasFiles(target)]).then(
      () => true,
      () => false,
    );
  }
}
