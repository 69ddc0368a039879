import { type ErrorCode, type ErrorDetails, keyOf, QuorumError, type StoreFault } from "@quorumfs/core";
import { type ErrorDetail, ErrorCode as WireCode, StoreFault as WireFault } from "@quorumfs/proto";

const toWire: Readonly<Record<ErrorCode, WireCode>> = {
  invalid_argument: WireCode.ERROR_CODE_INVALID_ARGUMENT,
  not_found: WireCode.ERROR_CODE_NOT_FOUND,
  precondition_failed: WireCode.ERROR_CODE_PRECONDITION_FAILED,
  unavailable: WireCode.ERROR_CODE_UNAVAILABLE,
  resource_exhausted: WireCode.ERROR_CODE_RESOURCE_EXHAUSTED,
  quorum_unavailable: WireCode.ERROR_CODE_QUORUM_UNAVAILABLE,
  corrupt: WireCode.ERROR_CODE_CORRUPT,
  permission_denied: WireCode.ERROR_CODE_PERMISSION_DENIED,
  unknown_outcome: WireCode.ERROR_CODE_UNKNOWN_OUTCOME,
  cancelled: WireCode.ERROR_CODE_CANCELLED,
  internal: WireCode.ERROR_CODE_INTERNAL,
  unimplemented: WireCode.ERROR_CODE_UNIMPLEMENTED,
};

const faultToWire: Readonly<Record<StoreFault, WireFault>> = {
  rolled_back: WireFault.STORE_FAULT_ROLLED_BACK,
  retired: WireFault.STORE_FAULT_RETIRED,
  number_taken: WireFault.STORE_FAULT_NUMBER_TAKEN,
  foreign: WireFault.STORE_FAULT_FOREIGN,
  in_use: WireFault.STORE_FAULT_IN_USE,
};

/** Converts an error to its wire form. `cause` and `mayHaveRun` are local to the sender and are omitted. */
export function errorToDetail(error: QuorumError): ErrorDetail {
  const { needed, got, nodes, retryAfterMs, currentVersion, requestId, storeFault, deleteMarker } = error.details;
  return {
    code: toWire[error.code],
    message: error.message,
    needed: needed ?? 0,
    got: got ?? 0,
    nodes: nodes?.map(({ node, reason }) => ({ node, reason })) ?? [],
    retryAfterMs: Math.ceil(retryAfterMs ?? 0),
    currentVersion,
    requestId: requestId ?? "",
    storeFault: storeFault === undefined ? WireFault.STORE_FAULT_UNSPECIFIED : faultToWire[storeFault],
    ...(error.details.notLeader && { notLeader: true }),
    ...(error.details.storageFull && { storageFull: true }),
    ...(error.details.keyUnneeded && { keyUnneeded: true }),
    ...(error.details.neededEncryption && { neededEncryption: error.details.neededEncryption }),
    ...(error.details.quotaExceeded && { quotaExceeded: true }),
    ...(deleteMarker !== undefined && { deleteMarker }),
    ...(error.details.clockDiffers && { clockDiffers: true }),
    ...(error.details.locked && { locked: true }),
  };
}

/** Converts the wire form back to an error. A code from a later protocol version becomes `internal`. */
export function errorFromDetail(detail: ErrorDetail): QuorumError {
  const code = keyOf(toWire, detail.code) ?? "internal";
  const storeFault = keyOf(faultToWire, detail.storeFault);
  const quorum = detail.needed > 0 ? { needed: detail.needed, got: detail.got } : {};
  const details: ErrorDetails = {
    ...quorum,
    ...(detail.nodes.length > 0 ? { nodes: detail.nodes } : {}),
    ...(detail.retryAfterMs > 0 ? { retryAfterMs: detail.retryAfterMs } : {}),
    ...(detail.currentVersion === undefined ? {} : { currentVersion: detail.currentVersion }),
    ...(detail.requestId === "" ? {} : { requestId: detail.requestId }),
    ...(storeFault === undefined ? {} : { storeFault }),
    ...(detail.notLeader === true && { notLeader: true }),
    ...(detail.storageFull === true && { storageFull: true }),
    ...(detail.keyUnneeded === true && { keyUnneeded: true }),
    ...(detail.neededEncryption && { neededEncryption: detail.neededEncryption }),
    ...(detail.quotaExceeded === true && { quotaExceeded: true }),
    ...(detail.deleteMarker !== undefined && { deleteMarker: detail.deleteMarker }),
    ...(detail.clockDiffers === true && { clockDiffers: true }),
    ...(detail.locked === true && { locked: true }),
  };
  return new QuorumError({ code, message: detail.message, details });
}
