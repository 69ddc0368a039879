import type { Principal } from "../access/principal.js";
import type { ExpectedServer, ProvedCaller } from "./tls.js";

/** The part of `AbortSignal` that the core needs; every `AbortSignal` is one. */
export interface CancelSignal {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: "abort", listener: () => void, options?: { once?: boolean }): void;
  removeEventListener(type: "abort", listener: () => void): void;
}

/** A remote procedure: its path and its serializers. The generated service definitions consist of these. */
export interface Method<Request, Response> {
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  requestSerialize(message: Request): Uint8Array;
  requestDeserialize(bytes: Uint8Array): Request;
  responseSerialize(message: Response): Uint8Array;
  responseDeserialize(bytes: Uint8Array): Response;
  /**
   * The same bytes in pieces, so that a stream can send large fields without a copy. They must not change afterwards.
   */
  requestPieces?(message: Request): readonly Uint8Array[];
  responsePieces?(message: Response): readonly Uint8Array[];
}

export interface CallOptions {
  /** The call fails with `unavailable` if it takes longer. Omit it for streams that are meant to stay open. */
  readonly timeoutMs?: number;
  readonly signal?: CancelSignal;
}

/** A two-way stream of messages; ordered and reliable until `onEnd` is called, exactly once. */
export interface Duplex<Out, In> {
  /** Whether the call has a bulk connection to itself (PROTOCOL.md, "Bulk connections"). */
  readonly isBulk?: boolean;
  /**
   * Whether the message that is being delivered was handed over, so that its bytes are the sender's own. Undefined
   * unless both ends share a process.
   */
  readonly isHandedOver?: boolean;
  /** How much of the next incoming message has arrived, if the transport knows. */
  readonly partialBytes?: number;
  /** Queues a message. `false` signals backpressure: wait for `onDrain`. Ignored once the stream has ended. */
  write(message: Out): boolean;
  /** Half-closes: nothing more is written, replies still arrive. */
  end(): void;
  /** Aborts the stream at once, in both directions. */
  cancel(): void;
  /** Stops and resumes the delivery of messages, holding back the sender by flow control. */
  pause(): void;
  resume(): void;
  onMessage(listener: (message: In) => void): void;
  onDrain(listener: () => void): void;
  /** `error` is a QuorumError if the stream broke, and undefined if it ended normally. */
  onEnd(listener: (error: Error | undefined) => void): void;
}

/** The server's end of a stream. */
export interface ServedDuplex<Out, In> extends Duplex<Out, In> {
  /**
   * @param onSent called when the message's memory may be reused; never, if the stream breaks first
   */
  write(message: Out, onSent?: () => void): boolean;
  /** Like `write`, without a copy: the message and its buffer belong to the caller from now on. Only within a process. */
  handOver?(message: Out & { readonly data: Uint8Array }, onSent: () => void): void;
  /** Ends the stream with an error, which reaches the caller as in a unary call. */
  fail(error: unknown): void;
  /** Returns the buffer of the message that contained these bytes to its pool; otherwise it is garbage-collected. */
  reuse?(bytes: Uint8Array): void;
}

/** A connection to one peer. Connects when first used, reconnects by itself. */
export interface Channel {
  readonly address: string;
  /** Whether chunks are known to travel over a socket of this machine, which costs much less than TLS. */
  readonly isLocal?: boolean;
  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response>;
  /** Reads one message at a time: a slow consumer holds the sender back. Leaving the loop cancels the call. */
  serverStream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): AsyncIterable<Response>;
  duplex<Request, Response>(method: Method<Request, Response>, options: CallOptions): Duplex<Request, Response>;
  close(): void;
}

/** The `peer` of a caller on the same machine that uses no network. */
export const localPeer = "local";

