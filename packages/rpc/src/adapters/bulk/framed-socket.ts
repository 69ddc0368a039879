/**
 * The frames of a bulk connection (PROTOCOL.md, "Bulk connections"). A large frame is read from the socket straight
 * into a pooled buffer, with its content page-aligned, so that it can be written to disk without a copy.
 */
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { invalidArgument } from "@quorumfs/core";
import { type BufferPool, pageBytes } from "@quorumfs/platform";
import { bulkMessageBytesMax, headerBytesMax } from "../limits.js";
import { readInto, type Reader } from "./read-into.js";

/** A connection begins with a `call` frame, whose first byte starts neither HTTP/2 nor TLS. */
export const frameKinds = { call: 0x51, message: 0x52, end: 0x53 } as const;
export type FrameKind = (typeof frameKinds)[keyof typeof frameKinds];

// `contentOffset` is the first large fragment's offset in the body, modulo the page size. The receiver aligns to it.
const headerOffsets = { kind: 0, length: 1, contentOffset: 5 } as const;
const headerBytes = 7;

/**
 * Frame headers and small frames are read into this buffer and are copied out at once, so all connections can share it.
 */
const staging = Buffer.allocUnsafeSlow(4096);

/** Up to this size, copying a fragment is cheaper than writing it separately. */
const copyBytesMax = 4096;

export interface FrameHandler {
  /** Whether the incoming frame is needed; if not, it is skipped. @throws to close the connection */
  acceptsFrame(kind: FrameKind): boolean;
  /** @throws to close the connection */
  onFrame(kind: FrameKind, body: Buffer): void;
  /** Called once. */
  onClose(cause: unknown): void;
}

export class FramedSocket implements Reader {
  readonly #socket: Socket;
  readonly #buffers: BufferPool;
  readonly #handler: FrameHandler;
  #isStarted = false;
  #cause: unknown;

  readonly #header = Buffer.alloc(headerBytes);
  #headerFilled = 0;
  /** The frame whose header has arrived. It has no body if it is being skipped. */
  #frame: { readonly kind: FrameKind; readonly body: Buffer | undefined; missingBytes: number } | undefined;
  #target: Buffer = staging;
  #isPaused = false;
  /** Bytes that arrived during a pause. */
  readonly #pausedInput: Buffer[] = [];
  #isParsing = false;

  #unsent: Uint8Array[] = [];
  #onSent: (() => void)[] = [];

