import {
  type CancelTimer,
  type Clock,
  type Effects,
  type Electorate,
  type NodeId,
  type RegisterOperation,
  type ReplicaReply,
  type ReplicaState,
  unreachable,
  type Value,
} from "@quorumfs/core";
import { contentMatches } from "../../store/records/content-match.js";
import type { ReplicaTarget } from "../../store/records/messages.js";
import { withRecord } from "../replica/record-wire.js";
import type { OperationTracer } from "../../observe/tracing/operation-tracer.js";
import { type Hedges, LateHint } from "./hedges.js";
import type { Pauses } from "./pauses.js";
import { ReadWave } from "./read-wave.js";
import type { Vote, VoteLinks } from "./vote-links.js";
import type { VoteCounts } from "./vote-meter.js";

export interface RunOptions<Outcome> {
  readonly machine: RegisterOperation<Outcome>;
  readonly target: ReplicaTarget;
  /** The request id, for the replicas' logs; may be empty. */
  readonly requestId: Uint8Array;
  readonly links: VoteLinks;
  readonly clock: Clock;
  readonly pauses: Pauses;
  /** Runs fallbacks after a short delay: asking more replicas, or sending a COMMIT hint. */
  readonly hedges: Hedges;
  readonly voters: Electorate;
  /** Undefined if the operation is not traced. */
  readonly tracer: OperationTracer | undefined;
  readonly counts: VoteCounts;
  /** Called once, unless the run is dropped; perhaps before `start` has returned. */
  readonly onDone: (outcome: Outcome) => void;
}

/** Performs the effects of one core state machine, and feeds the results back to it. */
export class OperationRun<Outcome> {
  /** The last replica that has abstained because its record or content is damaged. */
  damagedNode: NodeId | undefined;
  readonly #options: RunOptions<Outcome>;
  #ended = false;
  /** Whether a vote that may change the file has been sent. */
  #hasSentAccept = false;
  /** Nesting depth of the effects being performed. */
  #depth = 0;
  #rounds = 0;
  /** Rounds that involved only the local replica. */
  #localRounds = 0;
  /**
   * Which nodes the current read round has asked, and which it has deferred. The deferred ones are asked only if the
   * first answers are late, or if they have all arrived ("exhausted") without deciding the round.
   */
  #wave: ReadWave | undefined;
  /** The round of the last ACCEPT, its value, and how many have voted for it. */
  #acceptRound = 0;
  #proposedValue: Value | undefined;
  #acceptVotes = 0;
  #lateHint: LateHint | undefined;
  /** The local replica's reply, so that the others can omit an identical value. */
  #localReply: ReplicaState | undefined;
  #cancelTimer: CancelTimer | undefined;
  #attemptStartMs: number;
  /** Whether a replica has refused the current attempt for a higher ballot. */
  #isOvertaken = false;

  constructor(options: RunOptions<Outcome>) {
    this.#options = options;
    this.#attemptStartMs = options.clock.nowMs();
  }

  start(): void {
    this.#perform(this.#options.machine.start());
  }

  /** Ends the operation with what is known by now. */
  expire(): void {
    this.#perform(this.#options.machine.onDeadline());
  }

  /** Drops the operation without an outcome, unless it may have had an effect. @returns whether it was dropped */
  drop(): boolean {
    if (this.#hasSentAccept || this.#ended) return false;
    this.#end();
    return true;
  }

  #perform(effects: Effects<Outcome>): void {
    this.#depth += 1;
    for (const effect of effects) {
      // The local replica may answer, and end the run, while requests are still being sent.
      if (this.#ended) break;
      switch (effect.kind) {
        case "send":
          this.#send(effect);
          break;
        case "timer":
          this.#setTimer(effect);
          break;
        case "done":
          this.#end();
          this.#options.onDone(effect.outcome);
          break;
        default:
          unreachable(effect);
      }
    }
    this.#depth -= 1;
    // Only in the outermost call: a nested one, caused by the local replica's answer, may precede the other requests.
    if (this.#depth === 0 && !this.#ended && this.#wave?.isExhausted) this.#wave.askDeferred();
  }

  #send(effect: Extract<Effects<Outcome>[number], { kind: "send" }>): void {
    const { links, target, requestId, tracer } = this.#options;
    const { round, to, request } = effect;
    if (tracer && round > 0) tracer.round(round, request);
    // A later ACCEPT of the same round reuses the value of the first, so that its record is encoded only once.
    const encodedValue = round === this.#acceptRound ? this.#proposedValue : undefined;
    const vote: Vote = {
      target,
      request: withRecord(target, request, encodedValue),
      requestId,
      span: tracer?.span,
      have: undefined,
    };
    // Round 0 is for one-way messages, which get no reply.
    if (round === 0) {
      if (request.kind === "erase") this.#post(to, vote);
      else this.#sendCommitHint(to, vote);
      return;
    }
    if (round > this.#rounds) this.#rounds = round;
    if (request.kind === "read") {
      this.#sendRead(round, to, vote, request.withContent);
      return;
    }
    if (vote.request.kind === "accept" && round !== this.#acceptRound) {
      // The promise before a CREATE or REPLACE is local to this node, so it does not count as a round trip.
      if (vote.request.creates || vote.request.replaces) this.#localRounds = 1;
      // The previous round's timer is no longer needed.
      this.#cancelTimer?.();
      this.#proposedValue = vote.request.value;
      this.#hasSentAccept = true;
      this.#options.counts.proposed += 1;
      this.#acceptRound = round;
      this.#acceptVotes = 0;
    }
    // Ask the local replica last, because its synchronous answer may end the round.
    let localNode: NodeId | undefined;
    for (const node of to) {
      if (links.isLocal(node)) localNode = node;
      else this.#ask(round, node, vote);
    }
    if (localNode !== undefined) this.#ask(round, localNode, vote);
  }

  /** Announces that the value is chosen: at once if readers depend on the hint, otherwise only if a vote is late. */
  #sendCommitHint(to: readonly NodeId[], vote: Vote): void {
    const { voters, hedges, pauses } = this.#options;
    const post = () => this.#post(to, vote);
    // With R < W, a read quorum is too small to show the W equal votes that prove a value chosen.
    const readersNeedHint = !voters.groups.every((group) => group.read >= group.write);
    if (readersNeedHint) {
      post();
      return;
    }
    const missingVotes = to.length - this.#acceptVotes;
    if (missingVotes === 0) return;
    this.#lateHint = new LateHint(missingVotes, post);
    hedges.add(this.#lateHint, pauses.lateMs);
  }

  #post(to: readonly NodeId[], vote: Vote): void {
    for (const node of to) this.#options.links.post(node, vote);
  }

  #sendRead(round: number, to: readonly NodeId[], vote: Vote, withContent: boolean): void {
    const { links, voters, hedges } = this.#options;
    const wave = this.#waveOf(round);
    // Ask one replica for the content, and the others only if it fails.
    const askNowCount = withContent ? 1 : Math.max(0, initialReaders(voters) - wave.askedCount);
    let position = 0;
    for (const node of links.fastestFirst(to)) {
      if (this.#ended) return;
      if (position < askNowCount) wave.ask(node, vote);
      else wave.defer(node, vote);
      position += 1;
    }
    if (wave.hasDeferred) hedges.add(wave, links.hedgeMs(to));
  }

  #waveOf(round: number): ReadWave {
    if (this.#wave?.round === round) return this.#wave;
    this.#wave?.end();
    const { counts, tracer } = this.#options;
    this.#wave = new ReadWave({ round, counts, tracer }, (node, vote) => {
      if (!this.#ended) this.#ask(round, node, vote);
    });
    return this.#wave;
  }

