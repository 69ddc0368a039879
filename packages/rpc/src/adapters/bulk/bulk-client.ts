import type { IncomingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import { unescape } from "node:querystring";
import { TLSSocket } from "node:tls";
import { status as Status } from "@grpc/grpc-js";
import {
  afterListening,
  type CancelSignal,
  type CancelTimer,
  type ConnectOptions,
  type Duplex,
  invalidArgument,
  type Method,
  type QuorumError,
} from "@quorumfs/core";
import { Invitation, type LocalSockets, plainBuffers, systemClock, type TlsContexts } from "@quorumfs/platform";
import { BulkCall } from "@quorumfs/proto";
import type { Session } from "../connection.js";
import type { Dialer } from "../dialer.js";
import type { Http2Transport } from "../http2-transport.js";
import { answerTimeoutMs, bulkConnectionsMax, bulkIdleMs, keepAliveMs } from "../limits.js";
import { fromStatus } from "../status.js";
import { messageOf } from "../system-errors.js";
import { bulkPaths, bulkProtocol, BulkStream, socketDirectoryHeader } from "./bulk-stream.js";
import { FramedSocket, type FrameHandler, type FrameKind, frameKinds } from "./framed-socket.js";

/** If the server never answers on a bulk connection, calls fall back to gRPC for at least this long. */
const fallbackMs = 10_000;

interface BulkContext {
  readonly dialer: Dialer;
  readonly contexts: TlsContexts | undefined;
  readonly local: LocalSockets | undefined;
}

/** The bulk connections to one server. Each carries one call at a time, and is kept for the next. */
export class BulkClient {
  readonly #options: ConnectOptions;
  readonly #dialer: Dialer;
  readonly #contexts: TlsContexts | undefined;
  readonly #local: LocalSockets | undefined;
  readonly #connections = new Set<BulkConnection>();
  /** The idle connections, with the most recently used one last. */
  readonly #idle: BulkConnection[] = [];
  /** Set if the connections follow an invitation, with the session that it came on. */
  #invited: { readonly invitation: Invitation; readonly session: Session<Http2Transport> } | undefined;
  #isOffered = false;
  #isLocal = false;
  #isProbing = false;
  #fallbackUntilMs = -Infinity;
  #isClosed = false;

  constructor(options: ConnectOptions, { dialer, contexts, local }: BulkContext) {
    this.#options = options;
    this.#dialer = dialer;
    this.#contexts = contexts;
    this.#local = local;
  }

  /** Whether the connections use the server's socket on this machine. */
  get isLocal(): boolean {
    return this.#isLocal;
  }

  /** Called when the server offers bulk connections in its answer to a gRPC call. */
  onOffer(headers: IncomingHttpHeaders, session: Session<Http2Transport>): void {
    if (this.#isOffered || this.#isProbing || performance.now() < this.#fallbackUntilMs) return;
    const { server } = this.#options;
    const invitation = this.#local ? undefined : this.#invitationIn(headers, session);
    // Try the socket first, so that no call fails on one that a killed process has left behind, or that is closed to us.
    const probe = invitation?.reaches(answerTimeoutMs) ?? (server && this.#local?.reaches(server));
    if (!probe) return void (this.#isOffered = true);
    this.#isProbing = true;
    void probe.then((isLocal) => {
      this.#isProbing = false;
      this.#isLocal = isLocal;
      this.#invited = invitation && isLocal ? { invitation, session } : undefined;
      this.#isOffered = true;
    });
  }

  #invitationIn(
    headers: IncomingHttpHeaders,
    { transport: { socket } }: Session<Http2Transport>,
  ): Invitation | undefined {
    const { server, purpose } = this.#options;
    const directory = headers[socketDirectoryHeader];
    // Other channels carry no chunks, so a short command is spared the attempt.
    if (purpose !== "bulk" || typeof directory !== "string" || !(socket instanceof TLSSocket)) return undefined;
    return Invitation.accept(socket, { directory: unescape(directory), id: server?.id });
  }

  /** Calls use gRPC until the next offer. */
  #forgetOffer(): void {
    this.#isOffered = false;
    this.#isLocal = false;
    this.#invited = undefined;
  }

  /** @returns undefined if the call has to use gRPC */
  open<Request, Response>(
    method: Method<Request, Response>,
    signal: CancelSignal | undefined,
  ): Duplex<Request, Response> | undefined {
    // An invitation ends with its connection, and stands for the certificate that this has started with.
    const session = this.#invited?.session;
    if (session && !(session.takesStreams && session.context === this.#contexts?.context)) this.#forgetOffer();
    if (!this.#isOffered || this.#isClosed || !bulkPaths.has(method.path)) return undefined;
    if (this.#idle.length === 0 && this.#connections.size >= bulkConnectionsMax) return undefined;
    const { identity, credentials } = this.#options;
    const metadata = new Map(credentials ? [...identity, ...credentials()] : identity);
    return (this.#idle.pop() ?? this.#connect()).call(method, metadata, signal);
  }

  /** Call when the server has not answered a ping. Bulk connections have none, and have probably died too. */
  dropSuspects(): void {
    if (!this.#isLocal) for (const connection of [...this.#connections]) connection.dropIfSuspect();
  }

  /** Ends all connections and their calls. Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.close();
  }

  #connect(): BulkConnection {
    const { address, server } = this.#options;
    const localSocket = server && this.#isLocal ? this.#local?.connect(server) : undefined;
    const connection = new BulkConnection({
      address,
      socket:
        localSocket ?? this.#invited?.invitation.connect() ?? this.#dialer.dial(bulkProtocol, this.#contexts?.context),
      readyEvent: server && !localSocket ? "secureConnect" : "connect",
      onIdle: () => this.#idle.push(connection),
      onClose: (wasRefused) => {
        this.#connections.delete(connection);
        if (this.#idle.includes(connection)) this.#idle.splice(this.#idle.indexOf(connection), 1);
        if (!wasRefused) return;
        // The server may have been downgraded, or be behind a proxy that speaks only HTTP/2.
        this.#forgetOffer();
        this.#fallbackUntilMs = performance.now() + fallbackMs;
      },
    });
    this.#connections.add(connection);
    return connection;
  }
}

interface BulkConnectionOptions {
  readonly address: string;
  readonly socket: Socket;
  readonly readyEvent: "connect" | "secureConnect";
  readonly onIdle: () => void;
  /** Called once. @param wasRefused whether the connection failed before the server had sent a frame */
  readonly onClose: (wasRefused: boolean) => void;
}

class BulkConnection implements FrameHandler {
  readonly #options: BulkConnectionOptions;
  readonly #frames: FramedSocket;
  readonly #cancelConnectTimeout: CancelTimer;
  #idleTimer: NodeJS.Timeout | undefined;
  #call: Pick<ClientCall<unknown, unknown>, "receive" | "finish"> | undefined;
  #isConnected = false;
  #wasAnswered = false;
  /** When a call took this connection from the pool; undefined once the server has answered that call. */
  #reusedAtMs: number | undefined;
  #isClosed = false;

  constructor(options: BulkConnectionOptions) {
    const { socket, readyEvent } = options;
    this.#options = options;
    this.#frames = new FramedSocket(socket, plainBuffers, this);
    this.#cancelConnectTimeout = afterListening(systemClock(), answerTimeoutMs, () =>
      this.#frames.close(new Error("connection timed out")),
    );
    socket.once(readyEvent, () => {
      this.#cancelConnectTimeout();
      // Closes the connection unless a call is running. The end of each call restarts the timer.
      this.#idleTimer = setTimeout(() => this.#call ?? this.close(), bulkIdleMs).unref();
      this.#isConnected = true;
      this.#frames.start();
    });
  }

  call<Request, Response>(
    method: Method<Request, Response>,
    metadata: Map<string, string>,
    signal: CancelSignal | undefined,
  ): Duplex<Request, Response> {
    this.#frames.send(frameKinds.call, [BulkCall.encode({ path: method.path, metadata }).finish()]);
    const call = new ClientCall(this.#frames, method, { signal, onCancel: () => this.close() });
    this.#call = call;
    if (this.#wasAnswered) this.#reusedAtMs = performance.now();
    if (signal?.aborted) call.cancel();
    return call;
  }

  /**
   * The link may only be slow. So a call goes on if it began before the silence can have, or on a new connection, as
   * the repetition of a dropped one does.
   */
  dropIfSuspect(): void {
    const reusedAtMs = this.#reusedAtMs;
    if (!this.#call) this.close();
    else if (reusedAtMs !== undefined && performance.now() - reusedAtMs < keepAliveMs + answerTimeoutMs)
      this.#frames.close(new Error("no answer to a ping"));
  }

  /** Ends a running call as cancelled. */
  close(): void {
    this.#leavePool(false);
    this.#frames.close();
  }

  acceptsFrame(kind: FrameKind): boolean {
    if (kind === frameKinds.call || !this.#call) throw invalidArgument("the server sent an unexpected frame");
    this.#wasAnswered = true;
    this.#reusedAtMs = undefined;
    return true;
  }

  onFrame(kind: FrameKind, body: Buffer): void {
    const call = this.#call;
    if (kind === frameKinds.message) return call?.receive(body);
    this.#call = undefined;
    // The next call must not wait behind content that the server no longer wants.
    if (!this.#frames.isFlushed) this.close();
    // The body of an `end` frame is empty on success, and otherwise the server's encoded error.
    const error = body.length === 0 ? undefined : this.#errorOf("its answer could not be read", body, undefined);
    call?.finish(error, () => {
      if (this.#isClosed) return;
      this.#idleTimer?.refresh();
      this.#options.onIdle();
    });
  }

  onClose(cause: unknown): void {
    const error = this.#call && this.#errorOf(messageOf(cause) ?? "the connection was lost", undefined, cause);
    this.#leavePool(!this.#wasAnswered);
    this.#call?.finish(error);
  }

  #leavePool(wasRefused: boolean): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#cancelConnectTimeout();
    clearTimeout(this.#idleTimer);
    this.#options.onClose(wasRefused);
  }

  /**
   * @param details the message to use if `detail` is missing or cannot be decoded
   * @param detail the server's error, as an encoded `ErrorDetail`
   */
  #errorOf(details: string, detail: Buffer | undefined, cause: unknown): QuorumError {
    const cancelled = this.#isClosed && detail === undefined;
    const call = { address: this.#options.address, timeoutMs: undefined, cancelled, sent: this.#isConnected };
    return fromStatus({ code: cancelled ? Status.CANCELLED : Status.UNAVAILABLE, details, detail }, call, cause);
  }
}

class ClientCall<Request, Response> extends BulkStream<Request, Response> {
  readonly #method: Method<Request, Response>;
  readonly #signal: CancelSignal | undefined;
  readonly #onCancel: () => void;
  readonly #abort = (): void => this.cancel();

  constructor(
    socket: FramedSocket,
    method: Method<Request, Response>,
    options: { readonly signal: CancelSignal | undefined; readonly onCancel: () => void },
  ) {
    super(socket, (message) => method.requestPieces?.(message) ?? [method.requestSerialize(message)]);
    this.#method = method;
    this.#signal = options.signal;
    this.#onCancel = options.onCancel;
    this.#signal?.addEventListener("abort", this.#abort, { once: true });
  }

  end(): void {
    if (!this.hasEnded) this.socket?.send(frameKinds.end, []);
    this.hasEnded = true;
  }

  /** A call can only be stopped by closing its connection. */
  cancel(): void {
    if (this.socket) this.#onCancel();
  }

  receive(bytes: Buffer): void {
    this.listener(this.#method.responseDeserialize(bytes));
  }

  /** @param onDetached called when the connection is free, before the caller is notified and can start another call */
  finish(error: QuorumError | undefined, onDetached?: () => void): void {
    this.end();
    this.socket = undefined;
    this.#signal?.removeEventListener("abort", this.#abort);
    onDetached?.();
    this.settle(error);
  }
}
