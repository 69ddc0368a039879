/** Encrypts a file as a gateway does, for the console and the import, which hold the gateways' named keys. */
import {
  attributeOfEnvelope,
  type ByteSink,
  type ByteSource,
  type Envelope,
  type NamedEncryption,
  type Random,
} from "@quorumfs/core";
import {
  bytesOf,
  ciphertextSizeOf,
  objectKeyBytes,
  encrypted,
  iteratedSource,
  plaintextBytesIn,
  partsKeyOf,
  sealChecksums,
  sealedAttributeOf,
} from "@quorumfs/platform";
import type { AcceptedKeys } from "./accepted-keys.js";

interface Content {
  readonly bytes: Uint8Array | ByteSource;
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
  const encrypt = async (plaintext: ByteSource, sink: ByteSink): Promise<void> => {
    let storedBytes = 0;
    await encrypted(plaintext, { dataKey, number: part.number, size, random }).writeTo((fragment) => {
      storedBytes += fragment.length;
      return sink(fragment);
    });
    part.size = plaintextBytesIn(storedBytes);
  };
  const stream = (plaintext: ByteSource): ByteSource => ({
    async writeTo(sink) {
      await encrypt(plaintext, sink);
      envelope = await keys.renew(envelope, dataKey);
    },
  });
  const whole = (plaintext: Uint8Array) => bytesOf({ writeTo: (sink) => encrypt(iteratedSource([plaintext]), sink) });
  return {
    bytes: bytes instanceof Uint8Array ? await whole(bytes) : stream(bytes),
    // Another attempt has another data key, so it could not continue this one.
    putOptions: { ciphertext: true, keepOnFailure: false, ...(size !== undefined && { size: ciphertextSizeOf(size) }) },
    attributes: (checksums) => {
      const sums = checksums && sealChecksums(checksums, dataKey, random);
      return { ...attributeOfEnvelope(envelope), ...sealedAttributeOf(partsKeyOf(dataKey), { parts: [part], sums }) };
    },
  };
}
