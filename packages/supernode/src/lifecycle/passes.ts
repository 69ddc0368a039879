/**
 * Gives a lifecycle pass its rules and the time, and records what it did: in the store, the log, metrics and events.
 */
import {
  type BucketSettings,
  type CallContext,
  type Clock,
  type Disk,
  formatBytes,
  invalidArgument,
  type Log,
  requireAction,
  type Route,
  type Semaphore,
  unaryRoute,
} from "@quorumfs/core";
import { AdminServiceService, type Bucket, LifecyclePass, type ReportLifecyclePassRequest } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { describeCaller } from "../caller.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import { requireConfirmed } from "../cluster/confirmation.js";
import type { Notice } from "../events/event-log.js";
import type { SuperNodeInstruments } from "../metrics.js";

export interface LifecyclePassesOptions {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  /** Call only while holding the `changes` lock. */
  readonly settingsOf: (bucket: Bucket) => BucketSettings;
  /** The length of a day in lifecycle rules; shortened only for tests. */
  readonly dayMs: number;
  readonly disk: Disk;
  readonly instruments: SuperNodeInstruments;
  readonly notice: Notice;
  readonly clock: Clock;
  readonly log: Log;
}

const tableName = "lifecycle-passes";
const errorCharsMax = 500;
const removedKinds = ["files", "versions", "markers", "uploads"] as const;
/** The counters of what a pass left although it was due. */
const skippedKinds = ["locked", "changed", "failed"] as const;

export class LifecyclePasses {
  readonly #options: LifecyclePassesOptions;
  /** The last pass of each bucket, by its id in decimal. */
  readonly #table: SealedTable;

  constructor(options: LifecyclePassesOptions) {
    this.#options = options;
    this.#table = new SealedTable(options.disk.table(tableName));
  }

  get routes(): readonly Route[] {
    const { state, changes, settingsOf, dayMs, clock } = this.#options;
    return [
      unaryRoute(AdminServiceService.getLifecycle, ({ name, toRun }, call) => {
        requireAction(call.principal, { action: "s3:GetLifecycleConfiguration", bucket: name });
        // A caller that intends to apply the rules must also have the right to report the result.
        if (toRun) requireAction(call.principal, { action: "quorumfs:ConfigureBucket", bucket: name });
        return changes.run(async () => {
          // An old copy of the store may have rules that were removed since.
          if (toRun) requireConfirmed(state);
          const bucket = state.requireBucket(name);
          const { lifecycle = [] } = settingsOf(bucket);
          const rules = JSON.stringify(lifecycle);
          const nowMs = clock.wallMs();
          const agreedTimeMs = clock.isInDoubt === false ? nowMs : undefined;
          return { bucketId: bucket.id, rules, dayMs, nowMs, agreedTimeMs, lastPass: this.lastOf(bucket.id) };
        });
      }),
      unaryRoute(AdminServiceService.reportLifecyclePass, async (request, call) => {
        await changes.run(() => this.#record(request, call));
        return {};
      }),
    ];
  }

  /** A damaged row counts as absent: the next pass replaces it. */
  lastOf(bucketId: number): LifecyclePass | undefined {
    const row = this.#table.find(Buffer.from(String(bucketId)));
    return row && LifecyclePass.decode(row);
  }

  async #record({ name, bucketId, pass: reportedPass }: ReportLifecyclePassRequest, call: CallContext): Promise<void> {
    const { state, disk } = this.#options;
    if (!reportedPass) throw invalidArgument("the report has no pass");
    const last = this.lastOf(bucketId);
    const isRepeated = last?.startedAtMs === reportedPass.startedAtMs && last.endedAtMs === reportedPass.endedAtMs;
    // Another id means that the report is about an earlier bucket of this name.
    if (isRepeated || state.requireBucket(name).id !== bucketId) return;
    const pass = { ...reportedPass, error: reportedPass.error.slice(0, errorCharsMax) };
    const ids = new Set(state.buckets.map(({ id }) => String(id)));
    // The same commit deletes the rows of buckets that no longer exist.
    await disk.commit([
      ...this.#table
        .keys()
        .filter((key) => !ids.has(key.toString()))
        .map((key) => this.#table.write(key, undefined)),
      this.#table.write(Buffer.from(String(bucketId)), LifecyclePass.encode(pass).finish()),
    ]);
    const by = call.principal?.kind === "key" ? describeCaller(call.principal, undefined) : undefined;
    this.announce(name, pass, by);
  }

  /** A pass that found nothing to do records no event, because hourly events would push out all others. */
  announce(bucket: string, pass: LifecyclePass, by?: string): void {
    const { instruments, notice, log } = this.#options;
    const { startedAtMs, endedAtMs, error, ...counts } = pass;
    const fields = { bucket, ...counts, elapsedMs: endedAtMs - startedAtMs, ...(by && { by }) };
    const outcomes = [...removedKinds, ...skippedKinds];
    instruments.lifecyclePasses.of({ outcome: error ? "failed" : "done" }).add(1);
    for (const outcome of outcomes) instruments.lifecycleActions.of({ outcome }).add(pass[outcome]);
    const summary = outcomes.flatMap((outcome) => (pass[outcome] > 0 ? `${outcome}: ${pass[outcome]}` : [])).join(", ");
    if (error) {
      log.warn("lifecycle.failed", { ...fields, reason: error });
      notice("lifecycle.failed", `the lifecycle rules of bucket ${bucket} were not fully applied: ${error}`, {
        fields,
      });
      return;
    }
    log.info("lifecycle.applied", fields);
    const message = `the lifecycle rules of bucket ${bucket} removed ${formatBytes(pass.bytes)} (${summary})`;
    if (removedKinds.some((kind) => pass[kind] > 0)) notice("lifecycle.applied", message, { fields });
  }
}
