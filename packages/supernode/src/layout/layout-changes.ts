/** Starts, stops and ends layout changes. Each transition is one commit, so a crash cannot leave it half done. */
import { isDeepStrictEqual } from "node:util";
import {
  assignmentsOf,
  type Clock,
  completeQuorum,
  computeInTurns,
  isMoving,
  type Layout,
  type Log,
  type NodeId,
  refused,
  type Semaphore,
  tablesInUse,
} from "@quorumfs/core";
import type { ShardTable } from "@quorumfs/proto";
import { isAnyAudited } from "../buckets/audit-mode.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import { requireLayout } from "../cluster/forming.js";
import type { ControlChange } from "../cluster/control-store.js";
import { layoutToWire } from "../cluster/layout-wire.js";
import type { Notice } from "../events/event-log.js";
import type { SuperNodeInstruments } from "../metrics.js";
import { type Change, changesKept, type ChangeState } from "./change.js";
import { remainingIn } from "./next-step.js";
import type { Plan, PlanRequest, PlanView, RoleChange } from "./plan.js";
import { makePlan } from "./planning.js";
import { reasonOf } from "./reason.js";
import { currentTableOptions, replanTables, withTables } from "./shard-tables.js";

export interface LayoutChangesOptions {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly initialNodes: number;
  readonly notice: Notice;
  readonly instruments: Pick<SuperNodeInstruments, "layoutChanges">;
  readonly clock: Clock;
  readonly log: Log;
}

/** What a new change needs besides its plan. */
interface ChangeStart {
  readonly reason: string;
  readonly automatic: boolean;
  readonly without: readonly NodeId[];
  /** The caller that asked for the change. Default: the SuperNode itself. */
  readonly by?: string;
  /** Set if the plan starts from a new layout, as in a recovery. That layout is then published in the same commit. */
  readonly isNewBase?: boolean;
}

export interface ApplyOptions {
  readonly baseLayout: number;
  /** The new replica count; undefined if it does not change. */
  readonly replicas: number | undefined;
  readonly by: string;
}

export class LayoutChanges {
  readonly #options: LayoutChangesOptions;

  constructor(options: LayoutChangesOptions) {
    this.#options = options;
  }

