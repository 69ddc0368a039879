import { assert } from "@quorumfs/core";
import type { Step } from "./problem.js";

/**
 * The start and end events of the steps that are not linearized yet, sorted by time, with starts first on a tie. A step
 * can come next only if it starts before the first end; otherwise it would overtake an operation that ended before it
 * began. Steps are removed and restored in constant time, in reverse order (Knuth's dancing links, as in Wing and
 * Gong's and Lowe's searches).
 */
export class EventList {
  /** Node 0 is the head, and its own successor when the list is empty. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #stepOf: Int32Array;
  readonly #isEnd: Uint8Array;
  readonly #startOf: Int32Array;
  /** 0 if the step has no end. */
  readonly #endOf: Int32Array;
  readonly #times: Float64Array;

  /** @param steps in order of start */
  constructor(steps: readonly Step[]) {
    const events = steps.flatMap((step, index) => {
      const start = { time: step.startedAt, end: 0, index };
      return step.endedAt === Infinity ? [start] : [start, { time: step.endedAt, end: 1, index }];
    });
    events.sort((a, b) => a.time - b.time || a.end - b.end || a.index - b.index);
    const size = events.length + 1;
    this.#next = Int32Array.from({ length: size }, (_, node) => (node + 1) % size);
    this.#previous = Int32Array.from({ length: size }, (_, node) => (node + size - 1) % size);
    this.#stepOf = new Int32Array(size);
    this.#isEnd = new Uint8Array(size);
    this.#times = new Float64Array(size);
    this.#startOf = new Int32Array(steps.length);
    this.#endOf = new Int32Array(steps.length);
    events.forEach(({ time, end, index }, at) => {
      const node = at + 1;
      this.#stepOf[node] = index;
      this.#isEnd[node] = end;
      this.#times[node] = time;
      (end === 1 ? this.#endOf : this.#startOf)[index] = node;
    });
  }

  get isEmpty(): boolean {
    return this.#next[0] === 0;
  }

  /**
   * Visits every step that may come next, in order of start. `visit` may take the step, which can make later ones
   * eligible.
   *
   * @returns the time of the first remaining end, or Infinity if there is none
   */
  eachEligible(visit: (step: number) => void): number {
    let node = at(this.#next, 0);
    while (node !== 0) {
      if (this.#isEnd[node] === 1) return this.#times[node] ?? Infinity;
      visit(at(this.#stepOf, node));
      // A removed node still knows its successor.
      node = at(this.#next, node);
    }
    return Infinity;
  }

  /** The steps up to `last` that have not been taken. */
  remainingUpTo(last: number): number[] {
    const remaining: number[] = [];
    for (let node = at(this.#next, 0); node !== 0; node = at(this.#next, node)) {
      if (this.#isEnd[node] === 1) continue;
      const step = at(this.#stepOf, node);
      if (step > last) break;
      remaining.push(step);
    }
    return remaining;
  }

  take(step: number): void {
    const end = at(this.#endOf, step);
    // Unlink the end first: if it directly follows the start, the start's successor must skip both.
    if (end !== 0) this.#unlink(end);
    this.#unlink(at(this.#startOf, step));
  }

  /** Undoes the latest {@link take}. */
  putBack(step: number): void {
    this.#link(at(this.#startOf, step));
    const end = at(this.#endOf, step);
    if (end !== 0) this.#link(end);
  }

  #unlink(node: number): void {
    const next = at(this.#next, node);
    const previous = at(this.#previous, node);
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  #link(node: number): void {
    this.#next[at(this.#previous, node)] = node;
    this.#previous[at(this.#next, node)] = node;
  }
}

function at(array: Int32Array, index: number): number {
  const value = array[index];
  assert(value !== undefined, "a link leads out of the list");
  return value;
}
