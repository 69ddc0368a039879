/**
 * Duplex calls between the roles of one process, without a socket, HTTP/2 or TLS. They reach the same routes as gRPC
 * does, and so the same guard. The caller's certificate is checked as under TLS, and gives the same rights.
 *
 * A message is still encoded, which copies it once. Neither side can then see the other reuse its memory: a client that
 * gives up on a chunk refills its buffer while the DataNode may still be writing what it has verified. A server
 * that has no further use for a message's memory can hand it over instead.
 */
import { X509Certificate } from "node:crypto";
import {
  type CancelSignal,
  CancelSource,
  type ConnectOptions,
  type Duplex,
  type Log,
  type Method,
  noop,
  type ProvedCaller,
  QuorumError,
  type Route,
  type ServedDuplex,
  type TlsSource,
} from "@quorumfs/core";
import { alignedBuffers, type BufferPool, checkCaller, pageBytes, plainBuffers, provedBy } from "@quorumfs/platform";
import { bulkPaths } from "./bulk/bulk-stream.js";
import { type Codec, codecOf, Undecodable } from "./codec.js";
import { FrameWindow } from "./frame-window.js";
import { fromStatus, toStatus } from "./status.js";

/** By the id in their certificates. */
const servers = new Map<string, InProcessServer>();

/** There is no handshake at which an expired certificate would be noticed. */
const checkCallerEveryMs = 10_000;

// One error object serves all calls, because a stack trace for each would be expensive.
const details = { mayHaveRun: true };
const cancelledError = new QuorumError({ code: "cancelled", message: "the call was cancelled", details });
const closedError = new QuorumError({ code: "unavailable", message: "the server closed the stream", details });
const disconnectedError = new QuorumError({ code: "unavailable", message: "the caller has disconnected" });

interface DuplexRoute {
  readonly handle: Extract<Route, { kind: "duplex" }>["handle"];
  readonly codec: Codec<unknown, unknown>;
  readonly isBulk: boolean;
  /** What the caller gets for what the handler has thrown. */
  readonly errorOf: (thrown: unknown) => QuorumError;
}

/** Offers a listener's duplex routes to the channels of this process that expect its certificate. */
export class InProcessServer {
  readonly routes = new Map<string, DuplexRoute>();
  readonly tls: TlsSource;
  readonly name: ProvedCaller["name"];
  readonly #calls = new Set<Call>();
  #onIdle = noop;

  constructor(
    routes: readonly Route[],
    options: { readonly tls: TlsSource; readonly address: string; readonly log: Log },
  ) {
    const { tls, address, log } = options;
    const failedCall = { address, timeoutMs: undefined, cancelled: false, sent: true };
    for (const route of routes) {
      if (route.kind !== "duplex") continue;
      const { path } = route.method;
      const errorOf = (thrown: unknown) => fromStatus(toStatus(thrown, { log, method: path }), failedCall);
      this.routes.set(path, {
        handle: route.handle,
        codec: codecOf(route.method),
        isBulk: bulkPaths.has(path),
        errorOf,
      });
    }
    this.tls = tls;
    this.name = tls.own && provedBy(new X509Certificate(tls.own.chain)).name;
    if (this.name) servers.set(this.name.id, this);
  }

  enter(call: Call): void {
    this.#calls.add(call);
  }

