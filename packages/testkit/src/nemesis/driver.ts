/**
 * Injects faults until time is up, in several concurrent loops. The `lasting` loop changes data or
 * membership, one fault at a time, and waits for each repair. The `transient` loops inject faults of processes, links
 * and disks, which may overlap. Usually, so few DataNodes are impaired at once that every file keeps its quorums.
 * Occasionally more are impaired, but only while no fault touches durable data.
 */
import { type Clock, QuorumError } from "@quorumfs/core";
import type { Party } from "@quorumfs/local-cluster";
import type { Fault, FaultKind, FaultTools } from "./faults/fault.js";
import type { Progress } from "./progress.js";
import type { FaultRecord } from "./timeline.js";

export interface DriverOptions {
  readonly kinds: readonly FaultKind[];
  readonly tools: FaultTools;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly progress: Progress;
  /** Resolves when clients are served everywhere; rejects if that takes too long. */
  readonly untilServing: () => Promise<void>;
  readonly onRecord: (record: FaultRecord) => void;
  readonly onInjected: (fault: Fault) => void;
}

const transientLoops = 2;
/** The fraction of faults that may impair so many nodes that some files lose their quorum. */
const quorumLossShare = 0.08;
/**
 * The fraction of faults that run alone until clients are served again, so that their effect on clients can be
 * measured.
 */
const soloShare = 0.35;
/** The pause between two faults of a loop. */
const gapMs = { least: 200, most: 1_800 } as const;
const retryMs = 100;
/** A fault that did not go as planned has tested nothing, so its kind is retried, at most this often per run. */
const faultRetriesMax = 5;
/** How long a solo fault waits for the other faults to end. */
const soloWaitMs = 4_000;
/**
 * How long new faults may disturb a repair. Every kill and every change of scheme makes the DataNodes check their
 * shards again, so a cluster under constant faults would never count as in sync.
 */
const faultsDuringRepairMs = 20_000;

interface ActiveFault {
  readonly fault: Fault;
  /** Whether more DataNodes are impaired than a majority quorum tolerates. */
  readonly beyond: boolean;
  /** Whether no other fault has overlapped with this one so far. */
  alone: boolean;
}

export class Driver {
  readonly #options: DriverOptions;
  readonly #activeFaults = new Set<ActiveFault>();
  readonly #kindsInjected = new Set<string>();
  /** For each process, the time until which a fault that has ended still explains its exit. */
  readonly #mayExitUntilMs = new Map<Party, number>();
  /** The loop whose next fault must run alone. */
  #soloLoop: object | undefined;
  /**
   * Set if the cluster has failed to restore lost copies. The run then ends, because one more lost disk could destroy
   * data.
   */
  #isDegraded = false;
  /** Set while a slow repair holds back new faults. */
  #isPaused = false;
  #untilMs = 0;
  #faultRetriesLeft = faultRetriesMax;

  constructor(options: DriverOptions) {
    this.#options = options;
  }

