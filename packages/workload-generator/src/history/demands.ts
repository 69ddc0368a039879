import { type Step, type Problem } from "./problem.js";
import type { RegisterState } from "./register-state.js";

/**
 * Tracks which values and versions the remaining steps still need, as steps are taken and put back. This prunes
 * hopeless states early: versions never decrease, and a value that was written only once never returns.
 */
export class Demands {
  readonly #writtenOnce: readonly boolean[];
  readonly #neededValueOf: Int32Array;
  /** For each value, the number of remaining steps that need it. */
  readonly #demandCounts: Int32Array;
  /** For each step, the highest version that the register may have just before it. */
  readonly #versionLimitOf: Float64Array;
  /**
   * A circular linked list of the remaining steps that have a version limit, lowest limit first. It is indexed by step;
   * `#head` is a sentinel, at the index after the last step.
   */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #head: number;

  constructor({ steps, writtenOnce }: Problem) {
    this.#writtenOnce = writtenOnce;
    this.#neededValueOf = Int32Array.from(steps, (step) => neededValue(step) ?? noValue);
    this.#demandCounts = new Int32Array(writtenOnce.length);
    for (const value of this.#neededValueOf)
      if (value !== noValue) this.#demandCounts[value] = (this.#demandCounts[value] ?? 0) + 1;
    this.#versionLimitOf = Float64Array.from(steps, highestVersionBefore);
    this.#head = steps.length;
    this.#next = new Int32Array(steps.length + 1).fill(this.#head);
    this.#previous = new Int32Array(steps.length + 1).fill(this.#head);
    const ordered = steps.map((_, index) => index).filter((index) => this.#versionLimitOf[index] !== Infinity);
    ordered.sort((a, b) => (this.#versionLimitOf[a] ?? 0) - (this.#versionLimitOf[b] ?? 0));
    let last = this.#head;
    for (const step of ordered) {
      this.#previous[step] = last;
      this.#next[last] = step;
      last = step;
    }
    this.#previous[this.#head] = last;
  }

  /** Removes the needs of a step that the search has just linearized. */
  take(step: number): void {
    this.#adjustDemand(step, -1);
    if (this.#versionLimitOf[step] === Infinity) return;
    const next = this.#next[step] ?? 0;
    const previous = this.#previous[step] ?? 0;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  /** Undoes the latest {@link take}. */
  putBack(step: number): void {
    this.#adjustDemand(step, 1);
    if (this.#versionLimitOf[step] === Infinity) return;
    this.#next[this.#previous[step] ?? 0] = step;
    this.#previous[this.#next[step] ?? 0] = step;
  }

  #adjustDemand(step: number, delta: number): void {
    const value = this.#neededValueOf[step] ?? noValue;
    if (value !== noValue) this.#demandCounts[value] = (this.#demandCounts[value] ?? 0) + delta;
  }

  /** Whether a step other than `step` still needs the value of `state`, which could never return once overwritten. */
  forbidsLeaving(state: RegisterState, step: number | undefined): boolean {
    const { content } = state;
    if (this.#writtenOnce[content] !== true) return false;
    const ownDemand = step !== undefined && this.#neededValueOf[step] === content ? 1 : 0;
    return (this.#demandCounts[content] ?? 0) > ownDemand;
  }

  /** Whether a step other than `step` needs a version older than that of `state`. */
  forbidsEntering(state: RegisterState, step: number | undefined): boolean {
    let first = this.#next[this.#head] ?? this.#head;
    if (first === step) first = this.#next[first] ?? this.#head;
    return first !== this.#head && (this.#versionLimitOf[first] ?? Infinity) < state.version;
  }
}

const noValue = -1;

function neededValue(step: Step): number | undefined {
  if (step.kind === "observation") return step.observation.kind === "found" ? step.observation.value : undefined;
  const { test } = step.change;
  return test.kind === "value" ? test.value : undefined;
}

/** The highest version that the register may have just before this step; Infinity if there is no limit. */
function highestVersionBefore(step: Step): number {
  if (step.kind === "observation") {
    const { observation } = step;
    if (observation.kind === "found") return observation.version ?? Infinity;
    // A `currentVersion` of 0 means that the file was absent, which sets no limit: a delete may have any version.
    if (observation.kind === "refused" && observation.currentVersion !== 0)
      return observation.currentVersion ?? Infinity;
    return Infinity;
  }
  const { test, version } = step.change;
  const limitFromResult = version === undefined ? Infinity : version - 1;
  return test.kind === "version" ? Math.min(test.version, limitFromResult) : limitFromResult;
}
