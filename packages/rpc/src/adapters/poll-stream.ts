/**
 * Some unary calls are repeated day and night, and opening an HTTP/2 stream for each costs far more than its answer. So
 * once such a poll has succeeded a few times, the channel opens a stream for it, which carries one call at a time.
 *
 * That stream has a path of its own, and is used only after the server has accepted it. Until then, with a server of an
 * earlier release, and after any failure, the calls are ordinary ones. A lane would not do: it reconnects with a
 * back-off, and its caller is authorized once, not for each call.
 */
import { status as Status } from "@grpc/grpc-js";
import {
  type CallContext,
  type CallOptions,
  CancelSource,
  type Duplex,
  invalidArgument,
  type Method,
  type QuorumError,
  type Route,
  type ServedDuplex,
} from "@quorumfs/core";
import {
  AccessServiceService,
  ControlServiceService,
  type FindLeaderResponse,
  MaintenanceServiceService,
} from "@quorumfs/proto";
import type { KeepAlive } from "./keep-alive.js";
import { fromStatus } from "./status.js";

const pollPaths: ReadonlySet<string> = new Set([
  ControlServiceService.controlVote.path,
  ControlServiceService.findLeader.path,
  AccessServiceService.listRevocations.path,
  MaintenanceServiceService.checkHealth.path,
]);

/** More than most commands make, so that they are spared another connection. */
export const ordinaryPolls = 8;

export function isPoll({ path }: { readonly path: string }): boolean {
  return pollPaths.has(path);
}

export function streamedMethod(method: Method<unknown, unknown>): Method<unknown, unknown> {
  return { ...method, path: `${method.path}Repeatedly`, requestStream: true, responseStream: true };
}

interface PollStreamOptions {
  readonly address: string;
  readonly path: string;
  readonly open: (onAccepted: () => void) => Duplex<unknown, unknown>;
  /** That of the stream's connection. */
  readonly keepAlive: () => KeepAlive | undefined;
  readonly callOrdinarily: (request: unknown, options: CallOptions) => Promise<unknown>;
}

/** The calls of one method on one channel. */
export class PollStream {
  readonly #options: PollStreamOptions;
  #stream: Duplex<unknown, unknown> | undefined;
  #isAccepted = false;
  /** The call that is on the stream. */
  #call: { readonly resolve: (response: unknown) => void; readonly reject: (error: Error) => void } | undefined;
  /** Of ordinary calls, since the last stream ended. */
  #successes = 0;

  constructor(options: PollStreamOptions) {
    this.#options = options;
  }

  async call(request: unknown, options: CallOptions): Promise<unknown> {
    const { timeoutMs, signal } = options;
    const stream = this.#stream;
    if (!stream || !this.#isAccepted || this.#call || signal?.aborted) {
      const response = await this.#options.callOrdinarily(request, options);
      if (this.#mayStream(response) && (this.#successes += 1) === ordinaryPolls) this.#open();
      return response;
    }
    // A late answer must not be taken for that of the next call, so the stream goes too.
    const abort = (): void => this.#drop(this.#errorOf(Status.CANCELLED, "the call was cancelled"));
    const expire = (): void => this.#drop(this.#errorOf(Status.DEADLINE_EXCEEDED, "deadline exceeded", timeoutMs));
    const timer = timeoutMs === undefined ? undefined : setTimeout(expire, timeoutMs);
    signal?.addEventListener("abort", abort);
    try {
      return await new Promise((resolve, reject) => {
        this.#call = { resolve, reject };
        stream.write(request);
        this.#options.keepAlive()?.noteCall();
      });
    } finally {
      this.#call = undefined;
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
  }

  /** Ends the stream once its call is answered. Further calls are ordinary ones, until there is a new stream. */
  restart(): void {
    if (this.#call) this.#stream?.end();
    else this.#drop(this.#errorOf(Status.CANCELLED, "the call was cancelled"));
    this.#isAccepted = false;
  }

  /**
   * "I lead" must hold for the channel's other calls too. Behind a load balancer or a shared name, the stream's
   * connection might reach another SuperNode than theirs. So it is opened only to a SuperNode's own address.
   */
  #mayStream(response: unknown): boolean {
    const { address, path } = this.#options;
    if (path !== ControlServiceService.findLeader.path) return true;
    return (response as FindLeaderResponse).superNodes?.addresses.includes(address) === true;
  }

  #open(): void {
    const stream = this.#options.open(() => {
      if (this.#stream === stream) this.#isAccepted = true;
    });
    this.#stream = stream;
    stream.onMessage((response) => {
      if (this.#stream !== stream) return;
      this.#options.keepAlive()?.noteAnswer();
      this.#call?.resolve(response);
    });
    stream.onEnd((error) => {
      if (this.#stream === stream) this.#drop(error ?? this.#errorOf(Status.UNAVAILABLE, "the server is stopping"));
    });
  }

  #drop(error: Error): void {
    const stream = this.#stream;
    this.#stream = undefined;
    this.#isAccepted = false;
    this.#successes = 0;
    this.#call?.reject(error);
    stream?.cancel();
  }

  #errorOf(code: Status, details: string, timeoutMs?: number): QuorumError {
    const call = { address: this.#options.address, timeoutMs, cancelled: code === Status.CANCELLED, sent: true };
    return fromStatus({ code, details, detail: undefined }, call, undefined);
  }
}

type UnaryRoute = Extract<Route, { kind: "unary" }>;

/** The server's ends of such streams. Each request goes through the unary route, and so through its guard. */
export class PollServer {
  /** For each open stream, what ends it once its call is answered. */
  readonly #drains = new Set<() => void>();

  routeFor({ method, handle }: UnaryRoute): Extract<Route, { kind: "duplex" }> {
    return {
      kind: "duplex",
      method: streamedMethod(method),
      handle: (stream, context) => this.#serve(handle, stream, context),
    };
  }

  drain(): void {
    for (const drain of this.#drains) drain();
  }

  #serve(handle: UnaryRoute["handle"], stream: ServedDuplex<unknown, unknown>, context: CallContext): void {
    const { peer, proved, identity, signal: streamEnded } = context;
    let running: CancelSource | undefined;
    let isDraining = false;
    const drain = (): void => {
      isDraining = true;
      if (!running) stream.end();
    };
    const answer = async (request: unknown): Promise<void> => {
      if (running) throw invalidArgument("this stream carries one call at a time");
      // Each call has its own signal, since handlers leave their listeners on it.
      running = new CancelSource();
      // The answers to a caller that does not read them must not pile up.
      if (!stream.write(await handle(request, { peer, proved, identity, signal: running, streamEnded })))
        stream.pause();
      running = undefined;
      if (isDraining) stream.end();
    };
    this.#drains.add(drain);
    streamEnded.addEventListener("abort", () => {
      this.#drains.delete(drain);
      running?.abort(streamEnded.reason);
    });
    stream.onMessage((request) => void answer(request).catch((error: unknown) => stream.fail(error)));
    stream.onDrain(() => stream.resume());
    stream.onEnd(drain);
  }
}
