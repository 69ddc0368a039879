/** What an object's data key protects besides the content, and how a customer's key wraps it. */
import { createHmac, timingSafeEqual } from "node:crypto";
import {
  envelopeOf,
  invalidArgument,
  jsonFieldsOf,
  type KeyService,
  type Random,
  s3SealedAttribute,
} from "@quorumfs/core";
import { deriveKey, openValue, sealValue } from "./aead.js";
import { alteredError, ciphertextSizeOf, type EncryptedPart, type EncryptedRun } from "./segments.js";

/** Half of the room for attributes: any number of parts of one size, or 1,100 parts whose sizes all differ. */
const partsTextLengthMax = 8192;
export const encryptedPartsMax = 10_000;

interface EncryptedFile {
  readonly name: string;
  readonly size: number;
  readonly attributes: Readonly<Record<string, string>>;
}

export function wrapForCustomer(dataKey: Uint8Array, options: { key: Uint8Array; random: Random }): string {
  return sealValue(dataKey, { ...options, purpose: "data key" });
}

/** @returns undefined if the customer's key is another */
export function unwrapForCustomer(wrapped: string, key: Uint8Array): Uint8Array | undefined {
  return openValue(wrapped, { key, purpose: "data key" });
}

/** Falls back on the former wrappings of a locked version. @throws the failure of the newest wrapping */
export async function unwrapWithNamedKey(
  object: Pick<EncryptedFile, "attributes">,
  kms: KeyService,
): Promise<Uint8Array> {
  const envelope = envelopeOf(object);
  if (envelope?.key === undefined) throw alteredError("an object's envelope");
  const use = { keyName: envelope.key, context: envelope.context ?? "" };
  if (!envelope.former) return kms.unwrap(envelope.wrapped, use);
  const failures: unknown[] = [];
  for (const wrapped of [envelope.wrapped, ...envelope.former]) {
    const dataKey = await kms.unwrap(wrapped, use).catch((thrown: unknown) => void failures.push(thrown));
    if (dataKey && isSignedBy(dataKey, jsonFieldsOf(object.attributes[s3SealedAttribute]))) return dataKey;
  }
  throw failures.length > 0 ? failures[0] : alteredError("an object's envelope");
}

/** As long as an MD5, but tells nothing about the content to anyone without the key. */
export function keyedEtagOf(dataKey: Uint8Array, md5: string): string {
  return createHmac("sha256", deriveKey(dataKey, "etag")).update(md5).digest("hex").slice(0, 32);
}

/** What all attempts of one write must have in common. */
export interface WriteIdentity {
  readonly requestId: Uint8Array;
  readonly contentHash: Uint8Array;
}

/** Two keyed hashes, which tell nothing about the request or the content to anyone without the key. */
export function writeMarkOf(dataKey: Uint8Array, { requestId, contentHash }: WriteIdentity): string {
  return `${keyedHashOf(dataKey, requestId)}.${keyedHashOf(dataKey, contentHash)}`;
}

/** Undefined if the file has none, as one from a gateway. */
export function storedMarkOf({ attributes }: Pick<EncryptedFile, "attributes">): string | undefined {
  const { mark } = jsonFieldsOf(attributes[s3SealedAttribute]);
  return typeof mark === "string" ? mark : undefined;
}

/** Whether a write with this request id has stored the file, with other content. */
export function isOtherAttempt(file: EncryptedFile, dataKey: Uint8Array, write: WriteIdentity): boolean {
  const mark = storedMarkOf(file);
  const isSameRequest = mark?.startsWith(keyedHashOf(dataKey, write.requestId)) === true;
  return isSameRequest && mark !== writeMarkOf(dataKey, write);
}

/** 132 bits, as 22 characters. */
export function keyedHashOf(dataKey: Uint8Array, bytes: Uint8Array): string {
  return createHmac("sha256", deriveKey(dataKey, "write")).update(bytes).digest("base64url").slice(0, 22);
}

export function sealChecksums(text: string, dataKey: Uint8Array, random: Random): string {
  return sealValue(Buffer.from(text), { key: dataKey, purpose: "checksums", random });
}

/** Not verified; see {@link openSealedAttribute}. */
export function hasSealedChecksums({ attributes }: Pick<EncryptedFile, "attributes">): boolean {
  return jsonFieldsOf(attributes[s3SealedAttribute])["sums"] !== undefined;
}

