/**
 * Carries out layout changes: periodically compares the current layout with the target, and publishes the next step. It
 * keeps no state that a restart would miss. The published layout shows the progress, DataNodes report what they hold
 * with every heartbeat, and each step is one atomic commit.
 */
import {
  assignmentsOf,
  byMachine,
  type CancelTimer,
  type Clock,
  isMoving,
  type Log,
  nameNodes,
  type NodeId,
  QuorumError,
  routineOf,
  type Semaphore,
  tablesInUse,
} from "@quorumfs/core";
import type { LayoutChange } from "@quorumfs/proto";
import { isAnyAudited } from "../buckets/audit-mode.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import { unconfirmedMessage } from "../cluster/confirmation.js";
import { layoutToWire } from "../cluster/layout-wire.js";
import { shortened } from "../cluster/lineage.js";
import type { Notice } from "../events/event-log.js";
import { isTakingSnapshot } from "../snapshots/snapshot-list.js";
import { Absences } from "./absences.js";
import { type Change, isUnderWay } from "./change.js";
import { departures, type Departures } from "./departures.js";
import type { LayoutChanges } from "./layout-changes.js";
import { nextStep, type Step } from "./next-step.js";
import { Obstruction } from "./obstruction.js";
import { Eta } from "./eta.js";
import { bytesPerPartition } from "./planning.js";
import { changeToWire } from "./progress.js";
import { replacementDue } from "./replacement.js";

/** The interval during a change: half the heartbeat interval, so that reports are acted on promptly. */
const busyIntervalMs = 250;

/** The interval between changes, when the driver only watches for dead nodes, which takes minutes anyway. */
const idleIntervalMs = 1000;

export interface LayoutDriverOptions {
  readonly state: ClusterState;
  readonly layoutChanges: LayoutChanges;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  /** A DataNode that is down for this long is replaced. 0 turns this off. */
  readonly deadAfterMs: number;
  readonly notice: Notice;
  readonly clock: Clock;
  readonly log: Log;
}

export class LayoutDriver {
  readonly #options: LayoutDriverOptions;
  readonly #absences = new Absences();
  readonly #eta = new Eta();
  readonly #obstruction = new Obstruction();
  #cancelTimer: CancelTimer | undefined;
  #isClosed = false;
  #publishedAtMs = -Infinity;
  #obstacles: readonly string[] = [];
  #remaining: { readonly change: number; readonly ms: number | undefined } | undefined;
  /** The last problem that was logged, so that each is logged once. */
  #lastProblem = "";

  constructor(options: LayoutDriverOptions) {
    this.#options = options;
  }

  /** Whether a change has made no progress for a while. */
  get isStuck(): boolean {
    return this.#obstruction.isReported;
  }

  start(): void {
    this.#scheduleCheck(0);
  }

