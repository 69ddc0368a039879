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
  #deferred: { readonly node: NodeId; readonly vote: Vote }[] = [];
  #askedCount = 0;
  #answerCount = 0;

  constructor(
    options: { readonly round: number; readonly counts: VoteCounts; readonly tracer: OperationTracer | undefined },
    ask: (node: NodeId, vote: Vote) => void,
  ) {
    this.round = options.round;
    this.#counts = options.counts;
    this.#tracer = options.tracer;
    this.#ask = ask;
  }

  get askedCount(): number {
    return this.#askedCount;
  }

  ask(node: NodeId, vote: Vote): void {
    this.#askedCount += 1;
    this.#ask?.(node, vote);
  }

  defer(node: NodeId, vote: Vote): void {
    this.#deferred.push({ node, vote });
  }

  get hasDeferred(): boolean {
    return this.#deferred.length > 0;
  }

  onAnswer(): void {
    this.#answerCount += 1;
  }

  /** Whether all asked nodes have answered while others have not been asked. */
  get isExhausted(): boolean {
    return this.#deferred.length > 0 && this.#answerCount >= this.#askedCount;
  }

  /** Asks the remaining nodes. */
  askDeferred(): void {
    const deferred = this.#deferred;
    this.#deferred = [];
    for (const { node, vote } of deferred) this.ask(node, vote);
  }

  hedge(): void {
    if (this.hasDeferred) {
      this.#counts.hedged += 1;
      this.#tracer?.hedged();
    }
    this.askDeferred();
  }

  /** Stops asking, and drops references so that the operation can be garbage collected. */
  end(): void {
    this.#ask = undefined;
    this.#deferred = [];
  }
}