  /** Frames may be sent right away, but are queued until {@link start}. */
  constructor(socket: Socket, buffers: BufferPool, handler: FrameHandler) {
    this.#socket = socket;
    this.#buffers = buffers;
    this.#handler = handler;
    socket.on("error", (error) => (this.#cause ??= error));
    socket.on("end", () => socket.destroy());
    socket.once("close", () => handler.onClose(this.#cause));
  }

  /** To be called once the socket is connected, and its peer has been verified. */
  start(): void {
    this.#isStarted = true;
    readInto(this.#socket, this);
    if (this.#pausedInput.length > 0) this.#socket.pause();
    else this.#socket.resume();
    this.#flush();
  }

  /** Whether everything written before this turn has reached the kernel. */
  get isFlushed(): boolean {
    return this.#socket.writableLength === 0;
  }

  /** How much of the next frame's body has arrived. */
  get partialBytes(): number {
    const frame = this.#frame;
    return frame?.body ? frame.body.length - frame.missingBytes : 0;
  }

  /**
   * Frames that are sent together share one system call.
   *
   * @param fragments the body; they must not change until `onSent`, which is not called if the connection breaks
   */
  send(kind: FrameKind, fragments: readonly Uint8Array[], onSent?: () => void): void {
    if (this.#unsent.length === 0) process.nextTick(this.#flush);
    const header = Buffer.allocUnsafe(headerBytes);
    let length = 0;
    let contentOffset: number | undefined;
    for (const fragment of fragments) {
      if (fragment.length > copyBytesMax) contentOffset ??= length;
      length += fragment.length;
    }
    header[headerOffsets.kind] = kind;
    header.writeUInt32BE(length, headerOffsets.length);
    header.writeUInt16BE((contentOffset ?? 0) % pageBytes, headerOffsets.contentOffset);
    this.#unsent.push(header, ...fragments);
    if (onSent) this.#onSent.push(onSent);
  }

  readonly #flush = (): void => {
    const socket = this.#socket;
    if (!this.#isStarted || this.#unsent.length === 0 || socket.destroyed) return;
    const fragments = joinSmallFragments(this.#unsent);
    const onSent = this.#onSent;
    this.#unsent = [];
    this.#onSent = [];
    const onWritten = (error?: Error | null): void => {
      if (!error) for (const callback of onSent) callback();
    };
    socket.cork();
    for (const [index, fragment] of fragments.entries())
      socket.write(fragment, index === fragments.length - 1 ? onWritten : undefined);
    socket.uncork();
  };

  /** Stops delivering frames. Reading continues until more data arrives, so that a disconnect is still noticed. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    if (this.#isParsing) return;
    const pausedInput = this.#pausedInput.splice(0);
    // With no new input, this only delivers a frame that was completed before or during the pause.
    this.#parse(staging, 0);
    for (const bytes of pausedInput) this.#parse(bytes, bytes.length);
    if (pausedInput.length > 0 && this.#pausedInput.length === 0) this.#socket.resume();
  }

  close(cause?: unknown): void {
    this.#cause ??= cause;
    this.#socket.destroy();
  }

  /** Where the socket's next read goes: straight into the body of the current frame if possible, else to `staging`. */
  target(): Uint8Array {
    const frame = this.#frame;
    const isDirect = frame?.body !== undefined && frame.missingBytes > 0 && this.#pausedInput.length === 0;
    this.#target = isDirect ? frame.body.subarray(frame.body.length - frame.missingBytes) : staging;
    return this.#target;
  }

  /** Called after each read from the socket. Bytes that went straight into a body need only be counted. */
  filled(bytes: number): void {
    const isDirect = this.#target !== staging;
    if (isDirect && this.#frame) this.#frame.missingBytes -= bytes;
    this.#parse(staging, isDirect ? 0 : bytes);
  }

  #parse(bytes: Buffer, length: number): void {
    let start = 0;
    this.#isParsing = true;
    try {
      while (!this.#isPaused && !this.#socket.destroyed) {
        const frame = this.#frame;
        if (frame?.missingBytes === 0) {
          this.#frame = undefined;
          if (frame.body) this.#handler.onFrame(frame.kind, frame.body);
        } else if (start === length) {
          return;
        } else if (frame) {
          const end = Math.min(length, start + frame.missingBytes);
          if (frame.body) bytes.copy(frame.body, frame.body.length - frame.missingBytes, start, end);
          frame.missingBytes -= end - start;
          start = end;
        } else {
          const copied = bytes.copy(this.#header, this.#headerFilled, start, length);
          start += copied;
          this.#headerFilled += copied;
          if (this.#headerFilled === headerBytes) this.#beginFrame();
        }
      }
      if (start === length) return;
      this.#pausedInput.push(Buffer.from(bytes.subarray(start, length)));
      this.#socket.pause();
    } catch (thrown) {
      this.close(thrown);
    } finally {
      this.#isParsing = false;
    }
  }

  #beginFrame(): void {
    const header = this.#header;
    const kind = header[headerOffsets.kind];
    const length = header.readUInt32BE(headerOffsets.length);
    this.#headerFilled = 0;
    if (kind !== frameKinds.call && kind !== frameKinds.message && kind !== frameKinds.end) {
      throw invalidArgument("the peer does not speak the bulk protocol");
    }
    const lengthMax = kind === frameKinds.message ? bulkMessageBytesMax : headerBytesMax;
    if (length > lengthMax) throw invalidArgument(`a frame of ${length} bytes exceeds the limit of ${lengthMax}`);
    const body = this.#handler.acceptsFrame(kind)
      ? this.#allocate(length, header.readUInt16BE(headerOffsets.contentOffset))
      : undefined;
    this.#frame = { kind, body, missingBytes: length };
  }

  #allocate(length: number, contentOffset: number): Buffer {
    if (length <= copyBytesMax) return Buffer.allocUnsafe(length);
    const padding = pageBytes - (contentOffset % pageBytes);
    return this.#buffers.take(padding + length).subarray(padding);
  }
}

function joinSmallFragments(fragments: readonly Uint8Array[]): readonly Uint8Array[] {
  const joined: Uint8Array[] = [];
  let small: Uint8Array[] = [];
  for (const fragment of fragments) {
    if (fragment.length <= copyBytesMax) {
      small.push(fragment);
      continue;
    }
    if (small.length > 0) joined.push(Buffer.concat(small));
    joined.push(fragment);
    small = [];
  }
  if (small.length > 0) joined.push(Buffer.concat(small));
  return joined;
}
