import type { Log, Network, TlsSource } from "@quorumfs/core";
import { LocalSockets, systemClock, TlsContexts } from "@quorumfs/platform";
import { GrpcChannel } from "./channel.js";
import type { KeepAlive } from "./keep-alive.js";

export interface GrpcNetworkOptions {
  readonly log: Log;
  /** Without a TLS source, everything is plaintext. */
  readonly tls?: TlsSource | undefined;
  /** With TLS: where the DataNodes of this machine have sockets, which carry bulk connections without encryption. */
  readonly socketDirectory?: string | undefined;
  /** With TLS: duplex calls need no connection between the networks of one process that have this set. */
  readonly inProcess?: boolean;
}

/** The production network: gRPC over HTTP/2. */
export function grpcNetwork(options: GrpcNetworkOptions): Network {
  const { log, tls, socketDirectory: directory, inProcess = false } = options;
  const contexts = tls && new TlsContexts(tls);
  const local = tls && directory !== undefined ? new LocalSockets({ directory, source: tls, log }) : undefined;
  const shared = {
    clock: systemClock(),
    neighbors: new Set<KeepAlive>(),
    contexts,
    local,
    inProcessAs: inProcess ? tls : undefined,
  };
  return {
    connect: (connection) => new GrpcChannel(connection, shared),
    listen: async (listening) => {
      // Loaded lazily: the server-only code, mainly reflection, takes as long to load as all the rest.
      const { openListener } = await import("./listener.js");
      return openListener(listening, { log, tls, local, inProcess });
    },
  };
}
