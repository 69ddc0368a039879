import type { IncomingMessage } from "node:http";
import { type HttpHandler, isDirectFromLoopback, isLoopback, isProxied, sendJson } from "@quorumfs/service/http";
import type { Obstacle } from "../machine-check.js";

/**
 * For `/readyz`, which needs no key. An obstacle's details follow a colon or a semicolon, and can name buckets and
 * files. So only this machine gets them; they are in its log too.
 */
export function readyRoute(obstacle: () => Promise<Obstacle>): HttpHandler {
  return async (request, response) => {
    const whole = await obstacle();
    if (whole === undefined) return sendJson(response, { status: "ready" });
    const waitingFor = isFromThisMachine(request) ? whole : whole.replace(/[:;] .*/s, "");
    sendJson(response, { status: "waiting", waitingFor }, 503);
  };
}

/** A server that listens on one address cannot be asked over loopback. */
function isFromThisMachine(request: IncomingMessage): boolean {
  const { remoteAddress = "", localAddress } = request.socket;
  if (isLoopback(remoteAddress.replace(/^::ffff:/, ""))) return isDirectFromLoopback(request);
  return remoteAddress === localAddress && !isProxied(request.headers);
}
