import {
  type CancelSignal,
  type CancelTimer,
  type Clock,
  extraGraceMs,
  listenedMs,
  noop,
  Notifier,
  zeroBallot,
} from "@quorumfs/core";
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

/** A timer may fire this much too early. */
const timerSlackMs = 2;
/** A slow leader's heartbeats come at most this much later. With a later alarm, this process could miss its own stalls. */
const rarerBeatsMsMax = 600;

interface Silence {
  readonly sinceMs: number;
  readonly graceMs: number;
  /** How long a leader that may be running is waited for. */
  readonly limitMs: number;
  /** When the next heartbeat is overdue. A leader that asks for time sends fewer. */
  readonly overdueAtMs: number;
  /** When a call showed that the leader is not running. */
  goneAtMs?: number;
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
    const { sinceMs, graceMs, goneAtMs } = this.#silence;
    const { clock, backOff } = this.#options;
    return goneAtMs === undefined && listenedMs(clock, sinceMs) < backOff.stretch(leaderStickinessMs) + graceMs;
  }

  /**
   * Call when a leader has been heard from, or a candidate has been given a promise.
   *
   * @param graceMs the extra time that it has asked for
   */
  resetTimeout(streamEnded: CancelSignal | undefined, graceMs?: number): void {
    this.#silence = newSilence(this.#options, graceMs);
    // While heartbeats come in time, the alarm never wakes the process.
    this.#setAlarm(this.#silence.overdueAtMs - this.#silence.sinceMs);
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
      const turnInMs = this.#turnInMs();
      if (turnInMs <= 0) return true;
      const probeInMs = silence.isProbed ? Infinity : silence.overdueAtMs - clock.nowMs();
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

  #turnInMs(): number {
    const { id, promised, group } = this.#options.voter.state;
    const voters = group ? votersOf(group) : [];
    if (voters.length === 1 && voters[0] === id) return 0;
    // `promised.node` is the silent leader. The other voters take turns; it and members without a vote come last.
    const successors = voters.filter((voter) => voter !== promised.node);
    return (
      this.#leftMs(this.#silence) + staggerMs * (successors.includes(id) ? successors.indexOf(id) : successors.length)
    );
  }

  /** The time until this SuperNode gives up on the leader; negative once it has. */
  #leftMs({ sinceMs, limitMs, goneAtMs = Infinity }: Silence): number {
    const { clock } = this.#options;
    return Math.min(limitMs - listenedMs(clock, sinceMs), goneAtMs - clock.nowMs());
  }

  async #probe(silence: Silence): Promise<void> {
    const { voter, peers, clock } = this.#options;
    const { id, promised, group } = voter.state;
    const leader = memberOf(group, promised.node);
    const timeoutMs = Math.floor(silence.sinceMs + silence.limitMs - clock.nowMs());
    if (!leader || leader.id === id || timeoutMs <= 0) return;
    const timesOutAtMs = clock.nowMs() + timeoutMs - timerSlackMs;
    // A request without a step only asks whether the receiver is running.
    const reply = await peers.ask(leader, { ballot: { ...zeroBallot, node: id }, group, step: undefined }, timeoutMs);
    // A call that has timed out proves nothing, since this process may have stalled.
    if (!reply && clock.nowMs() < timesOutAtMs) silence.goneAtMs ??= clock.nowMs();
  }
}

function newSilence({ clock, backOff }: LeaderWatchOptions, askedMs = 0): Silence {
  const [sinceMs, graceMs] = [clock.nowMs(), extraGraceMs(clock, askedMs)];
  const overdueAtMs = sinceMs + overdueMs + Math.min(askedMs, rarerBeatsMsMax);
  return { sinceMs, graceMs, limitMs: backOff.stretch(silenceMs) + graceMs, overdueAtMs, isProbed: false };
}