  /** @throws QuorumError `unavailable` while the cluster forms */
  requireLayout(): Layout {
    return requireLayout(this.#options.state, this.#options.initialNodes);
  }

  /**
   * @throws QuorumError `invalid_argument`, `not_found`, `precondition_failed`, `unavailable` while the cluster forms
   */
  plan(changes: readonly RoleChange[], replicas?: number): Promise<Plan> {
    return this.planFor(this.#requestFor(changes, replicas));
  }

  planFor(request: PlanRequest): Promise<Plan> {
    return computeInTurns(makePlan(this.view(), request), this.#options.clock);
  }

  /**
   * Starts what {@link plan} has shown, superseding any change in progress.
   *
   * @param applyOptions.baseLayout the layout that the plan was made for; 0 accepts any layout
   * @returns the change that is now in progress; undefined if nothing has to move
   * @throws QuorumError as `plan` does, and `precondition_failed` if the layout has changed since
   */
  apply(changes: readonly RoleChange[], applyOptions: ApplyOptions): Promise<Change | undefined> {
    return this.#options.changes.run(() => this.start(changes, applyOptions));
  }

  /** {@link apply}, for a caller inside `changes.run`. */
  async start(changes: readonly RoleChange[], { baseLayout, replicas, by }: ApplyOptions): Promise<Change | undefined> {
    const { state } = this.#options;
    const { number } = this.requireLayout();
    if (baseLayout !== 0 && baseLayout !== number) {
      throw refused(`the plan is for layout ${baseLayout}, but the cluster now has layout ${number}; plan again`);
    }
    const request = this.#requestFor(changes, replicas);
    const plan = await this.planFor(request);
    const isResize = plan.replicas !== plan.base.replicas;
    // A partition that a recovery gave to its survivors must be taken over, even if its nodes stay the same.
    const hasMoves = plan.moves.length > 0 || assignmentsOf(plan.base).some((one) => one.survivors && !isMoving(one));
    const changesNoPlacement = !hasMoves && !plan.reorders && !this.#tablesIfChanged(plan.tables).shardTables;
    // `plan.members` lists only the members whose role changes.
    const isNoOp = !isResize && changesNoPlacement && plan.members.length === 0;
    // The running change may still be making the moves that this plan counts as done. Let it finish.
    if (isNoOp && (!state.change || state.change.state === "moving")) return state.change;
    const reason = reasonOf(plan, changes, state.members);
    return this.begin(plan, { reason, automatic: false, without: request.without, by });
  }

  /** @throws QuorumError `precondition_failed` if no change is in progress */
  stop(by: string): Promise<Change> {
    return this.#options.changes.run(async () => {
      const { state } = this.#options;
      const { change } = state;
      if (!change) {
        throw refused("no layout change is in progress");
      }
      const excused = state.members.filter(({ id }) => change.without.includes(id));
      if (excused.length > 0) await state.apply({ members: excused.map((member) => ({ ...member, isExcused: true })) });
      return this.stopWith({ ...change, stoppedBy: by }, change.reason);
    });
  }

  /** Call this, `begin`, `publish`, `end` and `replanTables` only inside `changes.run`. */
  async stopWith(change: Change, reason: string): Promise<Change> {
    const { state, log } = this.#options;
    if (change.state === "stopping") return change;
    const stopping: Change = { ...change, state: "stopping", reason };
    await state.apply({ changes: [stopping] });
    log.info("layout.stopping", { change: change.id, reason });
    return stopping;
  }

  async begin(
    plan: Plan,
    { reason, automatic, without, by = "the SuperNode", isNewBase }: ChangeStart,
  ): Promise<Change> {
    const { state, notice, instruments, clock, log } = this.#options;
    const { number } = plan.base;
    const history = state.changes;
    const previous = state.change;
    const change: Change = {
      id: (history.at(-1)?.id ?? 0) + 1,
      state: "moving",
      reason,
      automatic,
      without,
      startedAtMs: clock.wallMs(),
      endedAtMs: 0,
      firstLayout: number,
      lastLayout: number,
      movesTotal: remainingIn(plan.base, plan.targets),
      movesDone: 0,
      bytesTotal: plan.bytesTotal,
    };
    const oldest = history.length >= changesKept ? history[0] : undefined;
    const resized = { ...plan.base, number: number + 1, replicas: plan.replicas, resizedAt: number + 1 };
    await state.apply({
      ...(isNewBase && { layout: layoutToWire(plan.base) }),
      ...(plan.replicas !== plan.base.replicas && { layout: layoutToWire(resized) }),
      members: plan.members,
      targets: plan.targets,
      ...this.#tablesIfChanged(plan.tables),
      changes: previous ? [this.#asEnded(previous, "superseded"), change] : [change],
      ...(oldest && { droppedChange: oldest.id }),
    });
    const { id, movesTotal: moves, bytesTotal: bytes } = change;
    log.info("layout.change-began", { change: id, reason, moves, bytes, automatic, superseded: previous?.id });
    instruments.layoutChanges.of({ outcome: "started" }).add();
    notice(
      "layout.started",
      `moving ${moves} ${moves === 1 ? "partition" : "partitions"}: ${reason}; started by ${by}`,
      {
        fields: { change: id, moves, bytes, by, ...(previous && { superseded: previous.id }) },
      },
    );
    return change;
  }

  /** Publishes a layout as part of the change. */
  async publish(
    change: Change | undefined,
    update: ControlChange & { readonly layout: { number: number } },
  ): Promise<void> {
    const lastLayout = update.layout.number;
    await this.#options.state.apply({ ...update, ...(change && { changes: [{ ...change, lastLayout }] }) });
  }

  async end(change: Change, outcome: "done" | "stopped"): Promise<void> {
    const { state, notice, instruments, log } = this.#options;
    const ended = this.#asEnded(change, outcome);
    await state.apply({ changes: [ended] });
    const { id, movesDone: moves, startedAtMs, endedAtMs, lastLayout: layout } = ended;
    instruments.layoutChanges.of({ outcome }).add();
    const elapsedMs = endedAtMs - startedAtMs;
    log.info("layout.change-ended", { change: id, how: outcome, moves, layout, elapsedMs });
    const fields = { change: id, moves, layout, elapsed_ms: elapsedMs };
    if (outcome === "done") notice("layout.completed", `layout change completed: ${change.reason}`, { fields });
    else {
      const { stoppedBy: by = "the SuperNode", movesTotal, reason } = change;
      notice("layout.stopped", `layout change stopped by ${by} after ${moves} of ${movesTotal} moves: ${reason}`, {
        fields: { ...fields, by },
      });
    }
  }

  /** Replans the shard tables in use, over the nodes that hold files now. `rebalance` is as in `PlanRequest`. */
  async replanTables(rebalance: boolean): Promise<void> {
    const { state, clock, log } = this.#options;
    const tableOptions = { ...currentTableOptions(state, this.requireLayout()), rebalance };
    if (tableOptions.nodes.length === 0) return;
    const change = this.#tablesIfChanged(await computeInTurns(replanTables(tablesInUse(state), tableOptions), clock));
    if (!change.shardTables) return;
    await state.apply(change);
    log.info("layout.tables-replanned", { nodes: tableOptions.nodes.length });
  }

  /** The current inputs for planning. */
  view(): PlanView {
    const { state } = this.#options;
    const { members } = state;
    return {
      layout: this.requireLayout(),
      members,
      tables: tablesInUse(state),
      quorumsAt: (replicas) => state.quorumsAt(replicas),
      isAudited: isAnyAudited(state.buckets),
      healthOf: (id) => state.healthOf(id),
      loadOf: (id) => state.loadOf(id),
    };
  }

  /** Omits unchanged tables, because publishing them makes every DataNode scan all its chunks. */
  #tablesIfChanged(tables: readonly ShardTable[]): Pick<ControlChange, "shardTables"> {
    const { state } = this.#options;
    return isDeepStrictEqual(tables, tablesInUse(state)) ? {} : { shardTables: withTables(state.shardTables, tables) };
  }

  #requestFor(changes: readonly RoleChange[], replicas: number | undefined): PlanRequest {
    const { state } = this.#options;
    // Called only because it throws if N is invalid.
    if (replicas !== undefined) completeQuorum({ replicas });
    const isReplacement =
      replicas === undefined && changes.length > 0 && changes.every(({ replacedBy }) => replacedBy !== undefined);
    // A replacement keeps the targets of the running change, and moves nothing else.
    const keepsTargets = isReplacement && state.change?.state === "moving";
    return {
      changes,
      replicas,
      without: state.change?.without.filter((id) => state.healthOf(id) === "down") ?? [],
      replacements: new Map(),
      from: keepsTargets ? state.targets : undefined,
      rebalance: !isReplacement,
      holdersOnly: false,
    };
  }

  #asEnded(change: Change, outcome: ChangeState): Change {
    const { state, clock } = this.#options;
    const { layout, targets } = state;
    const movesLeft = layout && targets ? remainingIn(layout, targets) : 0;
    return {
      ...change,
      state: outcome,
      endedAtMs: clock.wallMs(),
      movesDone: Math.max(0, change.movesTotal - movesLeft),
    };
  }
}
