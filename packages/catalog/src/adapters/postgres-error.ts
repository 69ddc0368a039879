import { type ErrorCode, QuorumError } from "@quorumfs/core";
import pg from "pg";

/**
 * Maps SQLSTATE codes to our error codes: in order, a refused login, a wrong password, missing rights, no such
 * database, and a table that exists already. Any other error may be temporary, so it counts as `unavailable`.
 */
const errorCodes: Readonly<Record<string, ErrorCode>> = {
  "28000": "permission_denied",
  "28P01": "permission_denied",
  "42501": "permission_denied",
  "3D000": "not_found",
  "42P07": "precondition_failed",
};

/**
 * Errors that mean that the server has become read-only, the role has lost its rights, or the tables are gone. Retrying
 * on the same connection cannot help.
 */
const sessionEndingStates = new Set(["25006", "42501", "42P01"]);

/** Whether the connection is still usable. After an error that did not come from the server, assume that it is not. */
export function leavesSessionUsable(thrown: unknown): boolean {
  return thrown instanceof pg.DatabaseError && !sessionEndingStates.has(thrown.code ?? "");
}

export function postgresError(cause: unknown): QuorumError {
  const code = (cause instanceof pg.DatabaseError && errorCodes[cause.code ?? ""]) || "unavailable";
  // A host name with several addresses fails with one error for each, and no message of its own.
  const reason: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
  return new QuorumError({ code, message: `PostgreSQL: ${QuorumError.from(reason).message}`, cause });
}
