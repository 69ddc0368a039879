/**
 * Small unary calls that are frequent, or must not queue behind pages of listings. They have a connection of their own,
 * and both ends do without grpc-js, which takes less CPU. Each travels on a duplex stream that carries one call at a
 * time.
 *
 * A stream that ends after its first call is a unary call on the wire, so the other side may be any gRPC
 * implementation. But for a poll, which is repeated day and night, a new stream costs far more than the answer. So once
 * a poll has succeeded a few times, the channel keeps a stream for it. That stream has a path of its own, and is used
 * only after the server has accepted it. A lane would not do: it reconnects with a back-off, and its caller is
 * authorized once, not for each call.
 */
import { status as Status } from "@grpc/grpc-js";
import { type CallOptions, type Duplex, type Method, type QuorumError } from "@quorumfs/core";
import { ControlServiceService, type FindLeaderResponse } from "@quorumfs/proto";
import type { KeepAlive } from "./keep-alive.js";
import type { MethodPath } from "./method-path.js";
import { fromStatus } from "./status.js";

/** The streams that a method uses. One that has only a kept stream makes ordinary calls while that is not open. */
type DirectStreams = "single" | "kept" | "both";

/** By path. */
export const directMethods: ReadonlyMap<string, DirectStreams> = new Map<MethodPath, DirectStreams>([
  // Large writes make these calls to several nodes when no lane (see `lane.ts`) carries them.
  ["/quorumfs.v1.ChunkService/StatChunks", "single"],
  ["/quorumfs.v1.ChunkService/KeepChunks", "single"],
  // A copy makes this call for each chunk and replica.
  ["/quorumfs.v1.ChunkService/CopyChunk", "single"],
  // A read that has to assemble a chunk waits for this call.
  ["/quorumfs.v1.ChunkService/FindPieces", "single"],
  // Leader elections wait for this call.
  ["/quorumfs.v1.ControlService/ControlVote", "both"],
  // Load balancers wait for this call.
  ["/quorumfs.v1.MaintenanceService/CheckHealth", "both"],
  ["/quorumfs.v1.ControlService/FindLeader", "kept"],
  ["/quorumfs.v1.AccessService/ListRevocations", "kept"],
  ["/quorumfs.v1.ReplicaService/Witness", "kept"],
  // A gateway repeats this call while only a bucket's policy allows its requests.
  ["/quorumfs.v1.AdminService/GetBucket", "kept"],
]);

/** The polls before a stream is kept: more than most commands make, so that they are spared another connection. */
export const ordinaryPolls = 8;

type AnyMethod = Method<unknown, unknown>;

export function streamedPath(path: string): string {
  return `${path}Repeatedly`;
}

export function streamedMethod(method: AnyMethod): AnyMethod {
  return { ...method, path: streamedPath(method.path), requestStream: true, responseStream: true };
}

interface DirectCallsOptions {
  readonly address: string;
  readonly method: AnyMethod;
  readonly usesAccessKey: boolean;
  readonly open: (method: AnyMethod, options: CallOptions, onAccepted?: () => void) => Duplex<unknown, unknown>;
  /** That of the streams' connection. */
  readonly keepAlive: () => KeepAlive | undefined;
  readonly callOrdinarily: (request: unknown, options: CallOptions) => Promise<unknown>;
}

interface CallStream {
  readonly duplex: Duplex<unknown, unknown>;
  call?: { readonly resolve: (response: unknown) => void; readonly reject: (error: Error) => void } | undefined;
}

/** The calls of one method on one channel. */
export class DirectCalls {
  readonly #options: DirectCallsOptions;
  #kept: CallStream | undefined;
  #isAccepted = false;
  /** Since the last kept stream ended. */
  #successes = 0;

  constructor(options: DirectCallsOptions) {
    this.#options = options;
  }

