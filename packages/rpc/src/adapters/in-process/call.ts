/**
 * A duplex call whose two ends are on one thread.
 *
 * A message is still encoded, which copies it once. Neither side can then see the other reuse its memory: a client that
 * gives up on a chunk refills its buffer while the DataNode may still be writing what it has verified. A server
 * that has no further use for a message's memory can hand it over instead.
 */
import { CancelSource, type Duplex, type Method, noop, QuorumError, type ServedDuplex } from "@quorumfs/core";
import { type BufferPool, copyInto, pageBytes, plainBuffers } from "@quorumfs/platform";
import { bulkPaths } from "../bulk/bulk-stream.js";
import { codecOf, Undecodable } from "../codec.js";
import { FrameWindow } from "../frame-window.js";

// One error object serves all calls, because a stack trace for each would be expensive.
const details = { mayHaveRun: true };
export const cancelledError = new QuorumError({ code: "cancelled", message: "the call was cancelled", details });
export const closedError = new QuorumError({ code: "unavailable", message: "the server closed the stream", details });
const disconnectedError = new QuorumError({ code: "unavailable", message: "the caller has disconnected" });

/** How one end turns its messages into bytes, and the other's bytes into messages. */
export interface EndCodec {
  readonly encode: (message: unknown) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => unknown;
}

export function callerCodec(method: Method<unknown, unknown>, pool: BufferPool): EndCodec {
  const { requestPieces, encodeRequest, decodeResponse: decode } = codecOf(method);
  return {
    encode: bulkPaths.has(method.path) ? (message) => join(requestPieces(message), pool) : encodeRequest,
    decode,
  };
}

export function serverCodec(method: Method<unknown, unknown>): EndCodec {
  const { responsePieces, encodeResponse, decodeRequest: decode } = codecOf(method);
  return {
    encode: bulkPaths.has(method.path) ? (message) => join(responsePieces(message), plainBuffers) : encodeResponse,
    decode,
  };
}

interface CallOptions {
  readonly path: string;
  readonly caller: EndCodec;
  readonly server: EndCodec;
  /** What the caller gets for what the handler has thrown. */
  readonly errorOf: (thrown: unknown) => QuorumError;
  /** Called once, when the caller has been told the end. */
  readonly onOver: () => void;
}

export class Call {
  readonly caller: End & Duplex<unknown, unknown>;
  readonly served: End & ServedDuplex<unknown, unknown>;
  readonly signal = new CancelSource();
  readonly #requests: Pipe;
  readonly #responses: Pipe;

  constructor({ path, caller, server, errorOf, onOver }: CallOptions) {
    const isBulk = bulkPaths.has(path);
    const requests = new Pipe({
      encode: caller.encode,
      decode: server.decode,
      onThrown: (thrown) => this.served.fail(thrown),
      onOver: noop,
    });
    const responses = new Pipe({
      encode: server.encode,
      decode: caller.decode,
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
      end: () => finish(undefined),
      cancel: () => finish(closedError),
      fail: (thrown: unknown) => responses.isOpen && finish(errorOf(thrown)),
      reuse: (bytes: Uint8Array) => plainBuffers.giveBack(bytes),
    });
  }

  /** @param error what the caller gets */
  abort(error: QuorumError): void {
    this.#requests.abort(disconnectedError);
    this.#responses.abort(error);
  }
}

/** What both ends of a call have in common. */
export class End {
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

  handOver(message: unknown, onSent: () => void): void {
    this.#outgoing.handOver(message, onSent);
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

interface PipeOptions extends EndCodec {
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

/** Copies the fragments into a pooled buffer, with the first large one at the start of a page, for direct I/O. */
function join(fragments: readonly Uint8Array[], pool: BufferPool): Uint8Array {
  let length = 0;
  let contentOffset: number | undefined;
  for (const fragment of fragments) {
    if (fragment.length > pageBytes) contentOffset ??= length;
    length += fragment.length;
  }
  if (contentOffset === undefined) return Buffer.concat(fragments, length);
  const padding = pageBytes - (contentOffset % pageBytes);
  const bytes = pool.take(padding + length).subarray(padding);
  let at = 0;
  for (const fragment of fragments) {
    copyInto(bytes, fragment, at);
    at += fragment.length;
  }
  return bytes;
}
