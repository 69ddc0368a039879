/** Keeps this node's clock at the cluster's time, by comparing the machines' clocks now and then. */
import { setMaxListeners } from "node:events";
import {
  alignedMs,
  byClock,
  type CancelTimer,
  clockToleranceMs,
  type ClusterClock,
  type Disk,
  durationText,
  hasQuorum,
  hostOf,
  judgeTime,
  type Log,
  memoryAfterRestart,
  pause,
  QuorumError,
  type Route,
  routineOf,
  type TimeVerdict,
  unaryRoute,
} from "@quorumfs/core";
import { type ClusterTime, FileServiceService, MaintenanceServiceService, TimeState } from "@quorumfs/proto";
import type { EventOutbox } from "../../observe/event-outbox.js";
import type { BucketView } from "../cluster-view.js";
import { gated } from "../join-gate.js";
import type { LocalState } from "../local-state.js";
import type { Peers } from "../peers.js";
import { clockPrecisionMs, originOf, readClocks } from "./clock-round.js";
import { StoredTime } from "./stored-time.js";

const tickMs = 1000;
/** Beyond 30 machines, the time between rounds grows, so that a node makes one call a second at most. */
const roundEveryMsMin = 30_000;
/** Rounds are this many times as frequent while the time is not agreed. */
const hurryFactor = 10;
/** Peers that run answer within milliseconds, and those that are off must not delay a start. */
const startWaitMs = 250;
/** Restarts interrupt the agreement for seconds, which is not worth an event. */
const disputeReportedAfterMs = 60_000;

const wireStates = {
  agreed: TimeState.TIME_STATE_AGREED,
  starting: TimeState.TIME_STATE_UNSPECIFIED,
  disputed: TimeState.TIME_STATE_DISPUTED,
  leapt: TimeState.TIME_STATE_LEAPT,
} as const;

export interface TimekeeperOptions {
  readonly clock: ClusterClock;
  readonly local: Pick<LocalState, "self" | "store">;
  readonly peers: Pick<Peers, "find">;
  readonly events: Pick<EventOutbox, "notice">;
  readonly disk: Disk;
  readonly log: Log;
}

