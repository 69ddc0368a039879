import { type CancelSignal, type CancelTimer, type Clock, noop, Notifier, zeroBallot } from "@quorumfs/core";
import type { ElectionBackOff } from "./election-back-off.js";
import { memberOf, votersOf } from "./group.js";
import type { Peers } from "./peers.js";
import { leaderStickinessMs, overdueMs, silenceMs, staggerMs } from "./timing.js";
import type { Voter } from "./voter.js";

export interface LeaderWatchOptions {
  readonly voter: Voter;
  readonly peers: Peers;
  readonly clock: Clock;
  readonly backOff: ElectionBackOff;
}

interface Silence {
  readonly sinceMs: number;
  /** When this SuperNode gives up on the leader. */
  endsAtMs: number;
  /** Whether the leader has been called for its overdue heartbeat, which is done only once. */
  isProbed: boolean;
}

/**
 * A follower's failure detector. When a heartbeat is overdue, or the stream of heartbeats ends, it calls the leader. If
 * the leader's process has died, that call fails at once, so the follower need not wait out the timeout.
 */
export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  readonly #alarm = new Notifier();
  #cancelAlarm: CancelTimer | undefined;
  #silence: Silence;
  #streamEnded: CancelSignal | undefined;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
    this.#silence = newSilence(options);
  }

  get hasLeader(): boolean {
    const { sinceMs, endsAtMs } = this.#silence;
    const { clock, backOff } = this.#options;
    return clock.nowMs() < Math.min(sinceMs + backOff.stretch(leaderStickinessMs), endsAtMs);
  }

  /** Call when a leader has been heard from, or a candidate has been given a promise. */
  resetTimeout(streamEnded: CancelSignal | undefined): void {
    this.#silence = newSilence(this.#options);
    // While heartbeats come in time, the alarm never wakes the process.
    this.#setAlarm(overdueMs);
    if (streamEnded === this.#streamEnded) return;
    this.#streamEnded?.removeEventListener("abort", this.#onStreamEnd);
    this.#streamEnded = streamEnded;
    streamEnded?.addEventListener("abort", this.#onStreamEnd);
  }

  /** Waits until it is this SuperNode's turn to take over. @returns false if aborted */
  async awaitTurn(signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#options;
    while (!signal.aborted) {
      const silence = this.#silence;
      const turnInMs = this.#turnAtMs() - clock.nowMs();
      if (turnInMs <= 0) return true;
      const probeInMs = silence.isProbed ? Infinity : silence.sinceMs + overdueMs - clock.nowMs();
      if (probeInMs <= 0) {
        silence.isProbed = true;
        await this.#probe(silence);
      } else {
        this.#setAlarm(Math.ceil(Math.min(turnInMs, probeInMs)));
        await this.#alarm.next(signal);
      }
    }
    this.#cancelAlarm?.();
    return false;
  }

  #setAlarm(delayMs: number): void {
    this.#cancelAlarm?.();
    this.#cancelAlarm = this.#options.clock.after(delayMs, () => this.#alarm.announce());
  }

  /** Only an early look: if it finds the leader running, or throws, the overdue heartbeat brings another. */
  readonly #onStreamEnd = (): void => {
    this.#probe(this.#silence).then(() => this.#alarm.announce(), noop);
  };

  #turnAtMs(): number {
    const { id, promised, group } = this.#options.voter.state;
    const voters = group ? votersOf(group) : [];
    if (voters.length === 1 && voters[0] === id) return this.#silence.sinceMs;
    // `promised.node` is the silent leader. The other voters take turns; it and members without a vote come last.
    const successors = voters.filter((voter) => voter !== promised.node);
    return this.#silence.endsAtMs + staggerMs * (successors.includes(id) ? successors.indexOf(id) : successors.length);
  }

  async #probe(silence: Silence): Promise<void> {
    const { voter, peers, clock } = this.#options;
    const { id, promised, group } = voter.state;
    const leader = memberOf(group, promised.node);
    const timeoutMs = Math.floor(silence.endsAtMs - clock.nowMs());
    if (!leader || leader.id === id || timeoutMs <= 0) return;
    // A request without a step only asks whether the receiver is running.
    const reply = await peers.ask(leader, { ballot: { ...zeroBallot, node: id }, group, step: undefined }, timeoutMs);
    if (!reply) silence.endsAtMs = Math.min(silence.endsAtMs, clock.nowMs());
  }
}

function newSilence({ clock, backOff }: LeaderWatchOptions): Silence {
  const sinceMs = clock.nowMs();
  return { sinceMs, endsAtMs: sinceMs + backOff.stretch(silenceMs), isProbed: false };
}
