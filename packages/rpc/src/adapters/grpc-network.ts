import type { Log, Network, TlsSource } from "@quorumfs/core";
import { TlsContexts } from "@quorumfs/platform";
import { GrpcChannel } from "./channel.js";

export interface GrpcNetworkOptions {
  readonly log: Log;
  /** Without a TLS source, everything is plaintext. */
  readonly tls?: TlsSource | undefined;
}

/** The production network: gRPC over HTTP/2, using grpc-js. */
export function grpcNetwork(options: GrpcNetworkOptions): Network {
  const contexts = options.tls && new TlsContexts(options.tls);
  return {
    connect: (connection) => new GrpcChannel(connection, contexts),
    listen: async (listening) => {
      // Loaded lazily: the server-only code, mainly reflection, takes as long to load as all the rest.
      const { openListener } = await import("./listener.js");
      return openListener(listening, options);
    },
  };
}
