import { connect as connectTcp, type Socket } from "node:net";
import { connect as connectTls, type SecureContext } from "node:tls";
import { type ConnectOptions, splitAddress } from "@quorumfs/core";
import { checkServer } from "./check-server.js";
import { keepAliveMs } from "./limits.js";
import { relayedNameOf } from "./relay.js";

/**
 * Opens a socket to a peer, for any kind of connection. The name is looked up each time, so a new address is found.
 *
 * @param protocol its name in the TLS handshake
 */
export function dial(options: ConnectOptions, protocol: string, secureContext: SecureContext | undefined): Socket {
  const { address, server } = options;
  const target = splitAddress(address);
  const socket = server
    ? connectTls({
        ...target,
        // Certificates name nodes, not hosts.
        servername: relayedNameOf(options) ?? "quorumfs",
        secureContext,
        ALPNProtocols: [protocol],
        checkServerIdentity: (_host, certificate) => checkServer(server, certificate),
      })
    : connectTcp(target);
  // The kernel watches where we cannot ping: on bulk connections, and after a server has announced that it stops.
  return socket.once("connect", () => socket.setNoDelay().setKeepAlive(true, keepAliveMs));
}
