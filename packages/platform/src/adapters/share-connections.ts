/**
 * Connections and stores draw on one supply of descriptors, across all ports and threads of a process. The kernel always
 * hands out the lowest free number, so refusing connections with high numbers keeps those free, without any counting.
 */
import type { Server, Socket } from "node:net";
import { noop, Shares, strangerAt } from "@quorumfs/core";
import { descriptorOf } from "./node-internals.js";
import { withinFileLimit } from "./system-limits.js";

/** Of the process's descriptors. A port that is full leaves some to the others. */
const onePort = { share: 3 / 8 };
/** The rest is for the stores, and for the connections that this process opens. */
const allPorts = { share: 3 / 4 };
/** A port takes this many however full the others are, so that health checks and operators get through. */
const connectionsMin = 8;

/**
 * Limits a server's connections to `wantedMax`, or to fewer if the process may open few files. Opening one takes no key,
 * so at the limit an eighth more is admitted from addresses that hold few. Call it after all other listeners for
 * `connection` are in place.
 *
 * @param serve gets each admitted connection, and resolves at its end, which may come on another thread
 */
export function shareConnections(
  server: Server,
  wantedMax: number,
  onRefused: () => void = noop,
  serve = untilClosed,
): void {
  const connectionsMax = withinFileLimit(wantedMax, onePort);
  const firstReserved = withinFileLimit(Infinity, allPorts);
  const shares = new Shares(connectionsMax);
  let connections = 0;
  server.maxConnections = connectionsMax + Math.ceil(connectionsMax / 8);
  server.on("drop", onRefused);
  server.on("connection", (socket: Socket) => {
    const hasRoom = connections < connectionsMin || descriptorOf(socket) < firstReserved;
    const release = hasRoom && shares.tryTake(strangerAt(socket.remoteAddress));
    if (!release) {
      socket.destroy();
      return onRefused();
    }
    connections += 1;
    void serve(socket).finally(() => {
      connections -= 1;
      release();
    });
  });
}

function untilClosed(socket: Socket): Promise<void> {
  return new Promise((resolve) => socket.once("close", () => resolve()));
}
