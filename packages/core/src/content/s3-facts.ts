import { unlessThrown } from "../errors/unless-thrown.js";
import { tryParseJson } from "../units/json.js";

/**
 * The attribute in which the S3 gateway keeps an object's ETag and checksums. It applies only to the content whose hash
 * it contains.
 */
export const s3FactsAttribute = "s3:content";

/** The attribute with an object's S3 tags, in the format of the header `x-amz-tagging`. */
export const s3TagsAttribute = "s3:tags";

/** The attribute with the header `x-amz-website-redirect-location`, one character for each of its bytes. */
export const s3RedirectAttribute = "s3:redirect";

/** The attribute with an object's canned S3 ACL. */
export const s3AclAttribute = "s3:acl";

/** The attributes with an object's storage class, and with the encryption that its writer asked for. */
export const s3ClassAttribute = "s3:class";
/** The gateway shows a class with any other name as STANDARD. */
export const s3ClassPattern = /^[A-Z][A-Z0-9_]{0,31}$/;
export const s3EncryptionAttribute = "s3:encryption";

/**
 * How many digits of the content hash the attribute holds. It takes the last digits, because all multipart etags share
 * a prefix.
 */
export const s3FactsBoundDigits = 16;

/**
 * Parses {@link s3FactsAttribute}. Only `etag` is validated, and it is always present: if the attribute is missing or
 * belongs to other content, the ETag is derived from the file's content hash.
 */
export function s3FactsOf(file: { readonly etag: string; readonly attributes: Readonly<Record<string, string>> }): {
  readonly etag: string;
  readonly [field: string]: unknown;
} {
  const stored = jsonFieldsOf(file.attributes[s3FactsAttribute]);
  // `of` holds the last digits of the hash of the content that the attribute was written for.
  const { of, etag } = stored;
  if (of === file.etag.slice(-s3FactsBoundDigits) && isS3Token(etag)) return stored as { readonly etag: string };
  // The dash tells S3 clients that the ETag is not an MD5 of the content.
  return { etag: `${file.etag.slice(-32)}-1` };
}

/** Any client can write any attribute, and these values end up in HTTP headers. */
export function isS3Token(value: unknown): value is string {
  return typeof value === "string" && /^[\w+/=-]+$/.test(value);
}

/** @returns no fields unless the text is a JSON object */
export function jsonFieldsOf(text: string | undefined): Readonly<Record<string, unknown>> {
  const parsed = text && tryParseJson(text);
  return typeof parsed === "object" && parsed !== null ? (parsed as Record<string, unknown>) : {};
}

/**
 * Any client can write {@link s3TagsAttribute}, so it may be malformed. This reads it as `URLSearchParams` does in the
 * gateways, or a condition would see other tags than readers do.
 */
export function parseS3Tags(text: string): (readonly [key: string, value: string])[] {
  return text
    .replace(/^\?/, "")
    .split("&")
    .flatMap((pair) => {
      const [key = "", ...value] = pair.split("=");
      return pair === "" ? [] : [[decodeFormValue(key), decodeFormValue(value.join("="))] as const];
    });
}

/** The escapes of one character of two, three or four bytes, or else a single escape. */
const escapedCharacter =
  /%[cd][\da-f]%[89ab][\da-f]|%e[\da-f](%[89ab][\da-f]){2}|%f[0-4](%[89ab][\da-f]){3}|%[\da-f]{2}/gi;

function decodeFormValue(text: string): string {
  return text.replaceAll("+", " ").replace(escapedCharacter, (escapes) => {
    return unlessThrown(() => decodeURIComponent(escapes)) ?? "\uFFFD";
  });
}
