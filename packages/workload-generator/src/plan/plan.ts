import type { ChooseFile } from "./distribution.js";
import { chooseKind, type Mix, type OperationKind } from "./mix.js";
import type { Draw } from "./seeded-random.js";
import { chooseSize, type SizeRange } from "./size-range.js";

export interface PlannedOperation {
  /** The operation's position in the plan, counted from 0. */
  readonly sequence: number;
  readonly kind: OperationKind;
  /** The file's index in the run's `FileSpace`. */
  readonly file: number;
  /** The size of the content, for writes. */
  readonly sizeBytes: number;
  /** A random number in [0, 1) for any remaining choice, such as which node to query. */
  readonly randomFraction: number;
}

export interface PlanOptions {
  readonly mix: Mix;
  readonly chooseFile: ChooseFile;
  readonly size: SizeRange;
  readonly draw: Draw;
  /** Infinity if only time ends the run. */
  readonly operations: number;
}

/**
 * The sequence of a run's operations. It depends only on the seed, never on time or on earlier results, so two runs
 * with the same seed make the same requests in the same order.
 */
export class Plan {
  readonly #options: PlanOptions;
  #sequence = 0;

  constructor(options: PlanOptions) {
    this.#options = options;
  }

  /** Undefined after the last one. */
  next(): PlannedOperation | undefined {
    const { mix, chooseFile, size, draw, operations } = this.#options;
    if (this.#sequence >= operations) return undefined;
    const sequence = this.#sequence;
    this.#sequence += 1;
    // Always draw the same number of times, so that changing the size or the mix does not change the choice of files.
    const [kindDraw, sizeDraw, randomFraction] = [draw(), draw(), draw()];
    return {
      sequence,
      kind: chooseKind(mix, () => kindDraw),
      file: chooseFile(draw),
      sizeBytes: chooseSize(size, () => sizeDraw),
      randomFraction,
    };
  }
}
