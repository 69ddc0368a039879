import type { ServerResponse } from "node:http";
import { abridged, type ErrorCode, type QuorumError } from "@quorumfs/core";

/** The HTTP status for an error code. */
export function httpStatusOf(code: ErrorCode): number {
  switch (code) {
    case "invalid_argument":
      return 400;
    case "permission_denied":
      return 403;
    case "not_found":
      return 404;
    case "precondition_failed":
      return 412;
    case "resource_exhausted":
      return 429;
    case "cancelled":
      return 499;
    case "internal":
    case "unimplemented":
    case "corrupt":
      return 500;
    case "unavailable":
    case "quorum_unavailable":
      return 503;
    // As with a gateway timeout, it is not known whether the request took effect.
    case "unknown_outcome":
      return 504;
  }
}

export function sendJson(response: ServerResponse, value: unknown, status = 200): void {
  response.writeHead(status, { "Content-Type": "application/json; charset=utf-8" });
  response.end(JSON.stringify(value));
}

/**
 * Responds with `{ code, message, details }`, or destroys the connection if the response has already started.
 *
 * @param status overrides the status derived from the error code
 */
export function sendError(response: ServerResponse, error: QuorumError, status = httpStatusOf(error.code)): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const { code, message, details } = error;
  if (details.retryAfterMs !== undefined) response.setHeader("Retry-After", Math.ceil(details.retryAfterMs / 1000));
  sendJson(response, { code, message: abridged(message), details }, status);
}