  /** Resolves when all faults are healed: after `forMs`, or later if some kind of fault has not run by then. */
  async run(forMs: number): Promise<void> {
    const { clock, kinds } = this.#options;
    this.#untilMs = clock.nowMs() + forMs;
    const loopCounts = { transient: transientLoops, lasting: 1 };
    await Promise.all(
      (["transient", "lasting"] as const).flatMap((category) => {
        const kindsInCategory = kinds.filter((kind) => kind.category === category);
        if (kindsInCategory.length === 0) return [];
        const shuffle = new WeightedShuffle(kindsInCategory, this.#options.tools.random);
        return Array.from({ length: loopCounts[category] }, () => this.#runLoop(shuffle));
      }),
    );
  }

  /** The kinds of fault that have not run yet. */
  get kindsNotInjected(): readonly string[] {
    return this.#options.kinds.map(({ name }) => name).filter((name) => !this.#kindsInjected.has(name));
  }

  /** Whether a process exit is explained by an active fault, or by the delayed effect of an earlier one. */
  expectsExitOf(party: Party): boolean {
    if (this.#options.clock.nowMs() < (this.#mayExitUntilMs.get(party) ?? -Infinity)) return true;
    return [...this.#activeFaults].some(({ fault }) => fault.mayExit.includes(party));
  }

  get #isTimeUp(): boolean {
    const { clock, tools } = this.#options;
    if (tools.leaderKills === 0) return clock.nowMs() >= this.#untilMs;
    // With `--leader-kills`, the run ends after that many kills instead. Each one records a takeover time.
    return (tools.control?.report.takeoversMs.length ?? 0) >= tools.leaderKills;
  }

  get #isOver(): boolean {
    return this.#options.signal.aborted || this.#isDegraded || (this.#isTimeUp && this.kindsNotInjected.length === 0);
  }

  async #runLoop(shuffle: WeightedShuffle): Promise<void> {
    const { tools, progress } = this.#options;
    // A token that identifies this loop in `#soloLoop`.
    const loop = {};
    while (!this.#isOver) {
      const kind = shuffle.draw();
      // Once time is up, only the kinds that have not run yet are still injected.
      const shouldRun = !this.#isPaused && (!this.#isTimeUp || !this.#kindsInjected.has(kind.name));
      // With `--leader-kills`, no fault waits to run alone, so that leaders are also killed during joins and drains.
      const isSolo = shouldRun && (kind.isExclusive ?? (tools.leaderKills === 0 && tools.random.chance(soloShare)));
      if (isSolo) await this.#acquireSolo(loop);
      const hasTurn = this.#soloLoop === loop || (this.#soloLoop === undefined && !kind.isExclusive);
      const plannedFault = shouldRun && hasTurn ? this.#plan(kind) : undefined;
      if (!plannedFault) {
        if (!this.#kindsInjected.has(kind.name)) shuffle.postpone(kind);
        this.#releaseSolo(loop);
        await this.#pause(retryMs);
        continue;
      }
      await progress.waitUntil(`this fault is over: ${plannedFault.fault.what}`, () =>
        this.#runFault(kind, plannedFault),
      );
      this.#releaseSolo(loop);
      await this.#pause(tools.timeScale * tools.random.between(gapMs.least, gapMs.most));
    }
  }

  /**
   * Waits until no other fault is active, and blocks new faults until this loop's is over. Gives up after a short wait.
   */
  async #acquireSolo(loop: object): Promise<void> {
    if (this.#soloLoop) return;
    this.#soloLoop = loop;
    const { clock } = this.#options;
    const giveUpAt = clock.nowMs() + soloWaitMs;
    while (this.#activeFaults.size > 0 && clock.nowMs() < giveUpAt && !this.#isOver) await this.#pause(retryMs);
    if (this.#activeFaults.size > 0) this.#releaseSolo(loop);
  }

  #releaseSolo(loop: object): void {
    if (this.#soloLoop === loop) this.#soloLoop = undefined;
  }

  #plan(kind: FaultKind): { readonly fault: Fault; readonly beyond: boolean } | undefined {
    const { tools } = this.#options;
    const { bed, random, replicas } = tools;
    const active = [...this.#activeFaults].map(({ fault }) => fault);
    const impaired = new Set(active.flatMap(({ impairs }) => impairs));
    const mayBeExiting = new Set(active.flatMap(({ mayExit }) => mayExit));
    const healthy = bed.dataNodes.filter(
      (party) => !impaired.has(party) && !mayBeExiting.has(party) && bed.node(party).member.running,
    );
    const toleratedFailures = toleratedFailuresOf(replicas);
    const touchesDurableData = kind.category === "lasting" || active.some(({ name }) => isDestructive(name));
    const mayLoseQuorum = !touchesDurableData && kind.name !== "disk-full" && random.chance(quorumLossShare);
    // Normally, a fault may impair one more node, and only if a majority quorum still tolerates that.
    // A single machine tolerates nothing, so each of its faults is an outage.
    const impairedMax = mayLoseQuorum
      ? 1 + random.below(healthy.length)
      : Math.min(1, Math.max(0, Math.max(1, toleratedFailures) - impaired.size));
    const fault = kind.plan(tools, { healthy, impairedMax });
    return fault && { fault, beyond: impaired.size + fault.impairs.length > toleratedFailures };
  }

  async #runFault(
    kind: FaultKind,
    { fault, beyond }: { readonly fault: Fault; readonly beyond: boolean },
  ): Promise<void> {
    const { clock, untilServing, onRecord, onInjected } = this.#options;
    const entry: ActiveFault = { fault, beyond, alone: this.#activeFaults.size === 0 };
    for (const other of this.#activeFaults) other.alone = false;
    this.#activeFaults.add(entry);
    this.#kindsInjected.add(kind.name);
    const injectedAt = clock.nowMs();
    let healedAt: number | undefined;
    let servedAt: number | undefined;
    let syncedAt: number | undefined;
    let trouble: string | undefined;
    let isHealing = false;
    try {
      await fault.inject();
      onInjected(fault);
      await this.#pause(fault.holdMs);
      isHealing = true;
      await fault.heal();
      healedAt = clock.nowMs();
      await untilServing();
      servedAt = clock.nowMs();
      if (kind.category === "lasting") {
        await this.#untilInSync();
        syncedAt = clock.nowMs();
      }
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (error.code !== "cancelled") trouble = error.message;
      // Whatever went wrong, this fault must be gone before the next one starts.
      if (!isHealing) await fault.heal().catch(() => undefined);
      if (kind.category === "lasting" && trouble !== undefined)
        await this.#untilInSync().catch(() => (this.#isDegraded = true));
    } finally {
      this.#activeFaults.delete(entry);
      if (fault.lateExitMs)
        for (const party of fault.mayExit) this.#mayExitUntilMs.set(party, clock.nowMs() + fault.lateExitMs);
    }
    if (trouble !== undefined && this.#faultRetriesLeft > 0) {
      this.#faultRetriesLeft -= 1;
      this.#kindsInjected.delete(kind.name);
    }
    const { name, what, count = () => 1 } = fault;
    const { alone } = entry;
    onRecord({ name, what, count: count(), injectedAt, healedAt, servedAt, syncedAt, alone, beyond, trouble });
  }

  async #untilInSync(): Promise<void> {
    const { clock, tools } = this.#options;
    const cancelTimer = clock.after(faultsDuringRepairMs, () => (this.#isPaused = true));
    try {
      await tools.health.until("every file is on all its replicas again", () => tools.health.inSync());
    } finally {
      cancelTimer();
      this.#isPaused = false;
    }
  }

  /** Resolves early if the run is stopped. */
  #pause(ms: number): Promise<void> {
    const { clock, signal } = this.#options;
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const cancel = clock.after(ms, done);
      function done(): void {
        cancel();
        signal.removeEventListener("abort", done);
        resolve();
      }
      signal.addEventListener("abort", done, { once: true });
    });
  }
}

/** The number of failed replicas that a majority quorum tolerates. */
function toleratedFailuresOf(replicas: number): number {
  return Math.ceil(replicas / 2) - 1;
}

function isDestructive(name: Fault["name"]): boolean {
  return ["bit-flip", "lose-disk", "swap-disk", "lose-directory"].includes(name);
}

/** Yields fault kinds in random order: each once in the first round, then as often as its weight says. */
class WeightedShuffle {
  readonly #kinds: readonly FaultKind[];
  readonly #random: FaultTools["random"];
  #remainingKinds: FaultKind[];
  #postponed: FaultKind[] = [];

  constructor(kinds: readonly FaultKind[], random: FaultTools["random"]) {
    this.#kinds = kinds;
    this.#random = random;
    this.#remainingKinds = random.shuffled(kinds);
  }

  draw(): FaultKind {
    const next = this.#remainingKinds.pop();
    if (next) return next;
    const all = this.#kinds.flatMap((kind) => Array.from({ length: kind.weight }, () => kind));
    this.#remainingKinds = this.#random.shuffled([...all, ...this.#postponed]);
    this.#postponed = [];
    return this.draw();
  }

  /** Postpones a kind that cannot be injected now to the next round. */
  postpone(kind: FaultKind): void {
    this.#postponed.push(kind);
  }
}
