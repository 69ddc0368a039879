/**
 * The content of an encrypted object. Each part is one message in the STREAM construction (Hoang, Reyhanitabar, Rogaway
 * and Vizár, 2015), keyed as in Tink's AES-GCM-HKDF: its key is derived from the data key, a random salt and the part's
 * number, and a segment's nonce is its position and whether it is the last. So no segment can be moved or left out.
 *
 * A stored segment is the salt, the ciphertext and the tag. The salt is repeated so that any range takes one read.
 */
import { assert, type ByteSource, QuorumError, type Random } from "@quorumfs/core";
import { lendOnce } from "../adapters/bulk-content.js";
import { decrypt, deriveKey, encrypt, nonceBytes, saltBytes, tagBytes } from "./aead.js";

/** Plaintext in each segment but the last. Each costs a cipher and a write to a socket; a range reads whole ones. */
const segmentBytes = 256 * 1024;
const overheadBytes = saltBytes + tagBytes;
export const storedSegmentBytesMax = segmentBytes + overheadBytes;

export interface EncryptedPart {
  /** As in the upload; 0 for an object that was sent in one piece. */
  readonly number: number;
  /** Bytes of plaintext. */
  readonly size: number;
}

/** Consecutive parts of one size. Each part's number is `step` above that of the one before it, or above 0. */
export interface EncryptedRun {
  readonly size: number;
  readonly count: number;
  readonly step: number;
}

interface EncryptedObject {
  readonly name: string;
  readonly dataKey: Uint8Array;
  readonly parts: readonly EncryptedRun[];
}

interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

function segmentCountOf(size: number): number {
  return Math.max(1, Math.ceil(size / segmentBytes));
}

/** The stored size of one part. */
export function ciphertextSizeOf(size: number): number {
  return size + segmentCountOf(size) * overheadBytes;
}

/** The inverse of {@link ciphertextSizeOf}. */
export function plaintextBytesIn(storedBytes: number): number {
  return Math.max(0, storedBytes - Math.ceil(storedBytes / storedSegmentBytesMax) * overheadBytes);
}

export function partsOfRuns(runs: readonly EncryptedRun[]): EncryptedPart[] {
  let number = 0;
  return runs.flatMap(({ size, count, step }) =>
    Array.from({ length: count }, () => ({ number: (number += step), size })),
  );
}

/** The plaintext of the segment that has the byte at `offset`. */
export function segmentAt(runs: readonly EncryptedRun[], offset: number): ByteRange {
  const [part] = partsIn(runs, { offset, length: 1 });
  assert(part !== undefined, "the offset is within the object");
  const start = offset - ((offset - part.plaintextAt) % segmentBytes);
  return { offset: start, length: Math.min(segmentBytes, part.plaintextAt + part.size - start) };
}

/** Proves that content was encrypted with this key, even if it is empty. @throws QuorumError `corrupt` */
export function verifyFirstSegment({ name, dataKey, parts: [first] }: EncryptedObject, stored: Uint8Array): void {
  assert(first !== undefined, "an object has at least one part");
  const key = deriveKey(dataKey, `part ${first.step}`, stored.subarray(0, saltBytes));
  const segment = stored.subarray(saltBytes, Math.min(first.size, segmentBytes) + overheadBytes);
  if (!decrypt(segment, { key, nonce: nonceOf(0, first.size <= segmentBytes) })) throw alteredError(name);
}

function nonceOf(index: number, isLast: boolean): Buffer {
  const nonce = Buffer.alloc(nonceBytes);
  nonce.writeUInt32BE(index, nonceBytes - 5);
  nonce.writeUInt8(Number(isLast), nonceBytes - 1);
  return nonce;
}

/** The ciphertext of one part. @param part.size if known, it must not be exceeded */
export function encrypted(
  plaintext: Pick<ByteSource, "writeTo">,
  part: {
    readonly dataKey: Uint8Array;
    readonly number: number;
    readonly size: number | undefined;
    readonly random: Random;
  },
): ByteSource {
  return {
    async writeTo(sink) {
      const encryption = new PartEncryption(part.dataKey, part, part.random);
      await plaintext.writeTo((piece) => lendOnce(encryption.push(piece), sink));
      await lendOnce(encryption.end(), sink);
    },
  };
}

/** Encrypts one attempt to send one part. */
export class PartEncryption {
  readonly #salt: Uint8Array;
  readonly #key: Buffer;
  readonly #segment: Buffer;
  #filledBytes = 0;
  #index = 0;

  /** @param part.size if known, it must not be exceeded */
  constructor(dataKey: Uint8Array, part: { number: number; size?: number | undefined }, random: Random) {
    this.#salt = random.bytes(saltBytes);
    this.#key = deriveKey(dataKey, `part ${part.number}`, this.#salt);
    this.#segment = Buffer.allocUnsafe(Math.min(segmentBytes, part.size ?? Infinity));
  }