  /** Runs the next check at once; call after starting or stopping a change. */
  wake(): void {
    if (this.#cancelTimer) this.#scheduleCheck(0);
  }

  /** Idempotent. A change in progress is stored, and resumes at the next start. */
  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  /** Adds the current progress to a stored change, for display. */
  describe(change: Change): LayoutChange {
    const { state } = this.#options;
    const remainingMs = this.#remaining?.change === change.id ? this.#remaining.ms : undefined;
    const obstacles = isUnderWay(change) ? this.#obstacles : [];
    return changeToWire(change, { layout: state.layout, targets: state.targets, remainingMs, obstacles });
  }

  #scheduleCheck(delayMs: number): void {
    this.#cancelTimer?.();
    if (this.#isClosed) return;
    const { clock } = this.#options;
    this.#cancelTimer = (delayMs === idleIntervalMs ? routineOf(clock) : clock).after(delayMs, () => {
      // Makes `wake` a no-op until this check has finished.
      this.#cancelTimer = undefined;
      this.#check()
        .catch((error: unknown) => this.#logOnce("layout.step-failed", QuorumError.from(error).message))
        .finally(() => this.#scheduleCheck(this.#options.state.change ? busyIntervalMs : idleIntervalMs));
    });
  }

  async #check(): Promise<void> {
    const { state, changes, clock } = this.#options;
    const downNodes = state.members.filter(({ id }) => state.healthOf(id) === "down").map(({ id }) => id);
    const machines = byMachine(state.members).map((siblings) => siblings.map(({ id }) => id));
    this.#absences.update(downNodes, clock.nowMs(), machines);
    if (!state.layout) return;
    await changes.run(async () => {
      if (this.#isClosed) return;
      if (!state.isConfirmed) {
        this.#obstacles = [unconfirmedMessage(state)];
        this.#reportObstacles(state.change, undefined);
        return;
      }
      const lineage = state.cluster.lineage && shortened(state.cluster.lineage);
      if (lineage) await state.apply({ lineage });
      await this.#endExcuses();
      await this.#replaceDeadNodes();
      await this.#repairTables();
      // A new layout makes a snapshot fail, so only a move that has to be called off does not wait for it.
      if (!state.buckets.some(isTakingSnapshot) || this.#nextStep()?.calledOff) await this.#step();
    });
  }

  async #endExcuses(): Promise<void> {
    const { state } = this.#options;
    const returned = state.members.filter(({ id, isExcused }) => isExcused && state.healthOf(id) === "up");
    if (returned.length > 0) await state.apply({ members: returned.map(({ isExcused: _, ...member }) => member) });
  }

  async #replaceDeadNodes(): Promise<void> {
    const { state, layoutChanges, deadAfterMs, notice } = this.#options;
    const { layout, targets, change, members } = state;
    if (deadAfterMs === 0 || !layout) return;
    const healthOf = (id: NodeId) => state.healthOf(id);
    const isReplacementSuspended = (id: NodeId) => state.member(id)?.isExcused === true;
    const dead = this.#absences.longerThan(deadAfterMs).filter((id) => !isReplacementSuspended(id));
    const deadAfter = formatDuration(deadAfterMs);
    const decision = replacementDue({
      layout,
      targets,
      change,
      members,
      healthOf,
      dead,
      isReplacementSuspended,
      deadAfter,
    });
    switch (decision.kind) {
      case "none":
        return;
      case "too-few":
        if (this.#logOnce("layout.no-replacement", decision.reason)) notice("layout.obstructed", decision.reason);
        return;
      case "stop":
        if (change) await layoutChanges.stopWith(change, decision.reason);
        // The nodes that have returned keep the partitions that have not moved yet, but have lost all their shard
        // slots, so rebalance the tables.
        await layoutChanges.replanTables(true);
        return;
      case "swapped": {
        // Disks were swapped for new ones. `replacements` maps the DataNode of each old disk to that of the new one.
        const { reason, without, replacements, lost } = decision;
        const changes = lost.map((node) => ({ node, role: "lost" as const, replacedBy: undefined }));
        const request = { changes, without, replacements, from: undefined, rebalance: true, holdersOnly: true };
        const plan = await layoutChanges.planFor(request);
        // Without this check, a new disk that can take no partitions would restart the running change again and again.
        const isUsed = [...replacements.values()].some((id) => plan.targets.some((nodes) => nodes.includes(id)));
        if (isUsed || lost.length > 0) await layoutChanges.begin(plan, { reason, automatic: true, without });
        return;
      }
      case "replan": {
        const { reason, without, replacements, from, automatic } = decision;
        const request = { changes: [], without, replacements, from, rebalance: false, holdersOnly: true };
        const change = await layoutChanges.begin(await layoutChanges.planFor(request), {
          reason,
          automatic,
          without,
        });
        if (!automatic) return;
        notice("layout.replacing", reason, { fields: { change: change.id, without: without.join(" ") } });
      }
    }
  }

  /**
   * Replans shard tables that list an inactive node. Layout changes do that themselves, so this covers the other cases,
   * such as a recovery.
   */
  async #repairTables(): Promise<void> {
    const { state, layoutChanges } = this.#options;
    const active = new Set<number>(state.members.filter(({ role }) => role === "active").map(({ id }) => id));
    const isStale = tablesInUse(state).some(({ nodes }) => nodes.some((node) => !active.has(node)));
    if (isStale) await layoutChanges.replanTables(false);
  }

