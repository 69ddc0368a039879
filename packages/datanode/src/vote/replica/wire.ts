/** Converts votes between core and wire messages. Both are immutable, so objects of the same shape are shared. */
import {
  type Ballot,
  isZeroBallot,
  QuorumError,
  type ReplicaReply,
  type ReplicaRequest,
  type ReplicaState,
  sameBallot,
  unreachable,
  type Value,
  withoutContent,
} from "@quorumfs/core";
import type {
  AcceptVote,
  Ballot as BallotMessage,
  ReplicaRequest as RequestMessage,
  ReplicaResponse as ResponseMessage,
  ReplicaState as StateMessage,
  Value as ValueMessage,
} from "@quorumfs/proto";
import { errorFromDetail, errorToDetail } from "@quorumfs/rpc";
import type { ReplicaTarget } from "../../store/records/messages.js";
import { type AcceptRequest, recordFromWire, recordToWire } from "./record-wire.js";
import {
  checkBallot,
  checkProposal,
  checkRequestId,
  checkTarget,
  checkValue,
  malformed,
  optionalBallot,
} from "./wire-check.js";

/** One vote as it goes to another DataNode. An `id` of 0 means that no reply is wanted. */
export interface VoteEnvelope {
  readonly id: number;
  readonly target: ReplicaTarget;
  readonly request: ReplicaRequest;
  /** The client's request id, for the logs; may be empty. */
  readonly requestId: Uint8Array;
  /** The caller's W3C Trace Context. Default: none. */
  readonly traceparent?: string;
}

/** Shared by all values without attributes; encoders only read it. */
const noAttributes = new Map<string, string>();
const ok: ResponseMessage["reply"] = Object.freeze({ $case: "ok", value: Object.freeze({}) });
const corrupt: ResponseMessage["reply"] = Object.freeze({ $case: "corrupt", value: Object.freeze({}) });
const okReply: ReplicaReply = Object.freeze({ kind: "ok" });
const corruptReply: ReplicaReply = Object.freeze({ kind: "corrupt" });

/** @param callerBallot for a read: the ballot of a value that the caller already has, so that the reply can omit it */
export function requestToWire(envelope: VoteEnvelope, callerBallot?: Ballot): RequestMessage {
  const { id, target, request, requestId, traceparent = "" } = envelope;
  const vote = voteToWire(request, callerBallot);
  const { bucket, path, layout, epoch } = target;
  return { id, bucket, path, layout, epoch, vote, requestId, traceparent };
}

/** @throws QuorumError `invalid_argument`, if the message breaks any limit */
export function requestFromWire(message: RequestMessage): VoteEnvelope {
  const { id, layout, epoch } = message;
  const { bucket, path } = checkTarget(message.bucket, message.path);
  const target = { bucket, path, layout, epoch };
  return { id, target, request: voteFromWire(target, message.vote), requestId: checkRequestId(message.requestId) };
}

/** @param callerBallot the ballot of a value that the caller already has */
export function replyToWire(id: number, reply: ReplicaReply, callerBallot?: Ballot): ResponseMessage {
  return { id, reply: replyMessage(reply, callerBallot) };
}

/**
 * A malformed reply becomes `refused` with code `internal`.
 *
 * @param localState supplies the value if the reply omitted it as identical
 */
export function replyFromWire(message: ResponseMessage, localState?: ReplicaState): ReplicaReply {
  try {
    return replyOf(message.reply, localState);
  } catch (thrown) {
    return { kind: "refused", code: "internal", reason: QuorumError.from(thrown).message };
  }
}

export function valueToWire(value: Value): ValueMessage {
  const { version, size, etag, modifiedAtMs, content, attributes, ring } = value;
  return {
    tombstone: value.kind === "tombstone",
    version,
    size,
    etag,
    modifiedAtMs,
    content:
      content.kind === "inline" || content.kind === "manifest"
        ? { $case: content.kind, value: content.bytes }
        : undefined,
    attributes: attributes.size === 0 ? noAttributes : new Map(attributes),
    ring: [...ring],
  };
}

function voteToWire(request: ReplicaRequest, callerBallot: Ballot | undefined): RequestMessage["vote"] {
  switch (request.kind) {
    case "read":
      return {
        $case: "read",
        value: { withContent: request.withContent, have: callerBallot && ballotToWire(callerBallot) },
      };
    case "prepare":
      return { $case: "prepare", value: request };
    case "accept": {
      const { creates, replaces } = request;
      const accept = recordToWire(request) ?? {
        ballot: request.ballot,
        value: valueToWire(request.value),
        next: request.next,
        followsChosen: request.followsChosen ?? false,
        proposedAtMs: request.proposedAtMs,
      };
      if (replaces) return { $case: "replace", value: { accept, replaces } };
      return { $case: creates ? "create" : "accept", value: accept };
    }
    case "commit":
      return { $case: "commit", value: request };
    case "erase":
      return { $case: "erase", value: request };
    default:
      return unreachable(request);
  }
}

