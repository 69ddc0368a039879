/**
 * Keeps a copy of a DataNode's store, such as that of a cloned machine, from taking the place of its original.
 *
 * Nothing in a store tells a copy from a node that has moved or was restored. Only the original does, by running. So a
 * run that claims a member's store waits until the member has been silent for long enough, and for ever if the two were
 * seen running side by side. See PROTOCOL.md, "Copies of a store".
 */
import { LRUCache } from "lru-cache";
import { deadAfterMsDefault } from "../config.js";

/** What the leader knows of a member whose store another run claims. */
export interface Original {
  /** Whether it is up, and its heartbeat stream is open. */
  readonly isConnected: boolean;
  /** Counted from the start of this leader at most. */
  readonly silentMs: number;
  /** Whether it has gone on running after the other run had first asked to join. */
  readonly ranBeside: boolean;
}

export interface Claim {
  /** Whether the run has another address than the member. */
  readonly hasMoved: boolean;
  /** Whether its store lacks something that the member's had. */
  readonly isOld: boolean;
}

export interface Silences {
  /** Before a node moves with a current store. It loses nothing, so this only has to outlast a pause or a restart. */
  readonly movedMs: number;
  /** Before an old store at another address may end the member, and inherit its certificate. */
  readonly restoredMs: number;
}

/** Longer than a restart of a service, and short beside the work of giving a machine a new address. */
const movedAfterMsDefault = 30_000;

/** @param deadAfterMs after which the cluster gives a node up by itself; 0 if it never does */
export function silencesFor(deadAfterMs: number, movedAfterMs = movedAfterMsDefault): Silences {
  const restoredMs = deadAfterMs === 0 ? deadAfterMsDefault : deadAfterMs;
  return { movedMs: Math.min(movedAfterMs, restoredMs), restoredMs };
}

/** Why a run may not have the member's place yet, as a phrase that follows the member's name; undefined if it may. */
export function whyTaken(original: Original, claim: Claim, silences: Silences): string | undefined {
  if (original.ranBeside) {
    return "has run at the same time as this one, which is therefore a copy of it. Stop the copy; or, if the original is gone for good, restart it";
  }
  if (original.isConnected) return "is already running; never start a copy of its store";
  const neededMs = claim.isOld ? silences.restoredMs : silences.movedMs;
  if (!claim.hasMoved || original.silentMs >= neededMs) return undefined;
  const what = claim.isOld ? "an old copy of its store may replace it" : "it may move to another address";
  return `may only be paused or restarting; ${what} once it has been silent for ${Math.ceil(neededMs / 1000)} s`;
}

/** The last heartbeats of a run that has ended may be late, but they do not keep arriving for this long. */
const besideMinMs = 2000;
/** Far more than a cluster has copies. One that is forgotten is recognized again while its original runs. */
const claimsMax = 1000;

/** The runs that wait for a member's place. Pure: the caller supplies the time. */
export class Claimants {
  readonly #runs = new LRUCache<string, { readonly askedAtMs: number; firstBeatAtMs?: number }>({ max: claimsMax });

  /**
   * Notes that a run has asked to join.
   *
   * @param times.lastBeatAtMs of the member whose store it has
   * @returns {@link Original.ranBeside}
   */
  note(run: string, times: { readonly nowMs: number; readonly lastBeatAtMs: number | undefined }): boolean {
    const { nowMs, lastBeatAtMs } = times;
    const claimant = this.#runs.get(run) ?? { askedAtMs: nowMs };
    this.#runs.set(run, claimant);
    if (lastBeatAtMs === undefined || lastBeatAtMs <= claimant.askedAtMs) return false;
    claimant.firstBeatAtMs ??= lastBeatAtMs;
    return lastBeatAtMs - claimant.firstBeatAtMs >= besideMinMs;
  }
}
