/**
 * Searches for a linearization of one file's operations. This is the algorithm of Wing and Gong (1993) with the
 * memoization of Lowe (2017), plus optimizations that are specific to registers:
 *
 * - An observation that fits the state and adds no information is linearized at once, since delaying it never helps. So
 *   the only choices are changes, and observations that reveal an unknown version.
 * - The needs of the remaining steps rule out most choices (demands.ts). With versions or unique values there is rarely
 *   more than one left, and the search does not backtrack.
 * - Unobserved changes of unknown outcome are interchangeable within their kind: only the number used matters, fewer is
 *   better, and the earliest is best. Plain writes (unconditional, with a value and version that nobody observed) are
 *   interchangeable too; there, the one that ends first is best.
 * - Only dead ends are cached, keyed by the steps that were skipped rather than those taken. That is a few numbers,
 *   however long the history is.
 */
import { assert } from "@quorumfs/core";
import { DeadEnds } from "./dead-ends.js";
import { Demands } from "./demands.js";
import { EventList } from "./event-list.js";
import type { Step, Problem } from "./problem.js";
import { type RegisterState, change, initialState, observe } from "./register-state.js";

interface Choice {
  readonly state: RegisterState;
  /** Undefined for a change of unknown outcome. */
  readonly step: number | undefined;
  readonly uncertainGroup: number | undefined;
  /** Lower ranks are tried first. */
  readonly rank: number;
}

interface Frame {
  readonly state: RegisterState;
  readonly choices: readonly Choice[];
  /** The number of choices tried so far. */
  tried: number;
  /** The length of `#takenSteps` and the value of `#lastStep` before this frame, to restore when backtracking. */
  readonly takenBefore: number;
  readonly lastBefore: number;
  readonly uncertainGroup: number | undefined;
}

/**
 * @param memoryMax the size of the dead-end cache, in characters, at which the search gives up
 * @throws QuorumError `resource_exhausted` if it gave up
 */
export function hasLinearization(problem: Problem, memoryMax: number): boolean {
  return new Search(problem, memoryMax).run();
}

class Search {
  readonly #problem: Problem;
  readonly #events: EventList;
  readonly #demands: Demands;
  /** The steps linearized so far, in order. */
  readonly #takenSteps: number[] = [];
  /** The linearized step that started last. */
  #lastStep = -1;
  /** How many of each group of uncertain changes have been used. */
  readonly #usedPerGroup: number[];
  readonly #deadEnds: DeadEnds;

  constructor(problem: Problem, memoryMax: number) {
    this.#problem = problem;
    this.#deadEnds = new DeadEnds(memoryMax);
    this.#events = new EventList(problem.steps);
    this.#demands = new Demands(problem);
    this.#usedPerGroup = problem.uncertainGroups.map(() => 0);
  }

