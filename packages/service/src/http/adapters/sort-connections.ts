import type { Server } from "node:http";
import type { Socket } from "node:net";
import type { Log, TlsSource } from "@quorumfs/core";
import { TlsPort } from "@quorumfs/platform";

export interface SortedConnections {
  /** Destroys all connections, including those that have sent nothing yet, which the HTTP server does not know of. */
  destroyAll(): void;
  /** Stops watching for certificate changes. Idempotent. */
  close(): void;
}

/** Lets an HTTP server also serve TLS on its port, by sorting connections into TLS and plaintext as they arrive. */
export function sortConnections(server: Server, source: TlsSource, log: Log): SortedConnections {
  // Hand TLS connections to this same server. A second one, which would not be listening, would ignore its timeouts and
  // `closeAllConnections`.
  const listeners = server.listeners("connection");
  server.removeAllListeners("connection");
  const serve = (socket: Socket): void => {
    for (const listener of listeners) Reflect.apply(listener, server, [socket]);
  };
  const port = new TlsPort({
    source,
    protocols: ["http/1.1"],
    minVersion: "TLSv1.2",
    asksForCertificates: false,
    onPlaintext: (socket) => {
      serve(socket);
      // `TlsPort` paused the socket after peeking at its first byte.
      socket.resume();
    },
    onTls: serve,
    log,
  });
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
    // The client may disconnect at any time, even before a server has its request.
    socket.on("error", () => undefined);
    port.take(socket);
  });
  return {
    destroyAll: () => {
      for (const socket of sockets) socket.destroy();
    },
    close: () => port.close(),
  };
}
