import {
  alignedMs,
  type Ballot,
  CancelSource,
  type Clock,
  compareBallots,
  listenedMs,
  maxBallot,
  pause,
  sameBallot,
  zeroBallot,
} from "@quorumfs/core";
import type { GroupMember } from "@quorumfs/proto";
import { withHeld } from "./group.js";
import type { Peers } from "./peers.js";
import { pagesOf } from "./rows.js";
import { beatEveryMs, overdueMs, silenceMs, voteTimeoutMs } from "./timing.js";
import type { Voter } from "./voter.js";

export interface FollowerOptions {
  readonly member: GroupMember;
  readonly voter: Voter;
  readonly peers: Peers;
  readonly clock: Clock;
  /** Whether a ballot belongs to this leader's term. */
  readonly isOwn: (ballot: Ballot) => boolean;
  /** The current round of leadership confirmation; each `Term.confirm` starts a new one. */
  readonly round: () => number;
  readonly onProgress: () => void;
  readonly onDeposed: () => void;
}

/** The leader's view of another SuperNode. Keeps it up to date, with one message in flight at a time. */
export class Follower {
  readonly #options: FollowerOptions;
  /** The ballot of the follower's value, according to its last reply; undefined if the last message got none. */
  #position: Ballot | undefined;
  #held: Ballot;
  #confirmedRound = 0;
  #heardAtMs: number;
  #votedAtMs = -Infinity;
  #idle: CancelSource | undefined;
  #isClosed = false;

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#held = options.member.held ?? zeroBallot;
    this.#heardAtMs = options.clock.nowMs();
  }

  /** The highest ballot that the follower is known to have voted for. */
  get held(): Ballot {
    return this.#held;
  }

  /** The latest round in which the follower confirmed that it had promised nothing to a later leader. */
  get confirmedRound(): number {
    return this.#confirmedRound;
  }

  get silentMs(): number {
    return listenedMs(this.#options.clock, this.#heardAtMs);
  }

  /** Whether the follower answers and keeps up. */
  get isUp(): boolean {
    return listenedMs(this.#options.clock, this.#votedAtMs) < voteTimeoutMs + silenceMs;
  }

  /** Runs until {@link close}. */
  async run(): Promise<void> {
    const { voter, round, clock } = this.#options;
    while (!this.#isClosed) {
      const sentAtMs = clock.nowMs();
      // Taken first, so that the grace which this message asks for covers it.
      const everyMs = beatEveryMs(clock);
      const maySendNext = await this.#send();
      const isBehind = !sameBallot(this.#held, voter.state.accepted) || this.#confirmedRound < round();
      // On a busy machine each wait costs a long turn of the event loop.
      const isBeatDue = clock.nowMs() - sentAtMs >= Math.max(overdueMs, everyMs);
      if (this.#isClosed || (maySendNext && (isBehind || isBeatDue))) continue;
      this.#idle = new CancelSource();
      await pause(clock, alignedMs(clock, everyMs), this.#idle);
    }
  }

  /** Sends the next message now, without waiting for the next heartbeat. */
  wake(): void {
    this.#idle?.abort(undefined);
  }

  close(): void {
    this.#isClosed = true;
    this.wake();
  }

  /** @returns whether the next message may be sent at once */
  async #send(): Promise<boolean> {
    const { member, voter, peers, clock, isOwn, onProgress, onDeposed } = this.#options;
    // If the follower's position is unknown, guess that it is up to date. A refusal reveals the real position, so the
    // next message can follow at once.
    const isProbe = this.#position === undefined;
    const { state, base, rows } = await voter.updateFrom(this.#position ?? voter.state.accepted);
    const ballot = state.accepted;
    if (!state.group || !isOwn(ballot)) return false;
    // Tell the follower what it is known to have voted for, so that it notices if its store is an old copy.
    const group = withHeld(state.group, (id) => (id === member.id ? this.#held : undefined));
    const pages = pagesOf(rows);
    for (const [page, pageRows] of pages.entries()) {
      const round = this.#options.round();
      const value = { base, rows: pageRows, page, more: page < pages.length - 1 };
      const reply = await peers.ask(member, { ballot, group, step: { $case: "accept", value } }, voteTimeoutMs);
      this.#position = reply?.accepted;
      if (!reply || this.#isClosed) {
        this.#votedAtMs = -Infinity;
        return false;
      }
      if (compareBallots(reply.promised, ballot) > 0) {
        onDeposed();
        return false;
      }
      this.#heardAtMs = clock.nowMs();
      this.#confirmedRound = round;
      if (sameBallot(reply.accepted, ballot)) {
        this.#held = maxBallot(this.#held, ballot);
        this.#votedAtMs = clock.nowMs();
      }
      onProgress();
      if (!reply.granted) return isProbe;
    }
    return true;
  }
}
