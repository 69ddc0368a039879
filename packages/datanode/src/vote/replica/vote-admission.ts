import type { Clock, ErrorCode, ReplicaReply, ReplicaRequest, Value } from "@quorumfs/core";
import { assignmentAt, blockOf, isTwinBucketId, sameBallot } from "@quorumfs/core";
import { type AcceptContext, manifestAgeMaxMsDefault, refusalOfNewValue } from "../../store/records/fresh-value.js";
import type { ReplicaTarget } from "../../store/records/messages.js";
import type { VoteBatches } from "../../store/records/vote-batches.js";
import type { ReplicaContext } from "./replica-context.js";

export interface VoteAdmissionOptions {
  readonly context: ReplicaContext;
  readonly batches: Pick<VoteBatches, "isFull">;
  readonly clock: Clock;
  /** Whether too little space is left for new content; default: never. */
  readonly isFull?: () => boolean;
  readonly isReserveSpent?: AcceptContext["isReserveSpent"];
  /** Whether the store has no room even for a delete; default: never. */
  readonly isBacklogged?: () => boolean;
  /** Whether a value needs a version of a named key that is being retired; default: never. */
  readonly isSealed?: (value: Value) => boolean;
  /** Maximum age of new manifests; default {@link manifestAgeMaxMsDefault}. */
  readonly manifestAgeMaxMs?: number;
}

/** The checks that can refuse a vote before its file is loaded: layout, ballot owner, bucket, key and free space. */
export class VoteAdmission {
  readonly #options: VoteAdmissionOptions;

  constructor(options: VoteAdmissionOptions) {
    this.#options = options;
  }

  /** Undefined if the vote is admitted. */
  refusalOf(target: ReplicaTarget, partition: number, request: ReplicaRequest): ReplicaReply | undefined {
    return (
      this.#refusalByLayout(target, partition) ??
      this.#refusalByBallots(request) ??
      this.#refusalByBucket(target, request) ??
      this.#refusalByKey(target, request) ??
      this.#refusalOfNewValue(request)
    );
  }

  #refusalByLayout(target: ReplicaTarget, partition: number): ReplicaReply | undefined {
    const { context } = this.#options;
    const { self } = context;
    const assignment = assignmentAt(context.layout(), partition);
    if (!assignment || self === undefined) return unavailable("the node has no layout yet");
    if (target.layout < assignment.layout) return { kind: "stale_layout", layout: assignment.layout };
    const isVoter = assignment.nodes.includes(self) || assignment.joining.includes(self);
    if (isVoter && context.holds(partition)) return undefined;
    const problem = isVoter ? "is still deleting its old copy of" : "does not hold";
    return unavailable(`node ${self} ${problem} partition ${partition} in layout ${assignment.layout}`);
  }

  #refusalByBallots(request: ReplicaRequest): ReplicaReply | undefined {
    if (request.kind === "read") return undefined;
    const { context } = this.#options;
    const nonMemberBallot = !context.wasMember(request.ballot.node)
      ? request.ballot
      : request.kind === "accept" && request.next && !context.wasMember(request.next.node)
        ? request.next
        : undefined;
    if (!nonMemberBallot) return undefined;
    return refused("permission_denied", `node ${nonMemberBallot.node} of the ballot is not a member of this cluster`);
  }

  #refusalByBucket(target: ReplicaTarget, request: ReplicaRequest): ReplicaReply | undefined {
    // The coordinator has missed the deletion, and the name may belong to a new bucket by now.
    if (request.kind === "read" && this.#options.context.isDeleted(target.bucket))
      return unavailable(`bucket ${target.bucket} was deleted`);
    if (request.kind !== "read" && request.kind !== "commit" && this.#options.isBacklogged?.())
      return refused("resource_exhausted", "its volume is too full even for deletes; make room on it");
    if (request.kind !== "prepare" && request.kind !== "accept") return undefined;
    if (this.#options.batches.isFull) return refused("resource_exhausted", "too many votes are waiting for the disk");
    if (request.kind === "accept" && request.value.content.kind === "omitted") {
      return refused("invalid_argument", "the value has no content");
    }
    const bucket = this.#options.context.bucket(target.bucket);
    if (!bucket) return unavailable(`the node does not know bucket ${target.bucket} yet`);
    if (bucket.deleting) return refused("not_found", `bucket ${target.bucket} is being deleted`);
    return undefined;
  }

  /** Only a new version is refused. One that exists must still be copied, amended and voted for again. */
  #refusalByKey({ bucket }: ReplicaTarget, request: ReplicaRequest): ReplicaReply | undefined {
    if (request.kind !== "accept" || !request.next || isTwinBucketId(bucket)) return undefined;
    const { value, ballot } = request;
    if (!sameBallot(value.version, ballot) || !this.#options.isSealed?.(value)) return undefined;
    return blockOf(value).id === ballot.counter ? unavailable("a rewrap has retired the object's key") : undefined;
  }

  /** Refuses new content if the disk is full, and a new manifest if it is too old. */
  #refusalOfNewValue(request: ReplicaRequest): ReplicaReply | undefined {
    if (request.kind !== "accept") return undefined;
    const { clock, isFull, isReserveSpent, manifestAgeMaxMs = manifestAgeMaxMsDefault } = this.#options;
    return refusalOfNewValue(request, {
      isFull: isFull?.() ?? false,
      isReserveSpent,
      wallMs: clock.wallMs(),
      manifestAgeMaxMs,
    });
  }
}

export function unavailable(reason: string): ReplicaReply {
  return refused("unavailable", reason);
}

function refused(code: ErrorCode, reason: string): ReplicaReply {
  return { kind: "refused", code, reason };
}
