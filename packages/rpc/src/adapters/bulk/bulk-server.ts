import type { Socket } from "node:net";
import {
  type CallContext,
  CancelSource,
  invalidArgument,
  type Log,
  QuorumError,
  type Route,
  type ServedDuplex,
} from "@quorumfs/core";
import { alignedBuffers, provedOf } from "@quorumfs/platform";
import { BulkCall } from "@quorumfs/proto";
import { type Codec, codecOf, Undecodable } from "../codec.js";
import { bulkIdleMs, keepAliveMs } from "../limits.js";
import { toStatus } from "../status.js";
import { bulkPaths, BulkStream } from "./bulk-stream.js";
import { FramedSocket, type FrameHandler, type FrameKind, frameKinds } from "./framed-socket.js";

/**
 * The idle timeout. It is much longer than the client's, so that a client never starts a call on a closing connection.
 */
const idleMs = 6 * bulkIdleMs;

/**
 * A client starts a call only after it has read the previous answer, whose write callback may still be pending here. So
 * one unsent answer is normal. More than one means that the client is not reading its answers, which would pile up in
 * memory.
 */
const unsentAnswersMax = 1;

// One error object serves all calls, because a stack trace for each would be expensive.
const disconnectedError = new QuorumError({ code: "unavailable", message: "the caller has disconnected" });
const callEndedError = new QuorumError({ code: "cancelled", message: "the call has ended" });

interface BulkRoute {
  readonly handle: Extract<Route, { kind: "duplex" }>["handle"];
  readonly codec: Codec<unknown, unknown>;
  /** The encoded ErrorDetail for what a handler has thrown. */
  readonly detailOf: (thrown: unknown) => Uint8Array;
}

/** Serves calls on bulk connections, through the same routes as gRPC and so under the same guard. */
export class BulkServer {
  readonly #routes = new Map<string, BulkRoute>();
  readonly #connections = new Set<ServedConnection>();

  constructor(routes: readonly Route[], log: Log) {
    for (const route of routes) {
      const { path } = route.method;
      if (route.kind !== "duplex" || !bulkPaths.has(path)) continue;
      const detailOf = (thrown: unknown) => toStatus(thrown, { log, method: path }).detail;
      this.#routes.set(path, { handle: route.handle, codec: codecOf(route.method), detailOf });
    }
  }