  async call(request: unknown, options: CallOptions): Promise<unknown> {
    const { method, callOrdinarily } = this.#options;
    if (options.signal?.aborted) throw this.#errorOf(Status.CANCELLED, { sent: false });
    if (this.#kept && this.#isAccepted && !this.#kept.call) return this.#callOn(this.#kept, request, options);
    const streams = directMethods.get(method.path);
    const response = await (streams === "kept" ? callOrdinarily(request, options) : this.#callOnce(request, options));
    if (streams !== "single" && this.#mayKeep(response) && (this.#successes += 1) === ordinaryPolls) this.#keep();
    return response;
  }

  /** Ends the kept stream once its call is answered. Further polls lead to a new one. */
  restart(): void {
    if (this.#kept?.call) this.#kept.duplex.end();
    else if (this.#kept) this.#fail(this.#kept, this.#errorOf(Status.CANCELLED));
    this.#isAccepted = false;
  }

  #callOnce(request: unknown, { signal, ...deadline }: CallOptions): Promise<unknown> {
    const { method, open } = this.#options;
    const stream = this.#listenTo(open(method, deadline));
    const response = this.#callOn(stream, request, signal ? { signal } : {});
    stream.duplex.end();
    return response;
  }

  async #callOn(stream: CallStream, request: unknown, { timeoutMs, signal }: CallOptions): Promise<unknown> {
    const abort = (): void => this.#fail(stream, this.#errorOf(Status.CANCELLED));
    const expire = (): void => this.#fail(stream, this.#errorOf(Status.DEADLINE_EXCEEDED, { timeoutMs }));
    const timer = timeoutMs === undefined ? undefined : setTimeout(expire, timeoutMs);
    signal?.addEventListener("abort", abort);
    try {
      return await new Promise((resolve, reject) => {
        stream.call = { resolve, reject };
        stream.duplex.write(request);
        this.#options.keepAlive()?.noteCall();
      });
    } finally {
      stream.call = undefined;
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
  }

  #mayKeep(response: unknown): boolean {
    const { address, method, usesAccessKey } = this.#options;
    // A stream sends its headers once, but the proof of an access key expires. `FindLeader` needs no proof.
    if (method.path !== ControlServiceService.findLeader.path) return !usesAccessKey;
    // "I lead" must hold for the channel's other calls too. Behind a load balancer or a shared name, the stream's
    // connection might reach another SuperNode than theirs.
    return (response as FindLeaderResponse).superNodes?.addresses.includes(address) === true;
  }

  #keep(): void {
    const { method, open } = this.#options;
    const duplex = open(streamedMethod(method), {}, () => {
      if (this.#kept?.duplex === duplex) this.#isAccepted = true;
    });
    this.#kept = this.#listenTo(duplex);
  }

  #listenTo(duplex: Duplex<unknown, unknown>): CallStream {
    const stream: CallStream = { duplex };
    duplex.onMessage((response) => {
      this.#options.keepAlive()?.noteAnswer();
      stream.call?.resolve(response);
    });
    duplex.onEnd((error) => {
      if (stream.call || stream === this.#kept) this.#fail(stream, error ?? this.#errorOf(Status.UNAVAILABLE));
    });
    return stream;
  }

  /**
   * The kept stream goes too, or a late answer would be taken for that of the next call. Any other is left to end by
   * itself: most writes give up on their slowest replica, and resets use a connection up.
   */
  #fail(stream: CallStream, error: Error): void {
    stream.call?.reject(error);
    if (stream !== this.#kept) return;
    this.#kept = undefined;
    this.#isAccepted = false;
    this.#successes = 0;
    stream.duplex.cancel();
  }

  #errorOf(
    code: Status,
    { sent = true, timeoutMs }: { sent?: boolean; timeoutMs?: number | undefined } = {},
  ): QuorumError {
    const call = { address: this.#options.address, timeoutMs, cancelled: code === Status.CANCELLED, sent };
    const details = code === Status.UNAVAILABLE ? "the server is stopping" : "";
    return fromStatus({ code, details, detail: undefined }, call, undefined);
  }
}