/** @throws QuorumError `corrupt` */
export function openChecksums(sealed: string, { name, dataKey }: { name: string; dataKey: Uint8Array }): string {
  const text = openValue(sealed, { key: dataKey, purpose: "checksums" });
  if (!text) throw alteredError(name);
  return text.toString();
}

/** Signs the list of parts, and decrypts nothing. An open upload keeps it, since S3 completes one without the key. */
export function partsKeyOf(dataKey: Uint8Array): string {
  return deriveKey(dataKey, "parts").toString("base64");
}

/**
 * @param sums from {@link sealChecksums}
 * @param mark from {@link writeMarkOf}. The signature leaves it out.
 * @throws QuorumError `invalid_argument` if the parts are too irregular
 */
export function sealedAttributeOf(
  partsKey: string,
  {
    parts,
    sums,
    mark,
  }: {
    readonly parts: readonly EncryptedPart[];
    readonly sums?: string | undefined;
    readonly mark?: string | undefined;
  },
): Record<string, string> {
  const fields = { size: parts.reduce((sum, { size }) => sum + size, 0), parts: textOfParts(parts), sums };
  return { [s3SealedAttribute]: JSON.stringify({ ...fields, mark, mac: macOf(partsKey, fields) }) };
}

/** Verifies what {@link sealedAttributeOf} has written, and the file's size. @throws QuorumError `corrupt` */
export function openSealedAttribute(
  file: EncryptedFile,
  dataKey: Uint8Array,
): { readonly parts: readonly EncryptedRun[]; readonly sums: string | undefined } {
  const fields = jsonFieldsOf(file.attributes[s3SealedAttribute]);
  const { parts: text, sums } = fields;
  const parts = isSignedBy(dataKey, fields) && typeof text === "string" ? runsOfText(text) : undefined;
  if (
    parts?.reduce((sum, { size, count }) => sum + count * ciphertextSizeOf(size), 0) !== file.size ||
    parts.reduce((sum, { size, count }) => sum + count * size, 0) !== fields["size"]
  )
    throw alteredError(file.name);
  return { parts, sums: typeof sums === "string" ? sums : undefined };
}

function isSignedBy(dataKey: Uint8Array, fields: Readonly<Record<string, unknown>>): boolean {
  const { mac } = fields;
  const [given, expected] = [
    Buffer.from(typeof mac === "string" ? mac : ""),
    Buffer.from(macOf(partsKeyOf(dataKey), fields)),
  ];
  return given.length === expected.length && timingSafeEqual(given, expected);
}

function macOf(partsKey: string, { size, parts, sums }: Readonly<Record<string, unknown>>): string {
  return createHmac("sha256", Buffer.from(partsKey, "base64"))
    .update(JSON.stringify([size, parts, sums]))
    .digest("base64");
}

/**
 * Runs of `SIZE*COUNT+STEP` in base 36, where the step leads from the previous part's number, at first 0, to the next.
 * A count or step of 1 is left out.
 */
function textOfParts(parts: readonly EncryptedPart[]): string {
  const runs: { size: number; count: number; step: number }[] = [];
  for (const [index, { number, size }] of parts.entries()) {
    const [last, step] = [runs.at(-1), number - (parts[index - 1]?.number ?? 0)];
    if (last?.size === size && last.step === step) last.count += 1;
    else runs.push({ size, count: 1, step });
  }
  const unlessOne = (sign: string, value: number) => (value === 1 ? "" : sign + value.toString(36));
  const text = runs
    .map(({ size, count, step }) => size.toString(36) + unlessOne("*", count) + unlessOne("+", step))
    .join();
  if (text.length <= partsTextLengthMax) return text;
  throw invalidArgument(
    `the size of the parts changes ${runs.length - 1} times, too often for an encrypted object; use parts of one size, or larger ones`,
  );
}

function runsOfText(text: string): EncryptedRun[] | undefined {
  const runs: EncryptedRun[] = [];
  for (const run of text.split(",")) {
    const [, size, count = "1", step = "1"] = /^([\da-z]+)(?:\*([\da-z]+))?(?:\+([\da-z]+))?$/.exec(run) ?? [];
    if (size === undefined) return undefined;
    runs.push({ size: parseInt(size, 36), count: parseInt(count, 36), step: parseInt(step, 36) });
  }
  return runs.reduce((sum, { count }) => sum + count, 0) <= encryptedPartsMax ? runs : undefined;
}
