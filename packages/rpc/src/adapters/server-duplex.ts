import { constants, type ServerHttp2Stream } from "node:http2";
import { status as Status } from "@grpc/grpc-js";
import { noop, QuorumError, type ServedDuplex, unavailable } from "@quorumfs/core";
import { invitedTo, plainBuffers } from "@quorumfs/platform";
import { bulkProtocol, socketDirectoryHeader } from "./bulk/bulk-stream.js";
import { type Codec, Undecodable } from "./codec.js";
import { statusGraceMs } from "./limits.js";
import { MessageStream } from "./message-stream.js";
import type { FailureStatus } from "./status.js";
import { okTrailers, trailersOf } from "./trailers.js";

// The last header tells the client that this server accepts bulk connections.
const responseHeaders = { ":status": 200, "content-type": "application/grpc+proto", [bulkProtocol]: "1" };

/**
 * The server's end of a duplex stream. When the client half-closes, `onEnd` is called, and what is written after that
 * still reaches the client until `end` is called.
 */
export class ServerDuplex<Out, In> implements ServedDuplex<Out, In> {
  readonly #stream: ServerHttp2Stream;
  readonly #codec: Codec<In, Out>;
  readonly #messages: MessageStream;
  readonly #toStatus: (thrown: unknown) => FailureStatus;
  #trailers = okTrailers;
  #closed = false;
  #hasReportedEnd = false;
  #onEnd: ((error: Error | undefined) => void) | undefined;
  #endError: Error | undefined;

  constructor(
    stream: ServerHttp2Stream,
    options: { readonly codec: Codec<In, Out>; readonly toStatus: (thrown: unknown) => FailureStatus },
  ) {
    this.#stream = stream;
    this.#codec = options.codec;
    this.#toStatus = options.toStatus;
    this.#messages = new MessageStream(stream, (thrown) => this.fail(thrown));
    // An error is always followed by the end of the stream.
    stream.on("error", noop);
    stream.on("wantTrailers", () => {
      if (!stream.closed && !stream.destroyed) stream.sendTrailers(this.#trailers);
    });
    stream.on("close", () => this.#onClosed());
    // A client's disconnect looks like a half-close at first, so wait a moment to tell them apart.
    stream.on("end", () => setImmediate(() => this.#messages.whenDelivered(() => this.#reportEnd(undefined))));
    // Acknowledge the call at once.
    const directory = invitedTo(stream.session?.socket);
    const invitation = directory && { [socketDirectoryHeader]: encodeURIComponent(directory) };
    stream.respond({ ...responseHeaders, ...invitation }, { waitForTrailers: true });
  }

  write(message: Out, onSent?: () => void): boolean {
    if (this.#closed) return true;
    return this.#messages.write(this.#codec.responsePieces(message), onSent);
  }

  end(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#stream.end();
  }

  cancel(): void {
    this.finish({ code: Status.CANCELLED, details: "the server closed the stream", detail: undefined });
  }

  fail(error: unknown): void {
    if (!this.#closed) this.finish(this.#toStatus(error));
  }

  /** Ends the stream with a status. */
  finish(status: FailureStatus): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#trailers = trailersOf(status);
    this.#stream.end();
    // The status queues behind earlier messages; a peer that does not read them never gets it.
    if (this.#messages.full) this.#resetAfter(statusGraceMs);
    // Discard further input, so that it does not keep the stream from closing.
    this.#stream.removeAllListeners("data");
    this.#stream.resume();
    this.#reportEnd(new QuorumError({ code: "cancelled", message: status.details }));
  }

  reuse(bytes: Uint8Array): void {
    plainBuffers.giveBack(bytes);
  }

  pause(): void {
    this.#messages.pause();
  }

  resume(): void {
    this.#messages.resume();
  }

  onMessage(listener: (message: In) => void): void {
    this.#messages.onMessage((bytes) => {
      if (this.#closed) return;
      const message = this.#codec.decodeRequest(bytes);
      if (message instanceof Undecodable) throw message.error;
      listener(message);
    });
  }

  onDrain(listener: () => void): void {
    this.#messages.onDrain(listener);
  }

  onEnd(listener: (error: Error | undefined) => void): void {
    this.#onEnd = listener;
    if (this.#hasReportedEnd) queueMicrotask(() => listener(this.#endError));
  }

  #resetAfter(delayMs: number): void {
    const timer = setTimeout(() => this.#stream.close(constants.NGHTTP2_CANCEL), delayMs);
    this.#stream.once("close", () => clearTimeout(timer));
  }

  #onClosed(): void {
    this.#closed = true;
    if (!this.#hasReportedEnd) this.#reportEnd(unavailable("the caller has disconnected"));
  }

  #reportEnd(error: Error | undefined): void {
    if (this.#hasReportedEnd) return;
    this.#hasReportedEnd = true;
    this.#endError = error;
    this.#onEnd?.(error);
  }
}