  leave(call: Call): void {
    this.#calls.delete(call);
    if (this.#calls.size === 0) this.#onIdle();
  }

  /** Accepts no further calls. Resolves when the running ones have ended. */
  async drain(): Promise<void> {
    if (this.name && servers.get(this.name.id) === this) servers.delete(this.name.id);
    if (this.#calls.size > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
  }

  /** Breaks the calls that are still running. */
  close(): void {
    for (const call of this.#calls) call.abort(closedError);
  }
}

/** A channel's calls to its server, while that runs in this process. */
export class InProcessClient {
  readonly #options: ConnectOptions;
  readonly #tls: TlsSource;
  readonly #calls = new Set<Call>();
  #checked: { readonly chain: string; readonly atMs: number; readonly proved: ProvedCaller } | undefined;
  #isClosed = false;

  constructor(options: ConnectOptions, tls: TlsSource) {
    this.#options = options;
    this.#tls = tls;
  }

  get server(): InProcessServer | undefined {
    const expected = this.#options.server;
    const server = expected?.id === undefined ? undefined : servers.get(expected.id);
    if (!expected || server?.name?.role !== expected.role) return undefined;
    return (expected.clusterId ?? server.name.clusterId) === server.name.clusterId ? server : undefined;
  }

  /** @returns undefined if the call has to use the network */
  open<Request, Response>(
    method: Method<Request, Response>,
    signal: CancelSignal | undefined,
  ): Duplex<Request, Response> | undefined {
    const { server } = this;
    const route = server?.routes.get(method.path);
    const { own } = this.#tls;
    if (!server || !route || !own || this.#isClosed || signal?.aborted) return undefined;
    const { identity: fixed, credentials } = this.#options;
    const identity = credentials ? new Map([...fixed, ...credentials()]) : fixed;
    const proved = this.#provedTo(server, own.chain);
    const cancel = () => call.abort(cancelledError);
    const call: Call = new Call(route, () => {
      signal?.removeEventListener("abort", cancel);
      this.#calls.delete(call);
      server.leave(call);
    });
    signal?.addEventListener("abort", cancel, { once: true });
    this.#calls.add(call);
    server.enter(call);
    process.nextTick(() => {
      try {
        if (!call.signal.aborted) route.handle(call.served, { peer: "local", proved, identity, signal: call.signal });
      } catch (thrown) {
        call.served.fail(thrown);
      }
    });
    // The route has the method's path, and so its types.
    return call.caller as Duplex<Request, Response>;
  }

  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls) call.abort(cancelledError);
  }

  #provedTo(server: InProcessServer, chain: string): ProvedCaller {
    const atMs = performance.now();
    if (this.#checked?.chain !== chain || atMs - this.#checked.atMs > checkCallerEveryMs) {
      this.#checked = { chain, atMs, proved: checkCaller(new X509Certificate(chain), server.tls.authority) };
    }
    return this.#checked.proved;
  }
}

/** Both ends of one call. */
class Call {
  readonly caller: Duplex<unknown, unknown>;
  readonly served: ServedDuplex<unknown, unknown>;
  readonly signal = new CancelSource();
  readonly #requests: Pipe;
  readonly #responses: Pipe;

  constructor({ codec, isBulk, errorOf }: DuplexRoute, onOver: () => void) {
    const requests = new Pipe({
      encode: (message) => (isBulk ? join(codec.requestPieces(message), alignedBuffers) : codec.encodeRequest(message)),
      decode: codec.decodeRequest,
      onThrown: (thrown) => this.served.fail(thrown),
      onOver: noop,
    });
    const responses = new Pipe({
      encode: (message) => (isBulk ? join(codec.responsePieces(message), plainBuffers) : codec.encodeResponse(message)),
      decode: codec.decodeResponse,
      onThrown: (cause) =>
        this.abort(new QuorumError({ code: "unavailable", message: "an answer could not be read", details, cause })),
      onOver: () => {
        requests.abort(disconnectedError);
        this.signal.abort(disconnectedError);
        onOver();
      },
    });
    const finish = (error: QuorumError | undefined): void => {
      if (!responses.isOpen) return;
      requests.abort(error && cancelledError);
      responses.end(error);
    };
    this.#requests = requests;
    this.#responses = responses;
    this.caller = Object.assign(new End(requests, responses), {
      isBulk,
      end: () => requests.end(undefined),
      cancel: () => this.abort(cancelledError),
    });
    this.served = Object.assign(new End(responses, requests), {
      isBulk,
      handOver: (message: unknown, onSent: () => void) => responses.handOver(message, onSent),
      end: () => finish(undefined),
      cancel: () => finish(closedError),
      fail: (thrown: unknown) => responses.isOpen && finish(errorOf(thrown)),
      reuse: (bytes: Uint8Array) => alignedBuffers.giveBack(bytes),
    });
  }

  /** @param error what the caller gets */
  abort(error: QuorumError): void {
    this.#requests.abort(disconnectedError);
    this.#responses.abort(error);
  }
}

/** What both ends of a call have in common. */
class End {
  readonly #outgoing: Pipe;
  readonly #incoming: Pipe;

  constructor(outgoing: Pipe, incoming: Pipe) {
    this.#outgoing = outgoing;
    this.#incoming = incoming;
  }

  get isHandedOver(): boolean {
    return this.#incoming.isHandedOver;
  }

  write(message: unknown, onSent?: () => void): boolean {
    return this.#outgoing.write(message, onSent);
  }

  onDrain(listener: () => void): void {
    this.#outgoing.window.onDrain(listener);
  }

