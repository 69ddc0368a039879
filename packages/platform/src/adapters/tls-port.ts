import type { Socket } from "node:net";
import { createServer, type TlsOptions, type TLSSocket } from "node:tls";
import type { Log, ProvedCaller, TlsSource } from "@quorumfs/core";
import { checkCaller, TlsContexts } from "./tls-contexts.js";

export interface TlsPortOptions {
  readonly source: TlsSource;
  /** In order of preference, such as `h2`. */
  readonly protocols: readonly string[];
  /** Browsers and S3 clients may be older than our own processes. Default: TLSv1.3. */
  readonly minVersion?: "TLSv1.2" | "TLSv1.3";
  /** Whether to request a client certificate. Browsers prompt for one, so turn it off for web pages. Default: true. */
  readonly asksForCertificates?: boolean;
  readonly onPlaintext: (socket: Socket) => void;
  readonly onTls: (socket: TLSSocket) => void;
  readonly log: Log;
}

/** The first byte of a TLS connection. HTTP/1 and HTTP/2 both begin with a letter. */
const handshakeByte = 0x16;
/** Timeout for the first byte, and again for the handshake. */
const handshakeTimeoutMs = 15_000;

/** Stored on the socket itself, because HTTP/2 exposes its sockets only through a proxy. */
const verifiedCallerKey = Symbol("proved");

interface VerifiedSocket {
  readonly remoteAddress?: string | undefined;
  [verifiedCallerKey]?: ProvedCaller;
}

/**
 * The peer's identity, as verified by TLS.
 *
 * @returns undefined for a plaintext connection
 */
export function provedOf(socket: VerifiedSocket | undefined): ProvedCaller | undefined {
  return socket?.[verifiedCallerKey];
}

export function setProved(socket: VerifiedSocket, caller: ProvedCaller): void {
  socket[verifiedCallerKey] = caller;
}

/**
 * Peeks at the first byte of a new connection and leaves it paused, with all bytes unread. Closes a connection that
 * stays silent.
 */
export function onFirstByte(socket: Socket, listener: (byte: number | undefined) => void): void {
  const onPeeked = (bytes: Buffer): void => {
    socket.pause();
    socket.unshift(bytes);
    listener(bytes[0]);
  };
  const peeked: unknown = socket.readableLength > 0 ? socket.read() : undefined;
  if (peeked instanceof Buffer) return onPeeked(peeked);
  const timer = setTimeout(() => socket.destroy(), handshakeTimeoutMs);
  socket.once("close", () => clearTimeout(timer));
  socket.once("data", (bytes: Buffer) => {
    clearTimeout(timer);
    onPeeked(bytes);
  });
}

/** Serves TLS and plaintext on one port by dispatching connections on their first byte. */
export class TlsPort {
  readonly #options: TlsPortOptions;
  readonly #contexts: TlsContexts;
  readonly #server;
  readonly #unsubscribe: () => void;

  constructor(options: TlsPortOptions) {
    const { source, protocols, minVersion = "TLSv1.3", asksForCertificates = true, onTls, log } = options;
    this.#options = options;
    this.#contexts = new TlsContexts(source);
    const context = () => ({ ...this.#contexts.options, minVersion });
    // Accept every handshake: a caller without a certificate may have an access key, and one with a bad certificate
    // should be told why it is refused.
    const handshakeOptions = {
      requestCert: asksForCertificates,
      rejectUnauthorized: false,
      handshakeTimeout: handshakeTimeoutMs,
      ...(source.further?.length && { SNICallback: this.#chooseContext }),
    };
    this.#server = createServer({ ...context(), ...handshakeOptions, ALPNProtocols: [...protocols] }, (socket) => {
      setProved(socket, callerOf(socket, source.authority));
      onTls(socket);
    });
    this.#server.on("tlsClientError", (error, socket) => {
      log.debug("tls.handshake-failed", { peer: socket.remoteAddress, reason: error.message });
      socket.destroy();
    });
    this.#unsubscribe = source.onChange(() => this.#server.setSecureContext(context()));
  }

  /** What this throws would end the process, so it only ends the handshake. */
  readonly #chooseContext: NonNullable<TlsOptions["SNICallback"]> = (hostName, done) => {
    Promise.try(() => this.#contexts.contextFor(hostName)).then((context) => done(null, context), done);
  };

  /** Takes a connection on which nothing has been read yet. */
  take(socket: Socket): void {
    onFirstByte(socket, (byte) => {
      if (byte === handshakeByte) this.#server.emit("connection", socket);
      else this.#options.onPlaintext(socket);
    });
  }

  /** Stops watching the source for changes. Idempotent. */
  close(): void {
    this.#unsubscribe();
    this.#contexts.close();
  }
}

/** Without a trusted certificate, the caller has no name, and its `issuedAtMs` is 0. */
export function callerOf(socket: TLSSocket, authority: string): ProvedCaller {
  const certificate = socket.getPeerX509Certificate();
  if (!certificate) return { name: undefined, issuedAtMs: 0 };
  return checkCaller(certificate, authority);
}
