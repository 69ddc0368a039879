import { createCipheriv, createHash } from "node:crypto";

export const mebibyte = 1024 * 1024;

const fragmentBytes = 1024 * 1024;

/** Yields deterministic pseudo-random bytes, a fragment at a time. */
export function* sampleFragments(size: number, seed: number): Generator<Buffer> {
  const key = createHash("sha256").update(`sample ${seed}`).digest().subarray(0, 16);
  const cipher = createCipheriv("aes-128-ctr", key, Buffer.alloc(16));
  const zeros = Buffer.alloc(Math.min(size, fragmentBytes));
  for (let at = 0; at < size; at += fragmentBytes)
    yield cipher.update(zeros.subarray(0, Math.min(size - at, fragmentBytes)));
}

/** All of {@link sampleFragments}. */
export function sample(size: number, seed: number): Buffer {
  return Buffer.concat([...sampleFragments(size, seed)]);
}

export async function* inFragments(content: Uint8Array, fragmentBytes: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < content.byteLength; at += fragmentBytes) yield content.subarray(at, at + fragmentBytes);
}

/** Reads the rest of a stream. */
export async function readAll(body: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const fragments = await Array.fromAsync(body);
  return Buffer.concat(fragments);
}

export function sha256(content: Uint8Array): string {
  return createHash("sha256").update(content).digest("hex");
}

/** Compares two buffers and returns a short description, so that a failure does not print megabytes. */
export function same(a: Uint8Array, b: Uint8Array): string {
  if (Buffer.compare(a, b) === 0) return "same";
  const at = a.findIndex((byte, index) => byte !== b[index]);
  return `${a.byteLength} and ${b.byteLength} bytes, different at ${at < 0 ? Math.min(a.byteLength, b.byteLength) : at}`;
}