function voteFromWire(target: ReplicaTarget, vote: RequestMessage["vote"]): ReplicaRequest {
  switch (vote?.$case) {
    case "read":
      return { kind: "read", withContent: vote.value.withContent };
    case "prepare":
      return {
        kind: "prepare",
        ballot: checkBallot(vote.value.ballot, "the ballot"),
        replacesLost: vote.value.replacesLost,
      };
    case "accept":
      return acceptFromWire(target, vote.value);
    case "create": {
      const { ballot, value, next, followsChosen = false } = acceptFromWire(target, vote.value);
      return { kind: "accept", ballot, value, next, followsChosen, creates: true };
    }
    case "replace": {
      const { accept, replaces } = vote.value;
      if (!accept) throw malformed("the vote is missing");
      return { replaces: checkBallot(replaces, "the replaced ballot"), ...acceptFromWire(target, accept) };
    }
    case "commit":
      return { kind: "commit", ballot: checkBallot(vote.value.ballot, "the ballot") };
    case "erase":
      return { kind: "erase", ballot: checkBallot(vote.value.ballot, "the ballot") };
    case "range":
    case undefined:
      throw malformed("the vote is missing or of an unknown kind");
  }
}

function acceptFromWire(target: ReplicaTarget, vote: AcceptVote): AcceptRequest {
  if (vote.record) return recordFromWire(target, vote.record, vote.followsChosen);
  const ballot = checkBallot(vote.ballot, "the ballot");
  const value = checkProposal(vote.value, ballot);
  const next = vote.next && checkBallot(vote.next, "the next ballot");
  const { followsChosen, proposedAtMs } = vote;
  const request = { kind: "accept", ballot, value, next, followsChosen } as const;
  return proposedAtMs === undefined ? request : { ...request, proposedAtMs };
}

function replyMessage(reply: ReplicaReply, callerBallot: Ballot | undefined): ResponseMessage["reply"] {
  switch (reply.kind) {
    case "state":
      return {
        $case: "state",
        value: {
          accepted: ballotToWire(reply.accepted),
          value: reply.value && !callerHasValue(reply, callerBallot) ? valueToWire(reply.value) : undefined,
          committed: ballotToWire(reply.committed),
          floor: reply.floor,
          erased: reply.erased,
        },
      };
    case "ok":
      return ok;
    case "nack":
      return { $case: "nack", value: { promised: ballotToWire(reply.promised), floor: reply.floor } };
    case "corrupt":
      return corrupt;
    case "stale_layout":
      return { $case: "staleLayout", value: { layout: reply.layout } };
    case "refused":
      return { $case: "refused", value: errorToDetail(new QuorumError({ code: reply.code, message: reply.reason })) };
    default:
      return unreachable(reply);
  }
}

/** Whether the caller already has this value, and the reply adds no content. */
function callerHasValue(reply: ReplicaState, callerBallot: Ballot | undefined): boolean {
  if (callerBallot === undefined || !sameBallot(callerBallot, reply.accepted)) return false;
  return reply.value?.kind === "tombstone" || reply.value?.content.kind === "omitted";
}

function replyOf(reply: ResponseMessage["reply"], localState: ReplicaState | undefined): ReplicaReply {
  switch (reply?.$case) {
    case "state":
      return stateOf(reply.value, localState);
    case "ok":
      return okReply;
    case "nack":
      return { kind: "nack", promised: optionalBallot(reply.value.promised, "promised"), floor: reply.value.floor };
    case "corrupt":
      return corruptReply;
    case "staleLayout":
      return { kind: "stale_layout", layout: reply.value.layout };
    case "refused": {
      const { code, message } = errorFromDetail(reply.value);
      return { kind: "refused", code, reason: message };
    }
    case "range":
    case undefined:
      throw malformed("the reply is missing or of an unknown kind");
  }
}

function stateOf(message: StateMessage, localState: ReplicaState | undefined): ReplicaReply {
  const accepted = optionalBallot(message.accepted, "accepted");
  const value = message.value ? checkValue(message.value) : valueFromLocalState(accepted, localState);
  if (isZeroBallot(accepted) !== (value === undefined))
    throw malformed("a state must have both a ballot and a value, or neither");
  const committed = optionalBallot(message.committed, "committed");
  const { floor, erased } = message;
  return { kind: "state", accepted, value, committed, floor, erased };
}

function valueFromLocalState(accepted: Ballot, localState: ReplicaState | undefined): Value | undefined {
  return localState?.value && sameBallot(localState.accepted, accepted) ? withoutContent(localState.value) : undefined;
}

/** The zero ballot is left out. */
export function ballotToWire(ballot: Ballot): BallotMessage | undefined {
  return isZeroBallot(ballot) ? undefined : ballot;
}
