/** The source decrypts what it sends. With the gateways' named keys, an import encrypts it again, as a gateway would. */
import { attributeOfEnvelope, type KeyService, parseKeyName, type Random } from "@quorumfs/core";
import {
  attributeOfFacts,
  ciphertextSizeOf,
  type ContentFacts,
  objectKeyBytes,
  PartEncryption,
  partsKeyOf,
  sealChecksums,
  sealedAttributeOf,
} from "@quorumfs/platform";

export interface WantedEncryption {
  readonly kind: "kms" | "s3";
  /** As the source writes it. Default: the default key. */
  readonly keyId?: string | undefined;
  readonly context?: string | undefined;
}

/** Content as the cluster gets it. */
export interface Stored {
  readonly bytes: Uint8Array | AsyncIterable<Uint8Array>;
  readonly size: number;
  /** @param hash the cluster's ETag */
  readonly attributesOf: (hash: string, facts: ContentFacts) => Readonly<Record<string, string>>;
}

/** Of an ARN of AWS, the key's id or alias becomes the name. @throws QuorumError `invalid_argument` */
export function keyNameOfSource(keyId: string): string {
  return parseKeyName(keyId.slice(keyId.lastIndexOf("/") + 1));
}

/** @throws QuorumError as `KeyService` does */
export async function encrypted(
  { bytes, size }: Stored,
  { kind, keyId, context }: WantedEncryption,
  { kms, random }: { readonly kms: KeyService; readonly random: Random },
): Promise<Stored> {
  const [key, dataKey] = [keyId ? keyNameOfSource(keyId) : kms.defaultKeyName, random.bytes(objectKeyBytes)];
  const wrapped = await kms.wrap(dataKey, { keyName: key, context: context ?? "" });
  const part = { number: 0, size };
  const encryption = new PartEncryption(dataKey, part, random);
  async function* stream(plaintext: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const piece of plaintext) yield* encryption.push(piece);
    yield* encryption.end();
  }
  return {
    bytes:
      Symbol.asyncIterator in bytes ? stream(bytes) : Buffer.concat([...encryption.push(bytes), ...encryption.end()]),
    size: ciphertextSizeOf(size),
    attributesOf: (hash, { etag, parts, checksum, partSums }) => {
      const sums = checksum && sealChecksums(JSON.stringify({ checksum, partSums }), dataKey, random);
      return {
        ...attributeOfEnvelope({ kind, key, context, wrapped }),
        ...attributeOfFacts(hash, { etag, parts }),
        ...sealedAttributeOf(partsKeyOf(dataKey), { parts: [part], sums }),
      };
    },
  };
}
