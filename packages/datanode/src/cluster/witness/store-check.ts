/** Keeps this node from voting until witnesses have checked its store, and stops it if the store went back. */
import {
  type CancelTimer,
  type NodeId,
  type NodeWait,
  noop,
  pause,
  type QuorumError,
  type Route,
  unaryRoute,
  waitAdvice,
} from "@quorumfs/core";
import { MaintenanceServiceService } from "@quorumfs/proto";
import { rememberUnchecked } from "../identity.js";
import { rolledBackError } from "../join-errors.js";
import { isOnOneMachine, missingWitnesses } from "./cover.js";
import { Witnesses, type WitnessesOptions } from "./witnesses.js";

export interface WitnessWait {
  /**
   * After this time, a single machine needs no witness. If it is infinite, nobody can stand in for a peer. If it is 0,
   * the store is not checked.
   */
  readonly waitMs: number;
  /**
   * Whether one witness of the store's last moments is then enough on several machines. It cannot tell a power cut from
   * a disk that was put back to an image, so only an operator may choose that.
   */
  readonly acceptsLastWitness: boolean;
}

/** The nodes of `--disks` start together, so a dead one need not hold the others up for as long as separate services. */
export function witnessWaitOf(config: {
  readonly witnessWaitMs: number | undefined;
  readonly diskPath?: string | undefined;
}): WitnessWait {
  const defaultMs = config.diskPath === undefined ? 60_000 : 10_000;
  return { waitMs: config.witnessWaitMs ?? defaultMs, acceptsLastWitness: config.witnessWaitMs !== undefined };
}

/** Live peers answer within milliseconds, and a silent one must not hold up a start. */
const answerWaitMs = 200;
/** How long a start waits for the first answers if it cannot do without them. The rest of the wait is in the background. */
const neededAnswerWaitMs = 1000;
/** How long a stop waits for the peers to hear of its last votes. A busy peer drops a call that has timed out. */
const stopWaitMs = 1000;

export interface StoreCheckOptions extends Omit<WitnessesOptions, "standing" | "onEvidence" | "onAnswer">, WitnessWait {
  /** Called once if the store turns out to be old after {@link StoreCheck.whenCleared}. */
  readonly onWentBack: (error: QuorumError) => void;
}

export class StoreCheck {
  readonly witnesses: Witnesses;
  readonly trustRoute: Route = unaryRoute(MaintenanceServiceService.trustStore, async () => {
    const awaited = this.wait?.awaited;
    if (awaited !== undefined) this.#goOnWithout("an operator trusts the store");
    return { awaited };
  });
  readonly #options: StoreCheckOptions;
  readonly #stop = new AbortController();
  readonly #unsubscribe: () => void;
  #phase: "starting" | "waiting" | "voting" | "ended" = "starting";
  /** Whether the node may vote before all peers that matter have answered. */
  #isExempt: boolean;
  /** Whether this store has voted without such answers, in this run or an earlier one, and still lacks them. */
  #isUnchecked: boolean;
  #wentBack: boolean;
  #hasWaited = false;
  #refusal: QuorumError | undefined;
  #firstAnswers: Promise<unknown> = Promise.resolve();
  #allAnswers: Promise<void> = Promise.resolve();
  #onCleared: () => void = noop;
  #cancelWait: CancelTimer | undefined;
  #awaited: string | undefined;
  #waitEndsAtMs = Infinity;
  #loggedWait = "";

