import {
  type Ballot,
  type Clock,
  denied,
  type Log,
  QuorumError,
  type ReplicaReply,
  type ReplicaRequest,
  type Tracer,
} from "@quorumfs/core";
import type { ReplicaRequest as RequestMessage, ReplicaResponse as ResponseMessage } from "@quorumfs/proto";
import { errorToDetail } from "@quorumfs/rpc";
import { Hex } from "../../observe/hex.js";
import { type OperationLog, slowVoteMs } from "../../observe/tracing/operation-log.js";
import { endVote } from "../../observe/tracing/vote-span.js";
import { checkContentIntact } from "../../store/records/content-match.js";
import type { LocalReplica } from "./local-replica.js";
import { replyToWire, requestFromWire } from "./wire.js";

/** Answers one vote request from the DataNode `from`. @throws QuorumError `invalid_argument`, `permission_denied` */
export function dispatchVote(options: {
  readonly replica: LocalReplica;
  readonly from: number;
  readonly operations: OperationLog;
  readonly tracer: Tracer;
  readonly clock: Clock;
  readonly log: Log;
  readonly message: RequestMessage;
  readonly reply: (response: ResponseMessage) => void;
  /** Called if a value is refused, which the other replicas may have stored. */
  readonly onMissed: () => void;
}): void {
  const { replica, from, operations, tracer, clock, log, message, reply } = options;
  const { id, target, request, requestId } = requestFromWire(message);
  // The ballot of a value that the caller has already, so that the reply can omit it.
  const callerBallot = message.vote?.$case === "read" ? message.vote.value.have : undefined;
  checkOwnBallots(request, from);
  if (request.kind === "accept") checkContentIntact(request.value);
  const isTraced = tracer.enabled && message.traceparent !== "";
  const span = isTraced
    ? tracer.start(`vote ${request.kind}`, { role: "server", parent: message.traceparent })
    : undefined;
  // Reads are not timed: they are frequent, and only ever wait for other votes.
  const sinceMs = request.kind === "read" ? undefined : clock.nowMs();
  const finish = (answer: ReplicaReply): void => {
    if (answer.kind === "refused") {
      const { code, reason } = answer;
      log.debug("vote.refused", { from, vote: request.kind, code, reason, requestId: new Hex(requestId) });
    }
    const isOfEndedEpoch = answer.kind === "stale_layout" && answer.layout === target.layout;
    if (request.kind === "accept" && (answer.kind === "refused" || isOfEndedEpoch)) options.onMissed();
    const tookMs = sinceMs === undefined ? 0 : clock.nowMs() - sinceMs;
    if (tookMs > slowVoteMs) operations.slowVote({ vote: request.kind, from, path: target.path, requestId }, tookMs);
    if (span) endVote(span, answer);
    // An id of 0 marks a one-way message.
    if (id !== 0) reply(replyToWire(id, answer, callerBallot));
  };
  // A COMMIT hint reads no row. To the protocol, a vote that waits here is a delayed message.
  const fetching =
    request.kind === "commit"
      ? undefined
      : replica.prefetch(target.bucket, target.path, request.kind === "read" ? request : undefined);
  if (!fetching) return void replica.handle(target, request, finish, span);
  fetching
    .then(() => replica.handle(target, request, finish, span))
    .catch((thrown: unknown) => id !== 0 && reply(refuseVote(message, QuorumError.from(thrown))));
}

export function refuseVote(message: RequestMessage, error: QuorumError): ResponseMessage {
  return { id: message.id, reply: { $case: "refused", value: errorToDetail(error) } };
}

/** A node may request promises only for its own ballots. An ACCEPT may carry another's, as in a read's write-back. */
function checkOwnBallots(request: ReplicaRequest, from: number): void {
  if (request.kind === "prepare" || (request.kind === "accept" && (request.creates || request.replaces)))
    checkOwnBallot(request.ballot, from);
  if (request.kind === "accept") checkOwnBallot(request.next, from);
}

function checkOwnBallot(ballot: Ballot | undefined, from: number): void {
  if (ballot === undefined || ballot.node === from) return;
  throw denied(`node ${from} asked for a promise on behalf of node ${ballot.node}`);
}