  /** @param peer the caller's address, for logs */
  accept(socket: Socket, peer = `${socket.remoteAddress}:${socket.remotePort}`): void {
    const connection = new ServedConnection(socket, peer, this.#routes);
    this.#connections.add(connection);
    void connection.closed.then(() => this.#connections.delete(connection));
  }

  /** Closes each connection as soon as it carries no call. Resolves when all are closed. */
  async drain(): Promise<void> {
    await Promise.all([...this.#connections].map((connection) => connection.drain()));
  }
}

class ServedConnection implements FrameHandler {
  readonly closed: Promise<void>;
  readonly #routes: ReadonlyMap<string, BulkRoute>;
  readonly #frames: FramedSocket;
  /** The client's address (`peer`), and its identity as verified by TLS (`proved`; undefined for plaintext). */
  readonly #caller: Pick<CallContext, "peer" | "proved">;
  readonly #idleTimer = setTimeout(() => this.#closeIfIdle(), idleMs);
  /** The latest call. */
  #call: ServedCall | undefined;
  /** True from a `call` frame until the client's `end` frame. */
  #isReceiving = false;
  /** Calls that have ended, but whose last frame has not been written to the kernel yet. */
  #unsentAnswers = 0;
  #isDraining = false;
  readonly #closing = Promise.withResolvers<void>();

  constructor(socket: Socket, peer: string, routes: ReadonlyMap<string, BulkRoute>) {
    this.closed = this.#closing.promise;
    this.#routes = routes;
    this.#caller = { peer, proved: provedOf(socket) };
    this.#frames = new FramedSocket(socket.setKeepAlive(true, keepAliveMs), alignedBuffers, this);
    this.#frames.start();
  }

  drain(): Promise<void> {
    this.#isDraining = true;
    if (this.#unsentAnswers === 0) this.#closeIfIdle();
    return this.closed;
  }

  /** Returns false to skip a message for a call that has already ended. A frame out of order closes the connection. */
  acceptsFrame(kind: FrameKind): boolean {
    const isInOrder = kind === frameKinds.call ? !this.#isReceiving && !this.#call?.isOpen : this.#isReceiving;
    if (!isInOrder) throw invalidArgument("a bulk connection carries one call at a time");
    return kind !== frameKinds.message || this.#call?.isOpen === true;
  }

  onFrame(kind: FrameKind, body: Buffer): void {
    if (kind === frameKinds.message) return this.#call?.receive(body);
    this.#isReceiving = kind === frameKinds.call;
    if (kind === frameKinds.call) this.#begin(BulkCall.decode(body));
    else this.#call?.onHalfClose();
  }

  onClose(): void {
    clearTimeout(this.#idleTimer);
    this.#call?.onDisconnect();
    this.#closing.resolve();
  }

  #begin({ path, metadata }: BulkCall): void {
    const route = this.#routes.get(path);
    if (!route) throw invalidArgument("this call is not served on bulk connections");
    if (this.#unsentAnswers > unsentAnswersMax) throw invalidArgument("the client does not read its answers");
    const call = new ServedCall(this.#frames, route, {
      onEnded: () => {
        this.#unsentAnswers += 1;
        this.#idleTimer.refresh();
      },
      onSent: () => {
        this.#unsentAnswers -= 1;
        if (this.#isDraining) void this.drain();
        else this.#idleTimer.refresh();
      },
    });
    const { peer, proved } = this.#caller;
    this.#call?.signal.abort(callEndedError);
    this.#call = call;
    try {
      route.handle(call, { peer, proved, identity: metadata, signal: call.signal });
    } catch (thrown) {
      call.fail(thrown);
    }
  }

  #closeIfIdle(): void {
    if (!this.#call?.isOpen) this.#frames.close();
  }
}

interface CallEvents {
  /** Called when the server has ended the call. */
  readonly onEnded: () => void;
  /** Called when the call's last frame has been written to the kernel. */
  readonly onSent: () => void;
}

class ServedCall extends BulkStream<unknown, unknown> implements ServedDuplex<unknown, unknown> {
  readonly signal = new CancelSource();
  readonly #route: BulkRoute;
  readonly #events: CallEvents;

  constructor(socket: FramedSocket, route: BulkRoute, events: CallEvents) {
    super(socket, route.codec.responsePieces);
    this.#route = route;
    this.#events = events;
  }

  get isOpen(): boolean {
    return this.socket !== undefined;
  }

  end(): void {
    this.#finish([], undefined);
  }

  cancel(): void {
    this.fail(new QuorumError({ code: "unavailable", message: "the server closed the stream" }));
  }

  fail(error: unknown): void {
    if (this.isOpen) this.#finish([this.#route.detailOf(error)], callEndedError);
  }

  reuse(bytes: Uint8Array): void {
    alignedBuffers.giveBack(bytes);
  }

  receive(bytes: Buffer): void {
    if (!this.isOpen) return;
    try {
      const message = this.#route.codec.decodeRequest(bytes);
      if (message instanceof Undecodable) throw message.error;
      this.listener(message);
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  onHalfClose(): void {
    this.settle(undefined);
  }

  onDisconnect(): void {
    this.socket = undefined;
    this.settle(disconnectedError);
    this.signal.abort(disconnectedError);
  }

  #finish(status: readonly Uint8Array[], outcome: Error | undefined): void {
    const { socket } = this;
    if (!socket) return;
    this.socket = undefined;
    socket.send(frameKinds.end, status, () => {
      this.signal.abort(callEndedError);
      this.#events.onSent();
    });
    this.#events.onEnded();
    this.settle(outcome);
    if (outcome) this.signal.abort(callEndedError);
    // Discard whatever the client still sends.
    socket.resume();
  }
}
