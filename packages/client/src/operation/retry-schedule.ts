import type { QuorumError } from "@quorumfs/core";
import { backoffMs, jitteredHintMs } from "../retry/backoff.js";
import type { NextStep } from "../retry/retry-policy.js";
import type { OperationDeps } from "./operation-deps.js";

// A retry that exceeds the budget skips this many back-off rounds: it pauses for 160 ms at first, and up to a second.
const overBudgetRounds = 3;
// Each consecutive refusal beyond the budget doubles the pause that the node asked for, at most this many times.
const doublingsMax = 3;

/**
 * Tracks which nodes an operation has tried, and how long to pause before the next attempt. Whether to retry at all is
 * up to `RetryPolicy`.
 */
export class RetrySchedule {
  /** Nodes that were tried in this round. */
  tried: number[] = [];
  readonly #replicas: readonly number[];
  readonly #deps: OperationDeps;
  readonly #triedEarlier = new Set<number>();
  #round = 1;
  /** Consecutive refusals beyond the budget. */
  #refusals = 0;

  constructor(replicas: readonly number[], deps: OperationDeps) {
    this.#replicas = replicas;
    this.#deps = deps;
  }

  /** Charges the retry to the budget if `step` says so. @returns the pause in ms; 0 means retry at once */
  pauseAfter(step: NextStep, { details: { retryAfterMs } }: QuorumError): number {
    const { budget, clock, random, dataNodes } = this.#deps;
    const isWithinBudget = !step.charged || budget.withdraw(clock.nowMs());
    if (isRefusal(step)) {
      this.#refusals = isWithinBudget ? 0 : Math.min(this.#refusals + 1, doublingsMax);
      // Prefer the node's hint, since it knows best when it will have room.
      const hintMs = retryAfterMs ?? backoffMs(1, random);
      const hasRoomElsewhere =
        retryAfterMs !== undefined && dataNodes.hasRoom(this.#replicas, this.tried, clock.nowMs());
      return hasRoomElsewhere && isWithinBudget ? 0 : jitteredHintMs(hintMs * 2 ** this.#refusals, random);
    }
    if (step.next === "elsewhere" && isWithinBudget) return 0;
    const round = isWithinBudget ? this.#round : this.#round + overBudgetRounds;
    this.#round += 1;
    return Math.max(jitteredHintMs(retryAfterMs ?? 0, random), backoffMs(round, random));
  }

  hasEverTried(node: number): boolean {
    return this.tried.includes(node) || this.#triedEarlier.has(node);
  }

  /** Starts over after every node has been tried. @returns the pause in ms */
  nextRound(): number {
    for (const node of this.tried) this.#triedEarlier.add(node);
    this.tried = [];
    this.#round += 1;
    return backoffMs(this.#round - 1, this.#deps.random);
  }
}

/**
 * Whether the node refused the attempt because it is overloaded. That is the only case in which `RetryPolicy` both asks
 * the same node again and charges the retry to the budget.
 */
export function isRefusal(step: NextStep): boolean {
  return step.next === "again" && step.charged;
}
