import { once } from "node:events";
import type { Socket } from "node:net";
import {
  type Client,
  type ClientUnaryCall,
  connectivityState,
  Metadata,
  type ServiceError,
  status as Status,
} from "@grpc/grpc-js";
import { type CallOptions, type Method, noop, QuorumError } from "@quorumfs/core";
import type { Transport, TransportOptions } from "./connection.js";
import { grpcJsClient } from "./grpc-js-client.js";
import { concurrentStreamsMax, streamWindowBytes } from "./limits.js";
import { errorDetailKey, fromStatus } from "./status.js";
import { timeoutMsMax } from "./timeout-header.js";

/** grpc-js sends no ping on demand. But every server refuses a method that it does not know, and that is an answer. */
const pingPath = "/quorumfs.v1.Connection/Ping";
/** Roughly the memory of an empty message. */
const messageCostBytes = 100;
const asIs = (bytes: Buffer): Buffer => bytes;

interface OrdinaryCall<Response> extends CallOptions {
  readonly method: Pick<Method<unknown, Response>, "path" | "responseDeserialize">;
  readonly request: Buffer;
  /** How much of the timeout was spent on connecting. */
  readonly waitedMs: number;
}

/** Carries unary calls and server streams. Its client serves one socket, so grpc-js's own back-off never applies. */
export class GrpcJsTransport implements Transport {
  readonly #options: TransportOptions;
  readonly #client: Client;
  readonly #dialing = new AbortController();
  #socket: Socket | undefined;
  #state: "connecting" | "open" | "destroyed" = "connecting";
  #calls = 0;