  constructor(options: StoreCheckOptions) {
    const { identity, store } = options.local;
    this.#options = options;
    this.#isExempt = !identity.member || options.isForgiven || options.waitMs === 0;
    this.#isUnchecked = identity.isUnchecked;
    this.#wentBack = identity.fault === "rolled_back";
    this.witnesses = new Witnesses({
      ...options,
      standing: () => ({ isVoting: this.isVoting, wentBack: this.#wentBack, isUnchecked: this.#isUnchecked }),
      onEvidence: (evidence) => this.#onEvidence(evidence),
      onAnswer: () => this.#review(),
    });
    this.#unsubscribe = store.onInstalled(() => this.#review());
  }

  get isVoting(): boolean {
    return this.#phase === "voting";
  }

  /** Undefined if the node does not wait. */
  get wait(): NodeWait | undefined {
    const awaited = this.#awaited;
    if (this.#phase !== "waiting" || awaited === undefined) return undefined;
    const leftMs = Math.max(0, Math.ceil(this.#waitEndsAtMs - this.#options.clock.nowMs()));
    return { awaited, endsInMs: leftMs < Infinity && this.#standIn !== undefined ? leftMs : undefined };
  }

  /** Begins to ask the peers. @param address at which they can reach this node */
  start(address: string): void {
    const { clock } = this.#options;
    const { signal } = this.#stop;
    const patience = pause(clock, answerWaitMs, signal).then(async () => {
      if (this.#phase === "starting" && this.#missing().length > 0) {
        await pause(clock, neededAnswerWaitMs - answerWaitMs, signal);
      }
    });
    this.#allAnswers = this.witnesses.start(address);
    this.#firstAnswers = Promise.race([this.#allAnswers, patience]);
  }

  /** Resolves when each peer of the last run has answered or failed once. */
  whenAsked(): Promise<void> {
    return this.#allAnswers;
  }

  /** Waits briefly for the peers. @returns the refusal, if one has proved that the store went back */
  async firstVerdict(): Promise<QuorumError | undefined> {
    await this.#firstAnswers;
    return this.#refusal;
  }

  /** Records that a SuperNode that has watched this node's last run accepts the store. */
  vouch(): void {
    if (!this.#acceptsStandIns || this.#options.contacts.wasKept("supernode") === false) return;
    this.#isExempt = true;
    this.#review();
  }

  /** Calls `onCleared` when the node may vote, which may be at once. */
  whenCleared(onCleared: () => void): void {
    const { waitMs, onWentBack, clock } = this.#options;
    if (this.#refusal) return onWentBack(this.#refusal);
    this.#phase = "waiting";
    this.#onCleared = onCleared;
    this.#waitEndsAtMs = clock.nowMs() + waitMs;
    this.#review();
    if (this.isVoting || waitMs === Infinity) return;
    this.#cancelWait = clock.after(waitMs, () => {
      this.#hasWaited = true;
      this.#review();
    });
  }

  /** Tells the peers that this store went back. */
  async confess(): Promise<void> {
    this.#wentBack = true;
    await this.witnesses.flush(neededAnswerWaitMs);
  }

  /** Ends a wait, so that a node that is stopping does not begin to vote. */
  stop(): void {
    this.#cancelWait?.();
    this.#options.contacts.stop();
    if (!this.isVoting) this.#phase = "ended";
  }

  /** Tells the peers of the last votes. */
  async close(): Promise<void> {
    this.#stop.abort();
    this.#unsubscribe();
    if (this.isVoting) await this.witnesses.flush(stopWaitMs);
    this.witnesses.close();
  }

  /** A stand-in cannot tell whether this node was down, or was cut off from it and went on voting with others. */
  get #acceptsStandIns(): boolean {
    return this.#options.waitMs !== Infinity;
  }

  #review(): void {
    if (this.#phase === "waiting") {
      const missing = this.#missing();
      if (missing.length > 0) return this.#waitFor(missing);
      this.#cancelWait?.();
      // Commits are ordered, so this is durable before any vote.
      this.#setUnchecked(this.#options.local.identity.member !== undefined && !this.#havePeersChecked());
      this.#phase = "voting";
      this.witnesses.beginVoting();
      this.#onCleared();
    } else if (this.isVoting && this.#isUnchecked && this.#havePeersChecked()) {
      this.#setUnchecked(false);
      this.witnesses.announce();
    }
  }

  #missing(): readonly NodeId[] {
    if (this.#isExempt) return [];
    const { store, self } = this.#options.local;
    const { witnesses } = this;
    const isExcused = (node: NodeId) => this.#acceptsStandIns && witnesses.isExcused(node);
    return missingWitnesses(store.view, self.id, (node) => witnesses.hasAnswered(node) || isExcused(node));
  }

  #havePeersChecked(): boolean {
    const { store, self } = this.#options.local;
    return missingWitnesses(store.view, self.id, (node) => this.witnesses.hasAnswered(node)).length === 0;
  }

  #setUnchecked(isUnchecked: boolean): void {
    if (isUnchecked === this.#isUnchecked) return;
    this.#isUnchecked = isUnchecked;
    // A disk failure stops this node anyway.
    rememberUnchecked(this.#options.disk, isUnchecked).catch(noop);
  }

  /** Why the node may vote without the missing peers once it has waited; undefined if it may not. */
  get #standIn(): string | undefined {
    const { local, acceptsLastWitness } = this.#options;
    if (isOnOneMachine(local.store.view)) return "all DataNodes are on this machine";
    return acceptsLastWitness && this.witnesses.hasLastWitness ? "a peer saw the store's last moments" : undefined;
  }

  #waitFor(nodes: readonly NodeId[]): void {
    const { local, log } = this.#options;
    const standIn = this.#standIn;
    if (this.#hasWaited && standIn !== undefined) return this.#goOnWithout(standIn);
    this.#awaited = nodes.map((id) => `DataNode ${id} at ${local.store.view.nodes.get(id)?.address}`).join(", ");
    const state = `${this.#awaited} ${standIn}`;
    if (state === this.#loggedWait) return;
    this.#loggedWait = state;
    const reason = `only they can tell whether this store is an old copy; ${waitAdvice(local.self.id, this.wait ?? {})}`;
    log.warn("witness.waiting", { for: this.#awaited, reason });
  }

  #goOnWithout(reason: string): void {
    this.#options.log.warn("witness.none", { for: this.#awaited, reason });
    this.#isExempt = true;
    this.#review();
  }

  #onEvidence(evidence: string): void {
    if (this.#wentBack) return;
    const phase = this.#phase;
    if (phase === "voting") this.#setUnchecked(true);
    this.#wentBack = true;
    this.#refusal = rolledBackError(evidence);
    this.#phase = "ended";
    this.#cancelWait?.();
    if (phase === "waiting" || phase === "voting") this.#options.onWentBack(this.#refusal);
  }
}
