/**
 * In an MTU black hole, a connection that carries only small messages lives on. Heartbeats and health probes would then
 * vouch for a machine that can neither store a file nor follow the cluster. So some of them are made larger than a packet.
 */
import type { Clock, Method } from "@quorumfs/core";
import { codecOf } from "./codec.js";
import { streamedPath } from "./direct-call.js";
import type { MethodPath } from "./method-path.js";

const heartbeat: MethodPath = "/quorumfs.v1.ClusterService/Heartbeat";
const polls: readonly MethodPath[] = [
  "/quorumfs.v1.ControlService/ControlVote",
  "/quorumfs.v1.MaintenanceService/CheckHealth",
];
const paddedPaths: ReadonlySet<string> = new Set([heartbeat, ...polls, ...polls.map(streamedPath)]);
const padEveryMs = 1000;
/** Field 2047, with 2,048 bytes. No message has that field, so every receiver skips it. */
const padding = Buffer.concat([Buffer.of(0xfa, 0x7f, 0x80, 0x10), Buffer.alloc(2048)]);

/**
 * For one stream, at either end: pads its first message, and then one a second. A black hole may swallow only one
 * direction. Other methods are returned as they are.
 */
export function withPadding<Request, Response>(
  method: Method<Request, Response>,
  clock: Clock,
): Method<Request, Response> {
  if (!paddedPaths.has(method.path)) return method;
  const { requestPieces, responsePieces } = codecOf(method);
  let dueAtMs = -Infinity;
  const pad = (fragments: readonly Uint8Array[]): readonly Uint8Array[] => {
    const nowMs = clock.nowMs();
    if (nowMs < dueAtMs) return fragments;
    dueAtMs = nowMs + padEveryMs;
    return [...fragments, padding];
  };
  return {
    ...method,
    requestPieces: (request) => pad(requestPieces(request)),
    responsePieces: (response) => pad(responsePieces(response)),
  };
}
