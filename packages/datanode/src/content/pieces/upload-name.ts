/** An upload id as used in messages, logs and lookups: 32 hexadecimal digits. */
export function uploadName(upload: Uint8Array): string {
  return Buffer.from(upload.buffer, upload.byteOffset, upload.byteLength).toString("hex");
}
