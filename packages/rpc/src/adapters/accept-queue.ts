/**
 * Node.js accepts one connection in each turn of its event loop. On an overloaded machine a turn takes up to a second,
 * so the hundred connections that a restarted node gets would wait for minutes, and their callers would give up.
 */
import type { Server } from "node:net";
import { type Clock, ongoingGraceMs } from "@quorumfs/core";
import { acceptWaiting } from "@quorumfs/platform";

/** Their handshakes come in one turn too, and must not become a long stall themselves. */
const connectionsPerTurnMax = 8;

/** While this thread stalls, lets each connection bring along some of those that wait behind it. */
export function drainWhileStalling(server: Server, clock: Clock): void {
  let isDraining = false;
  server.on("connection", () => {
    if (isDraining || ongoingGraceMs(clock) === 0) return;
    isDraining = true;
    for (let count = 1; count < connectionsPerTurnMax; count += 1) {
      const socket = acceptWaiting(server);
      if (!socket) break;
      server.emit("connection", socket.setNoDelay());
    }
    isDraining = false;
  });
}
