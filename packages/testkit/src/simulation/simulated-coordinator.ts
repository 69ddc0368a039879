import {
  type CollectionOutcome,
  type Condition,
  type Effects,
  type Electorate,
  type Intent,
  type Kept,
  type MutationOutcome,
  type NodeId,
  noop,
  type PartitionAssignment,
  type ReadingOutcome,
  type RegisterOperation,
  type ReplicaReply,
  type ReplicaRequest,
} from "@quorumfs/core";
import type { Coverage } from "./coverage.js";
import type { EventQueue } from "./event-queue.js";
import type { FollowedLayout } from "./followed-layout.js";
import { bytesOf, formatReply, formatRequest } from "./format.js";
import type { Network } from "./network.js";
import type { HistoryPlan } from "./plan.js";
import type { Prng } from "./prng.js";
import type { Protocol } from "./protocol.js";
import type { SimulatedReplica } from "./simulated-replica.js";
import { Violation } from "./violation.js";
import type { VoteLedger } from "./vote-ledger.js";

/** The rules that the coordinator applies around the state machines. A mutation test disables one. */
export interface CoordinatorRules {
  /** Each restart raises the node's incarnation, which is part of its ballots, so that it never reuses one. */
  readonly countsIncarnations: boolean;
  /** A promise that was kept from the last write, to skip the next PREPARE, is dropped when the layout changes. */
  readonly dropsPromisesOnLayoutChange: boolean;
  /** An unknown outcome under an older layout stays unknown, even if a later attempt under a newer one fails. */
  readonly staysInDoubtAcrossLayouts: boolean;
}

export const coordinatorRules: CoordinatorRules = {
  countsIncarnations: true,
  dropsPromisesOnLayoutChange: true,
  staysInDoubtAcrossLayouts: true,
};

export type Trace = (line: () => string) => void;

export interface SimulatedCoordinatorOptions {
  /** The node's index in the network. If `replicas` has an entry at this index, it is this node's replica. */
  readonly index: number;
  readonly node: NodeId;
  readonly protocol: Protocol;
  readonly rules: CoordinatorRules;
  readonly followedLayout: FollowedLayout;
  readonly ledger: VoteLedger;
  readonly replicas: readonly SimulatedReplica[];
  readonly network: Network;
  readonly queue: EventQueue;
  readonly prng: Prng;
  readonly plan: HistoryPlan;
  readonly coverage: Coverage;
  readonly trace: Trace | undefined;
}

export interface MutateRequest {
  readonly intent: Exclude<Intent, { kind: "identity" }>;
  readonly condition: Condition;
  readonly requestId: Uint8Array;
  readonly mayHaveRun: boolean;
  readonly mayBeRepeated: boolean;
  readonly seenVersion: number;
  readonly deadlineMs: number;
}

/** Called when the caller's connection to the coordinator breaks, or its request expires before it starts. */
export type OnDisconnect = () => void;

/** One attempt at an operation, under one layout. */
interface Attempt<Outcome> {
  readonly deadlineMs: number;
  readonly onDisconnect: OnDisconnect;
  readonly mayHaveRun: boolean;
  readonly machineFor: (voters: Electorate, mayHaveRun: boolean) => RegisterOperation<Outcome>;
  /** Called if this attempt failed but an earlier one, under an older layout, may still take effect. */
  readonly onUnknownOutcome: () => void;
}

// As in the real coordinator, an operation fails after this many attempts under stale layouts.
const attemptsMax = 3;

/** One state machine in progress. Each attempt at an operation has its own. */
interface Run {
  readonly layout: number;
  readonly deadlineMs: number;
  readonly onDisconnect: OnDisconnect;
  /** The phases that the run went through, named by request kind. */
  readonly phases: Set<string>;
  ended: boolean;
}

/**
 * The coordinator of one DataNode: a thin shell around core's state machines, like the real one. It caches promises,
 * queues mutations, and loses all its state when it crashes.
 */
export class SimulatedCoordinator {
  readonly index: number;
  readonly #options: SimulatedCoordinatorOptions;
  #incarnation = 1;
  #up = true;
  #paused = false;
  /** Counts crashes, so that callbacks from before a crash are ignored. */
  #crashes = 0;
  #highestCounterSeen = 0;
  #keptPromise: Kept | undefined;
  #mutating = false;
  #queuedMutations: (() => void)[] = [];
  /** Events deferred while the coordinator was paused. */
  #backlog: (() => void)[] = [];
  readonly #runs = new Set<Run>();

