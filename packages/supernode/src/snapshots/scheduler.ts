/**
 * Takes the snapshots of buckets that have a schedule. It stores nothing: the next leader sees from the newest one when
 * another is due. Old ones go by count, and only after a new one is ready, so an outage deletes none.
 * A read-only copy has a schedule of its own in place of the setting, and neither counts the other's snapshots.
 */
import { isDeepStrictEqual } from "node:util";
import {
  BackOff,
  type BucketSettings,
  dayMs,
  expiryTimeMs,
  isReadOnlyHere,
  parseDuration,
  pause,
  QuorumError,
  Semaphore,
  type SiteBucketStatus,
} from "@quorumfs/core";
import type { Bucket, CopySchedule, Snapshot } from "@quorumfs/proto";
import type { Snapshots, SnapshotsOptions } from "./snapshots.js";

interface SchedulerOptions extends SnapshotsOptions {
  readonly snapshots: Snapshots;
  readonly sites: { readonly status: readonly SiteBucketStatus[] };
  /** Call only while holding the `changes` lock. */
  readonly settingsOf: (bucket: Bucket) => BucketSettings;
}

/** The work for one revision of a bucket's settings. */
interface Task {
  readonly bucket: Bucket;
  readonly stop: AbortController;
  ended?: Promise<void> | undefined;
  problem?: string | undefined;
}

const by = "its schedule";
const checkEveryMs = 1000;
/** A problem may last, and the source can cause one. The files must not stay without a snapshot for that. */
const usersWaitMsMax = 60_000;
const retryBackOff = { firstMs: 5000, longestMs: 5 * 60_000 };

export class SnapshotScheduler {
  readonly #options: SchedulerOptions;
  /** By bucket id. */
  readonly #tasks = new Map<number, Task>();
  /** Many at once would wait for each other while their buckets' writes are paused. */
  readonly #slots = new Semaphore({ unitsMax: 2 });

  constructor(options: SchedulerOptions) {
    this.#options = options;
  }

  /** The buckets whose last attempt has failed. */
  get failing(): readonly { readonly bucket: string; readonly problem: string }[] {
    return [...this.#tasks.values()].flatMap(({ bucket, problem }) =>
      problem ? { bucket: bucket.name, problem } : [],
    );
  }

