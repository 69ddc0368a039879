import type { Socket } from "node:net";
import type { SecureContext } from "node:tls";
import {
  afterListening,
  assert,
  type CancelSignal,
  type CancelTimer,
  type Clock,
  type ConnectOptions,
} from "@quorumfs/core";
import type { TlsContexts } from "@quorumfs/platform";
import type { Dialer } from "./dialer.js";
import { KeepAlive } from "./keep-alive.js";
import {
  answerTimeoutMs,
  callsPerConnectionMax,
  handshakeGraceMs,
  handshakeGraceMsMax,
  resetsPerConnectionMax,
} from "./limits.js";

/** Speaks gRPC on one socket. Its session decides when that is pinged, and when it is given up. */
export interface Transport {
  /** May be undefined until it has connected. */
  readonly socket: Socket | undefined;
  /** Whether new calls would fail, as after the server has announced that it stops. */
  readonly isClosing: boolean;
  ping(onAnswer: () => void): void;
  /** Ends the socket and its calls. */
  destroy(error?: Error): void;
}

export interface TransportOptions {
  readonly peer: ConnectOptions;
  readonly dialer: Dialer;
  readonly context: SecureContext | undefined;
  /** The server has sent its first frame. */
  readonly onOpen: () => void;
  readonly onLost: (error?: unknown) => void;
  /** Its calls leave no room for a ping. They also pile up on a dead connection, so new ones should take another. */
  readonly onUnpingable: () => void;
  readonly onCall: () => void;
  readonly onAnswer: () => void;
  readonly onCallEnd: (end: { readonly wasReset: boolean }) => void;
}

interface ConnectionOptions<Carrier> {
  readonly transport: new (options: TransportOptions) => Carrier;
  readonly peer: ConnectOptions;
  readonly dialer: Dialer;
  readonly contexts: TlsContexts | undefined;
  readonly clock: Clock;
  readonly neighbors: Set<KeepAlive>;
  /** How long running streams outlast a ping without an answer. Default: `answerTimeoutMs`. */
  readonly silenceMsMax?: number;
  /** Default: `callsPerConnectionMax`. */
  readonly callsMax?: number | undefined;
  /** Called when a ping has gone unanswered for `answerTimeoutMs`. */
  readonly onSilence?: () => void;
}

/**
 * An HTTP/2 connection to a peer (PROTOCOL.md, "Connections"). It is opened on demand, and again on demand if it was
 * lost. There is one attempt at a time; callers pause between their calls.
 */
export class Connection<Carrier extends Transport> {
  readonly #options: ConnectionOptions<Carrier>;
  /** Includes those that only finish their streams. */
  readonly #sessions = new Set<Session<Carrier>>();
  #current: Session<Carrier> | undefined;
  #handshakeMs = handshakeGraceMs;
  #isClosed = false;

  constructor(options: ConnectionOptions<Carrier>) {
    this.#options = options;
  }

  /** The session for new streams, which may still be connecting; undefined after `close`. */
  session(): Session<Carrier> | undefined {
    if (this.#isClosed) return undefined;
    // A session keeps the certificate that it started with.
    if (this.#current?.takesStreams && this.#current.context === this.#options.contexts?.context) return this.#current;
    this.#current?.retire();
    const wasKeptWaiting = this.#current?.wasKeptWaiting === true;
    this.#handshakeMs = wasKeptWaiting ? Math.min(2 * this.#handshakeMs, handshakeGraceMsMax) : handshakeGraceMs;
    const session: Session<Carrier> = new Session(this.#options, this.#handshakeMs, () =>
      this.#sessions.delete(session),
    );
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

/** One socket. Once it is open, it keeps the process alive only while it carries calls. */
export class Session<Carrier extends Transport> {
  readonly context: SecureContext | undefined;
  readonly transport: Carrier;
  /** Whether it was given up because the server had accepted it, but did not answer in time. */
  wasKeptWaiting = false;
  readonly #options: ConnectionOptions<Carrier>;
  #cancelConnectTimeout: CancelTimer;
  readonly #waiting = new Set<(failure: unknown) => void>();
  readonly #onEnd: () => void;
  #state: "connecting" | "open" | "retired" | "ended" = "connecting";
  #keepAlive: KeepAlive | undefined;
  #streams = 0;
  #calls = 0;
  #resets = 0;

  constructor(options: ConnectionOptions<Carrier>, handshakeMs: number, onEnd: () => void) {
    const { peer, dialer, contexts, clock, callsMax = callsPerConnectionMax } = (this.#options = options);
    this.#onEnd = onEnd;
    this.context = contexts?.context;
    this.transport = new options.transport({
      peer,
      dialer,
      context: this.context,
      onOpen: () => this.#onOpen(),
      onLost: (error = new Error("connection lost")) => {
        this.#markEnded();
        this.#wake(error);
      },
      onUnpingable: () => this.retire(),
      onCall: () => {
        this.#streams += 1;
        this.#onUseChanged();
        this.keepAlive?.noteCall();
        if ((this.#calls += 1) === callsMax) this.retire();
      },
      onAnswer: () => this.keepAlive?.noteAnswer(),
      onCallEnd: ({ wasReset }) => {
        this.#streams -= 1;
        if (wasReset && (this.#resets += 1) === resetsPerConnectionMax) this.retire();
        this.#onUseChanged();
      },
    });
    // The kernel would try for minutes, ever more rarely, and so find a healed link late.
    const giveUp = (): void => this.end(new Error("connection timed out"));
    this.#cancelConnectTimeout = afterListening(clock, answerTimeoutMs, () => {
      if (this.transport.socket?.connecting !== false) return giveUp();
      this.#cancelConnectTimeout = afterListening(clock, handshakeMs, () => {
        this.wasKeptWaiting = true;
        giveUp();
      });
    });
  }

  /** Whether the server has answered. */
  get isOpen(): boolean {
    return this.#state === "open";
  }

  get takesStreams(): boolean {
    return (this.#state === "connecting" || this.isOpen) && !this.transport.isClosing;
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
    this.transport.destroy(error);
    this.#wake(undefined);
  }

  #onOpen(): void {
    const { clock, neighbors, onSilence, silenceMsMax = answerTimeoutMs } = this.#options;
    const { transport } = this;
    const { socket } = transport;
    assert(socket !== undefined, "an open transport has a socket");
    this.#cancelConnectTimeout();
    this.#keepAlive = new KeepAlive({
      clock,
      neighbors,
      bytesRead: () => socket.bytesRead,
      ping: (onAnswer) => transport.ping(onAnswer),
      onSilence: (silentMs) => {
        if (silentMs === answerTimeoutMs) onSilence?.();
        if (silentMs < silenceMsMax) this.retire();
        else this.end(new Error("no answer to a ping"));
      },
    });
    if (this.#state === "connecting") this.#state = "open";
    // A server that stops may have said so in the same packet. Trying it again at once would be a busy loop.
    this.#wake(transport.isClosing ? new Error("the server is stopping") : undefined);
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
    if (this.#state === "retired" && this.#streams === 0) return this.end();
    const { socket } = this.transport;
    // Calls may end before the session hears of its socket's end. Node.js would add a listener for each of them.
    if (!socket || socket.destroyed) return;
    if (this.#streams + this.#waiting.size > 0) socket.ref();
    else socket.unref();
  }
}
