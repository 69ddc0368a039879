/** Encrypts a file as a gateway does, for the console and the import, which hold the gateways' named keys. */
import { attributeOfEnvelope, type Envelope, type NamedEncryption, type Random } from "@quorumfs/core";
import {
  ciphertextSizeOf,
  objectKeyBytes,
  PartEncryption,
  partsKeyOf,
  sealChecksums,
  sealedAttributeOf,
} from "@quorumfs/platform";
import type { AcceptedKeys } from "./accepted-keys.js";

interface Content {
  readonly bytes: Uint8Array | AsyncIterable<Uint8Array>;
  readonly size?: number | undefined;
}

interface EncryptedContent {
  readonly bytes: Content["bytes"];
  readonly putOptions: { readonly ciphertext: true; readonly keepOnFailure: false; readonly size?: number };
  /** Call it once all bytes have been read. @param checksums JSON, which is stored encrypted */
  attributes(checksums?: string): Record<string, string>;
}

/** @throws QuorumError as {@link AcceptedKeys.wrap} does */
export async function encryptContent(
  { bytes, size }: Content,
  wanted: NamedEncryption,
  { keys, random }: { readonly keys: AcceptedKeys; readonly random: Random },
): Promise<EncryptedContent> {
  const { kind, key = keys.defaultKeyName, context } = wanted;
  const dataKey = random.bytes(objectKeyBytes);
  const wrapped = await keys.wrap(dataKey, { keyName: key, context: context ?? "" });
  let envelope: Envelope = { kind, key, context, wrapped };
  const part = { number: 0, size: 0 };
  const encryption = new PartEncryption(dataKey, { ...part, size }, random);
  const encrypt = (piece: Uint8Array): Uint8Array[] => {
    part.size += piece.length;
    return encryption.push(piece);
  };
  async function* stream(plaintext: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const piece of plaintext) yield* encrypt(piece);
    envelope = await keys.renew(envelope, dataKey);
    yield* encryption.end();
  }
  return {
    bytes: Symbol.asyncIterator in bytes ? stream(bytes) : Buffer.concat([...encrypt(bytes), ...encryption.end()]),
    // Another attempt has another data key, so it could not continue this one.
    putOptions: { ciphertext: true, keepOnFailure: false, ...(size !== undefined && { size: ciphertextSizeOf(size) }) },
    attributes: (checksums) => {
      const sums = checksums && sealChecksums(checksums, dataKey, random);
      return { ...attributeOfEnvelope(envelope), ...sealedAttributeOf(partsKeyOf(dataKey), { parts: [part], sums }) };
    },
  };
}
