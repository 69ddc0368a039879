import type { NodeId } from "@quorumfs/core";
import type { OperationTracer } from "../../observe/tracing/operation-tracer.js";
import type { Hedge } from "./hedges.js";
import type { Vote } from "./vote-links.js";
import type { VoteCounts } from "./vote-meter.js";

/**
 * The nodes that one read round asks: a quorum at first, and the others only if that is inconclusive or slow. An extra
 * answer costs as much as any other, and would usually arrive too late to matter.
 */
export class ReadWave implements Hedge {
  readonly round: number;
  readonly #counts: VoteCounts;
  readonly #tracer: OperationTracer | undefined;
  #ask: ((node: NodeId, vote: Vote) => void) | undefined;
  #held: { readonly node: NodeId; readonly vote: Vote }[] = [];
  #asked = 0;
  #answered = 0;

  constructor(
    of: { readonly round: number; readonly counts: VoteCounts; readonly tracer: OperationTracer | undefined },
    ask: (node: NodeId, vote: Vote) => void,
  ) {
    this.round = of.round;
    this.#counts = of.counts;
    this.#tracer = of.tracer;
    this.#ask = ask;
  }

  get asked(): number {
    return this.#asked;
  }

  ask(node: NodeId, vote: Vote): void {
    this.#asked += 1;
    this.#ask?.(node, vote);
  }

  hold(node: NodeId, vote: Vote): void {
    this.#held.push({ node, vote });
  }

  get hasHeld(): boolean {
    return this.#held.length > 0;
  }

  onAnswer(): void {
    this.#answered += 1;
  }

  /** Whether all asked nodes have answered while others have not been asked. */
  get isExhausted(): boolean {
    return this.#held.length > 0 && this.#answered >= this.#asked;
  }

  /** Asks the remaining nodes. */
  release(): void {
    const held = this.#held;
    this.#held = [];
    for (const { node, vote } of held) this.ask(node, vote);
  }

  hedge(): void {
    if (this.hasHeld) {
      this.#counts.hedged += 1;
      this.#tracer?.hedged();
    }
    this.release();
  }

  /** Stops asking, and drops references so that the operation can be garbage collected. */
  end(): void {
    this.#ask = undefined;
    this.#held = [];
  }
}
