import { QuorumError } from "../errors.js";

/** The error for a valid request that the present state does not allow. */
export function refused(message: string): QuorumError {
  return new QuorumError({ code: "precondition_failed", message });
}

/** The error for a caller that lacks the right, or has not proved who it is. */
export function denied(message: string): QuorumError {
  return new QuorumError({ code: "permission_denied", message });
}

/** The error for a request that cannot be served now, but may be later. */
export function unavailable(message: string): QuorumError {
  return new QuorumError({ code: "unavailable", message });
}

export function notFound(message: string): QuorumError {
  return new QuorumError({ code: "not_found", message });
}

/** The error for data that is damaged, or is not what it should be. */
export function corrupt(message: string): QuorumError {
  return new QuorumError({ code: "corrupt", message });
}
