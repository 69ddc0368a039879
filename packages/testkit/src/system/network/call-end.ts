import { Buffer } from "node:buffer";
import { type CancelSignal, QuorumError, type ServedDuplex } from "@quorumfs/core";
import { ErrorDetail } from "@quorumfs/proto";
import { errorFromDetail, errorToDetail } from "@quorumfs/rpc";
import { formatMessage } from "../world/simulated-log.js";
import type { Connection, Side } from "./connection.js";

/** The unit of data on a stream. */
export type Frame =
  | { readonly kind: "message"; readonly fragments: readonly Uint8Array[]; readonly onSent?: (() => void) | undefined }
  /** The client has finished sending. */
  | { readonly kind: "half-close" }
  /** The server's final frame. */
  | { readonly kind: "status"; readonly error: QuorumError | undefined }
  /** Cancels the stream, bypassing queued frames. */
  | { readonly kind: "cancel" };

/** How many frames a stream queues beyond its window before it signals backpressure, as in the production network. */
const queuedFramesMax = 2;

/** One end of a stream as the network sees it, independent of message types. */
export interface AnyCallEnd extends FrameTarget {
  peer: FrameTarget | undefined;
  announce(arrive: () => void): void;
  onConnectionLost(reason: string): void;
}

interface FrameTarget {
  /** @param onConsumed called with the size of each frame once the receiver has consumed it */
  arrive(frame: Frame, onConsumed: (bytes: number) => void): void;
}

export interface CallEndOptions<Out, In> {
  /** Path of the method. */
  readonly path: string;
  readonly connection: Connection;
  readonly side: Side;
  readonly encode: (message: Out) => readonly Uint8Array[];
  readonly decode: (bytes: Uint8Array) => In;
  /** Creates the error that this end reports for a lost connection. */
  readonly lostError: (reason: string) => QuorumError;
}

/** One end of a stream, with the logic that client and server share: ordering, flow control and ending exactly once. */
export class CallEnd<Out, In> implements ServedDuplex<Out, In>, AnyCallEnd {
  peer: FrameTarget | undefined;
  readonly #options: CallEndOptions<Out, In>;
  readonly #order = { lastDueMs: 0 };
  /** Bytes sent but not yet consumed by the other end. */
  #unreadBytes = 0;
  readonly #sendQueue: Frame[] = [];
  #isBackpressured = false;
  /** Frames that arrived while the stream was paused. */
  readonly #unreadFrames: { readonly frame: Frame; readonly onConsumed: (bytes: number) => void }[] = [];
  #paused = false;
  #isDeliveryScheduled = false;
  #isWriteClosed = false;
  #ended = false;
  #endedWith: Error | undefined;
  #onMessage: ((message: In) => void) | undefined;
  #onDrain: (() => void) | undefined;
  #onEnd: ((error: Error | undefined) => void) | undefined;
  readonly #goneListeners: (() => void)[] = [];

  constructor(options: CallEndOptions<Out, In>) {
    this.#options = options;
    options.side.calls.add(this);
  }

  get isServer(): boolean {
    return this.#options.side === this.#options.connection.server;
  }

