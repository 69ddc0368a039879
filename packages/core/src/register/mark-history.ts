/**
 * Remembers marks (the request ids of past mutations) that have dropped out of a file's ring; see `request-ring.ts`.
 * The ring holds eight, and when many clients write to one file, eight other writes can finish before a retry gets its
 * turn. A replica that sees every chosen value can remember more marks than the ring holds.
 *
 * Only chosen values count. No two chosen versions of a file have the same counter, so a mark that appears in two of
 * them denotes the same version, with the same history. In a value that was never chosen, the mark may stem from
 * another attempt that built on something else. (No simulated history has actually failed because of that.)
 *
 * A *refusal* is the mark of a mutation whose condition failed. It made no version and its counter is 0, so it cannot
 * show where in the history a ring begins or ends.
 */
import { sameBytes } from "./condition.js";
import { isRefusal } from "./request-ring.js";
import { type RequestMark, ringSizeMax } from "./value.js";

// Five seconds at 100 writes a second, which is longer than an attempt takes.
const marksMax = 512;

/** Consecutive mutations of one file, oldest first. */
export interface KnownMarks {
  readonly marks: readonly RequestMark[];
  /** Whether the first of these mutations created the file. */
  readonly fromStart: boolean;
}

/** The latest mutations of one file that this node has seen. */
export class MarkHistory implements KnownMarks {
  #marks: RequestMark[] = [];
  #fromStart = false;

  get marks(): readonly RequestMark[] {
    return this.#marks;
  }

  get fromStart(): boolean {
    return this.#fromStart;
  }

  /** Records the marks of a chosen value. Values normally arrive in the order in which they were chosen. */
  note({ marks: ring, fromStart }: KnownMarks): void {
    if (newestCounterOf(ring) < newestCounterOf(this.#marks)) return;
    const last = this.#marks.at(-1);
    const lastSharedIndex = last ? ring.findLastIndex((mark) => isSameMark(mark, last)) : -1;
    // If the ring does not contain our newest mark, mutations may be missing in between, so start over from the ring.
    if (lastSharedIndex >= 0) for (const mark of ring.slice(lastSharedIndex + 1)) this.#marks.push(copyMark(mark));
    else {
      this.#marks = ring.map(copyMark);
      this.#fromStart = fromStart;
    }
    // Trim only at twice the limit, so that the array is rarely copied.
    if (this.#marks.length < 2 * marksMax) return;
    this.#marks = this.#marks.slice(-marksMax);
    this.#fromStart = false;
  }
}

/** Extends a ring with the marks before it. Returns just the ring if `earlier` does not overlap it. */
export function withEarlier(ring: readonly RequestMark[], earlier: KnownMarks | undefined): KnownMarks {
  const ringOnly = { marks: ring, fromStart: ring.length < ringSizeMax };
  const oldest = earlier && ring.find((mark) => !isRefusal(mark));
  if (!oldest) return ringOnly;
  const overlapIndex = earlier.marks.findLastIndex((mark) => isSameMark(mark, oldest));
  return overlapIndex < 0
    ? ringOnly
    : { marks: [...earlier.marks.slice(0, overlapIndex), ...ring], fromStart: earlier.fromStart };
}

function newestCounterOf(marks: readonly RequestMark[]): number {
  return marks.findLast((mark) => !isRefusal(mark))?.counter ?? 0;
}

function isSameMark(a: RequestMark, b: RequestMark): boolean {
  return a.counter === b.counter && sameBytes(a.requestId, b.requestId);
}

/** Copies the id: a view would keep the whole message buffer in memory. */
function copyMark({ requestId, counter }: RequestMark): RequestMark {
  return { requestId: new Uint8Array(requestId), counter };
}
