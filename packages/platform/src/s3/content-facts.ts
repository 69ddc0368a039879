/**
 * S3-specific facts about an object's content: its ETag, checksum and part sizes. They are stored in one attribute
 * together with the cluster's content hash, and ignored if that no longer matches, because an append keeps a file's
 * attributes.
 */
import { attributesBytesMax, isS3Token, s3FactsAttribute, s3FactsBoundDigits, s3FactsOf } from "@quorumfs/core";
import { checksumAlgorithms, type ChecksumAlgorithm } from "./checksum-algorithm.js";

/** Attributes with this prefix are reserved for the gateway. Clients cannot read or set them as metadata. */
export const reservedPrefix = "s3:";

export interface Checksum {
  readonly algorithm: ChecksumAlgorithm;
  /** Base64, with the suffix `-N` if it is a composite of N parts. */
  readonly value: string;
  readonly type: "FULL_OBJECT" | "COMPOSITE";
}

/** Consecutive parts of the same size. */
export interface PartRun {
  readonly size: number;
  readonly count: number;
}

export interface ContentFacts {
  /**
   * The MD5 without quotes. For a multipart object, it ends with a dash and the number of parts. For content without
   * stored facts, it is a part of the cluster's content hash, followed by `-1`.
   */
  readonly etag: string;
  /** Whether an import has computed this ETag from the content, and not only taken it over. */
  readonly isEtagChecked?: boolean | undefined;
  readonly checksum?: Checksum | undefined;
  /** Set for a multipart object, unless it has too many different part sizes. */
  readonly parts?: readonly PartRun[] | undefined;
  /** The parts' checksums, with the same algorithm, concatenated in base64; undefined if there are too many. */
  readonly partSums?: string | undefined;
  /** The upload that created the object, so that its completion can be retried. */
  readonly upload?: string | undefined;
}

/** @param etag the cluster's ETag, 64 hex digits */
export function attributeOfFacts(etag: string, facts: ContentFacts): Record<string, string> {
  const { checksum, parts, partSums, upload } = facts;
  // `of` is the end of the content hash, which says what content these facts belong to.
  const stored = {
    of: etag.slice(-s3FactsBoundDigits),
    etag: facts.etag,
    ...(facts.isEtagChecked && { checked: true }),
    ...(checksum && { sum: [checksum.algorithm, checksum.value, checksum.type] }),
    ...(parts && { parts: parts.map(({ size, count }) => [size, count]) }),
    ...(partSums !== undefined && { partSums }),
    ...(upload !== undefined && { upload }),
  };
  return { [s3FactsAttribute]: JSON.stringify(stored) };
}

export function factsOf(file: Parameters<typeof s3FactsOf>[0]): ContentFacts {
  const { etag, checked, sum, parts, partSums, upload } = s3FactsOf(file);
  return {
    etag,
    ...(checked === true && { isEtagChecked: true }),
    checksum: Array.isArray(sum) ? checksumOf(sum) : undefined,
    parts: Array.isArray(parts) ? parts.flatMap(partRunOf) : undefined,
    partSums: typeof partSums === "string" ? partSums : undefined,
    upload: typeof upload === "string" ? upload : undefined,
  };
}

function checksumOf([name, value, type]: readonly unknown[]): Checksum | undefined {
  const algorithm = checksumAlgorithms.find((known) => known === name);
  if (algorithm === undefined || !isS3Token(value)) return undefined;
  return { algorithm, value, type: type === "COMPOSITE" ? "COMPOSITE" : "FULL_OBJECT" };
}

function partRunOf(run: unknown): PartRun[] {
  const [size, count] = Array.isArray(run) ? (run as readonly unknown[]) : [];
  return typeof size === "number" && typeof count === "number" ? [{ size, count }] : [];
}

/** No real client uses more part sizes than this. Beyond it, the part layout is not stored. */
const runsMax = 100;
/** Limited because every listing includes them. Enough for 380 CRC32s, which is 3 GiB in parts of 8 MiB. */
const sumsLengthMax = 2048;

export function partRunsOf(sizes: readonly number[]): readonly PartRun[] | undefined {
  const runs: { size: number; count: number }[] = [];
  for (const size of sizes) {
    const last = runs.at(-1);
    if (last?.size === size) last.count += 1;
    else runs.push({ size, count: 1 });
  }
  return runs.length <= runsMax ? runs : undefined;
}

/**
 * @param sums in base64, all of the same length
 * @param attributes the object's metadata and tags, which come first if room is short
 * @returns undefined if they are not stored; the gateway then computes them from the content when it is asked
 */
export function partSumsOf(sums: readonly string[], attributes: Readonly<Record<string, string>>): string | undefined {
  const text = Buffer.concat(sums.map((sum) => Buffer.from(sum, "base64"))).toString("base64");
  const hasRoom = Buffer.byteLength(JSON.stringify(attributes)) <= attributesBytesMax / 2;
  return hasRoom && text.length <= sumsLengthMax ? text : undefined;
}