  /** Announces the call to the server, ahead of any frames that are written later. */
  announce(arrive: () => void): void {
    const { connection, side } = this.#options;
    connection.send(side, this.#order, arrive);
  }

  write(message: Out, onSent?: () => void): boolean {
    if (this.#isWriteClosed) return true;
    this.#send({ kind: "message", fragments: this.#options.encode(message), onSent });
    this.#isBackpressured = this.#sendQueue.length >= queuedFramesMax;
    return !this.#isBackpressured;
  }

  end(): void {
    if (this.#isWriteClosed) return;
    this.#isWriteClosed = true;
    this.#send(this.isServer ? { kind: "status", error: undefined } : { kind: "half-close" });
  }

  cancel(): void {
    if (this.isServer) this.fail(new QuorumError({ code: "unavailable", message: "the server abandoned the stream" }));
    else
      this.giveUp(
        new QuorumError({ code: "cancelled", message: "the call was cancelled", details: this.#errorDetails }),
      );
  }

  fail(error: unknown): void {
    if (this.#isWriteClosed) return;
    this.#isWriteClosed = true;
    this.#send({ kind: "status", error: asSeenByCaller(error) });
    this.#notifyEnd(new QuorumError({ code: "cancelled", message: QuorumError.from(error).message }));
  }

  /** Aborts the stream at both ends because of a local error. */
  giveUp(error: QuorumError): void {
    if (this.#ended) return;
    this.#isWriteClosed = true;
    this.#transmit({ kind: "cancel" });
    this.#notifyEnd(error);
    this.#release();
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#deliverSoon();
  }

  onMessage(listener: (message: In) => void): void {
    this.#onMessage = listener;
    this.#deliverSoon();
  }

  onDrain(listener: () => void): void {
    this.#onDrain = listener;
  }

  onEnd(listener: (error: Error | undefined) => void): void {
    this.#onEnd = listener;
    if (this.#ended) queueMicrotask(() => listener(this.#endedWith));
  }

  /** Calls `listener` once the other end is gone, however the stream ended. */
  onGone(listener: () => void): void {
    if (this.#options.side.calls.has(this)) this.#goneListeners.push(listener);
    else listener();
  }

  onConnectionLost(reason: string): void {
    this.#isWriteClosed = true;
    this.#notifyEnd(this.#options.lostError(reason));
    this.#release();
  }

  get #errorDetails(): { readonly mayHaveRun: boolean } {
    return { mayHaveRun: this.#options.connection.isOpen };
  }

  #release(): void {
    this.#options.side.calls.delete(this);
    this.#sendQueue.length = 0;
    for (const listener of this.#goneListeners.splice(0)) listener();
  }

  #send(frame: Frame): void {
    if (this.#sendQueue.length > 0 || !this.#hasRoom(bytesOf(frame))) this.#sendQueue.push(frame);
    else this.#transmit(frame);
  }

  #hasRoom(bytes: number): boolean {
    return this.#unreadBytes === 0 || this.#unreadBytes + bytes <= this.#options.connection.windowBytes;
  }

  #transmit(frame: Frame): void {
    const { connection, side } = this.#options;
    const bytes = bytesOf(frame);
    this.#unreadBytes += bytes;
    connection.send(side, this.#order, () =>
      this.peer?.arrive(frame, (consumedBytes) => this.#onPeerConsumed(consumedBytes)),
    );
  }

  /** Called when the other end has consumed `bytes`. The window update travels back and releases queued frames. */
  #onPeerConsumed(bytes: number): void {
    this.#unreadBytes -= bytes;
    if (this.#sendQueue.length === 0) return;
    const { connection, side } = this.#options;
    // A fresh order: the update need not wait for the frames of any stream.
    connection.send(connection.other(side), { lastDueMs: 0 }, () => this.#flushSendQueue());
  }

  #flushSendQueue(): void {
    for (;;) {
      const frame = this.#sendQueue[0];
      if (!frame || !this.#hasRoom(bytesOf(frame))) break;
      this.#sendQueue.shift();
      this.#transmit(frame);
    }
    if (!this.#isBackpressured || this.#sendQueue.length >= queuedFramesMax) return;
    this.#isBackpressured = false;
    this.#onDrain?.();
  }

  arrive(frame: Frame, onConsumed: (bytes: number) => void): void {
    if (frame.kind === "cancel") {
      this.#isWriteClosed = true;
      this.#notifyEnd(this.#options.lostError("the caller has gone"));
      this.#release();
      return;
    }
    // An error status discards unread frames.
    const isErrorStatus = frame.kind === "status" && frame.error !== undefined;
    if (isErrorStatus) this.#unreadFrames.length = 0;
    if (!isErrorStatus && (this.#paused || this.#unreadFrames.length > 0 || this.#onMessage === undefined)) {
      this.#unreadFrames.push({ frame, onConsumed });
    } else this.#deliver(frame, onConsumed);
  }

  #deliverSoon(): void {
    if (this.#isDeliveryScheduled || this.#unreadFrames.length === 0) return;
    this.#isDeliveryScheduled = true;
    const { process } = this.#options.side;
    process?.clock.endOfTurn(() => {
      this.#isDeliveryScheduled = false;
      while (!this.#paused) {
        const next = this.#unreadFrames.shift();
        if (next === undefined) break;
        this.#deliver(next.frame, next.onConsumed);
      }
    });
  }

  #deliver(frame: Frame, onConsumed: (bytes: number) => void): void {
    switch (frame.kind) {
      case "message": {
        onConsumed(bytesOf(frame));
        const bytes = concatFragments(frame.fragments);
        frame.onSent?.();
        if (this.isServer ? !this.#isWriteClosed : !this.#ended) this.#receive(bytes);
        break;
      }
      case "half-close":
        this.#notifyEnd(undefined);
        break;
      case "status":
        this.#isWriteClosed = true;
        this.#notifyEnd(frame.error);
        // The server's end stays registered after it has sent the status. This frame releases it.
        this.#transmit({ kind: "cancel" });
        this.#release();
        break;
      case "cancel":
        break;
    }
  }

  #receive(bytes: Uint8Array): void {
    const { path, connection, side, decode } = this.#options;
    const { trace, nowMs } = connection.world;
    trace.addToChecksum(nowMs, bytes);
    const message = decode(bytes);
    trace.log(nowMs, () => {
      const method = path.slice(path.lastIndexOf("/") + 1);
      return `${connection.other(side).machine.name} > ${side.machine.name} ${method} ${formatMessage(message)}`;
    });
    connection.observe(path, message);
    this.#onMessage?.(message);
  }

  #notifyEnd(error: Error | undefined): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#endedWith = error;
    this.#onEnd?.(error);
  }
}

/** A signal that is aborted when a stream's other end has gone. */
export function goneSignal(end: { onGone(listener: () => void): void }): CancelSignal {
  const abort = new AbortController();
  end.onGone(() => abort.abort(new QuorumError({ code: "cancelled", message: "the caller has gone" })));
  return abort.signal;
}

function bytesOf(frame: Frame): number {
  return frame.kind === "message" ? frame.fragments.reduce((sum, { byteLength }) => sum + byteLength, 0) : 0;
}

/**
 * Copies the fragments only on delivery, so a sender that reuses its buffer too early visibly corrupts the message.
 */
function concatFragments(fragments: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(fragments);
}

/** Converts a handler's exception to the error that the caller receives. Unexpected exceptions lose their details. */
function asSeenByCaller(thrown: unknown): QuorumError {
  const error =
    thrown instanceof QuorumError
      ? thrown
      : new QuorumError({ code: "internal", message: "the server failed; its log says why", cause: thrown });
  return errorFromDetail(ErrorDetail.decode(ErrorDetail.encode(errorToDetail(error)).finish()));
}
