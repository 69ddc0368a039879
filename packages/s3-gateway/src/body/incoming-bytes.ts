import type { IncomingMessage } from "node:http";
import { type CancelTimer, type Clock, noop } from "@quorumfs/core";
import { free } from "@quorumfs/platform";
import { S3Error } from "../s3-error.js";

/** A client that sends nothing for this long is treated as disconnected. */
export const idleMsMax = 60_000;

/** Takes the next bytes, and may keep them unless they are freed. Returns a promise if it is not ready for more. */
export type BodySink = (bytes: Buffer) => void | Promise<void>;

/**
 * Pushes the bytes of a request body into a sink, straight from the socket's event. Only time spent waiting for the
 * client counts toward the idle timeout.
 */
export class IncomingBytes {
  readonly #request: IncomingMessage;
  readonly #clock: Clock;
  #sink: BodySink = noop;
  /** Set until the body has ended or failed. */
  #outcome: { readonly resolve: () => void; readonly reject: (error: unknown) => void } | undefined;
  #hasEnded = false;
  /** Undefined while the sink is busy. */
  #waitingSinceMs: number | undefined;
  #cancelTimer: CancelTimer | undefined;

  constructor(request: IncomingMessage, clock: Clock) {
    this.#request = request;
    this.#clock = clock;
  }

  /**
   * To be called once.
   *
   * @param options.freesBytes for a sink that only borrows the bytes
   * @throws S3Error `IncompleteBody`, `RequestTimeout`; what `sink` throws
   */
  writeTo(sink: BodySink, { freesBytes = false } = {}): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#sink = freesBytes ? (bytes) => sink(bytes)?.then(() => free(bytes)) ?? free(bytes) : sink;
      this.#outcome = { resolve, reject };
      if (this.#request.destroyed) return this.close();
      this.#request.on("data", this.#onData).on("end", this.#onEnd).on("close", this.#onClose);
      this.#onReady();
    });
  }

  /** Stops reading. The request handler discards the rest of the body once it has answered. Idempotent. */
  close(): void {
    if (this.#outcome)
      this.#fail(new S3Error("IncompleteBody", "The client disconnected before it had sent the whole body."));
  }

  readonly #onData = (bytes: Buffer): void => {
    try {
      const busy = this.#sink(bytes);
      this.#waitingSinceMs = busy ? undefined : this.#clock.nowMs();
      if (!busy) return;
      // Further bytes wait in the socket, which slows the client down.
      this.#request.pause();
      busy.then(this.#onReady, this.#fail);
    } catch (thrown) {
      this.#fail(thrown);
    }
  };

  readonly #onReady = (): void => {
    if (!this.#outcome) return;
    if (this.#hasEnded) return this.#settle()?.resolve();
    this.#waitingSinceMs = this.#clock.nowMs();
    this.#cancelTimer ??= this.#clock.after(idleMsMax, this.#onTimer);
    this.#request.resume();
  };

  /** Also fires while the request is paused. */
  readonly #onEnd = (): void => {
    this.#hasEnded = true;
    if (this.#waitingSinceMs !== undefined) this.#onReady();
  };

  /** Also fires after a normal end. */
  readonly #onClose = (): void => {
    if (!this.#hasEnded) this.close();
  };

  /** One timer for the whole body: setting one for each fragment would cost more than reading it. */
  readonly #onTimer = (): void => {
    this.#cancelTimer = undefined;
    if (this.#waitingSinceMs === undefined) return;
    const leftMs = this.#waitingSinceMs + idleMsMax - this.#clock.nowMs();
    if (leftMs > 0) {
      this.#cancelTimer = this.#clock.after(leftMs, this.#onTimer);
      return;
    }
    const message = "Your socket connection to the server was not read from or written to within the timeout period.";
    this.#fail(new S3Error("RequestTimeout", message));
  };

  readonly #fail = (error: unknown): void => {
    this.#request.off("data", this.#onData).resume();
    this.#settle()?.reject(error);
  };

  #settle() {
    const outcome = this.#outcome;
    this.#outcome = undefined;
    this.#cancelTimer?.();
    return outcome;
  }
}
