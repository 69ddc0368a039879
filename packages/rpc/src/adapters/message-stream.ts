import type { Http2Stream } from "node:http2";
import { frameHeaderBytes, FrameReader } from "./frame-reader.js";
import { FrameWindow } from "./frame-window.js";

// Up to this size, copying the payload is cheaper than a second write. Larger payloads are not copied.
const copyBytesMax = 32 * 1024;

/** Sends and receives gRPC-framed messages on one HTTP/2 stream. Client and server both use it. */
export class MessageStream {
  readonly #stream: Http2Stream;
  readonly #reader = new FrameReader();
  readonly #window = new FrameWindow();
  readonly #onBroken: (error: unknown) => void;
  #listener: ((bytes: Buffer) => void) | undefined;
  #onDelivered: (() => void) | undefined;
  #paused = false;
  #reading = false;

  /** @param onBroken called if the input cannot be parsed or a listener throws; reading then stops */
  constructor(stream: Http2Stream, onBroken: (error: unknown) => void) {
    this.#stream = stream;
    this.#onBroken = onBroken;
  }

  /**
   * Sends a message, given in fragments. Returns false if the caller should wait for `onDrain`.
   *
   * @param onSent called once all of it has been written to the kernel; never if the stream breaks first
   */
  write(fragments: readonly Uint8Array[], onSent?: () => void): boolean {
    const canWriteMore = this.#window.enter();
    const length = fragments.reduce((sum, { byteLength }) => sum + byteLength, 0);
    const { leave } = this.#window;
    const onWritten = onSent
      ? (error?: Error | null): void => {
          leave();
          if (!error) onSent();
        }
      : leave;
    if (length <= copyBytesMax) this.#stream.write(frameOf(fragments, length), onWritten);
    else this.#writeFragments(fragments, length, onWritten);
    return canWriteMore;
  }

  #writeFragments(fragments: readonly Uint8Array[], length: number, onWritten: (error?: Error | null) => void): void {
    const header = Buffer.allocUnsafe(frameHeaderBytes);
    writeHeader(header, length);
    this.#stream.cork();
    this.#stream.write(header);
    for (const [index, fragment] of fragments.entries()) {
      if (index < fragments.length - 1) this.#stream.write(fragment);
      else this.#stream.write(fragment, onWritten);
    }
    this.#stream.uncork();
  }

  /** Whether the window of unsent frames is full. */
  get full(): boolean {
    return this.#window.full;
  }

  onDrain(listener: () => void): void {
    this.#window.onDrain(listener);
  }

  onMessage(listener: (bytes: Buffer) => void): void {
    const isFirstListener = this.#listener === undefined;
    this.#listener = listener;
    if (!isFirstListener) return;
    this.#stream.on("data", (chunk: Buffer) => {
      this.#reader.push(chunk);
      this.#read();
    });
    if (this.#paused) this.#stream.pause();
  }

  pause(): void {
    this.#paused = true;
    this.#stream.pause();
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#read();
    if (this.#isPaused()) return;
    this.#stream.resume();
    this.#onDelivered?.();
  }

  /** Whether a message listener is set. */
  get hasListener(): boolean {
    return this.#listener !== undefined;
  }

  /** Calls `action` once all received messages have been delivered: now, or when the pause ends. */
  whenDelivered(action: () => void): void {
    if (this.#paused) this.#onDelivered = action;
    else action();
  }

  #read(): void {
    if (this.#reading) return;
    this.#reading = true;
    try {
      while (!this.#paused) {
        const bytes = this.#reader.next();
        if (bytes === undefined) break;
        this.#listener?.(bytes);
      }
    } catch (thrown) {
      this.pause();
      this.#onBroken(thrown);
    } finally {
      this.#reading = false;
    }
  }

  // A listener may have paused in the meantime, which the compiler cannot see.
  #isPaused(): boolean {
    return this.#paused;
  }
}

function frameOf(fragments: readonly Uint8Array[], length: number): Buffer {
  const frame = Buffer.allocUnsafe(frameHeaderBytes + length);
  writeHeader(frame, length);
  let at = frameHeaderBytes;
  for (const fragment of fragments) {
    frame.set(fragment, at);
    at += fragment.byteLength;
  }
  return frame;
}

function writeHeader(frame: Buffer, length: number): void {
  frame[0] = 0;
  frame.writeUInt32BE(length, 1);
}
