import { type Duplex, noop } from "@quorumfs/core";
import { FrameWindow } from "../frame-window.js";
import type { MethodPath } from "../method-path.js";
import { type FramedSocket, frameKinds } from "./framed-socket.js";

/** The calls that a bulk connection may carry. */
export const bulkPaths: ReadonlySet<string> = new Set<MethodPath>([
  "/quorumfs.v1.ChunkService/WriteChunk",
  "/quorumfs.v1.ChunkService/ReadChunk",
]);

/** The name of the protocol in TLS, and the header by which a server offers it in its answers to gRPC calls. */
export const bulkProtocol = "quorumfs-bulk-1";

/** With this header, a server adds the directory of its local socket to the offer, percent-encoded. */
export const socketDirectoryHeader = "quorumfs-socket-dir";

/** One call on a bulk connection: what the client's and the server's end have in common. */
export abstract class BulkStream<Out, In> implements Duplex<Out, In> {
  readonly isBulk = true;
  /** Undefined once the call is over, since the connection may then carry another. */
  protected socket: FramedSocket | undefined;
  /** Whether this side has sent its `end` frame. */
  protected hasEnded = false;
  protected listener: (message: In) => void = noop;
  readonly #encode: (message: Out) => readonly Uint8Array[];
  readonly #window = new FrameWindow();
  #onEnd: ((error: Error | undefined) => void) | undefined;
  #outcome: { readonly error: Error | undefined } | undefined;

  constructor(socket: FramedSocket, encode: (message: Out) => readonly Uint8Array[]) {
    this.socket = socket;
    this.#encode = encode;
  }

  get partialBytes(): number {
    return this.socket?.partialBytes ?? 0;
  }

  abstract end(): void;
  abstract cancel(): void;

  write(message: Out, onSent?: () => void): boolean {
    if (this.hasEnded || !this.socket) return true;
    this.socket.send(frameKinds.message, this.#encode(message), () => {
      this.#window.leave();
      onSent?.();
    });
    return this.#window.enter();
  }

  pause(): void {
    this.socket?.pause();
  }

  resume(): void {
    this.socket?.resume();
  }

  onMessage(listener: (message: In) => void): void {
    this.listener = listener;
  }

  onDrain(listener: () => void): void {
    this.#window.onDrain(listener);
  }

  onEnd(listener: (error: Error | undefined) => void): void {
    const outcome = this.#outcome;
    this.#onEnd = listener;
    if (outcome) queueMicrotask(() => listener(outcome.error));
  }

  /** Calls the `onEnd` listener; only the first outcome counts. */
  protected settle(error: Error | undefined): void {
    if (this.#outcome) return;
    this.#outcome = { error };
    this.#onEnd?.(error);
  }
}
