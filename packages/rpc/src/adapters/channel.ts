import { constants, type OutgoingHttpHeaders } from "node:http2";
import type { SecureContext } from "node:tls";
import { status as Status } from "@grpc/grpc-js";
import {
  assert,
  type CallOptions,
  CancelScope,
  type Channel,
  type Clock,
  type ConnectOptions,
  type Duplex,
  type Method,
  QuorumError,
  type TlsSource,
} from "@quorumfs/core";
import type { LocalSockets, TlsContexts } from "@quorumfs/platform";
import { BulkClient } from "./bulk/bulk-client.js";
import { ClientDuplex } from "./client-duplex.js";
import { codecOf, encodeRequest } from "./codec.js";
import { Connection, type Session } from "./connection.js";
import { Dialer } from "./dialer.js";
import { DirectCalls, directMethods } from "./direct-call.js";
import { GrpcJsTransport } from "./grpc-js-transport.js";
import { Http2Transport } from "./http2-transport.js";
import { InProcessClient } from "./in-process/endpoints.js";
import type { KeepAlive } from "./keep-alive.js";
import { chunkSilenceMsMax } from "./limits.js";
import { withPadding } from "./padding.js";
import { fromStatus } from "./status.js";
import { messageOf } from "./system-errors.js";
import { timeoutMsMax, timeoutToHeader } from "./timeout-header.js";

const callHeaders = { ":method": "POST", "content-type": "application/grpc+proto", te: "trailers" };

interface ChannelContext {
  readonly clock: Clock;
  readonly neighbors: Set<KeepAlive>;
  /** Required for a connection over TLS. */
  readonly contexts?: TlsContexts | undefined;
  readonly local?: LocalSockets | undefined;
  /** The certificate with which a server in this process is called directly. */
  readonly inProcessAs?: TlsSource | undefined;
  /** For each of its connections. Default: `callsPerConnectionMax`. */
  readonly callsMax?: number;
}

interface StreamOptions extends CallOptions {
  readonly onBulkOffer?: (() => void) | undefined;
}

/**
 * A channel to one peer. So that small calls do not queue behind large ones, it has several connections, each opened on
 * first use: one for ordinary calls and server streams, one for duplex streams, one for direct calls (see
 * `direct-call.ts`), and bulk connections for chunks.
 */
export class GrpcChannel implements Channel {
  readonly address: string;
  readonly #options: ConnectOptions;
  readonly #clock: Clock;
  readonly #contexts: TlsContexts | undefined;
  /** The TLS context of the polls' streams. */
  #pollContext: SecureContext | undefined;
  readonly #dialer: Dialer;
  readonly #ordinary: Connection<GrpcJsTransport>;
  readonly #duplexes: Connection<Http2Transport>;
  readonly #direct: Connection<Http2Transport>;
  readonly #directCalls = new Map<string, DirectCalls>();
  readonly #bulk: BulkClient;
  readonly #inProcess: InProcessClient | undefined;
  readonly #headers: OutgoingHttpHeaders;

  constructor(options: ConnectOptions, { clock, neighbors, contexts, local, inProcessAs, callsMax }: ChannelContext) {
    assert(!options.server || contexts !== undefined, "a connection over TLS needs an authority");
    this.address = options.address;
    this.#options = options;
    this.#clock = clock;
    this.#contexts = options.server && contexts;
    const dialer = (this.#dialer = new Dialer(options, clock, this.#contexts));
    const onSilence = (): void => this.#bulk.dropSuspects();
    const connection = { peer: options, dialer, contexts: this.#contexts, clock, neighbors, callsMax, onSilence };
    this.#ordinary = new Connection({ ...connection, transport: GrpcJsTransport });
    this.#direct = new Connection({ ...connection, transport: Http2Transport });
    this.#duplexes = new Connection({
      ...connection,
      transport: Http2Transport,
      ...(options.purpose === "bulk" && { silenceMsMax: chunkSilenceMsMax }),
    });
    this.#bulk = new BulkClient(options, { dialer, contexts: this.#contexts, local });
    this.#inProcess = inProcessAs && new InProcessClient(options, inProcessAs);
    this.#headers = { ...callHeaders, ":authority": dialer.authority, ...Object.fromEntries(options.identity) };
  }

