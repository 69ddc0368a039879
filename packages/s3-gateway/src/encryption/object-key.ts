/** The data key of one object or upload, for the time of one request. */
import type { ByteSource, FileInfo } from "@quorumfs/client";
import { attributeOfEnvelope, type Envelope, envelopeOf, hasEnvelope, type Random } from "@quorumfs/core";
import {
  alteredError,
  attributeOfFacts,
  ciphertextSizeOf,
  type ContentFacts,
  type EncryptedPart,
  factsOf,
  keyedEtagOf,
  objectKeyBytes,
  openChecksums,
  openSealedAttribute,
  encrypted,
  partsKeyOf,
  sealChecksums,
  sealedAttributeOf,
  unwrapForCustomer,
  unwrapWithNamedKey,
  wrapForCustomer,
} from "@quorumfs/platform";
import type { RequestBody } from "../body/request-body.js";
import { requireKeyService } from "../named-keys.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import type { WrappingKey } from "./requested.js";

type HasAttributes = Pick<FileInfo, "attributes">;
type Checksums = Pick<ContentFacts, "checksum" | "partSums">;

export class ObjectKey {
  #envelope: Envelope;
  /** Private, so that no log or error can show it. */
  readonly #dataKey: Uint8Array;
  readonly #random: Random;

  private constructor(envelope: Envelope, dataKey: Uint8Array, random: Random) {
    this.#envelope = envelope;
    this.#dataKey = dataKey;
    this.#random = random;
  }

  /** Wraps a new data key, or the given one. @throws S3Error if the key service fails */
  static async wrap(
    { context, access }: Call,
    wrapping: WrappingKey,
    dataKey = context.random.bytes(objectKeyBytes),
  ): Promise<ObjectKey> {
    const { random } = context;
    if (wrapping.kind === "customer") {
      const wrapped = wrapForCustomer(dataKey, { key: wrapping.customerKey, random });
      return new ObjectKey({ kind: "customer", wrapped }, dataKey, random);
    }
    access.checkNamedKey(wrapping.key);
    const wrapped = await requireKeyService(context).wrap(dataKey, {
      keyName: wrapping.key,
      context: wrapping.context ?? "",
    });
    return new ObjectKey({ ...wrapping, wrapped }, dataKey, random);
  }

  /** For an object with an envelope. @throws S3Error as {@link checkCustomerKey} does, or if the key service fails */
  static async unwrap(
    { context }: Call,
    object: HasAttributes,
    customerKey: Uint8Array | undefined,
  ): Promise<ObjectKey> {
    const envelope = envelopeOf(object);
    if (!envelope) throw alteredError("an object's envelope");
    const dataKey =
      checkCustomerKey(object, customerKey) ?? (await unwrapWithNamedKey(object, requireKeyService(context)));
    return new ObjectKey(envelope, dataKey, context.random);
  }

  /** Call right before the vote: gives the envelope the version of its named key that is current by now. */
  async renew({ kms }: Call["context"]): Promise<void> {
    if (kms) this.#envelope = await kms.renew(this.#envelope, this.#dataKey);
  }

  get envelope(): Envelope {
    return this.#envelope;
  }

  get dataKey(): Uint8Array {
    return this.#dataKey;
  }

  /** With SSE-S3 it is the MD5 itself, as in S3, because clients compare the two. */
  partEtagOf(md5: string): string {
    return this.envelope.kind === "s3" ? md5 : keyedEtagOf(this.#dataKey, md5);
  }

  /** The dash tells clients that the ETag is not an MD5. */
  etagOf(md5: string): string {
    return this.envelope.kind === "s3" ? md5 : `${this.partEtagOf(md5)}-1`;
  }

  /** @param number see {@link EncryptedPart} */
  encrypt(
    body: Pick<RequestBody, "size" | "writeTo">,
    number = 0,
  ): { content: ByteSource; size?: number; ciphertext: true } {
    const { size } = body;
    const content = encrypted(body, { dataKey: this.#dataKey, number, size, random: this.#random });
    return { content, ciphertext: true, ...(size !== undefined && { size: ciphertextSizeOf(size) }) };
  }

  seal({ checksum, partSums }: Checksums): string | undefined {
    return checksum && sealChecksums(JSON.stringify({ checksum, partSums }), this.#dataKey, this.#random);
  }

  open(sealed: string | undefined, name: string): Checksums {
    return sealed === undefined
      ? {}
      : (JSON.parse(openChecksums(sealed, { name, dataKey: this.#dataKey })) as Checksums);
  }

  /** The object's facts, with its checksums. */
  factsOf(file: FileInfo): ContentFacts {
    return { ...factsOf(file), ...this.open(openSealedAttribute(file, this.#dataKey).sums, file.name) };
  }

  /** For an object that was sent in one piece. @param hash the cluster's ETag */
  attributesOf(hash: string, facts: ContentFacts, size: number): Record<string, string> {
    const sealed = { partsKey: partsKeyOf(this.#dataKey), parts: [{ number: 0, size }], sums: this.seal(facts) };
    return { ...attributeOfEnvelope(this.envelope), ...encryptedAttributesOf(hash, facts, sealed) };
  }
}

/** Takes the place of `attributeOfFacts`, and keeps the checksums out of sight. */
export function encryptedAttributesOf(
  hash: string,
  { etag, parts, upload }: ContentFacts,
  sealed: { readonly partsKey: string; readonly parts: readonly EncryptedPart[]; readonly sums: string | undefined },
): Record<string, string> {
  return { ...attributeOfFacts(hash, { etag, parts, upload }), ...sealedAttributeOf(sealed.partsKey, sealed) };
}

/** @returns undefined if the object has no data key @throws S3Error as {@link ObjectKey.unwrap} does */
export function keyOfObject(
  call: Call,
  object: HasAttributes,
  customerKey: Uint8Array | undefined,
): Promise<ObjectKey> | undefined {
  if (hasEnvelope(object)) return ObjectKey.unwrap(call, object, customerKey);
  checkCustomerKey(object, customerKey);
  return undefined;
}

/**
 * @returns the data key, if a customer's key wraps it
 * @throws S3Error `InvalidRequest` if such a key is missing or needless; `InvalidArgument` if it is wrong
 */
export function checkCustomerKey(object: HasAttributes, customerKey: Uint8Array | undefined): Uint8Array | undefined {
  const envelope = envelopeOf(object);
  if (envelope?.kind !== "customer") {
    if (!customerKey) return undefined;
    throw new S3Error("InvalidRequest", "The object is not encrypted with a customer's key (SSE-C); send none.");
  }
  if (!customerKey) {
    throw new S3Error("InvalidRequest", "The object is encrypted with a customer's key (SSE-C); send that key.");
  }
  const dataKey = unwrapForCustomer(envelope.wrapped, customerKey);
  if (dataKey) return dataKey;
  throw new S3Error("InvalidArgument", "The object is encrypted with another key than the one in the request.");
}