/** A call as the server sees it. */
export interface CallContext {
  /** The caller's `ADDRESS:PORT`, or {@link localPeer}. */
  readonly peer: string;
  /** The identity that the caller claims in its `ConnectOptions`; it is not verified. */
  readonly identity: ReadonlyMap<string, string>;
  /** The identity verified by TLS; undefined for a plaintext connection. */
  readonly proved?: ProvedCaller | undefined;
  /** The caller's identity and rights; set for every call that the server's guard has admitted. */
  readonly principal?: Principal | undefined;
  /** Aborted when the caller has disconnected or cancelled, or its deadline has passed. */
  readonly signal: CancelSignal;
  /** For a repeated call that has a stream of its own: aborted when that stream ends, also between two calls. */
  readonly streamEnded?: CancelSignal | undefined;
}

/** One procedure that a server offers. Create it with `unaryRoute`, `serverStreamRoute` or `duplexRoute`. */
export type Route =
  | {
      readonly kind: "unary";
      readonly method: Method<unknown, unknown>;
      readonly handle: (request: unknown, context: CallContext) => Promise<unknown>;
    }
  | {
      readonly kind: "serverStream";
      readonly method: Method<unknown, unknown>;
      readonly handle: (request: unknown, context: CallContext) => AsyncIterable<unknown>;
    }
  | {
      readonly kind: "duplex";
      readonly method: Method<unknown, unknown>;
      readonly handle: (stream: ServedDuplex<unknown, unknown>, context: CallContext) => void;
    };

export function unaryRoute<Request, Response>(
  method: Method<Request, Response>,
  handle: (request: Request, context: CallContext) => Promise<Response>,
): Route {
  return { kind: "unary", method, handle } as Route;
}

export function serverStreamRoute<Request, Response>(
  method: Method<Request, Response>,
  handle: (request: Request, context: CallContext) => AsyncIterable<Response>,
): Route {
  return { kind: "serverStream", method, handle } as Route;
}

export function duplexRoute<Request, Response>(
  method: Method<Request, Response>,
  handle: (stream: ServedDuplex<Response, Request>, context: CallContext) => void,
): Route {
  return { kind: "duplex", method, handle } as Route;
}

export interface ListenOptions {
  readonly host: string;
  /** 0 takes any free port. */
  readonly port: number;
  readonly routes: readonly Route[];
  /** The servers that clients may reach through this port, over TLS. Only a SuperNode can relay. */
  readonly relaysTo?: (() => readonly { readonly certificateId: string; readonly address: string }[]) | undefined;
  /** While this holds, only this process's user and root may connect, and only from this machine. Default: never. */
  readonly isOwnerOnly?: (() => boolean) | undefined;
}

export interface Listener {
  /** The bound `host:port`, with the actual port if 0 was requested. */
  readonly address: string;
  /** Stops accepting calls, gives running ones `graceMs` to finish, then aborts them. Never hangs. Idempotent. */
  close(graceMs: number): Promise<void>;
  /** Call this when `isOwnerOnly` may have changed, so that no other user keeps a connection. */
  recheck?(): void;
}

export interface ConnectOptions {
  /** `host:port`. */
  readonly address: string;
  /** Connections of different purposes share nothing, so that bulk data does not delay votes. */
  readonly purpose: "votes" | "files" | "bulk" | "control";
  /** Sent with every call: cluster id, node id and the like (lower-case keys). */
  readonly identity: ReadonlyMap<string, string>;
  /** Headers that are computed for each call, because the proof of an access key expires within minutes. */
  readonly credentials?: (() => ReadonlyMap<string, string>) | undefined;
  /** The identity that the server must prove over TLS. If undefined, the connection uses plaintext. */
  readonly server?: ExpectedServer | undefined;
  /** Whether `address` is that of a SuperNode which passes the connection on to `server`. */
  readonly isRelayed?: boolean;
}

export const linkStates = [
  "ok",
  "refused",
  "timed_out",
  "no_route",
  "unknown_name",
  "silent",
  "small_packets_only",
] as const;

/** How far packets get to a server's port. A `silent` one accepts connections, but does not answer. */
export type LinkState = (typeof linkStates)[number];

/** Tries `host:port` on a new connection, with small and with large packets. Never rejects. */
export type PortProbe = (address: string) => Promise<LinkState>;

/** The network as the services see it: gRPC in production, a seeded one in the simulator. */
export interface Network {
  connect(options: ConnectOptions): Channel;
  listen(options: ListenOptions): Promise<Listener>;
}
