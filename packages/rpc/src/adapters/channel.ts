import { constants, type OutgoingHttpHeaders } from "node:http2";
import type { SecureContext } from "node:tls";
import { type ChannelCredentials, Client, credentials, type Metadata, type ServiceError } from "@grpc/grpc-js";
import {
  assert,
  type CallOptions,
  type CancelSignal,
  type Channel,
  type ConnectOptions,
  type Duplex,
  type Method,
  noop,
  QuorumError,
  type TlsSource,
} from "@quorumfs/core";
import type { LocalSockets, TlsContexts } from "@quorumfs/platform";
import { ControlServiceService } from "@quorumfs/proto";
import { BulkClient } from "./bulk/bulk-client.js";
import { checkServer } from "./check-server.js";
import { ClientDuplex } from "./client-duplex.js";
import { codecOf } from "./codec.js";
import { Connection } from "./connection.js";
import { callOnce, isDirect } from "./direct-call.js";
import { identityToMetadata } from "./identity.js";
import { InProcessClient } from "./in-process/endpoints.js";
import { channelOptionsFor } from "./limits.js";
import { isPoll, PollStream, streamedMethod } from "./poll-stream.js";
import { relayedNameOf } from "./relay.js";
import { errorDetailKey, fromStatus } from "./status.js";
import { timeoutToHeader } from "./timeout-header.js";

const duplexHeaders = { ":method": "POST", "content-type": "application/grpc+proto", te: "trailers" };

interface Cancellable {
  cancel(): void;
}

/** A running grpc-js call. */
interface ClientCall extends Cancellable {
  getPeer(): string;
}

/**
 * A channel to one peer, with connections of its own: a grpc-js one for ordinary calls and server streams, one for
 * duplex streams, one for direct calls (see `direct-call.ts`), which must not queue behind bulk data, one for polls
 * (see `poll-stream.ts`), and bulk connections for chunks. Each is opened on first use.
 */
export class GrpcChannel implements Channel {
  readonly address: string;
  readonly #options: ConnectOptions;
  readonly #contexts: TlsContexts | undefined;
  #client: Client;
  /** The TLS context that the client was created with; a new context needs a new client. */
  #context: SecureContext | undefined;
  readonly #identity: Metadata;
  readonly #target: string;
  readonly #connection: Connection;
  readonly #directConnection: Connection;
  readonly #pollConnection: Connection;
  readonly #polls = new Map<string, PollStream>();
  readonly #bulk: BulkClient;
  readonly #inProcess: InProcessClient | undefined;
  readonly #headers: OutgoingHttpHeaders;

  /**
   * @param contexts required if `options.server` is set
   * @param inProcessAs the certificate with which a server in this process is called directly
   */
  constructor(options: ConnectOptions, contexts?: TlsContexts, local?: LocalSockets, inProcessAs?: TlsSource) {
    assert(!options.server || contexts !== undefined, "a connection over TLS needs an authority");
    this.address = options.address;
    this.#options = options;
    this.#contexts = options.server && contexts;
    this.#context = this.#contexts?.context;
    this.#identity = identityToMetadata(options.identity);
    this.#client = this.#connect();
    this.#connection = new Connection(options, contexts);
    this.#directConnection = new Connection(options, contexts);
    this.#pollConnection = new Connection(options, contexts);
    this.#bulk = new BulkClient(options, contexts, local);
    this.#inProcess = inProcessAs && new InProcessClient(options, inProcessAs);
    this.#headers = { ...duplexHeaders, ":authority": options.address, ...Object.fromEntries(options.identity) };
    this.#target = this.#client.getChannel().getTarget();
  }

  get isLocal(): boolean {
    return this.#bulk.isLocal || this.#inProcess?.server !== undefined;
  }

  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    // A stream sends its headers once, but the proof of an access key expires. `FindLeader` needs no proof.
    const isStreamed =
      isPoll(method) && (method.path === ControlServiceService.findLeader.path || !this.#options.credentials);
    if (!isStreamed) return this.#unary(method, request, options);
    this.#followRenewal();
    return this.#pollOf(method).call(request, options) as Promise<Response>;
  }

