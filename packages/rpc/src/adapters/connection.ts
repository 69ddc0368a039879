import { type ClientHttp2Session, type ClientHttp2Stream, connect, type OutgoingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import type { SecureContext } from "node:tls";
import { type CancelSignal, type CancelTimer, type Clock, type ConnectOptions, noop } from "@quorumfs/core";
import type { TlsContexts } from "@quorumfs/platform";
import { dial } from "./dial.js";
import { afterListening, KeepAlive } from "./keep-alive.js";
import { answerTimeoutMs, connectionWindowBytes, sessionMemoryMbMax, streamWindowBytes } from "./limits.js";

interface ConnectionOptions {
  readonly peer: ConnectOptions;
  readonly contexts: TlsContexts | undefined;
  readonly clock: Clock;
  readonly neighbors: Set<KeepAlive>;
  /** Further time for a server that has accepted the connection, but has not answered yet. Default: none. */
  readonly handshakeGraceMs?: number;
  /** How long running streams outlast a ping without an answer. Default: `answerTimeoutMs`. */
  readonly silenceMsMax?: number;
}

/**
 * An HTTP/2 connection to a peer (PROTOCOL.md, "Connections"). It is opened on demand, and again on demand if it was
 * lost. There is one attempt at a time; callers pause between their calls.
 */
export class Connection {
  readonly #options: ConnectionOptions;
  /** Includes those that only finish their streams. */
  readonly #sessions = new Set<Session>();
  #current: Session | undefined;
  #isClosed = false;

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  /** The session for new streams, which may still be connecting; undefined after `close`. */
  session(): Session | undefined {
    if (this.#isClosed) return undefined;
    // A session keeps the certificate that it started with.
    if (this.#current?.takesStreams && this.#current.context === this.#options.contexts?.context) return this.#current;
    this.#current?.retire();
    const session = new Session(this.#options, () => this.#sessions.delete(session));
    this.#sessions.add(session);
    return (this.#current = session);
  }

  /** For calls on a stream that is open already. */
  get keepAlive(): KeepAlive | undefined {
    return this.#current?.keepAlive;
  }

  /** Refuses new streams, and ends with the last running one. Idempotent. */
  drain(): void {
    this.#isClosed = true;
    this.#current?.retire();
  }

  /** Ends the connection and its streams. Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const session of this.#sessions) session.end();
  }
}

/** One socket. It keeps the process alive only while somebody uses it or waits for it. */
export class Session {
  readonly context: SecureContext | undefined;
  readonly #socket: Socket;
  readonly #http2: ClientHttp2Session;
  #cancelConnectTimeout: CancelTimer;
  readonly #waiting = new Set<(failure: unknown) => void>();
  readonly #onEnd: () => void;
  #state: "connecting" | "open" | "retired" | "ended" = "connecting";
  #keepAlive: KeepAlive | undefined;
  #streams = 0;

  constructor(
    { peer, contexts, clock, neighbors, handshakeGraceMs, silenceMsMax = answerTimeoutMs }: ConnectionOptions,
    onEnd: () => void,
  ) {
    this.#onEnd = onEnd;
    this.context = contexts?.context;
    const socket = (this.#socket = dial(peer, "h2", this.context));
    // Each stream names the server in its headers.
    const http2 = (this.#http2 = connect(peer.server ? "https://quorumfs" : "http://quorumfs", {
      createConnection: () => socket,
      settings: { initialWindowSize: streamWindowBytes, enablePush: false },
      maxSessionMemory: sessionMemoryMbMax,
    }));
    // The kernel would try for minutes, ever more rarely, and so find a healed link late.
    const giveUp = (): void => this.end(new Error("connection timed out"));
    this.#cancelConnectTimeout = afterListening(clock, answerTimeoutMs, () => {
      if (socket.connecting || handshakeGraceMs === undefined) giveUp();
      else this.#cancelConnectTimeout = afterListening(clock, handshakeGraceMs, giveUp);
    });
    http2.once("connect", () => http2.destroyed || http2.setLocalWindowSize(connectionWindowBytes));
    http2.once("remoteSettings", () => {
      if (http2.destroyed) return;
      this.#cancelConnectTimeout();
      this.#keepAlive = new KeepAlive({
        clock,
        neighbors,
        bytesRead: () => socket.bytesRead,
        ping: (onAnswer) => http2.destroyed || http2.ping(onAnswer),
        onSilence: (silentMs) => (silentMs < silenceMsMax ? this.retire() : this.end(new Error("no answer to a ping"))),
      });
      if (this.#state === "connecting") this.#state = "open";
      // A server that stops may have said so in the same packet. Trying it again at once would be a busy loop.
      this.#wake(http2.closed ? new Error("the server is stopping") : undefined);
    });
    const onLost = (error: unknown = new Error("connection lost")): void => {
      this.#markEnded();
      this.#wake(error);
    };
    // Each stream gets the error too.
    http2.on("error", onLost).once("close", onLost);
    socket.on("error", noop);
  }

  /** Whether the server has answered. */
  get isOpen(): boolean {
    return this.#state === "open";
  }

  get takesStreams(): boolean {
    return (this.#state === "connecting" || this.isOpen) && !this.#http2.closed && !this.#http2.destroyed;
  }

  /** Whether a stream's request may have left this machine. */
  get hasConnected(): boolean {
    return !this.#http2.connecting;
  }

  /** @returns why the attempt to connect has failed; nothing if it has succeeded, was given up, or `signal` aborts */
  settled(signal: CancelSignal): Promise<unknown> {
    return new Promise((resolve) => {
      const leave = (failure?: unknown): void => {
        signal.removeEventListener("abort", onAbort);
        this.#waiting.delete(leave);
        this.#onUseChanged();
        resolve(failure);
      };
      const onAbort = (): void => leave();
      signal.addEventListener("abort", onAbort);
      this.#waiting.add(leave);
      this.#onUseChanged();
    });
  }

  /** Opens a stream, which fails by itself if the connection cannot be made. */
  request(headers: OutgoingHttpHeaders): ClientHttp2Stream {
    const stream = this.#http2.request(headers);
    this.#streams += 1;
    this.#onUseChanged();
    this.keepAlive?.noteCall();
    stream.once("response", () => this.keepAlive?.noteAnswer());
    return stream.once("close", () => {
      this.#streams -= 1;
      this.#onUseChanged();
    });
  }

  get keepAlive(): KeepAlive | undefined {
    return this.isOpen ? this.#keepAlive : undefined;
  }

  /** Takes no more streams, and ends with its last one. Node's own `close` would stop the pings. */
  retire(): void {
    if (this.#state === "ended") return;
    this.#state = "retired";
    this.#onUseChanged();
  }

  /** Idempotent. */
  end(error?: Error): void {
    if (this.#state === "ended") return;
    this.#markEnded();
    this.#http2.destroy(error);
    // Node.js would keep the socket until it has connected, and has sent all its data.
    if (error || !this.#keepAlive) this.#socket.destroy();
    this.#wake(undefined);
  }

  #markEnded(): void {
    this.#state = "ended";
    this.#cancelConnectTimeout();
    this.#keepAlive?.close();
    this.#onEnd();
  }

  #wake(failure: unknown): void {
    for (const leave of this.#waiting) leave(failure);
  }

  #onUseChanged(): void {
    if (this.#state === "ended") return;
    if (this.#state === "retired" && this.#streams === 0) this.end();
    else if (this.#streams + this.#waiting.size > 0) this.#socket.ref();
    else this.#socket.unref();
  }
}
