/**
 * The content of an encrypted object. Each part is one message in the STREAM construction (Hoang, Reyhanitabar, Rogaway
 * and Vizár, 2015), keyed as in Tink's AES-GCM-HKDF: its key is derived from the data key, a random salt and the part's
 * number, and a segment's nonce is its position and whether it is the last. So no segment can be moved or left out.
 *
 * A stored segment is the salt, the ciphertext and the tag. The salt is repeated so that any range takes one read.
 */
import type { CipherGCM } from "node:crypto";
import { assert, type ByteSource, invalidArgument, QuorumError, type Random } from "@quorumfs/core";
import { plainBuffers } from "../adapters/buffer-pool.js";
import { lendOnce } from "../adapters/bulk-content.js";
import { decrypt, deriveKey, nonceBytes, saltBytes, startCipher, tagBytes, tagOf } from "./aead.js";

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

/** The ciphertext of one part. It fails with `invalid_argument` if `part.size` is known, and wrong. */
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
      await plaintext.writeTo((fragment) => lendOnce(encryption.push(fragment), sink));
      await lendOnce(encryption.end(), sink);
    },
  };
}

/**
 * Encrypts one attempt to send one part. A segment's nonce says whether it is the last. If the size tells that, each
 * fragment is encrypted as it arrives. Otherwise a segment is collected first, until a further byte or the end tells.
 */
export class PartEncryption {
  readonly #salt: Uint8Array;
  readonly #key: Buffer;
  readonly #size: number | undefined;
  readonly #collected: Buffer | undefined;
  #cipher: CipherGCM | undefined;
  /** The current segment, and the plaintext that it has so far. */
  #index = 0;
  #filledBytes = 0;

  constructor(dataKey: Uint8Array, part: { number: number; size?: number | undefined }, random: Random) {
    this.#salt = random.bytes(saltBytes);
    this.#key = deriveKey(dataKey, `part ${part.number}`, this.#salt);
    this.#size = part.size;
    this.#collected = part.size === undefined ? Buffer.allocUnsafe(segmentBytes) : undefined;
  }

  /**
   * Yields the bytes to store next, if any. The caller may reuse the memory of `plaintext` after the last.
   *
   * @throws QuorumError `invalid_argument` if the size is exceeded
   */
  *push(plaintext: Uint8Array): Generator<Uint8Array, void, undefined> {
    const size = this.#size ?? Infinity;
    if (this.#takenBytes + plaintext.length > size) throw wrongSizeError(size);
    for (let at = 0; at < plaintext.length;) {
      if (this.#filledBytes === segmentBytes) yield* this.#finishSegment(false);
      const taken = plaintext.subarray(at, at + segmentBytes - this.#filledBytes);
      if (this.#collected) this.#collected.set(taken, this.#filledBytes);
      else {
        if (!this.#cipher) yield this.#salt;
        this.#cipher ??= this.#startCipher((this.#index + 1) * segmentBytes >= size);
        yield this.#cipher.update(taken);
      }
      this.#filledBytes += taken.length;
      at += taken.length;
    }
  }

  /** @throws QuorumError `invalid_argument` if the size has not been reached */
  end(): Uint8Array[] {
    if (this.#size !== undefined && this.#takenBytes < this.#size) throw wrongSizeError(this.#size);
    return this.#finishSegment(true);
  }

  get #takenBytes(): number {
    return this.#index * segmentBytes + this.#filledBytes;
  }

  #startCipher(isLast: boolean): CipherGCM {
    return startCipher({ key: this.#key, nonce: nonceOf(this.#index, isLast) });
  }

  #finishSegment(isLast: boolean): Uint8Array[] {
    const stored = this.#cipher ? [] : [this.#salt];
    const cipher = this.#cipher ?? this.#startCipher(isLast);
    if (this.#collected) stored.push(cipher.update(this.#collected.subarray(0, this.#filledBytes)));
    this.#cipher = undefined;
    this.#index += 1;
    this.#filledBytes = 0;
    return [...stored, tagOf(cipher)];
  }
}

function wrongSizeError(size: number): QuorumError {
  return invalidArgument(`the content does not have the declared ${size} bytes`);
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
  /** Collects a segment that arrives in several fragments. */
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
      const taken = stored.subarray(at, at + neededBytes - this.#filledBytes);
      at += taken.length;
      if (taken.length === neededBytes) {
        yield this.#open(span, taken);
        continue;
      }
      const segment = (this.#segment ??= plainBuffers.take(neededBytes));
      segment.set(taken, this.#filledBytes);
      this.#filledBytes += taken.length;
      if (this.#filledBytes < neededBytes) return;
      const plaintext = this.#open(span, segment);
      [this.#segment, this.#filledBytes] = [undefined, 0];
      plainBuffers.giveBack(segment);
      yield plaintext;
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
