import { type ClientHttp2Session, type ClientHttp2Stream, connect, type OutgoingHttpHeaders } from "node:http2";
import type { PeerCertificate } from "node:tls";
import type { ConnectOptions } from "@quorumfs/core";
import type { TlsContexts } from "@quorumfs/platform";
import { checkServer } from "./check-server.js";
import { keepAlive } from "./keep-alive.js";
import {
  connectionWindowBytes,
  connectTimeoutMs,
  keepAliveTimeoutMsOf,
  sessionMemoryMbMax,
  streamWindowBytes,
} from "./limits.js";
import { relayedNameOf } from "./relay.js";

/**
 * The HTTP/2 connection that carries a channel's duplex streams. It is opened on demand, and reopened on demand if it
 * was lost. Callers limit the rate of attempts.
 */
export class Connection {
  readonly #address: string;
  readonly #purpose: ConnectOptions["purpose"];
  readonly #server: ConnectOptions["server"];
  readonly #relayedName: string | undefined;
  readonly #contexts: TlsContexts | undefined;
  #session: ClientHttp2Session | undefined;
  #closed = false;

  constructor(options: ConnectOptions, contexts: TlsContexts | undefined) {
    const { address, purpose, server } = options;
    this.#address = address;
    this.#purpose = purpose;
    this.#server = server;
    this.#relayedName = relayedNameOf(options);
    this.#contexts = contexts;
  }

  /** Opens a stream, which fails by itself if the connection cannot be made; undefined after `close`. */
  request(
    headers: OutgoingHttpHeaders,
  ): { readonly stream: ClientHttp2Stream; readonly session: ClientHttp2Session } | undefined {
    if (this.#closed) return undefined;
    // A session that is closing accepts no new streams.
    const isUsable = this.#session?.closed === false && !this.#session.destroyed;
    const session = isUsable && this.#session ? this.#session : this.#connect();
    return { stream: session.request(headers), session };
  }

  /** Further streams get a new connection. The present one ends with its last stream. */
  renew(): void {
    this.#session?.close();
  }

  /** Ends the connection and its streams. Idempotent. */
  close(): void {
    this.#closed = true;
    this.#session?.destroy();
    this.#session = undefined;
  }

  #connect(): ClientHttp2Session {
    const server = this.#server;
    const session = connect(`${server ? "https" : "http"}://${this.#address}`, {
      settings: { initialWindowSize: streamWindowBytes, enablePush: false },
      maxSessionMemory: sessionMemoryMbMax,
      ...(this.#relayedName && { servername: this.#relayedName }),
      ...(server && {
        secureContext: this.#contexts?.context,
        checkServerIdentity: (_host: string, certificate: PeerCertificate) => checkServer(server, certificate),
      }),
    });
    const dropSession = (): void => {
      if (this.#session === session) this.#session = undefined;
    };
    const connectTimer = setTimeout(() => session.destroy(new Error("connection timed out")), connectTimeoutMs);
    session.once("connect", () => {
      // The session may have been destroyed since the socket connected.
      if (!session.destroyed) session.setLocalWindowSize(connectionWindowBytes);
    });
    session.once("remoteSettings", () => clearTimeout(connectTimer));
    // The server accepts no new streams on this session; open ones continue.
    session.once("goaway", dropSession);
    // No need to report the error here, since each stream gets it too.
    session.on("error", dropSession);
    const stopPinging = keepAlive(session, { timeoutMs: keepAliveTimeoutMsOf(this.#purpose) });
    session.once("close", () => {
      clearTimeout(connectTimer);
      stopPinging();
      dropSession();
    });
    this.#session = session;
    return session;
  }
}
