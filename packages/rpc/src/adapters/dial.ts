import { connect as connectTcp, type Socket } from "node:net";
import { connect as connectTls, type ConnectionOptions, type SecureContext } from "node:tls";
import { type ConnectOptions, splitAddress } from "@quorumfs/core";
import { checkServer } from "./check-server.js";
import { keepAliveMs } from "./limits.js";
import { relayedNameOf } from "./relay.js";

/**
 * Opens a socket to a peer. The name is looked up each time, so a new address is found.
 *
 * @param protocol its name in the TLS handshake
 */
export function dial(options: ConnectOptions, protocol: string, secureContext: SecureContext | undefined): Socket {
  const target = splitAddress(options.address);
  const tls = tlsOptionsOf(options, protocol, secureContext);
  const socket = tls ? connectTls({ ...target, ...tls }) : connectTcp(target);
  return socket.once("connect", () => tune(socket));
}

/** Does the rest of {@link dial} for a socket that grpc-js has connected. */
export function adopt(socket: Socket, options: ConnectOptions, secureContext: SecureContext | undefined): Socket {
  const tls = tlsOptionsOf(options, "h2", secureContext);
  tune(socket);
  return tls ? connectTls({ socket, ...tls }) : socket;
}

function tlsOptionsOf(
  options: ConnectOptions,
  protocol: string,
  secureContext: SecureContext | undefined,
): ConnectionOptions | undefined {
  const { server } = options;
  if (!server) return undefined;
  return {
    // Certificates name nodes, not hosts.
    servername: relayedNameOf(options) ?? "quorumfs",
    secureContext,
    ALPNProtocols: [protocol],
    checkServerIdentity: (_host, certificate) => checkServer(server, certificate),
  };
}

/** The kernel watches where we cannot ping: on bulk connections, and after a server has announced that it stops. */
function tune(socket: Socket): void {
  socket.setNoDelay().setKeepAlive(true, keepAliveMs);
}