  run(): boolean {
    const frames = [this.#enter({ state: initialState, step: undefined, uncertainGroup: undefined, rank: 0 })];
    for (let frame = frames.at(-1); frame !== undefined; frame = frames.at(-1)) {
      if (this.#events.isEmpty) return true;
      const choice = frame.choices[frame.tried];
      if (choice !== undefined && !(frame.tried === 0 && this.#isDeadEnd(frame.state))) {
        frame.tried += 1;
        frames.push(this.#enter(choice));
      } else {
        // A state without choices is as quick to recompute as to look up, so it is not cached.
        if (frame.choices.length > 0) this.#deadEnds.add(this.#stateKey(frame.state), this.#usedPerGroup);
        this.#leave(frame);
        frames.pop();
      }
    }
    return false;
  }

  #enter({ state, step, uncertainGroup }: Choice): Frame {
    const takenBefore = this.#takenSteps.length;
    const lastBefore = this.#lastStep;
    if (step !== undefined) this.#take(step);
    if (uncertainGroup !== undefined)
      this.#usedPerGroup[uncertainGroup] = (this.#usedPerGroup[uncertainGroup] ?? 0) + 1;
    return {
      state,
      choices: this.#choices(state, uncertainGroup === undefined ? undefined : takenBefore),
      tried: 0,
      takenBefore,
      lastBefore,
      uncertainGroup,
    };
  }

  #leave({ takenBefore, lastBefore, uncertainGroup }: Frame): void {
    while (this.#takenSteps.length > takenBefore) {
      const step = this.#takenSteps.pop();
      assert(step !== undefined, "more steps put back than taken");
      this.#events.putBack(step);
      this.#demands.putBack(step);
    }
    this.#lastStep = lastBefore;
    if (uncertainGroup !== undefined)
      this.#usedPerGroup[uncertainGroup] = (this.#usedPerGroup[uncertainGroup] ?? 0) - 1;
  }

  #take(step: number): void {
    this.#events.take(step);
    this.#demands.take(step);
    this.#takenSteps.push(step);
    this.#lastStep = Math.max(this.#lastStep, step);
  }

  /**
   * Linearizes the observations that fit, then returns the possible next moves.
   *
   * @param takenAtUncertainChange if the state came from a change of unknown outcome, the number of steps taken at that
   *   point
   */
  #choices(state: RegisterState, takenAtUncertainChange: number | undefined): readonly Choice[] {
    const choices: Choice[] = [];
    const changes: number[] = [];
    // The earliest end time of the remaining steps. Nothing that starts after it can come next.
    const firstEnd = this.#events.eachEligible((index) => {
      const step = this.#step(index);
      if (step.kind === "change") {
        changes.push(index);
        return;
      }
      const observedState = observe(state, step.observation);
      if (observedState === state) this.#take(index);
      else if (observedState)
        choices.push({ state: observedState, step: index, uncertainGroup: undefined, rank: step.endedAt });
    });
    for (const index of this.#prunePlainWrites(changes)) {
      const step = this.#step(index);
      if (step.kind !== "change" || this.#demands.forbidsLeaving(state, index)) continue;
      const next = change(state, step.change);
      if (next) choices.push({ state: next, step: index, uncertainGroup: undefined, rank: step.endedAt });
    }
    if (!this.#demands.forbidsLeaving(state, undefined)) {
      const isUnobserved = this.#takenSteps.length === takenAtUncertainChange;
      this.#addUncertainChanges({ state, firstEnd, isUnobserved }, choices);
    }
    const viableChoices = choices.filter((choice) => !this.#demands.forbidsEntering(choice.state, choice.step));
    return viableChoices.length < 2 ? viableChoices : viableChoices.sort((a, b) => a.rank - b.rank);
  }

  /**
   * Of the plain writes, keeps only the one that ends first, since an order that puts another before it could swap the
   * two.
   */
  #prunePlainWrites(changes: readonly number[]): readonly number[] {
    let best: number | undefined;
    const rest = changes.filter((index) => {
      const step = this.#step(index);
      if (step.kind !== "change" || !step.plain) return true;
      if (best === undefined || step.endedAt < this.#step(best).endedAt) best = index;
      return false;
    });
    return best === undefined ? rest : [...rest, best];
  }

  /**
   * @param from `isUnobserved`: a change of unknown outcome produced the state and no step has observed it, so only
   *   changes that depend on that state may follow.
   */
  #addUncertainChanges(
    from: { state: RegisterState; firstEnd: number; isUnobserved: boolean },
    choices: Choice[],
  ): void {
    const { state, firstEnd, isUnobserved } = from;
    this.#problem.uncertainGroups.forEach((group, uncertainGroup) => {
      const { kind } = group.change.test;
      if (isUnobserved && (kind === "none" || kind === "exists")) return;
      const startsAt = group.startsAt[this.#usedPerGroup[uncertainGroup] ?? 0];
      if (startsAt === undefined || startsAt > firstEnd) return;
      const next = change(state, group.change);
      // Try these last, since most of them never happened.
      if (next) choices.push({ state: next, step: undefined, uncertainGroup, rank: Infinity });
    });
  }

  #step(index: number): Step {
    const step = this.#problem.steps[index];
    assert(step !== undefined, "the event list contains only steps of this problem");
    return step;
  }

  #isDeadEnd(state: RegisterState): boolean {
    return !this.#deadEnds.isEmpty && this.#deadEnds.has(this.#stateKey(state), this.#usedPerGroup);
  }

  #stateKey({ content, version, exact, excluded }: RegisterState): string {
    const skippedSteps = this.#events.remainingUpTo(this.#lastStep).join();
    return `${this.#lastStep} ${skippedSteps} ${content} ${version} ${exact ? "" : `+${excluded.join()}`}`;
  }
}