  get isLocal(): boolean {
    return this.#bulk.isLocal || this.#inProcess?.server !== undefined;
  }

  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    if (!directMethods.has(method.path)) return this.#callOrdinarily(method, request, options);
    this.#followRenewal();
    return this.#directCallsOf(method).call(request, options) as Promise<Response>;
  }

  #directCallsOf(method: Method<unknown, unknown>): DirectCalls {
    const calls =
      this.#directCalls.get(method.path) ??
      new DirectCalls({
        address: this.address,
        method,
        usesAccessKey: this.#options.credentials !== undefined,
        // Only a stream that the server has a route for gets the offer of bulk connections.
        open: (streamed, options, onBulkOffer) =>
          this.#open(this.#direct.session(), streamed, { ...options, onBulkOffer }),
        keepAlive: () => this.#direct.keepAlive,
        callOrdinarily: (request, options) => this.#callOrdinarily(method, request, options),
      });
    this.#directCalls.set(method.path, calls);
    return calls;
  }

  /** A stream keeps the certificate that it started with, so a renewal needs new ones. Running calls continue. */
  #followRenewal(): void {
    const context = this.#contexts?.context;
    if (context === this.#pollContext) return;
    this.#pollContext = context;
    for (const calls of this.#directCalls.values()) calls.restart();
  }

  async #callOrdinarily<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    // The call may have to wait, and its caller is free to change the request meanwhile.
    const call = { ...options, method, request: encodeRequest(method, request) };
    return this.#whenOpen(options, (transport, waitedMs) => transport.unary({ ...call, waitedMs }));
  }

  async *serverStream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): AsyncGenerator<Response, void, undefined> {
    const call = { ...options, method, request: encodeRequest(method, request) };
    yield* await this.#whenOpen(options, (transport, waitedMs) => transport.serverStream({ ...call, waitedMs }));
  }

  duplex<Request, Response>(method: Method<Request, Response>, options: CallOptions): Duplex<Request, Response> {
    // A call with a timeout uses gRPC, because bulk connections have no deadlines. So does any call that `#bulk`
    // declines, as it does until the server has said in a gRPC response that it accepts them (`onBulkOffer` below).
    const { timeoutMs, signal } = options;
    if (timeoutMs !== undefined) return this.#open(this.#duplexes.session(), method, options);
    return (
      this.#inProcess?.open(method, signal) ??
      this.#bulk.open(method, signal) ??
      this.#open(this.#duplexes.session(), method, options)
    );
  }

  /** Ordinary calls that have been sent may finish. */
  close(): void {
    this.#ordinary.drain();
    this.#duplexes.close();
    this.#direct.close();
    this.#bulk.close();
    this.#dialer.close();
    this.#inProcess?.close();
  }

  /** An ordinary call may not be safe to repeat, so it is sent only to a server that has answered. */
  async #whenOpen<Result>(
    options: CallOptions,
    send: (transport: GrpcJsTransport, waitedMs: number) => Result | Promise<Result>,
  ): Promise<Result> {
    const startedAtMs = this.#clock.nowMs();
    const { signal, timeoutMs = Infinity } = options;
    for (let waitedMs = 0; ; waitedMs = this.#clock.nowMs() - startedAtMs) {
      if (signal?.aborted) throw this.#errorOf(Status.CANCELLED, { sent: false });
      if (waitedMs >= timeoutMs) throw this.#errorOf(Status.DEADLINE_EXCEEDED, { sent: false, timeoutMs });
      const session = this.#ordinarySession();
      if (session.isOpen) return send(session.transport, waitedMs);
      const cause = await this.#awaitAttempt(session, { signal, timeoutMs: timeoutMs - waitedMs });
      if (cause) throw this.#errorOf(Status.UNAVAILABLE, { sent: false, cause });
    }
  }

  #ordinarySession(): Session<GrpcJsTransport> {
    let cause: unknown;
    try {
      const session = this.#ordinary.session();
      if (session) return session;
      cause = new Error("the channel was closed");
    } catch (invalidAddress) {
      cause = invalidAddress;
    }
    throw this.#errorOf(Status.UNAVAILABLE, { sent: false, cause });
  }

  /** @returns why the attempt to connect has failed, if it has */
  async #awaitAttempt(
    session: Session<GrpcJsTransport>,
    { signal, timeoutMs }: { readonly signal: CallOptions["signal"]; readonly timeoutMs: number },
  ): Promise<unknown> {
    using wait = new CancelScope(signal).abortAfter(this.#clock, Math.min(timeoutMs, timeoutMsMax));
    return await session.settled(wait);
  }

  #open<Request, Response>(
    session: Session<Http2Transport> | undefined,
    method: Method<Request, Response>,
    { signal, timeoutMs, onBulkOffer }: StreamOptions,
  ): Duplex<Request, Response> {
    const { address, credentials } = this.#options;
    if (!session) {
      const message = `the channel to ${address} was closed`;
      return new EndedDuplex(new QuorumError({ code: "cancelled", message, details: { mayHaveRun: false } }));
    }
    const leftMs = timeoutMs === undefined ? undefined : Math.min(timeoutMs, timeoutMsMax);
    const stream = session.transport.request({
      ...this.#headers,
      ...(credentials && Object.fromEntries(credentials())),
      ...(leftMs !== undefined && { "grpc-timeout": timeoutToHeader(leftMs) }),
      ":path": method.path,
    });
    const cancel = (): void => stream.close(constants.NGHTTP2_CANCEL);
    if (signal?.aborted) cancel();
    else signal?.addEventListener("abort", cancel, { once: true });
    stream.once("close", () => signal?.removeEventListener("abort", cancel));
    return new ClientDuplex<Request, Response>(stream, {
      codec: codecOf(withPadding(method, this.#clock)),
      timeoutMs: leftMs,
      onBulkOffer: onBulkOffer ?? ((headers) => this.#bulk.onOffer(headers, session)),
      translate: (failure, cause) =>
        fromStatus(
          failure,
          { address, timeoutMs, cancelled: signal?.aborted === true, sent: session.transport.hasConnected },
          cause,
        ),
    });
  }

  /** For a call that this side ends. */
  #errorOf(
    code: Status,
    { sent, timeoutMs, cause }: { sent: boolean; timeoutMs?: number; cause?: unknown },
  ): QuorumError {
    const call = { address: this.address, timeoutMs, cancelled: code === Status.CANCELLED, sent };
    return fromStatus({ code, details: messageOf(cause) ?? "", detail: undefined }, call, cause);
  }
}

/** A stream that failed before it could be opened. */
class EndedDuplex<Out, In> implements Duplex<Out, In> {
  readonly #error: Error;

  constructor(error: Error) {
    this.#error = error;
  }

  write(): boolean {
    return true;
  }

  end(): void {}

  cancel(): void {}

  pause(): void {}

  resume(): void {}

  onMessage(): void {}

  onDrain(): void {}

  onEnd(listener: (error: Error | undefined) => void): void {
    queueMicrotask(() => listener(this.#error));
  }
}
