import type { Socket } from "node:net";
import { setOnRead } from "@quorumfs/platform";

export interface Reader {
  /** The buffer for the next read. Called before the first read and after each one. */
  target(): Uint8Array;
  /** Called when `bytes` bytes have been read into the start of the last target. */
  filled(bytes: number): void;
}

/**
 * Makes the kernel read a connected socket's bytes straight into the reader's memory. If a release of Node.js
 * does not allow that, the bytes are copied instead.
 *
 * @returns whether they are read without a copy
 */
export function readInto(socket: Socket, reader: Reader): boolean {
  // Pass on any bytes that Node.js has already buffered. Without a size, Node.js returns only the first fragment.
  const bufferedBytes: unknown = socket.readableLength > 0 ? socket.read(socket.readableLength) : undefined;
  if (bufferedBytes instanceof Uint8Array) copy(bufferedBytes, reader);
  if (setOnRead(socket, { buffer: () => reader.target(), callback: (bytes) => reader.filled(bytes) })) return true;
  socket.on("data", (bytes: Buffer) => copy(bytes, reader));
  return false;
}

function copy(bytes: Uint8Array, reader: Reader): void {
  for (let at = 0; at < bytes.length;) {
    const target = reader.target();
    const part = bytes.subarray(at, at + target.length);
    target.set(part);
    at += part.length;
    reader.filled(part.length);
  }
}