  async #step(): Promise<void> {
    const { state, layoutChanges, clock } = this.#options;
    const { layout, targets, change } = state;
    if (!layout) return;
    const leaving = await this.#retireDeparted();
    const step = this.#nextStep();
    if (change && step) {
      const { id } = change;
      const { remaining } = step;
      this.#remaining = { change: id, ms: this.#eta.remainingMs({ change: id, nowMs: clock.nowMs(), remaining }) };
    }
    this.#obstacles = [
      ...(step?.obstacles ?? []),
      ...this.#obstaclesOfNodes(),
      ...leaving.pending.map(({ obstacle }) => obstacle),
    ];
    this.#reportObstacles(change, step);
    if (step?.layout) {
      await this.#publish(change, step, step.layout);
      return;
    }
    if (!change || !step || !targets) return;
    if (change.state === "stopping" && step.moving === 0) await layoutChanges.end(change, "stopped");
    else if (step.remaining === 0 && leaving.pending.length === 0) await layoutChanges.end(change, "done");
  }

  async #publish(change: Change | undefined, step: Step, layout: NonNullable<Step["layout"]>): Promise<void> {
    const { layoutChanges, clock, log } = this.#options;
    await layoutChanges.publish(change, { layout: layoutToWire(layout) });
    this.#publishedAtMs = clock.nowMs();
    const { begun, ended, calledOff, moving, remaining } = step;
    log.info("layout.published", {
      layout: layout.number,
      change: change?.id,
      begun,
      ended,
      calledOff,
      moving,
      remaining,
    });
  }

  #reportObstacles(change: Change | undefined, step: Step | undefined): void {
    const { clock, notice } = this.#options;
    const observation = change && { change: change.id, obstacles: this.#obstacles, progress: step?.remaining ?? 0 };
    const obstacles = this.#obstruction.update(observation, clock.nowMs());
    if (!change || !obstacles) return;
    const [first = "", ...others] = obstacles;
    const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
    const fields = { change: change.id, obstacles: obstacles.length };
    notice("layout.obstructed", `${change.reason}: ${first}${more}`, { fields });
  }

  /** Undefined if no change is in progress and no partition is under joint quorums. */
  #nextStep(): Step | undefined {
    const { state, clock } = this.#options;
    const { layout, targets, change } = state;
    const isJoint = assignmentsOf(layout).some(isMoving);
    if (!layout || (!change && !isJoint)) return undefined;
    return nextStep({
      layout,
      targets: targets ?? [],
      stopping: change?.state !== "moving",
      healthOf: (id) => state.healthOf(id),
      roleOf: (id) => state.member(id)?.role,
      nameOf: (id) => state.nameOf(id),
      hasSynced: (id, partition, number) => state.observations.hasSynced(id, partition, number),
      hasLearned: (id, number) => state.hasLearned(id, number),
      freeBytes: (id) => state.loadOf(id)?.diskFreeBytes,
      partitionBytes: bytesPerPartition({ layout, loadOf: (id) => state.loadOf(id) }),
      quorums: state.firstQuorums,
      sincePublishedMs: clock.nowMs() - this.#publishedAtMs,
    });
  }

  /** Retires the departing nodes that hold nothing any more. */
  async #retireDeparted(): Promise<Departures> {
    const { state, clock, notice, log } = this.#options;
    const { layout, targets, change, members } = state;
    if (!layout) return { ready: [], pending: [] };
    const result = departures({
      layout,
      targets: change?.state === "moving" ? targets : undefined,
      tables: tablesInUse(state),
      members,
      healthOf: (id) => state.healthOf(id),
      loadOf: (id) => state.loadOf(id),
      hasLearned: (id, number) => state.hasLearned(id, number) && state.hasLearnedShards(id),
    });
    const leftAtMs = clock.wallMs();
    const retired = result.ready
      .filter(({ role }) => role === "leaving" || role === "lost")
      .map((member) => {
        const { id, storeId, role, certificateId } = member;
        const wasAudited = isAnyAudited(state.buckets) && member.role === "lost";
        return {
          id,
          storeId,
          leftAtMs,
          ...(wasAudited && { wasAudited }),
          ...(role === "lost" && certificateId !== "" && { lostCertificateId: certificateId }),
        };
      });
    if (retired.length > 0) {
      await state.apply({ retired });
      for (const { id } of retired) {
        log.info("node.left", { node: id });
        notice("node.left", `${nameNodes(members, id)} has left the cluster`, { node: id });
      }
    }
    return result;
  }

  /** The obstacles that joining nodes report. */
  #obstaclesOfNodes(): readonly string[] {
    const { state } = this.#options;
    return state.members.flatMap(({ id }) => {
      const { joiningPartitions = 0, obstacle = "" } = state.loadOf(id)?.sync ?? {};
      return joiningPartitions > 0 && obstacle !== "" ? [`${state.nameOf(id)}: ${obstacle}`] : [];
    });
  }

  /** Logs a problem unless it is the same as the last one. @returns whether it was logged */
  #logOnce(event: string, reason: string): boolean {
    if (this.#lastProblem === reason) return false;
    this.#lastProblem = reason;
    this.#options.log.warn(event, { reason });
    return true;
  }
}

/** Formats a duration, such as `15 minutes` or `90 s`. */
function formatDuration(ms: number): string {
  const minutes = ms / 60_000;
  if (Number.isInteger(minutes)) return minutes === 1 ? "1 minute" : `${minutes} minutes`;
  return `${Math.round(ms / 100) / 10} s`;
}
