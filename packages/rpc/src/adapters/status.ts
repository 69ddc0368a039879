import { Metadata, status as Status } from "@grpc/grpc-js";
import { type ErrorCode, type Log, QuorumError } from "@quorumfs/core";
import { ErrorDetail } from "@quorumfs/proto";
import { errorFromDetail, errorToDetail } from "../wire/error-detail.js";
import { describeSystemError } from "./system-errors.js";

/** The trailing metadata in which an `ErrorDetail` travels with an ordinary call. */
export const errorDetailKey = "quorumfs-error-bin";

// The gRPC status for clients that do not understand our ErrorDetail.
const statusByCode: Readonly<Record<ErrorCode, Status>> = {
  invalid_argument: Status.INVALID_ARGUMENT,
  not_found: Status.NOT_FOUND,
  precondition_failed: Status.FAILED_PRECONDITION,
  unavailable: Status.UNAVAILABLE,
  resource_exhausted: Status.RESOURCE_EXHAUSTED,
  quorum_unavailable: Status.UNAVAILABLE,
  corrupt: Status.DATA_LOSS,
  permission_denied: Status.PERMISSION_DENIED,
  unknown_outcome: Status.UNKNOWN,
  cancelled: Status.CANCELLED,
  internal: Status.INTERNAL,
  unimplemented: Status.UNIMPLEMENTED,
};

// Trailers count towards the peer's header limit, so an error that names many nodes is truncated rather than lost.
const detailBytesMax = 8 * 1024;
const messageCharsMax = 1024;

/** The gRPC status of a failed call. */
export interface FailureStatus {
  readonly code: Status;
  readonly details: string;
  /** An encoded ErrorDetail, if the other side sent one. */
  readonly detail: Buffer | undefined;
}

/**
 * Converts a thrown value to a gRPC status. Anything but a QuorumError is a bug: it is logged, and reported without
 * details.
 */
export function toStatus(
  thrown: unknown,
  logContext: { readonly log: Log; readonly method: string },
): FailureStatus & { readonly detail: Buffer } {
  const error = QuorumError.from(thrown);
  if (error.code === "internal")
    logContext.log.error("rpc.handler-failed", { method: logContext.method, error: thrown });
  const reported =
    thrown instanceof QuorumError
      ? error
      : new QuorumError({ code: "internal", message: "internal server error; see the log of the server" });
  return {
    code: statusByCode[reported.code],
    details: reported.message.slice(0, messageCharsMax),
    detail: encodeDetail(reported),
  };
}

/** Converts a status to the form that grpc-js handlers return. */
export function toServerError(status: FailureStatus) {
  const metadata = new Metadata();
  if (status.detail !== undefined) metadata.set(errorDetailKey, status.detail);
  return { code: status.code, details: status.details, metadata };
}

function encodeDetail(error: QuorumError): Buffer {
  const detail = errorToDetail(error);
  const bytes = ErrorDetail.encode(detail).finish();
  if (bytes.length <= detailBytesMax) return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const truncated = { ...detail, message: detail.message.slice(0, messageCharsMax), nodes: [] };
  return Buffer.from(ErrorDetail.encode(truncated).finish());
}

/** What the caller knows about a call that failed. */
export interface FailedCall {
  readonly address: string;
  readonly timeoutMs: number | undefined;
  /** Whether we cancelled the call ourselves. */
  readonly cancelled: boolean;
  /** Whether the call's request was handed to a connection. */
  readonly sent: boolean;
}

/**
 * Converts a failed call to a QuorumError: the server's own if it sent one, otherwise one derived from the gRPC status.
 */
export function fromStatus(failure: FailureStatus, call: FailedCall, cause?: unknown): QuorumError {
  const reported = decodeDetail(failure.detail);
  if (reported !== undefined) return reported;
  const { code, message } = interpretStatus(failure, call);
  return new QuorumError({ code, message, details: { mayHaveRun: call.sent }, cause });
}

function decodeDetail(bytes: Buffer | undefined): QuorumError | undefined {
  if (bytes === undefined) return undefined;
  try {
    return errorFromDetail(ErrorDetail.decode(bytes));
  } catch {
    // Not a valid ErrorDetail; fall back to the status.
    return undefined;
  }
}

function interpretStatus(
  failure: FailureStatus,
  call: FailedCall,
): { readonly code: ErrorCode; readonly message: string } {
  const message = `${call.address}: ${describeSystemError(failure.details)}`;
  switch (failure.code) {
    case Status.CANCELLED:
      if (call.cancelled) return { code: "cancelled", message: `the call to ${call.address} was cancelled` };
      // A server that is shut down by force resets its streams with this code, and so does Node.js when a socket closes.
      return { code: "unavailable", message: `${call.address} cancelled the call, or the connection was lost` };
    case Status.DEADLINE_EXCEEDED: {
      const after = call.timeoutMs === undefined ? "" : ` after ${call.timeoutMs} ms`;
      return { code: "unavailable", message: `the call to ${call.address} timed out${after}` };
    }
    case Status.UNAVAILABLE:
    case Status.ABORTED:
    // Our servers attach a detail to their own failures, so this must be a broken stream.
    case Status.INTERNAL:
      return { code: "unavailable", message };
    case Status.RESOURCE_EXHAUSTED:
      return { code: "resource_exhausted", message };
    case Status.INVALID_ARGUMENT:
    case Status.OUT_OF_RANGE:
      return { code: "invalid_argument", message };
    case Status.NOT_FOUND:
      return { code: "not_found", message };
    case Status.ALREADY_EXISTS:
    case Status.FAILED_PRECONDITION:
      return { code: "precondition_failed", message };
    case Status.PERMISSION_DENIED:
    case Status.UNAUTHENTICATED:
      return { code: "permission_denied", message };
    case Status.DATA_LOSS:
      return { code: "corrupt", message };
    case Status.UNIMPLEMENTED:
      return { code: "unimplemented", message: `${message}; check that it is a QuorumFS server of this version` };
    case Status.OK:
    case Status.UNKNOWN:
      return { code: "internal", message };
  }
}