  pause(): void {
    this.#incoming.setPaused(true);
  }

  resume(): void {
    this.#incoming.setPaused(false);
  }

  onMessage(listener: (message: unknown) => void): void {
    this.#incoming.onMessage(listener);
  }

  onEnd(listener: (error: Error | undefined) => void): void {
    this.#incoming.onEnd(listener);
  }
}

interface PipeOptions {
  readonly encode: (message: unknown) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => unknown;
  /** Gets what decoding or the listener throws. */
  readonly onThrown: (thrown: unknown) => void;
  /** Called once, when the end has been delivered. */
  readonly onOver: () => void;
}

type Waiting = { readonly onSent: (() => void) | undefined } & (
  | { readonly bytes: Uint8Array }
  | { readonly message: unknown }
);

/** One direction of a call. As with a socket, nothing is delivered before the sender's own code has returned. */
class Pipe {
  readonly window = new FrameWindow();
  readonly #options: PipeOptions;
  readonly #queue: Waiting[] = [];
  /** Describes the message that is being delivered. */
  isHandedOver = false;
  #onMessage: ((message: unknown) => void) | undefined;
  #onEnd: (error: Error | undefined) => void = noop;
  #error: Error | undefined;
  #state: "open" | "ending" | "aborted" | "over" = "open";
  #isPaused = false;
  #isScheduled = false;

  constructor(options: PipeOptions) {
    this.#options = options;
  }

  get isOpen(): boolean {
    return this.#state === "open";
  }

  write(message: unknown, onSent: (() => void) | undefined): boolean {
    if (!this.isOpen) return true;
    return this.#enqueue({ bytes: this.#options.encode(message), onSent });
  }

  handOver(message: unknown, onSent: () => void): void {
    if (this.isOpen) this.#enqueue({ message, onSent });
  }

  #enqueue(waiting: Waiting): boolean {
    this.#queue.push(waiting);
    this.#schedule();
    return this.window.enter();
  }

  /** The end follows the messages that are waiting. */
  end(error: Error | undefined): void {
    if (!this.isOpen) return;
    this.#state = "ending";
    this.#error = error;
    this.#schedule();
  }

  /** The end replaces the messages that are waiting. */
  abort(error: Error | undefined): void {
    if (this.#state === "aborted" || this.#state === "over") return;
    this.#state = "aborted";
    this.#error = error;
    this.#queue.length = 0;
    this.#schedule();
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (!isPaused) this.#schedule();
  }

  onMessage(listener: (message: unknown) => void): void {
    this.#onMessage = listener;
    if (this.#queue.length > 0) this.#schedule();
  }

  onEnd(listener: (error: Error | undefined) => void): void {
    this.#onEnd = listener;
    if (this.#state === "over") queueMicrotask(() => listener(this.#error));
  }

  #schedule(): void {
    if (!this.#isScheduled) process.nextTick(this.#deliver);
    this.#isScheduled = true;
  }

  readonly #deliver = (): void => {
    const { decode, onThrown, onOver } = this.#options;
    this.#isScheduled = false;
    while (!this.#isPaused && this.#onMessage) {
      const next = this.#queue.shift();
      if (!next) break;
      try {
        this.isHandedOver = "message" in next;
        const message = "message" in next ? next.message : decode(next.bytes);
        if (message instanceof Undecodable) throw message.error;
        this.#onMessage(message);
      } catch (thrown) {
        onThrown(thrown);
      }
      this.window.leave();
      next.onSent?.();
    }
    if (this.#queue.length > 0 || this.#state === "open" || this.#state === "over") return;
    this.#state = "over";
    this.#onEnd(this.#error);
    onOver();
  };
}

/** Copies the pieces into a pooled buffer, with the first large one at the start of a page, as direct I/O needs it. */
function join(pieces: readonly Uint8Array[], pool: BufferPool): Uint8Array {
  let length = 0;
  let contentOffset: number | undefined;
  for (const piece of pieces) {
    if (piece.length > pageBytes) contentOffset ??= length;
    length += piece.length;
  }
  if (contentOffset === undefined) return Buffer.concat(pieces, length);
  const padding = pageBytes - (contentOffset % pageBytes);
  const bytes = pool.take(padding + length).subarray(padding);
  let at = 0;
  for (const piece of pieces) {
    bytes.set(piece, at);
    at += piece.length;
  }
  return bytes;
}
