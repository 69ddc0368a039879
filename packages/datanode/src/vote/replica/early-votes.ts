import { layoutNumberAt, type QuorumError, type ReplicaRequest, unavailable } from "@quorumfs/core";
import { contentBytesOf } from "../../store/records/content-match.js";
import type { ReplicaContext } from "./replica-context.js";

// A layout propagates within milliseconds, in which a node gets a few thousand votes at most. A refused vote counts as
// missing, and may be requested again.
const waitingMax = 4096;

/** Limit on the content of waiting votes: as much as one peer may have in flight. */
const bytesMax = 32 * 1024 * 1024;

/**
 * Holds votes from coordinators with a newer layout until this node has that layout too. Under the old one, it might
 * rely on a partition that it has since lost and regained. To the protocol these are just delayed messages: each is
 * decided on the file's state when it is released.
 */
export class EarlyVotes {
  readonly #context: ReplicaContext;
  #waiting = 0;
  #bytes = 0;

  constructor(context: ReplicaContext) {
    this.#context = context;
  }

  /** The number of waiting votes. */
  get size(): number {
    return this.#waiting;
  }

  /** Calls `decide` once the partition's layout is at least this one and the epoch has come, or else `refuse`. */
  hold(vote: {
    readonly partition: number;
    readonly layout: number;
    readonly hasEpoch?: () => boolean;
    readonly request: ReplicaRequest;
    readonly decide: () => void;
    readonly refuse: (error: QuorumError) => void;
  }): void {
    const { partition, layout, request, decide, refuse } = vote;
    const bytes = request.kind === "accept" ? contentBytesOf(request.value) : 0;
    if (this.#waiting >= waitingMax || this.#bytes + bytes > bytesMax) {
      refuse(overloaded(layout));
      return;
    }
    this.#waiting += 1;
    this.#bytes += bytes;
    const hasLayout = () => layoutNumberAt(this.#context.layout(), partition) >= layout && vote.hasEpoch?.() !== false;
    void this.#context.newerLayout(hasLayout).then((hasArrived) => {
      this.#waiting -= 1;
      this.#bytes -= bytes;
      if (hasArrived) decide();
      else refuse(unknownError(vote.hasEpoch?.() === false ? "the bucket's snapshots" : `layout ${layout}`));
    });
  }
}

function overloaded(layout: number): QuorumError {
  return unavailable(`too many votes are waiting for this node to learn of layout ${layout}`);
}

function unknownError(what: string): QuorumError {
  return unavailable(`this node does not know ${what} yet`);
}