  constructor(options: TransportOptions) {
    this.#options = options;
    const secure = async (plain: Socket) => ({ socket: await this.#secure(plain), secure: !!options.peer.server });
    this.#client = grpcJsClient(options.dialer, { signal: this.#dialing.signal, secure });
    this.#followAttempt();
  }

  get socket(): Socket | undefined {
    return this.#socket;
  }

  get isClosing(): boolean {
    return (
      this.#state !== "connecting" && this.#client.getChannel().getConnectivityState(false) !== connectivityState.READY
    );
  }

  unary<Response>(call: OrdinaryCall<Response>): Promise<Response> {
    const { method, request } = call;
    return new Promise((resolve, reject) => {
      const decode = (bytes: Buffer) => method.responseDeserialize(bytes);
      const running = this.#client.makeUnaryRequest(
        method.path,
        asIs,
        decode,
        request,
        this.#metadata(),
        deadlineOf(call),
        (error, response) => {
          if (error) reject(this.#translate(error, running, call));
          else if (response !== undefined) resolve(response);
        },
      );
      this.#track(running, call);
    });
  }

  /** Starts at once, and reads one window ahead, because grpc-js drops the unread messages of a call that fails. */
  serverStream<Response>(call: OrdinaryCall<Response>): AsyncGenerator<Response, void, undefined> {
    const { method, request, signal } = call;
    const decode = (bytes: Buffer) => ({
      message: method.responseDeserialize(bytes),
      bytes: bytes.length + messageCostBytes,
    });
    const running = this.#client.makeServerStreamRequest(
      method.path,
      asIs,
      decode,
      request,
      this.#metadata(),
      deadlineOf(call),
    );
    const unread: ReturnType<typeof decode>[] = [];
    let unreadBytes = 0;
    let end: QuorumError | "ok" | undefined;
    let wake: () => void = noop;
    this.#track(running, call);
    running.on("data", (next: ReturnType<typeof decode>) => {
      unread.push(next);
      if ((unreadBytes += next.bytes) >= streamWindowBytes) running.pause();
      wake();
    });
    const onEnd = (error?: ServiceError): void => {
      end ??= error ? this.#translate(error, running, call) : "ok";
      wake();
    };
    running.on("error", onEnd).on("end", onEnd);
    const { address } = this.#options.peer;
    return (async function* () {
      try {
        while (!signal?.aborted) {
          const next = unread.shift();
          if (next) {
            if ((unreadBytes -= next.bytes) < streamWindowBytes) running.resume();
            yield next.message;
          } else if (end === "ok") return;
          else if (end && running.readableLength === 0) throw end;
          else await new Promise<void>((resolve) => (wake = resolve));
        }
        const message = `the call to ${address} was cancelled`;
        throw new QuorumError({ code: "cancelled", message, details: { mayHaveRun: true } });
      } finally {
        running.cancel();
      }
    })();
  }

  ping(onAnswer: () => void): void {
    // No further call gets through to a server that stops, or that has all the calls that it allows.
    const isFull = this.#calls >= concurrentStreamsMax;
    if (isFull) this.#options.onUnpingable();
    if (isFull || this.isClosing) onAnswer();
    else this.#callUnknown(onAnswer);
  }

  destroy(): void {
    if (this.#state === "destroyed") return;
    this.#state = "destroyed";
    this.#client.close();
    // grpc-js may be about to dial in this turn, and `net.connect` goes on despite a signal that is aborted already.
    setImmediate(() => (this.#socket ? this.#socket.destroy() : this.#dialing.abort()));
  }

  async #secure(plain: Socket): Promise<Socket> {
    const { peer, dialer, context } = this.#options;
    plain.on("error", noop);
    if (this.#state !== "connecting" || this.#socket) throw new Error("connection lost");
    const socket = (this.#socket = dialer.adopt(plain, context));
    socket.on("error", (error) => this.#lose(error)).once("close", () => this.#lose());
    if (peer.server) await once(socket, "secureConnect");
    return socket;
  }

  #followAttempt(): void {
    if (this.#state !== "connecting") return;
    const channel = this.#client.getChannel();
    const state = channel.getConnectivityState(!this.#socket);
    if (state === connectivityState.TRANSIENT_FAILURE) {
      // Only a call learns the reason.
      this.#callUnknown((error) => this.#onRefused(error?.details ?? ""));
    } else if (state === connectivityState.CONNECTING || !this.#socket) {
      // The deadline's timer keeps the process alive during the handshake.
      const onChange = () => setImmediate(() => this.#followAttempt());
      channel.watchConnectivityState(channel.getConnectivityState(false), Date.now() + timeoutMsMax, onChange);
    } else {
      this.#state = "open";
      this.#options.onOpen();
    }
  }

  /** grpc-js keeps only the text of the socket's error, and that of a name with several addresses has none. */
  #onRefused(details: string): void {
    if (this.#state !== "connecting") return;
    const reason = /Last error: (?:Error: )?(.*?)(?:\. Resolution note|$)/.exec(details)?.[1] ?? details;
    if (reason !== "AggregateError") return this.#lose(new Error(reason));
    this.#socket = this.#options.dialer
      .dial("h2", this.#options.context)
      .on("error", (error) => this.#lose(error))
      .once("connect", () => this.#lose());
  }

  #callUnknown(onEnd: (error: ServiceError | null) => void): void {
    this.#client.makeUnaryRequest(pingPath, asIs, asIs, Buffer.alloc(0), onEnd);
  }

  #lose(error?: Error): void {
    if (this.#state === "destroyed") return;
    this.destroy();
    this.#options.onLost(error);
  }

  #track(running: ClientUnaryCall, { signal }: CallOptions): void {
    const { onCall, onAnswer, onCallEnd } = this.#options;
    const cancel = (): void => running.cancel();
    signal?.addEventListener("abort", cancel);
    this.#calls += 1;
    onCall();
    running.on("metadata", onAnswer).on("status", ({ code }) => {
      signal?.removeEventListener("abort", cancel);
      this.#calls -= 1;
      onCallEnd({ wasReset: code === Status.CANCELLED || code === Status.DEADLINE_EXCEEDED });
    });
  }

  #metadata(): Metadata {
    const { identity, credentials } = this.#options.peer;
    const metadata = new Metadata();
    for (const [key, value] of [...identity, ...(credentials?.() ?? [])]) metadata.set(key, value);
    return metadata;
  }

  #translate(error: ServiceError, running: ClientUnaryCall, { signal, timeoutMs }: CallOptions): QuorumError {
    // `details` is grpc-js's name for the text; `detail` is our encoded `ErrorDetail`.
    const [detail] = error.metadata.get(errorDetailKey);
    const failure = { code: error.code, details: error.details, detail: Buffer.isBuffer(detail) ? detail : undefined };
    // `getPeer` returns the target until the call has a stream.
    const sent = running.getPeer() !== this.#client.getChannel().getTarget();
    const { address } = this.#options.peer;
    return fromStatus(failure, { address, timeoutMs, cancelled: signal?.aborted === true, sent }, error);
  }
}

function deadlineOf({ timeoutMs, waitedMs }: OrdinaryCall<unknown>): { readonly deadline?: number } {
  return timeoutMs === undefined ? {} : { deadline: Date.now() + Math.min(timeoutMs - waitedMs, timeoutMsMax) };
}
