import type { IncomingMessage } from "node:http";
import type { CancelTimer, Clock } from "@quorumfs/core";
import { S3Error } from "../s3-error.js";

/** A client that sends nothing for this long is treated as disconnected. */
export const idleMsMax = 60_000;

/**
 * The bytes of a request body as they arrive. Only time spent waiting for the client counts toward the idle timeout,
 * not time spent processing.
 */
export class IncomingBytes {
  readonly #request: IncomingMessage;
  readonly #clock: Clock;
  #queue: Buffer[] = [];
  #outcome: "open" | "ended" | S3Error = "open";
  #isClosed = false;
  /** Set only while `next` is waiting for the client. */
  #wake: (() => void) | undefined;
  #waitingSinceMs = 0;
  #cancelTimer: CancelTimer | undefined;

  constructor(request: IncomingMessage, clock: Clock) {
    this.#request = request;
    this.#clock = clock;
    request.on("data", this.#onData).on("end", this.#onEnd).on("error", this.#onClose).on("close", this.#onClose);
    if (request.destroyed) this.#onClose();
  }

  /**
   * @returns the bytes received since the last call, at least one byte; undefined at the end
   * @throws S3Error `IncompleteBody`, `RequestTimeout`
   */
  async next(): Promise<readonly Buffer[] | undefined> {
    if (this.#queue.length === 0 && this.#outcome === "open") await this.#wait();
    if (this.#queue.length > 0) {
      const pieces = this.#queue;
      this.#queue = [];
      return pieces;
    }
    if (this.#outcome instanceof S3Error) throw this.#outcome;
    return undefined;
  }

  /** Stops reading. The request handler discards the rest of the body once it has answered. Idempotent. */
  close(): void {
    if (this.#isClosed || this.#outcome === "ended") return;
    this.#isClosed = true;
    this.#settle("ended");
    this.#queue = [];
    this.#request.off("data", this.#onData).resume();
  }

  #wait(): Promise<void> {
    this.#request.resume();
    this.#waitingSinceMs = this.#clock.nowMs();
    this.#cancelTimer ??= this.#clock.after(idleMsMax, this.#onTimer);
    return new Promise((resolve) => (this.#wake = resolve));
  }

  readonly #onData = (bytes: Buffer): void => {
    this.#queue.push(bytes);
    // While the consumer is busy, further bytes wait in the socket, which slows the client down.
    if (!this.#wake) this.#request.pause();
    this.#wakeUp();
  };

  readonly #onEnd = (): void => this.#settle("ended");

  /** Also fires after a normal end. */
  readonly #onClose = (): void => {
    if (this.#outcome !== "open") return;
    this.#settle(new S3Error("IncompleteBody", "The client disconnected before it had sent the whole body."));
  };

  /** One timer for the whole body: setting one for each piece would cost more than reading it. */
  readonly #onTimer = (): void => {
    this.#cancelTimer = undefined;
    if (!this.#wake) return;
    const leftMs = this.#waitingSinceMs + idleMsMax - this.#clock.nowMs();
    if (leftMs > 0) {
      this.#cancelTimer = this.#clock.after(leftMs, this.#onTimer);
      return;
    }
    this.#settle(
      new S3Error(
        "RequestTimeout",
        "Your socket connection to the server was not read from or written to within the timeout period.",
      ),
    );
  };

  #settle(outcome: "ended" | S3Error): void {
    if (this.#outcome !== "open") return;
    this.#outcome = outcome;
    this.#cancelTimer?.();
    this.#wakeUp();
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }
}
