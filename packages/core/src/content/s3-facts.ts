/** The attribute in which the S3 gateway keeps an object's ETag and checksums. It counts only for the content that it names. */
export const s3FactsAttribute = "s3:content";

/** Enough of a hash to tell contents apart; the beginning of one that stands for parts is the same for all. */
export const s3FactsBoundDigits = 16;

/** The fields of that attribute. Only `etag` has been checked, and every file has one. */
export function s3FactsOf(file: { readonly etag: string; readonly attributes: Readonly<Record<string, string>> }): {
  readonly etag: string;
  readonly [field: string]: unknown;
} {
  const stored = fieldsOf(file.attributes[s3FactsAttribute]);
  const { of, etag } = stored;
  if (of === file.etag.slice(-s3FactsBoundDigits) && isS3Token(etag)) return { ...stored, etag };
  // A dash says that this is no MD5 to compare the content with.
  return { etag: `${file.etag.slice(-32)}-1` };
}

/** Clients of the cluster can write any attribute, and these go into headers. */
export function isS3Token(value: unknown): value is string {
  return typeof value === "string" && /^[\w+/=-]+$/.test(value);
}

function fieldsOf(text: string | undefined): Readonly<Record<string, unknown>> {
  try {
    const parsed: unknown = text && JSON.parse(text);
    return typeof parsed === "object" ? { ...parsed } : {};
  } catch {
    return {};
  }
}
