import { connect as connectTcp, type Socket, type TcpNetConnectOpts } from "node:net";
import { connect as connectTls, type ConnectionOptions, type SecureContext } from "node:tls";
import { addressOf, type Clock, type ConnectOptions, splitAddress } from "@quorumfs/core";
import type { TlsContexts } from "@quorumfs/platform";
import { checkServer } from "./check-server.js";
import { HostLookup } from "./host-lookup.js";
import { keepAliveMs } from "./limits.js";
import { relayedNameOf } from "./relay.js";

/** Opens the sockets of one channel. The peer's name is looked up each time, so a new address is found. */
export class Dialer {
  /** For `net.connect`. */
  readonly target: TcpNetConnectOpts & { readonly host: string };
  /** `HOST:PORT`, for the header `:authority`. */
  readonly authority: string;
  readonly #peer: ConnectOptions;
  readonly #lookup: HostLookup;

  constructor(peer: ConnectOptions, clock: Clock, contexts: TlsContexts | undefined) {
    const { host, port } = splitAddress(peer.address);
    this.#peer = peer;
    this.#lookup = new HostLookup(clock, (ip) => this.#connect({ host: ip, port }, "h2", contexts?.context));
    this.target = { ...this.#lookup.socketOptions, host, port };
    this.authority = addressOf(host, port);
  }

  /** @param protocol its name in the TLS handshake */
  dial(protocol: string, secureContext: SecureContext | undefined): Socket {
    const socket = this.#connect(this.target, protocol, secureContext);
    return socket.once("connect", () => tune(socket));
  }

  /** Does the rest of {@link dial} for a socket that grpc-js has connected to {@link target}. */
  adopt(socket: Socket, secureContext: SecureContext | undefined): Socket {
    const tls = this.#tlsOptions("h2", secureContext);
    tune(socket);
    return tls ? connectTls({ socket, ...tls }) : socket;
  }

  /** Leaves the sockets to their callers. Idempotent. */
  close(): void {
    this.#lookup.close();
  }

  #connect(target: TcpNetConnectOpts, protocol: string, secureContext: SecureContext | undefined): Socket {
    const tls = this.#tlsOptions(protocol, secureContext);
    return tls ? connectTls({ ...target, ...tls }) : connectTcp(target);
  }

  #tlsOptions(protocol: string, secureContext: SecureContext | undefined): ConnectionOptions | undefined {
    const { server } = this.#peer;
    if (!server) return undefined;
    return {
      // Certificates name nodes, not hosts.
      servername: relayedNameOf(this.#peer) ?? "quorumfs",
      secureContext,
      ALPNProtocols: [protocol],
      checkServerIdentity: (_host, certificate) => checkServer(server, certificate),
    };
  }
}

/** The kernel watches where we cannot ping: on bulk connections, and after a server has announced that it stops. */
function tune(socket: Socket): void {
  socket.setNoDelay().setKeepAlive(true, keepAliveMs);
}
