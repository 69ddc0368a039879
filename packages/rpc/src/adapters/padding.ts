/**
 * In an MTU black hole, a connection that carries only small messages lives on. Heartbeats and health probes would then
 * vouch for a machine that can neither store a file nor follow the cluster. So some of them are made larger than a packet.
 */
import type { Clock, Method } from "@quorumfs/core";
import { ClusterServiceService, ControlServiceService, MaintenanceServiceService } from "@quorumfs/proto";
import { codecOf } from "./codec.js";
import { streamedMethod } from "./direct-call.js";

const polls: readonly Method<unknown, unknown>[] = [
  ControlServiceService.controlVote,
  MaintenanceServiceService.checkHealth,
];
const paddedPaths: ReadonlySet<string> = new Set(
  [ClusterServiceService.heartbeat, ...polls, ...polls.map(streamedMethod)].map(({ path }) => path),
);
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
  const pad = (pieces: readonly Uint8Array[]): readonly Uint8Array[] => {
    const nowMs = clock.nowMs();
    if (nowMs < dueAtMs) return pieces;
    dueAtMs = nowMs + padEveryMs;
    return [...pieces, padding];
  };
  return {
    ...method,
    requestPieces: (request) => pad(requestPieces(request)),
    responsePieces: (response) => pad(responsePieces(response)),
  };
}
