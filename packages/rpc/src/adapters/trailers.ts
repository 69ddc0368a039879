import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http2";
import { status as Status } from "@grpc/grpc-js";
import { errorDetailKey, type FailureStatus } from "./status.js";

/** The trailers of a successful call. */
export const okTrailers: OutgoingHttpHeaders = { "grpc-status": "0" };

/**
 * The trailers that say how a call failed (gRPC over HTTP2, "Responses"). `status.details` is grpc-js's name for the
 * message text, whereas `status.detail` is our own encoded `ErrorDetail`.
 */
export function trailersOf(status: FailureStatus): OutgoingHttpHeaders {
  return {
    "grpc-status": String(status.code),
    // Round-trip through UTF-8, since `encodeURI` rejects lone surrogates.
    "grpc-message": encodeURI(Buffer.from(status.details).toString()),
    ...(status.detail === undefined ? {} : { [errorDetailKey]: status.detail.toString("base64") }),
  };
}

/** Parses a call's failure; undefined if it succeeded. */
export function failureOf(trailers: IncomingHttpHeaders): FailureStatus | undefined {
  const code = Number(firstValue(trailers["grpc-status"]) ?? Number.NaN);
  if (code === 0) return undefined;
  const detail = firstValue(trailers[errorDetailKey]);
  return {
    code: isStatus(code) ? code : Status.UNKNOWN,
    details: decode(firstValue(trailers["grpc-message"]) ?? "no message"),
    detail: detail === undefined ? undefined : Buffer.from(detail, "base64"),
  };
}

function firstValue(value: string | readonly string[] | undefined): string | undefined {
  return typeof value === "string" || value === undefined ? value : value[0];
}

function isStatus(code: number): code is Status {
  return Status[code] !== undefined;
}

function decode(text: string): string {
  try {
    return decodeURI(text);
  } catch {
    // Badly encoded; the raw text is better than nothing.
    return text;
  }
}