export class Timekeeper {
  readonly #options: TimekeeperOptions;
  readonly #stored: StoredTime;
  readonly #stop = new AbortController();
  /** Its times are origins; see `clock-round.ts`. */
  #verdict: TimeVerdict;
  #hasStarted = false;
  /** Whether the verdict rests on an agreement in this run, or on another machine's clock. */
  #isChecked = false;
  #roundForWrites: Promise<void> | undefined;
  #everyMs = roundEveryMsMin;
  /** The number of the newest round that has begun, and of the newest that has been judged. */
  #begun = 0;
  #judged = 0;
  #lastRound = { atMs: 0, machineOriginMs: 0 };
  #undisputedAtMs: number;
  #reported = { isOff: false, isPaused: false };
  #cancelTick: CancelTimer | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(options: TimekeeperOptions) {
    const { clock, disk } = (this.#options = options);
    // Each call of a round listens to the signal.
    setMaxListeners(0, this.#stop.signal);
    this.#stored = new StoredTime(disk, clock);
    const memory = this.#stored.load();
    const timeMs = Math.max(originOf(clock.machine), memory?.timeMs ?? -Infinity);
    this.#verdict = { state: "starting", timeMs, memory };
    this.#undisputedAtMs = clock.nowMs();
    clock.set({ originMs: timeMs, agreedForMs: 0 });
  }

  get isExpiryPaused(): boolean {
    return this.#verdict.state === "disputed" || this.hasLeapt;
  }

  get hasLeapt(): boolean {
    return this.#verdict.state === "leapt";
  }

  /** How far this machine's clock is ahead of the last agreed time. */
  get machineAheadMs(): number {
    const { clock } = this.#options;
    const { memory } = this.#verdict;
    return this.hasLeapt && memory ? Math.round(originOf(clock.machine) - memory.timeMs) : clock.machineAheadMs;
  }

  get status(): ClusterTime {
    const { clock } = this.#options;
    const { state, memory } = this.#verdict;
    return {
      state: wireStates[state === "agreed" && clock.isInDoubt ? "starting" : state],
      timeMs: clock.wallMs(),
      machineAheadMs: this.machineAheadMs,
      carried: memory?.downtimeMs === 0 && !this.hasLeapt,
    };
  }

  get route(): Route {
    return unaryRoute(MaintenanceServiceService.acceptClock, async () => {
      await this.#compare({ acceptsLeap: true });
      return { time: this.status };
    });
  }

  /** Rejects operations on files until {@link start} has ended, since they are stamped. Votes need not wait. */
  guard(routes: readonly Route[]): readonly Route[] {
    const paths = new Set<string>(Object.values(FileServiceService).map(({ path }) => path));
    const message = "this DataNode has not read its cluster's time yet";
    const refusal = () => (this.#hasStarted ? undefined : new QuorumError({ code: "unavailable", message }));
    return routes.map((route) => (paths.has(route.method.path) ? gated(route, refusal) : route));
  }

  /**
   * A clock that is behind would backdate a write. So one that needs another machine's vote also needs its clock.
   *
   * @returns undefined if the write may be stamped now. The promise rejects with `unavailable` if no machine answers.
   */
  beforeWrite(bucket: BucketView, path: string): Promise<void> | undefined {
    if (this.#isChecked || !this.#needsOtherMachine(bucket, path)) return undefined;
    return (this.#roundForWrites ??= this.#compareOrLog().then(() => {
      this.#roundForWrites = undefined;
      if (this.#isChecked) return;
      const message = "no quorum: this DataNode reaches no other machine to check its clock; run `quorumfs status`";
      throw new QuorumError({ code: "unavailable", message });
    }));
  }

  /** Call once the node has joined. Resolves when it has read the others' clocks, or has waited long enough. */
  async start(): Promise<void> {
    const { clock, local } = this.#options;
    this.#unsubscribe = local.store.onInstalled((view, before) => {
      if (view.nodes.size !== before.nodes.size || view.layoutNumber !== before.layoutNumber) this.hurry();
    });
    this.#scheduleTick();
    await Promise.race([this.#compareOrLog(), pause(clock, startWaitMs, this.#stop.signal)]);
    this.#hasStarted = true;
  }

  /** Compares the clocks at once, unless they agree. Call when more machines may answer than before. */
  hurry(): void {
    const { clock, local } = this.#options;
    const begun = this.#begun;
    // A forming cluster cannot agree, and a round of all machines for each newcomer would take n³ calls.
    if (!local.store.view.layout) return;
    if (begun === 0 || !clock.isInDoubt) return;
    clock.endOfTurn(() => {
      if (this.#begun === begun) void this.#compareOrLog();
    });
  }

  /** Idempotent. */
  close(): void {
    this.#stop.abort();
    this.#cancelTick?.();
    this.#unsubscribe?.();
  }

  #needsOtherMachine(bucket: BucketView, path: string): boolean {
    const { self, store } = this.#options.local;
    const voters = store.view.placement(bucket, path)?.voters;
    const nodes = [...store.view.nodes.values()];
    const own = byClock(nodes).find((group) => group.some(({ id }) => id === self.id));
    if (!voters || !own) return false;
    // Unnamed nodes on a cluster's only host have a vote each, but the same clock.
    const near = nodes.filter((node) => own.some((it) => hostOf(it) === hostOf(node) && it.machine === node.machine));
    return !hasQuorum(voters, "write", (voter) => near.some(({ id }) => id === voter));
  }

  #scheduleTick(): void {
    const { clock } = this.#options;
    this.#cancelTick = routineOf(clock).after(alignedMs(clock, tickMs), () => {
      const { atMs, machineOriginMs } = this.#lastRound;
      const hasMoved = Math.abs(originOf(clock.machine) - machineOriginMs) > clockPrecisionMs;
      const isDue = clock.nowMs() - atMs >= this.#everyMs / (clock.isInDoubt ? hurryFactor : 1);
      if (hasMoved || isDue) void this.#compareOrLog();
      this.#scheduleTick();
    });
  }

  async #compareOrLog(): Promise<void> {
    await this.#compare({ acceptsLeap: false }).catch((error: unknown) => {
      this.#options.log.warn("time.round-failed", { reason: QuorumError.from(error).message });
    });
  }

  /** Rounds may overlap, so that one that waits for a dead machine does not hold up the next. */
  async #compare({ acceptsLeap }: { readonly acceptsLeap: boolean }): Promise<void> {
    const { clock, local, peers } = this.#options;
    const { signal } = this.#stop;
    const { view } = local.store;
    const turn = (this.#begun += 1);
    this.#lastRound = { atMs: clock.nowMs(), machineOriginMs: originOf(clock.machine) };
    const nodes = [...view.nodes.values()].filter(({ id, isLost }) => !isLost || id === local.self.id);
    const isNewcomer = this.#verdict.memory?.downtimeMs !== 0;
    const round = await readClocks({
      nodes,
      self: local.self.id,
      peers,
      turn,
      isNewcomer,
      machine: clock.machine,
      signal,
    });
    if (signal.aborted || (turn < this.#judged && !acceptsLeap)) return;
    this.#judged = turn;
    this.#everyMs = Math.max(roundEveryMsMin, round.machines * tickMs);
    const { memory } = this.#verdict;
    // While the cluster is forming, the first machine to join would be a majority.
    this.#verdict = view.layout
      ? judgeTime({ ...round, isLone: round.isLone && !acceptsLeap }, memory)
      : { ...judgeTime({ ...round, machines: Infinity }, memory), state: "starting" };
    const { state, timeMs } = this.#verdict;
    this.#isChecked = this.#verdict.memory?.downtimeMs === 0 || round.clocksMs.length > 1;
    clock.set({ originMs: timeMs, agreedForMs: state === "agreed" ? 2 * this.#everyMs : 0 });
    this.#reportChanges();
    const durable = memoryAfterRestart(this.#verdict);
    if (durable) await this.#stored.update(durable);
  }

  #reportChanges(): void {
    const { clock, events, log } = this.#options;
    const { state } = this.#verdict;
    const aheadMs = this.machineAheadMs;
    if (state !== "disputed") this.#undisputedAtMs = clock.nowMs();
    else if (clock.nowMs() - this.#undisputedAtMs < disputeReportedAfterMs) return;
    const before = this.#reported;
    const isOff = state === "agreed" ? Math.abs(aheadMs) > clockToleranceMs : before.isOff;
    const isPaused = this.isExpiryPaused;
    this.#reported = { isOff, isPaused };
    const offset = `${durationText(Math.abs(aheadMs) / 1000)} ${aheadMs > 0 ? "ahead" : "behind"}`;
    if (isOff && !before.isOff) {
      log.warn("clock.wrong", { aheadMs });
      events.notice("clock.wrong", `the machine's clock is ${offset}; using the cluster's time`, { ahead_ms: aheadMs });
    }
    if (!isOff && before.isOff) events.notice("clock.corrected", "the machine's clock is right again");
    if (isPaused && !before.isPaused) {
      const reason = this.hasLeapt
        ? `the clock has leapt, and is ${offset}`
        : "no majority of machines agrees on the time";
      log.warn("expiry.paused", { reason });
      events.notice("expiry.paused", `nothing expires: ${reason}; run quorumfs doctor`);
    }
    if (!isPaused && before.isPaused) events.notice("expiry.resumed", "the time is agreed again; expiry has resumed");
  }
}
