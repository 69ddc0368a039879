/**
 * The attributes of a file whose content is encrypted under a data key of its own (PROTOCOL.md, "Encrypted objects").
 * They belong to the content: without them it is lost, so they go wherever it goes, and nowhere else.
 */
import { isListOf } from "../access/document-checks.js";
import { QuorumError } from "../errors.js";
import { invalidArgument } from "../errors/invalid-argument.js";
import { jsonFieldsOf } from "./s3-facts.js";

/** Holds an {@link Envelope} as JSON. A file is encrypted if and only if it has this attribute. */
export const s3EnvelopeAttribute = "s3:envelope";
/** Holds the plaintext's size, parts and checksums, protected by the data key. */
export const s3SealedAttribute = "s3:sealed";

export interface Envelope {
  /** SSE-C, SSE-KMS or SSE-S3. */
  readonly kind: "customer" | "kms" | "s3";
  /** The name of the key that wraps the data key, unless that is the customer's. */
  readonly key?: string | undefined;
  /** The writer's encryption context, in base64. */
  readonly context?: string | undefined;
  /** The wrapped data key. */
  readonly wrapped: string;
  /** What `wrapped` was before each rewrap under a lock, newest first. */
  readonly former?: readonly string[] | undefined;
}

/** A read may have to try them all. This many take half of the room for attributes. */
const formerMax = 64;

interface HasAttributes {
  readonly attributes: Readonly<Record<string, string>>;
}

export function hasEnvelope({ attributes }: HasAttributes): boolean {
  return attributes[s3EnvelopeAttribute] !== undefined;
}

/** @returns undefined if the file has none, or a malformed one; {@link hasEnvelope} tells the two apart */
export function envelopeOf({ attributes }: HasAttributes): Envelope | undefined {
  const text = attributes[s3EnvelopeAttribute];
  if (text === undefined) return undefined;
  const { kind, key, context, wrapped, former } = jsonFieldsOf(text);
  if (typeof wrapped !== "string") return undefined;
  if (kind === "customer") return { kind, wrapped };
  if ((kind !== "kms" && kind !== "s3") || !fitsHeader(key)) return undefined;
  const hasFormer = isListOf(former, () => true) && former.length <= formerMax;
  return { kind, key, wrapped, ...(fitsHeader(context) && { context }), ...(hasFormer && { former }) };
}

function fitsHeader(value: unknown): value is string {
  return typeof value === "string" && /^[ -~]+$/.test(value);
}

export function attributeOfEnvelope({ kind, key, context, wrapped, former }: Envelope): Record<string, string> {
  return { [s3EnvelopeAttribute]: JSON.stringify({ kind, key, context, wrapped, former }) };
}

/** The only rewrap that a lock allows. No DataNode can check the new wrapping, so all earlier ones stay. */
export function withAddedWrapping(envelope: Envelope, wrapped: string): Envelope {
  return { ...envelope, wrapped, former: [envelope.wrapped, ...(envelope.former ?? [])] };
}

/** Whether a change of attributes is made of {@link withAddedWrapping}. A second site may get several at once. */
export function addsWrapping(change: Readonly<Record<"before" | "after", ReadonlyMap<string, string>>>): boolean {
  const [before, after] = [change.before, change.after].map((all) =>
    envelopeOf({ attributes: Object.fromEntries(all) }),
  );
  if (!before || !after?.former) return false;
  const added = [after.wrapped, ...after.former.slice(0, -1 - (before.former?.length ?? 0))];
  const expected = attributeOfEnvelope(added.reduceRight(withAddedWrapping, before));
  return change.after.get(s3EnvelopeAttribute) === expected[s3EnvelopeAttribute];
}

/** The size that a reader with the key gets. `size` counts the stored bytes. */
export function plaintextSizeOf(file: HasAttributes & { readonly size: number }): number {
  if (!hasEnvelope(file)) return file.size;
  const { size } = jsonFieldsOf(file.attributes[s3SealedAttribute]);
  return typeof size === "number" && Number.isSafeInteger(size) && size >= 0 ? size : file.size;
}

/** A file as users see it. The result must not be used to read or copy the stored bytes. */
export function withPlaintextSize<File extends HasAttributes & { readonly size: number }>(file: File): File {
  return hasEnvelope(file) ? { ...file, size: plaintextSizeOf(file) } : file;
}

/**
 * New attributes for content that stays as it is: it keeps its envelope, or its lack of one.
 *
 * @param options.rewrap takes the envelope in `wanted` instead, if both describe the same content
 */
export function keepingEnvelope(
  wanted: Iterable<readonly [string, string]>,
  { stored, rewrap }: { readonly stored: ReadonlyMap<string, string>; readonly rewrap?: boolean | undefined },
): Map<string, string> {
  const result = new Map(wanted);
  const isSameContent = result.get(s3SealedAttribute) === stored.get(s3SealedAttribute);
  if (rewrap && isSameContent && result.has(s3EnvelopeAttribute) && stored.has(s3EnvelopeAttribute)) return result;
  for (const name of [s3EnvelopeAttribute, s3SealedAttribute]) {
    const value = stored.get(name);
    if (value === undefined) result.delete(name);
    else result.set(name, value);
  }
  return result;
}

/** The refusal for a reader that would take the ciphertext for the content. */
export function keyNeededError(name: string, envelope: string | undefined): QuorumError {
  const message =
    jsonFieldsOf(envelope)["kind"] === "customer"
      ? `${name} is encrypted with a customer's key (SSE-C); use an S3 client and that key`
      : `${name} is encrypted with a named key (SSE-KMS or SSE-S3); use TLS and SuperNodes that have that key, or an S3 gateway, as in: mc cp ALIAS/${name} FILE`;
  return new QuorumError({ code: "permission_denied", message });
}

/** The refusal for a writer that passes on the attributes of an encrypted file with other content. */
export function strayEnvelopeError(): QuorumError {
  return invalidArgument(
    `the attribute ${s3EnvelopeAttribute} belongs to encrypted content; leave it out, or put that content with the option ciphertext`,
  );
}
