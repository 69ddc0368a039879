import { type ClientHttp2Stream, constants, type IncomingHttpHeaders } from "node:http2";
import { status as Status } from "@grpc/grpc-js";
import { type Duplex, QuorumError } from "@quorumfs/core";
import { bulkProtocol } from "./bulk/bulk-stream.js";
import type { Codec } from "./codec.js";
import { MessageStream } from "./message-stream.js";
import type { FailureStatus } from "./status.js";
import { messageOf } from "./system-errors.js";
import { failureOf } from "./trailers.js";

/**
 * The client's end of a call. It writes gRPC's framing directly on `node:http2`, because grpc-js costs several
 * times as much per message.
 */
export class ClientDuplex<Out, In> implements Duplex<Out, In> {
  readonly #stream: ClientHttp2Stream;
  readonly #codec: Codec<Out, In>;
  readonly #messages: MessageStream;
  readonly #translate: (failure: FailureStatus, cause: unknown) => QuorumError;
  /** The call's status from the server; `pending` until it arrives. */
  #status: FailureStatus | "ok" | "pending" = "pending";
  #error: unknown;
  readonly #timer: NodeJS.Timeout | undefined;
  #closed = false;
  #hasReportedEnd = false;
  #onEnd: ((error: Error | undefined) => void) | undefined;
  #endError: Error | undefined;

  constructor(
    stream: ClientHttp2Stream,
    options: {
      readonly codec: Codec<Out, In>;
      readonly timeoutMs: number | undefined;
      /** Builds the caller's error from the status of a failed call. */
      readonly translate: (failure: FailureStatus, cause: unknown) => QuorumError;
      /** Called if the server's response headers say that it accepts bulk connections. */
      readonly onBulkOffer: (headers: IncomingHttpHeaders) => void;
    },
  ) {
    this.#stream = stream;
    this.#codec = options.codec;
    this.#translate = options.translate;
    this.#messages = new MessageStream(stream, (thrown) => this.#abort(thrown));
    stream.on("response", (headers, flags) => {
      if (bulkProtocol in headers) options.onBulkOffer(headers);
      const status = Number(headers[":status"]);
      if (status !== 200) this.#abort(new Error(`answered with HTTP status ${status}`));
      // A call that ends before its first message has its status in the headers.
      else if ((flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0) this.#recordStatus(headers);
    });
    stream.on("trailers", (trailers: IncomingHttpHeaders) => this.#recordStatus(trailers));
    stream.on("error", (error) => {
      this.#error = error;
    });
    stream.on("end", () => {
      if (this.#status === "ok") this.#messages.whenDelivered(() => this.#finish());
    });
    stream.on("close", () => {
      clearTimeout(this.#timer);
      if (this.#status === "ok") this.#messages.whenDelivered(() => this.#finish());
      else this.#finish();
    });
    if (options.timeoutMs !== undefined) this.#timer = setTimeout(() => this.#expire(), options.timeoutMs);
  }

  write(message: Out): boolean {
    if (this.#closed) return true;
    return this.#messages.write(this.#codec.requestPieces(message));
  }

  end(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#stream.end();
  }

  cancel(): void {
    this.#stream.close(constants.NGHTTP2_CANCEL);
  }

  pause(): void {
    this.#messages.pause();
  }

  resume(): void {
    this.#messages.resume();
  }

  onMessage(listener: (message: In) => void): void {
    this.#messages.onMessage((bytes) => {
      if (!this.#hasReportedEnd) listener(this.#codec.decodeResponse(bytes));
    });
  }

  onDrain(listener: () => void): void {
    this.#messages.onDrain(listener);
  }

  onEnd(listener: (error: Error | undefined) => void): void {
    this.#onEnd = listener;
    if (this.#hasReportedEnd) queueMicrotask(() => listener(this.#endError));
  }

  #recordStatus(headers: IncomingHttpHeaders): void {
    const failure = failureOf(headers);
    this.#status = failure ?? "ok";
    // Defer the failure, so that messages received before it are delivered first, unless the reader is paused.
    if (failure !== undefined) setImmediate(() => this.#finish());
    // A stream that nobody reads would never emit `end`.
    else if (!this.#messages.hasListener) this.#stream.resume();
  }

  #expire(): void {
    this.#status = { code: Status.DEADLINE_EXCEEDED, details: "deadline exceeded", detail: undefined };
    this.cancel();
    this.#finish();
  }

  /** Fails the call because the server's data is unusable. */
  #abort(thrown: unknown): void {
    this.#error = thrown;
    this.cancel();
    this.#finish();
  }

  #finish(): void {
    if (this.#hasReportedEnd) return;
    this.#hasReportedEnd = true;
    this.#closed = true;
    this.#endError = this.#status === "ok" ? undefined : this.#failure(this.#status);
    // The server has finished, so further writes are pointless. A stream that has ended closes itself, and must be left
    // to that: `close` would destroy it before its end is sent, and Node.js then sends empty frames without end.
    if (!this.#stream.writableEnded) this.#stream.close(constants.NGHTTP2_NO_ERROR);
    this.#onEnd?.(this.#endError);
  }

  #failure(status: FailureStatus | "pending"): QuorumError {
    if (status !== "pending") return this.#translate(status, this.#error);
    if (this.#error instanceof QuorumError) return this.#error;
    const cancelled = this.#error === undefined && this.#stream.rstCode === constants.NGHTTP2_CANCEL;
    const details = messageOf(this.#error) ?? "the connection was lost";
    return this.#translate(
      { code: cancelled ? Status.CANCELLED : Status.UNAVAILABLE, details, detail: undefined },
      this.#error,
    );
  }
}