  /** Runs until the leader stops. */
  async run(): Promise<void> {
    const { state, changes, clock, stopping } = this.#options;
    while (!stopping.aborted) {
      const changed = (state.isConfirmed ? state.changed : state.heartbeatReceived).next(stopping);
      try {
        if (state.isConfirmed) await changes.run(async () => this.#update());
        await changed;
      } catch {
        // The lock's queue is full.
        await pause(clock, retryBackOff.firstMs, stopping);
      }
    }
    for (const { stop } of this.#tasks.values()) stop.abort();
  }

  #update(): void {
    const { state, settingsOf } = this.#options;
    const outdated = new Map([...this.#tasks].filter(([, { bucket }]) => !this.#applies(bucket)));
    for (const [id, { stop }] of outdated) {
      stop.abort();
      this.#tasks.delete(id);
    }
    for (const bucket of state.buckets) {
      const mayHaveSchedule = bucket.settingsRevision !== undefined || bucket.site?.schedule;
      if (!mayHaveSchedule || this.#tasks.has(bucket.id) || !this.#applies(bucket)) continue;
      const schedule = isReadOnlyHere(bucket) ? bucket.site?.schedule : settingsOf(bucket).snapshotSchedule;
      const task: Task = { bucket, stop: new AbortController(), ended: outdated.get(bucket.id)?.ended };
      if (schedule) task.ended = Promise.resolve(task.ended).then(() => this.#follow(task, schedule));
      this.#tasks.set(bucket.id, task);
    }
  }

  /** Whether the settings that the bucket had then are in force. */
  #applies({ id, name, settingsRevision, site }: Bucket): boolean {
    const now = this.#options.state.bucket(name);
    if (now?.id !== id || now.deleting || isReadOnlyHere(now) !== isReadOnlyHere({ site })) return false;
    return isReadOnlyHere(now)
      ? isDeepStrictEqual(now.site?.schedule, site?.schedule)
      : now.settingsRevision === settingsRevision;
  }

  async #follow(task: Task, { every, keep, lock }: CopySchedule): Promise<void> {
    const { snapshots, clock } = this.#options;
    const { bucket } = task;
    const { signal } = task.stop;
    const everyMs = parseDuration(every);
    const own = isReadOnlyHere(bucket);
    if (own && this.#scheduledOf(bucket).length === 0) await this.#awaitFirstCopy(task, everyMs);
    // The clock may have been set back. From here on only the monotonic one counts, so a jump brings no extra snapshot.
    const ageMs = Math.abs(clock.wallMs() - (this.#scheduledOf(bucket).at(-1)?.createdAtMs ?? -Infinity));
    let dueMs = clock.nowMs() + everyMs - ageMs;
    while (!signal.aborted) {
      if (clock.nowMs() < dueMs) {
        // A timer cannot last for a month.
        await pause(clock, Math.min(Math.ceil(dueMs - clock.nowMs()), dayMs), signal);
        continue;
      }
      const earlier = this.#scheduledOf(bucket).at(-1)?.epoch ?? -1;
      await this.#untilDone(task, async () => {
        // An attempt with an unknown outcome may have taken it. More of them would push out the older ones.
        if ((this.#scheduledOf(bucket).at(-1)?.epoch ?? -1) > earlier) return;
        dueMs = clock.nowMs() + everyMs;
        const lockedUntilMs = lock === undefined ? 0 : Math.ceil(clock.wallMs() + parseDuration(lock));
        await snapshots.create({ bucket: bucket.name, name: "", lockedUntilMs, scheduled: true, own }, by);
      });
      await this.#untilDone(task, () => this.#deleteSurplus(bucket, keep));
    }
  }

  /** A new copy is empty, and its first snapshot should not be. After a problem, it may still lack its users. */
  async #awaitFirstCopy({ bucket, stop: { signal } }: Task, waitMsMax: number): Promise<void> {
    const { sites, clock } = this.#options;
    const waitWhile = async (holds: (status: SiteBucketStatus) => boolean, waitMs: number) => {
      const deadlineMs = clock.nowMs() + waitMs;
      const isWaiting = () => sites.status.some((status) => status.name === bucket.name && holds(status));
      while (isWaiting() && clock.nowMs() < deadlineMs && !signal.aborted) await pause(clock, checkEveryMs, signal);
    };
    await waitWhile(({ isComplete }) => !isComplete, waitMsMax);
    await waitWhile(({ site, problem }) => site.withUsers && problem !== "", Math.min(waitMsMax, usersWaitMsMax));
  }

  async #deleteSurplus(bucket: Bucket, keep: number): Promise<void> {
    const { snapshots, clock } = this.#options;
    const surplus = () =>
      (this.#applies(bucket) ? this.#scheduledOf(bucket).slice(0, -keep) : []).filter(
        (one) => one.lockedUntilMs <= Math.max(0, expiryTimeMs(clock)) && one !== this.#lastFromLostSite(bucket),
      );
    for (const { name } of surplus()) {
      await snapshots.delete({ bucket: bucket.name, name }, by, () => surplus().some((one) => one.name === name));
    }
  }

  /** After a forced promotion the files need not fit together, so no snapshot of them replaces the last that arrived. */
  #lastFromLostSite({ name }: Bucket): Snapshot | undefined {
    const { site, snapshots } = this.#options.state.requireBucket(name);
    if (!site?.isForced) return undefined;
    return snapshots?.list.findLast(({ id, arrivesAs }) => id !== undefined && !arrivesAs);
  }

  async #untilDone(task: Task, work: () => Promise<void>): Promise<void> {
    const { clock, log } = this.#options;
    const { signal } = task.stop;
    for (const backOff = new BackOff(retryBackOff); !signal.aborted;) {
      try {
        await this.#slots.run(async () => (signal.aborted ? undefined : work()));
        task.problem = undefined;
        return;
      } catch (thrown) {
        task.problem = QuorumError.from(thrown).message;
        if (!signal.aborted) log.warn("snapshot.schedule-failed", { bucket: task.bucket.name, reason: task.problem });
        await pause(clock, backOff.nextMs(), signal);
      }
    }
  }

  /** Oldest first. One that was kept although the other site lacks it is for the operator to delete. */
  #scheduledOf({ name, site }: Bucket): readonly Snapshot[] {
    const list = this.#options.state.bucket(name)?.snapshots?.list ?? [];
    return list.filter(
      ({ scheduled, ready, kept, own }) => scheduled && ready && (isReadOnlyHere({ site }) ? own : !kept),
    );
  }
}
