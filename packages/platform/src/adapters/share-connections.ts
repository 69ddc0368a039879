import type { Server, Socket } from "node:net";
import { noop, Shares, strangerAt } from "@quorumfs/core";

/**
 * Limits a server's connections. Opening one takes no key, so at the limit an eighth more is admitted from addresses
 * that hold few. Call it after all other listeners for `connection` are in place.
 */
export function shareConnections(server: Server, connectionsMax: number, onRefused: () => void = noop): void {
  const shares = new Shares(connectionsMax);
  server.maxConnections = connectionsMax + Math.ceil(connectionsMax / 8);
  server.on("drop", onRefused);
  server.on("connection", (socket: Socket) => {
    const release = shares.tryTake(strangerAt(socket.remoteAddress));
    if (release) return void socket.once("close", release);
    socket.destroy();
    onRefused();
  });
}
