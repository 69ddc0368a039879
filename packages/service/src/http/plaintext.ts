/**
 * Decides which plaintext requests a TLS port answers. Local programs use plaintext, and their traffic never crosses a
 * network, so one port serves both protocols and tells them apart by a connection's first byte.
 *
 * No Strict-Transport-Security header is sent: browsers apply it to all ports of a host, which would break that
 * machine's other plaintext pages, and tunnels to localhost.
 */
import type { IncomingMessage } from "node:http";
import { isLoopback } from "./own-host.js";

export interface PlaintextRequest {
  /** The client's address. */
  readonly peer: string;
  readonly path: string;
}

/** Whether a request arrived over TLS. False if a proxy has terminated TLS. */
export function isEncrypted({ socket }: IncomingMessage): boolean {
  return "encrypted" in socket && socket.encrypted === true;
}

/** Allows local requests, and health checks, which load balancers send in plaintext and which reveal no secrets. */
export function allowsPlaintextDefault({ peer, path }: PlaintextRequest): boolean {
  return path === "/healthz" || path === "/readyz" || isLoopback(peer.replace(/^::ffff:/, ""));
}

export interface PlaintextRefusal {
  readonly status: 308 | 403;
  readonly message: string;
  /** The HTTPS URL to redirect to. Only for GET and HEAD: the body of other requests has already been exposed. */
  readonly location: string | undefined;
}

/** @param request as it was received; `host` has already been validated */
export function refusePlaintext(request: {
  readonly method: string;
  readonly host: string;
  readonly target: string;
}): PlaintextRefusal {
  const { method, host, target } = request;
  const message = `this port requires TLS from other machines; use https://${host}`;
  if (method !== "GET" && method !== "HEAD") return { status: 403, message, location: undefined };
  return { status: 308, message, location: `https://${host}${target}` };
}