  #pollOf(method: Method<unknown, unknown>): PollStream {
    const poll =
      this.#polls.get(method.path) ??
      new PollStream({
        address: this.address,
        path: method.path,
        // Only a stream that the server has a route for gets the offer of bulk connections.
        open: (onAccepted) => this.#open(this.#pollConnection, streamedMethod(method), {}, onAccepted),
        callOrdinarily: (request, options) => this.#unary(method, request, options),
      });
    this.#polls.set(method.path, poll);
    return poll;
  }

  #unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    if (isDirect(method)) {
      const { signal, ...deadline } = options;
      return callOnce(() => this.#open(this.#directConnection, method, deadline), request, signal);
    }
    return new Promise((resolve, reject) => {
      const codec = codecOf(method);
      const call = this.#currentClient().makeUnaryRequest<Request, Response>(
        method.path,
        codec.encodeRequest,
        codec.decodeResponse,
        request,
        this.#metadata(),
        deadlineOf(options),
        (error, response) => {
          watch.end();
          if (error) reject(this.#toQuorumError(error, call, watch, options));
          else if (response !== undefined) resolve(response);
        },
      );
      const watch = new CancelWatch(options.signal, call);
    });
  }

  async *serverStream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): AsyncGenerator<Response, void, undefined> {
    const codec = codecOf(method);
    const call = this.#currentClient().makeServerStreamRequest<Request, Response>(
      method.path,
      codec.encodeRequest,
      codec.decodeResponse,
      request,
      this.#metadata(),
      deadlineOf(options),
    );
    const watch = new CancelWatch(options.signal, call);
    // The stream may emit an error before the loop reads it, or after the loop has exited.
    call.on("error", noop);
    try {
      // Messages are decoded by `responseDeserialize`, but the stream is not typed accordingly.
      for await (const message of call as AsyncIterable<Response>) yield message;
    } catch (error) {
      throw isServiceError(error) ? this.#toQuorumError(error, call, watch, options) : error;
    } finally {
      watch.end();
      call.cancel();
    }
  }

  duplex<Request, Response>(method: Method<Request, Response>, options: CallOptions): Duplex<Request, Response> {
    // A call with a timeout uses gRPC, because bulk connections have no deadlines. So does any call that `#bulk`
    // declines, as it does until the server has said in a gRPC response that it accepts them (`onBulkOffer` below).
    const { timeoutMs, signal } = options;
    if (timeoutMs !== undefined) return this.#open(this.#connection, method, options);
    return (
      this.#inProcess?.open(method, signal) ??
      this.#bulk.open(method, signal) ??
      this.#open(this.#connection, method, options)
    );
  }

  #open<Request, Response>(
    connection: Connection,
    method: Method<Request, Response>,
    options: CallOptions,
    onBulkOffer = this.#bulk.onOffer,
  ): Duplex<Request, Response> {
    const timeout = options.timeoutMs === undefined ? {} : { "grpc-timeout": timeoutToHeader(options.timeoutMs) };
    const credentialHeaders = this.#options.credentials && Object.fromEntries(this.#options.credentials());
    const headers = { ...this.#headers, ...credentialHeaders, ...timeout, ":path": method.path };
    const opened = connection.request(headers);
    if (opened === undefined) {
      const message = `the channel to ${this.address} was closed`;
      return new EndedDuplex(new QuorumError({ code: "cancelled", message, details: { mayHaveRun: false } }));
    }
    const { stream, session } = opened;
    const watch = new CancelWatch(options.signal, { cancel: () => stream.close(constants.NGHTTP2_CANCEL) });
    stream.once("close", () => watch.end());
    return new ClientDuplex<Request, Response>(stream, {
      codec: codecOf(method),
      timeoutMs: options.timeoutMs,
      onBulkOffer,
      translate: (failure, cause) => {
        const { address } = this;
        const call = { address, timeoutMs: options.timeoutMs, cancelled: watch.cancelled, sent: !session.connecting };
        return fromStatus(failure, call, cause);
      },
    });
  }

  close(): void {
    this.#client.close();
    this.#connection.close();
    this.#directConnection.close();
    this.#pollConnection.close();
    this.#bulk.close();
    this.#inProcess?.close();
  }

  #connect(): Client {
    return new Client(
      this.address,
      this.#credentials(),
      channelOptionsFor(this.#options, relayedNameOf(this.#options)),
    );
  }

  #credentials(): ChannelCredentials {
    const { server } = this.#options;
    if (!server || !this.#context) return credentials.createInsecure();
    return credentials.createFromSecureContext(this.#context, {
      checkServerIdentity: (_host, certificate) => checkServer(server, certificate),
    });
  }

  /** A connection keeps the certificate that it started with, so a renewal needs new ones. Running calls continue. */
  #followRenewal(): void {
    const context = this.#contexts?.context;
    if (context === this.#context) return;
    this.#client.close();
    this.#context = context;
    this.#client = this.#connect();
    for (const poll of this.#polls.values()) poll.restart();
    this.#pollConnection.renew();
  }

  #currentClient(): Client {
    this.#followRenewal();
    return this.#client;
  }

  #metadata(): Metadata {
    const metadata = this.#identity.clone();
    const credentialEntries = this.#options.credentials?.();
    if (credentialEntries) for (const [key, value] of credentialEntries) metadata.set(key, value);
    return metadata;
  }

  #toQuorumError(error: ServiceError, call: ClientCall, watch: CancelWatch, options: CallOptions) {
    // `details` is grpc-js's name for the message text; `detail` is our own encoded `ErrorDetail`.
    const detail = error.metadata.get(errorDetailKey)[0];
    const failure = { code: error.code, details: error.details, detail: Buffer.isBuffer(detail) ? detail : undefined };
    const failedCall = {
      address: this.address,
      timeoutMs: options.timeoutMs,
      cancelled: watch.cancelled,
      // `getPeer` returns the target until the call gets a connection, and the peer's address afterwards.
      sent: call.getPeer() !== this.#target,
    };
    return fromStatus(failure, failedCall, error);
  }
}

/** Cancels a call when the caller's signal aborts. */
class CancelWatch {
  readonly #signal: CancelSignal | undefined;
  readonly #call: Cancellable;
  cancelled = false;
  readonly #abort = (): void => {
    this.cancelled = true;
    this.#call.cancel();
  };

  constructor(signal: CancelSignal | undefined, call: Cancellable) {
    this.#signal = signal;
    this.#call = call;
    if (signal?.aborted === true) this.#abort();
    else signal?.addEventListener("abort", this.#abort, { once: true });
  }

  end(): void {
    this.#signal?.removeEventListener("abort", this.#abort);
  }
}

function deadlineOf(options: CallOptions): { deadline?: number } {
  return options.timeoutMs === undefined ? {} : { deadline: Date.now() + options.timeoutMs };
}

function isServiceError(error: unknown): error is ServiceError {
  return error instanceof Error && "code" in error && typeof error.code === "number" && "details" in error;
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
