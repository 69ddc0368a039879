/** Memory for direct I/O. V8 maps whole pages for a resizable buffer; other buffers come from malloc, at any address. */
export function alignedBuffer(bytes: number): Uint8Array {
  return new Uint8Array(new ArrayBuffer(bytes, { maxByteLength: bytes }), 0, bytes);
}

/** Whether `memory` is a part of an {@link alignedBuffer} that begins at a multiple of `bytes`. */
export function startsAligned({ buffer, byteOffset }: Uint8Array, bytes: number): boolean {
  return buffer instanceof ArrayBuffer && buffer.resizable && byteOffset % bytes === 0;
}
