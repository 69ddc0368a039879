/** Memory for direct I/O. V8 maps whole pages for a resizable buffer; other buffers come from malloc, at any address. */
export function alignedBuffer(bytes: number): Uint8Array {
  return new Uint8Array(new ArrayBuffer(bytes, { maxByteLength: bytes }), 0, bytes);
}
