import type { IncomingHttpHeaders } from "node:http2";
import type { Metadata } from "@grpc/grpc-js";

/** The caller's claimed identity: the first value of each text metadata key. */
export function identityFromMetadata(metadata: Metadata): ReadonlyMap<string, string> {
  const identity = new Map<string, string>();
  for (const [key, value] of Object.entries(metadata.getMap())) {
    if (typeof value === "string") identity.set(key, value);
  }
  return identity;
}

/** Like {@link identityFromMetadata}, for a call's raw headers. */
export function identityFromHeaders(headers: IncomingHttpHeaders): ReadonlyMap<string, string> {
  const identity = new Map<string, string>();
  for (const [key, value] of Object.entries(headers)) {
    if (typeof value === "string" && !key.startsWith(":")) identity.set(key, value);
  }
  return identity;
}
