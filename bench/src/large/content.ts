const fragmentBytes = 256 * 1024;
const sourceBytes = 16 * 1024 * 1024;
// The golden ratio's bits: its multiples modulo 2^32 cover every number once and look random.
const factor = 0x9e37_79b1;

let source: Buffer | undefined;

/** Allocates the source buffer up front, so that it does not count toward a transfer's memory. */
export function prepareContent(): void {
  source ??= makeSource();
}

/** Yields incompressible content from memory, at almost no CPU cost. */
export function* content(bytes: number): Generator<Uint8Array, void, undefined> {
  source ??= makeSource();
  for (let at = 0; at < bytes; at += fragmentBytes) {
    const offset = at % sourceBytes;
    yield source.subarray(offset, offset + Math.min(fragmentBytes, bytes - at));
  }
}

function makeSource(): Buffer {
  const made = Buffer.allocUnsafeSlow(sourceBytes);
  const words = new Uint32Array(made.buffer);
  for (let index = 0; index < words.length; index += 1) words[index] = Math.imul(index, factor);
  return made;
}
