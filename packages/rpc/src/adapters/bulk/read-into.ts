import type { Socket } from "node:net";

export interface Reader {
  /** The buffer for the next read. Called before the first read and after each one. */
  target(): Uint8Array;
  /** Called when `bytes` bytes have been read into the start of the last target. */
  filled(bytes: number): void;
}

/**
 * Makes the kernel read a connected socket's bytes straight into the reader's memory. Node.js offers this as the
 * `onread` option of `net.connect`, but not for accepted sockets, so we set the same internal fields ourselves. If a
 * release of Node.js lacks them, the bytes are copied instead.
 *
 * @returns whether they are read without a copy
 */
export function readInto(socket: Socket, reader: Reader): boolean {
  const symbols = Object.getOwnPropertySymbols(socket);
  const [buffer, callback, generator] = ["kBuffer", "kBufferCb", "kBufferGen"].map((name) =>
    symbols.find(({ description }) => description === name),
  );
  const handle: unknown = Reflect.get(socket, "_handle");
  // Pass on any bytes that Node.js has already buffered. Without a size, Node.js 26 returns only the first piece.
  const bufferedBytes: unknown = socket.readableLength > 0 ? socket.read(socket.readableLength) : undefined;
  if (bufferedBytes instanceof Uint8Array) copy(bufferedBytes, reader);
  if (socket.destroyed || !buffer || !callback || !generator || !supportsUserBuffer(handle)) {
    socket.on("data", (bytes: Buffer) => copy(bytes, reader));
    return false;
  }
  const first = reader.target();
  Object.assign(socket, {
    [buffer]: first,
    [callback]: (bytes: number) => reader.filled(bytes),
    [generator]: () => reader.target(),
  });
  handle.useUserBuffer(first);
  return true;
}

function supportsUserBuffer(handle: unknown): handle is { useUserBuffer(buffer: Uint8Array): void } {
  return typeof handle === "object" && handle !== null && "useUserBuffer" in handle;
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