  /** Yields the bytes to store next, if any. The caller may reuse the memory of `plaintext` after the last. */
  *push(plaintext: Uint8Array): Generator<Uint8Array, void, undefined> {
    for (let at = 0; at < plaintext.length;) {
      // Only a further byte shows that a full segment is not the last.
      if (this.#filledBytes === segmentBytes) yield* this.#finishSegment(false);
      const taken = plaintext.subarray(at, at + segmentBytes - this.#filledBytes);
      this.#segment.set(taken, this.#filledBytes);
      this.#filledBytes += taken.length;
      at += taken.length;
    }
  }

  end(): Uint8Array[] {
    return this.#finishSegment(true);
  }

  #finishSegment(isLast: boolean): Uint8Array[] {
    const plaintext = this.#segment.subarray(0, this.#filledBytes);
    this.#filledBytes = 0;
    return [this.#salt, ...encrypt(plaintext, { key: this.#key, nonce: nonceOf(this.#index++, isLast) })];
  }
}

/** The segments of one part that a range touches. */
interface Span extends EncryptedPart {
  /** The range, counted from the start of the part's plaintext. */
  readonly start: number;
  readonly end: number;
  /** The next segment. */
  index: number;
  /** From its first segment. Segments of another attempt to send the part do not fit it. */
  stream?: { readonly salt: Buffer; readonly key: Buffer };
}

/** Decrypts a range of an object. No byte is returned before its whole segment is verified. */
export class RangeDecryption {
  /** The stored bytes to {@link push}. */
  readonly stored: ByteRange;
  readonly #name: string;
  readonly #dataKey: Uint8Array;
  readonly #spans: Span[] = [];
  /** Collects a segment that arrives in several pieces. */
  #segment: Buffer | undefined;
  #filledBytes = 0;

  constructor(object: EncryptedObject, range: ByteRange) {
    this.#name = object.name;
    this.#dataKey = object.dataKey;
    let [storedStart, storedEnd] = [0, 0];
    for (const { number, size, plaintextAt, storedAt } of partsIn(object.parts, range)) {
      const [start, end] = [range.offset - plaintextAt, range.offset + range.length - plaintextAt];
      const index = Math.floor(Math.max(0, start) / segmentBytes);
      if (this.#spans.length === 0) storedStart = storedAt + index * (segmentBytes + overheadBytes);
      storedEnd = storedAt + ciphertextSizeOf(Math.min(size, segmentCountOf(end) * segmentBytes));
      this.#spans.push({ number, size, start, end: Math.min(size, end), index });
    }
    this.stored = { offset: storedStart, length: storedEnd - storedStart };
  }

  /** Yields plaintext that the caller may keep. @throws QuorumError `corrupt` */
  *push(stored: Uint8Array): Generator<Uint8Array, void, undefined> {
    for (let at = 0; at < stored.length;) {
      const [span] = this.#spans;
      assert(span !== undefined, "no more is read than the range needs");
      const neededBytes = Math.min(segmentBytes, span.size - span.index * segmentBytes) + overheadBytes;
      let segment = stored.subarray(at, at + neededBytes - this.#filledBytes);
      at += segment.length;
      if (segment.length < neededBytes) {
        this.#segment ??= Buffer.allocUnsafe(segmentBytes + overheadBytes);
        this.#segment.set(segment, this.#filledBytes);
        this.#filledBytes += segment.length;
        if (this.#filledBytes < neededBytes) return;
        this.#filledBytes = 0;
        segment = this.#segment.subarray(0, neededBytes);
      }
      yield this.#open(span, segment);
    }
  }

  #open(span: Span, segment: Uint8Array): Uint8Array {
    const salt = segment.subarray(0, saltBytes);
    span.stream ??= { salt: Buffer.from(salt), key: deriveKey(this.#dataKey, `part ${span.number}`, salt) };
    const offset = span.index * segmentBytes;
    const nonce = nonceOf(span.index++, offset + segmentBytes >= span.size);
    const plaintext = decrypt(segment.subarray(saltBytes), { key: span.stream.key, nonce });
    if (!plaintext || !span.stream.salt.equals(salt)) throw alteredError(this.#name);
    if (offset + segmentBytes >= span.end) this.#spans.shift();
    return plaintext.subarray(Math.max(0, span.start - offset), span.end - offset);
  }
}

/** The parts that a range of the plaintext touches, and where they start. The others are passed over run by run. */
function* partsIn(runs: readonly EncryptedRun[], { offset, length }: ByteRange) {
  if (length === 0) return;
  let [numberBefore, plaintextAt, storedAt] = [0, 0, 0];
  for (const { size, count, step } of runs) {
    const skipped = offset < plaintextAt ? 0 : size === 0 ? count : Math.floor((offset - plaintextAt) / size);
    for (let index = skipped; index < count && plaintextAt + index * size < offset + length; index += 1) {
      yield {
        number: numberBefore + (index + 1) * step,
        size,
        plaintextAt: plaintextAt + index * size,
        storedAt: storedAt + index * ciphertextSizeOf(size),
      };
    }
    numberBefore += count * step;
    plaintextAt += count * size;
    storedAt += count * ciphertextSizeOf(size);
  }
}

export function alteredError(name: string): QuorumError {
  return new QuorumError({ code: "corrupt", message: `${name} was damaged or altered after it had been encrypted` });
}