  constructor(options: SimulatedCoordinatorOptions) {
    this.#options = options;
    this.index = options.index;
    options.followedLayout.onFollowed(() => {
      if (options.rules.dropsPromisesOnLayoutChange) this.#keptPromise = undefined;
    });
  }

  /** The partition's floor, as reported to clients: a file without a record must use a higher ballot counter. */
  get floor(): number {
    return this.#options.replicas[this.index]?.floor ?? 0;
  }

  get isUp(): boolean {
    return this.#up;
  }

  get isIdle(): boolean {
    return this.#runs.size === 0 && this.#queuedMutations.length === 0;
  }

  mutate(request: MutateRequest, end: (outcome: MutationOutcome) => void, onDisconnect: OnDisconnect): void {
    this.#whenRunning(this.#crashes, () => {
      const start = () => this.#startMutation(request, end, onDisconnect);
      if (this.#mutating) this.#queuedMutations.push(start);
      else start();
    });
  }

  #startMutation(request: MutateRequest, end: (outcome: MutationOutcome) => void, onDisconnect: OnDisconnect): void {
    const { protocol, queue, coverage, ledger, followedLayout, rules, replicas } = this.#options;
    const { deadlineMs, mayHaveRun } = request;
    if (queue.nowMs > deadlineMs) {
      onDisconnect();
      this.#queuedMutations.shift()?.();
      return;
    }
    this.#mutating = true;
    let usesKeptPromise = false;
    const machineFor = (voters: Electorate, mayHaveRunNow: boolean) => {
      const kept = this.#keptPromise;
      this.#keptPromise = undefined;
      usesKeptPromise = kept !== undefined && !mayHaveRunNow;
      return new protocol.Mutation({
        ...request,
        mayHaveRun: mayHaveRunNow,
        voters,
        self: this.#self,
        counterHint: this.#counterHint,
        earlierMarks: replicas[this.index]?.earlierMarks,
        ...(kept && { kept }),
        seemsNew: this.#options.plan.guessesNew ?? false,
        seemsUnanimous: this.#options.plan.guessesUnanimous ?? false,
        nowMs: Math.trunc(queue.nowMs),
      });
    };
    const finish = (outcome: MutationOutcome) => {
      this.#mutating = false;
      end(outcome);
      this.#queuedMutations.shift()?.();
    };
    const onUnknownOutcome = () =>
      finish({ kind: "unknown", reason: "an attempt under an older layout may take effect" });
    this.#runWithRestarts<MutationOutcome>(
      { machineFor, onUnknownOutcome, mayHaveRun, deadlineMs, onDisconnect },
      (outcome, run) => {
        if (outcome.kind === "condition_failed" && outcome.current) ledger.expectChosen(outcome.current);
        if (outcome.kind === "applied") {
          ledger.expectChosen(outcome.value);
          if (run.layout === followedLayout.view.layout || !rules.dropsPromisesOnLayoutChange)
            this.#keptPromise = outcome.kept;
          const path = run.phases.has("prepare") ? "two round trips or more" : "one round trip";
          coverage.count(`mutation applied, ${path}`);
          if (usesKeptPromise) coverage.count(`mutation with a kept promise, ${path}`);
        }
        finish(outcome);
      },
    );
  }

  read(
    request: { readonly withContent: boolean; readonly deadlineMs: number },
    end: (outcome: ReadingOutcome) => void,
    onDisconnect: OnDisconnect,
  ): void {
    this.#whenRunning(this.#crashes, () => {
      const { protocol, queue, coverage, ledger } = this.#options;
      const { deadlineMs } = request;
      if (queue.nowMs > deadlineMs) {
        onDisconnect();
        return;
      }
      const machineFor = (voters: Electorate) =>
        new protocol.Reading({
          voters,
          self: this.#self,
          withContent: request.withContent,
          counterHint: this.#counterHint,
          requestId: bytesOf("read"),
          nowMs: Math.trunc(queue.nowMs),
        });
      this.#runWithRestarts<ReadingOutcome>(
        { machineFor, onUnknownOutcome: noop, mayHaveRun: false, deadlineMs, onDisconnect },
        (outcome, run) => {
          if (outcome.kind === "found") ledger.expectChosen(outcome.value);
          if (outcome.kind === "found" || outcome.kind === "not_found") {
            const readPath = run.phases.has("prepare")
              ? "by an identity round"
              : run.phases.has("accept")
                ? "with write-back"
                : "in one vote";
            coverage.count(`read settled ${readPath}`);
          }
          end(outcome);
        },
      );
    });
  }

  /** Tries to garbage-collect the file's tombstone. */
  collect(deadlineMs: number): void {
    if (!this.#up) return;
    this.#whenRunning(this.#crashes, () => {
      const { protocol, queue, coverage } = this.#options;
      if (queue.nowMs > deadlineMs) return;
      const machineFor = (voters: Electorate) =>
        new protocol.Collection({
          voters,
          self: this.#self,
          requestId: bytesOf("collect"),
          counterHint: this.#counterHint,
          nowMs: Math.trunc(queue.nowMs),
        });
      this.#runWithRestarts<CollectionOutcome>(
        { machineFor, onUnknownOutcome: noop, mayHaveRun: false, deadlineMs, onDisconnect: noop },
        (outcome) => {
          coverage.count(`collection ${outcome.kind.replaceAll("_", " ")}`);
        },
      );
    });
  }

  /**
   * Runs an identity round, which rewrites the current value unchanged under a new ballot. `end` may never be called,
   * for example if the coordinator crashes, or stays paused until the deadline has passed.
   */
  settle(options: SettleOptions, end: (outcome: MutationOutcome) => void): void {
    const { what, deadlineMs, orTombstone = false } = options;
    this.#whenRunning(this.#crashes, () => {
      const { queue } = this.#options;
      if (queue.nowMs > deadlineMs) return;
      const machineFor = (voters: Electorate) => this.#identityRound(voters, { what, orTombstone });
      this.#runWithRestarts<MutationOutcome>(
        { machineFor, onUnknownOutcome: noop, mayHaveRun: false, deadlineMs, onDisconnect: noop },
        (outcome) => {
          this.#onSettled(what, outcome);
          end(outcome);
        },
      );
    });
  }

  /** Runs an identity round that sends its ACCEPT to only one node, as if the coordinator had died halfway. */
  halfRound(options: { readonly to: NodeId; readonly counterHint: number; readonly deadlineMs: number }): void {
    this.#whenRunning(this.#crashes, () => {
      const { protocol, plan, followedLayout } = this.#options;
      const { to, counterHint, deadlineMs } = options;
      const { view } = followedLayout;
      const machine = this.#identityRound(protocol.votersOf(view, plan.quorum), { what: "half", counterHint });
      this.#runMachine(machine, { view, deadlineMs, onDisconnect: noop, votesOnlyTo: to }, () => undefined);
    });
  }

  /**
   * Runs a transfer round under this joint layout: an identity round that moves the value to the new replicas. Calls
   * `end` unless the layout has changed or the coordinator crashes.
   */
  transfer(layout: number, deadlineMs: number, end: (outcome: MutationOutcome) => void): void {
    this.#whenRunning(this.#crashes, () => {
      const { protocol, plan, followedLayout } = this.#options;
      if (followedLayout.view.layout !== layout) return;
      const voters = protocol.transferVoters(protocol.votersOf(followedLayout.view, plan.quorum));
      const machine = this.#identityRound(voters, { what: "transfer", transfer: true });
      this.#runMachine(machine, { view: followedLayout.view, deadlineMs, onDisconnect: noop }, (outcome) => {
        this.#options.coverage.count(`transfer round: ${outcome.kind.replaceAll("_", " ")}`);
        end(outcome);
      });
    });
  }

  #identityRound(
    voters: Electorate,
    options: {
      readonly what: string;
      readonly orTombstone?: boolean;
      readonly transfer?: boolean;
      readonly counterHint?: number;
    },
  ): InstanceType<Protocol["Mutation"]> {
    const { protocol, queue, replicas } = this.#options;
    const { what, orTombstone = false, transfer = false } = options;
    const { counterHint = replicas[this.index]?.promisedCounter ?? 0 } = options;
    return new protocol.Mutation({
      voters,
      self: this.#self,
      intent: { kind: "identity", orTombstone, transfer },
      condition: { kind: "none" },
      requestId: bytesOf(what),
      mayHaveRun: false,
      mayBeRepeated: false,
      seenVersion: 0,
      counterHint,
      nowMs: Math.trunc(queue.nowMs),
    });
  }

  #onSettled(what: string, outcome: MutationOutcome): void {
    const { coverage, ledger } = this.#options;
    coverage.count(`${what} round: ${outcome.kind.replaceAll("_", " ")}`);
    if (outcome.kind === "applied") ledger.expectChosen(outcome.value);
  }

  /** Runs an operation, and restarts it if the voters turn out to have changed. */
  #runWithRestarts<Outcome extends MutationOutcome | ReadingOutcome | CollectionOutcome>(
    attempt: Attempt<Outcome>,
    end: (outcome: Outcome, run: Run) => void,
    attemptNumber = 1,
  ): void {
    const { protocol, plan, followedLayout, coverage, rules } = this.#options;
    const { machineFor, mayHaveRun, deadlineMs, onDisconnect } = attempt;
    const { view } = followedLayout;
    // A failed later attempt does not undo what an attempt under an older layout started.
    const isInDoubt = mayHaveRun && attemptNumber > 1;
    const machine = machineFor(protocol.votersOf(view, plan.quorum), mayHaveRun);
    this.#runMachine(machine, { view, deadlineMs, onDisconnect }, (outcome, run) => {
      if (outcome.kind !== "stale_layout" || attemptNumber === attemptsMax) {
        const hadNoEffect = outcome.kind === "contended" || outcome.kind === "quorum_unavailable";
        if (hadNoEffect && isInDoubt && rules.staysInDoubtAcrossLayouts) attempt.onUnknownOutcome();
        else end(outcome, run);
        return;
      }
      coverage.count("operation restarted under a newer layout");
      this.#awaitLayout(outcome.layout, run, (hasLayout) => {
        if (hasLayout) this.#runWithRestarts({ ...attempt, mayHaveRun: outcome.mayHaveRun }, end, attemptNumber + 1);
        else end(outcome, run);
      });
    });
  }

  #awaitLayout(layout: number, run: Run, onDone: (hasLayout: boolean) => void): void {
    const { followedLayout, queue } = this.#options;
    const crashes = this.#crashes;
    const waitingRun: Run = { ...run, ended: false };
    this.#runs.add(waitingRun);
    const end = (hasLayout: boolean) => {
      this.#whenRunning(crashes, () => {
        this.#runs.delete(waitingRun);
        onDone(hasLayout);
      });
    };
    const waitMs = Math.max(0, run.deadlineMs - queue.nowMs);
    followedLayout.await(
      layout,
      waitMs,
      () => end(true),
      () => end(false),
    );
  }

  get #self(): { node: NodeId; incarnation: number } {
    return { node: this.#options.node, incarnation: this.#incarnation };
  }

  get #counterHint(): number {
    const { plan, replicas } = this.#options;
    switch (plan.counterHints) {
      case "none":
        return 0;
      case "own replica":
        return replicas[this.index]?.promisedCounter ?? 0;
      case "highest seen":
        return this.#highestCounterSeen;
    }
  }

  #runMachine<Outcome>(
    machine: RegisterOperation<Outcome>,
    options: { view: PartitionAssignment; deadlineMs: number; onDisconnect: OnDisconnect; votesOnlyTo?: NodeId },
    end: (outcome: Outcome, run: Run) => void,
  ): void {
    const { queue } = this.#options;
    const crashes = this.#crashes;
    const { view, deadlineMs, onDisconnect, votesOnlyTo } = options;
    const { layout } = view;
    const run: Run = { layout, deadlineMs, onDisconnect, phases: new Set(), ended: false };
    this.#runs.add(run);

    const perform = (effects: Effects<Outcome>): void => {
      for (const effect of effects) {
        if (run.ended) throw new Violation("a state machine continued after it had finished");
        switch (effect.kind) {
          case "send":
            // Round 0 marks a message that expects no reply.
            if (effect.round !== 0) run.phases.add(effect.request.kind);
            this.#trackCounter(effect.request);
            for (const node of effect.to) {
              if (effect.request.kind === "accept" && votesOnlyTo !== undefined && node !== votesOnlyTo) continue;
              this.#send(node, layout, effect.request, replyHandlerFor(effect.round, node));
            }
            break;
          case "timer":
            queue.after(this.#delayOf(effect.purpose, effect.attempt), () => {
              feed(() => machine.onTimer(effect.timer));
            });
            break;
          case "done":
            run.ended = true;
            this.#runs.delete(run);
            end(effect.outcome, run);
            break;
        }
      }
    };
    const feed = (event: () => Effects<Outcome>): void => {
      this.#whenRunning(crashes, () => {
        // Events are also fed after the machine has finished, which it must tolerate.
        perform(!run.ended && queue.nowMs > run.deadlineMs ? machine.onDeadline() : event());
      });
    };
    const replyHandlerFor = (round: number, node: NodeId): ReplyHandler | undefined => {
      if (round === 0) return undefined;
      return {
        reply: (reply) => feed(() => machine.onReply(round, node, reply)),
        fail: () => feed(() => machine.onFailure(round, node, "no answer")),
      };
    };
    queue.after(Math.max(0, run.deadlineMs - queue.nowMs), () => feed(() => machine.onDeadline()));
    perform(machine.start());
  }

  /** "patience" is the wait for stragglers once a quorum has replied; "backoff" is the pause before a retry. */
  #delayOf(purpose: "patience" | "backoff", attempt: number): number {
    const { plan, prng } = this.#options;
    if (purpose === "patience") return plan.patienceMs;
    return prng.fraction() * plan.network.delayMs * 2 ** attempt;
  }

  #trackCounter(request: ReplicaRequest): void {
    if (request.kind !== "read") this.#highestCounterSeen = Math.max(this.#highestCounterSeen, request.ballot.counter);
  }

  #send(node: NodeId, layout: number, request: ReplicaRequest, replyHandler: ReplyHandler | undefined): void {
    const { network, queue, replicas, trace, coverage, prng } = this.#options;
    const to = node - 1;
    const replica = replicas[to];
    if (!replica) return;
    trace?.(() => `${this.#name} -> ${node} L${layout} ${formatRequest(request)}`);
    const onLost = () => replyHandler?.fail();
    network.send({
      from: this.index,
      to,
      onLost,
      deliver: () => {
        if (!replica.isUp) {
          if (prng.chance(0.7)) queue.after(prng.fraction() * 20, onLost);
          return;
        }
        replica.receive(layout, request, (reply) => {
          if (reply.kind === "nack" || reply.kind === "corrupt" || reply.kind === "stale_layout") {
            coverage.count(reply.kind);
          }
          if (request.kind === "accept" && request.creates) coverage.count(`create: ${reply.kind}`);
          if (request.kind === "accept" && request.replaces) coverage.count(`replace: ${reply.kind}`);
          if (!replyHandler) return;
          trace?.(() => `${this.#name} <- ${node} ${formatReply(reply)} to ${formatRequest(request)}`);
          network.send({ from: to, to: this.index, onLost, deliver: () => replyHandler.reply(reply) });
        });
      },
    });
  }

  get #name(): string {
    return `node ${this.#options.node}.${this.#incarnation}`;
  }

  /** Runs `action` now, or after a pause. Drops it if the node is down, or has crashed since `crashes` was read. */
  #whenRunning(crashes: number, action: () => void): void {
    if (crashes !== this.#crashes || !this.#up) return;
    if (this.#paused) this.#backlog.push(() => this.#whenRunning(crashes, action));
    else action();
  }

  pause(): void {
    if (this.#up) this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    const backlog = this.#backlog;
    this.#backlog = [];
    for (const action of backlog) action();
  }

  crash(): void {
    if (!this.#up) return;
    this.#up = false;
    this.#crashes += 1;
    this.#paused = false;
    this.#backlog = [];
    this.#queuedMutations = [];
    this.#mutating = false;
    this.#keptPromise = undefined;
    this.#highestCounterSeen = 0;
    const runs = [...this.#runs];
    this.#runs.clear();
    for (const run of runs) run.onDisconnect();
  }

  restart(): void {
    if (this.#up) return;
    this.#up = true;
    if (this.#options.rules.countsIncarnations) this.#incarnation += 1;
  }
}

interface ReplyHandler {
  readonly reply: (reply: ReplicaReply) => void;
  readonly fail: () => void;
}

export interface SettleOptions {
  /** The purpose of the round, used as its name in the coverage. */
  readonly what: string;
  readonly deadlineMs: number;
  /** Whether to choose a tombstone if the replicas hold no value. */
  readonly orTombstone?: boolean;
}