  #ask(round: number, node: NodeId, vote: Vote): void {
    if (vote.request.kind === "read" && !vote.request.withContent) vote.have ??= this.#localReply;
    const { machine, links, counts, tracer } = this.#options;
    counts.asked += 1;
    tracer?.asked(round, node, vote.request);
    let isAnswered = false;
    const pending = links.ask(node, vote, (reply, reason) => {
      counts.answered(reply);
      if (reply?.kind === "ok" && round === this.#acceptRound) this.#onVote();
      if (this.#ended || isAnswered) return;
      tracer?.answered({ round, node, request: vote.request }, reply, reason);
      this.#onAnswer(round, node, reply, reason);
    });
    if (pending?.kind !== "state" || vote.request.kind !== "prepare") return;
    const effects = machine.onPendingPromise?.(round, node, pending);
    if (!effects?.length) return;
    isAnswered = true;
    tracer?.answered({ round, node, request: vote.request }, pending, "");
    this.#perform(effects);
  }

  #onVote(): void {
    this.#acceptVotes += 1;
    this.#lateHint?.onVote();
  }

  #onAnswer(round: number, node: NodeId, reply: ReplicaReply | undefined, reason: string): void {
    const { machine, links, target } = this.#options;
    if (this.#wave?.round === round) this.#wave.onAnswer();
    if (!reply) {
      this.#perform(machine.onFailure(round, node, reason));
      return;
    }
    if (reply.kind === "corrupt") this.damagedNode = node;
    if (reply.kind === "nack") this.#isOvertaken = true;
    if (reply.kind === "state") {
      if (!contentMatches(reply)) {
        links.reportDamage(node, target);
        this.#perform(machine.onReply(round, node, { kind: "corrupt" }));
        return;
      }
      if (reply.value && links.isLocal(node)) this.#localReply = reply;
    }
    this.#perform(machine.onReply(round, node, reply));
  }

  #setTimer(effect: Extract<Effects<Outcome>[number], { kind: "timer" }>): void {
    const { clock, pauses, machine, tracer } = this.#options;
    const delayMs = effect.purpose === "patience" ? pauses.patienceMs : this.#backOff(effect.attempt);
    // A state machine has one timer at a time, so a new one replaces the old.
    this.#cancelTimer?.();
    this.#cancelTimer = clock.after(delayMs, () => {
      if (this.#ended) return;
      tracer?.waited(
        delayMs,
        effect.purpose === "patience" ? "for slow replicas" : "to let another coordinator finish",
      );
      this.#perform(machine.onTimer(effect.timer));
    });
  }

  /** Ends an attempt. @returns the pause before the next one */
  #backOff(attempt: number): number {
    const { clock, pauses, counts } = this.#options;
    const nowMs = clock.nowMs();
    const delayMs = pauses.backOffMs(attempt, this.#isOvertaken ? nowMs - this.#attemptStartMs : 0);
    counts.backedOff += 1;
    this.#attemptStartMs = nowMs + delayMs;
    this.#isOvertaken = false;
    return delayMs;
  }

  #end(): void {
    this.#ended = true;
    this.#options.counts.rounds.observe(this.#rounds - this.#localRounds);
    this.#cancelTimer?.();
    this.#wave?.end();
  }
}

/**
 * How many nodes a read round asks at first: R. While a partition moves, both groups need a quorum, so all nodes are
 * asked at once.
 */
function initialReaders(voters: Electorate): number {
  const [group, other] = voters.groups;
  return group && !other ? group.read : voters.members.length;
}
