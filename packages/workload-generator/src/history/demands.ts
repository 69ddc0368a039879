import { type Step, type Problem } from "./problem.js";
import type { RegisterState } from "./register-state.js";

/**
 * Tracks which values and versions the remaining steps still need, as steps are taken and put back. This prunes
 * hopeless states early: versions never decrease, and a value that was written only once never returns.
 */
export class Demands {
  readonly #writtenOnce: readonly boolean[];
  readonly #valueOf: Int32Array;
  readonly #needed: Int32Array;
  readonly #versionOf: Float64Array;
  /** A linked list of the steps that need a version, sorted by that version. The head is the last element. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #head: number;

  constructor({ steps, writtenOnce }: Problem) {
    this.#writtenOnce = writtenOnce;
    this.#valueOf = Int32Array.from(steps, (step) => neededValue(step) ?? none);
    this.#needed = new Int32Array(writtenOnce.length);
    for (const value of this.#valueOf) if (value !== none) this.#needed[value] = (this.#needed[value] ?? 0) + 1;
    this.#versionOf = Float64Array.from(steps, highestVersionBefore);
    this.#head = steps.length;
    this.#next = new Int32Array(steps.length + 1).fill(this.#head);
    this.#previous = new Int32Array(steps.length + 1).fill(this.#head);
    const ordered = steps.map((_, index) => index).filter((index) => this.#versionOf[index] !== Infinity);
    ordered.sort((a, b) => (this.#versionOf[a] ?? 0) - (this.#versionOf[b] ?? 0));
    let last = this.#head;
    for (const step of ordered) {
      this.#previous[step] = last;
      this.#next[last] = step;
      last = step;
    }
    this.#previous[this.#head] = last;
  }

  take(step: number): void {
    this.#count(step, -1);
    if (this.#versionOf[step] === Infinity) return;
    const next = this.#next[step] ?? 0;
    const previous = this.#previous[step] ?? 0;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  /** Undoes the latest {@link take}. */
  putBack(step: number): void {
    this.#count(step, 1);
    if (this.#versionOf[step] === Infinity) return;
    this.#next[this.#previous[step] ?? 0] = step;
    this.#previous[this.#next[step] ?? 0] = step;
  }

  #count(step: number, by: number): void {
    const value = this.#valueOf[step] ?? none;
    if (value !== none) this.#needed[value] = (this.#needed[value] ?? 0) + by;
  }

  /** Whether a step other than `step` still needs the value of `state`, which could never return once overwritten. */
  forbidsLeaving(state: RegisterState, step: number | undefined): boolean {
    const { content } = state;
    if (this.#writtenOnce[content] !== true) return false;
    const own = step !== undefined && this.#valueOf[step] === content ? 1 : 0;
    return (this.#needed[content] ?? 0) > own;
  }

  /** Whether a step other than `step` needs a version older than that of `state`. */
  forbidsEntering(state: RegisterState, step: number | undefined): boolean {
    let first = this.#next[this.#head] ?? this.#head;
    if (first === step) first = this.#next[first] ?? this.#head;
    return first !== this.#head && (this.#versionOf[first] ?? Infinity) < state.version;
  }
}

const none = -1;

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
    if (observation.kind === "refused" && observation.currentVersion !== 0)
      return observation.currentVersion ?? Infinity;
    return Infinity;
  }
  const { test, version } = step.change;
  const made = version === undefined ? Infinity : version - 1;
  return test.kind === "version" ? Math.min(test.version, made) : made;
}
