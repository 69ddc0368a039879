/**
 * What only S3 clients ask of an object's content: its ETag there, their checksum, the sizes of its parts. Kept in one
 * attribute together with the hash that the cluster has of the content, and worth nothing with other content: an append keeps
 * the attributes of a file.
 */
import type { FileInfo } from "@quorumfs/client";
import { isS3Token, s3FactsAttribute, s3FactsBoundDigits, s3FactsOf } from "@quorumfs/core";
import { checksumAlgorithms, type ChecksumAlgorithm } from "../body/checksum-algorithm.js";

/** Attributes that begin so belong to the gateway: no client sees or sets them as metadata. */
export const ownPrefix = "s3:";

export interface Checksum {
  readonly algorithm: ChecksumAlgorithm;
  /** Base64; with `-N` behind it if it was made of those of N parts. */
  readonly value: string;
  readonly type: "FULL_OBJECT" | "COMPOSITE";
}

/** Consecutive parts of the same size. */
export interface PartRun {
  readonly size: number;
  readonly count: number;
}

export interface ContentFacts {
  /** MD5, or with a dash and the number of parts; without quotes. */
  readonly etag: string;
  readonly checksum?: Checksum | undefined;
  /** Of an object that was uploaded in parts, unless they are of too many sizes. */
  readonly parts?: readonly PartRun[] | undefined;
  /** The checksums of these parts, by the same algorithm, one after the other in base64; undefined: too many to keep. */
  readonly partSums?: string | undefined;
  /** The upload that made it, so that its completion can be repeated. */
  readonly upload?: string | undefined;
}

/** @param etag of the cluster, 64 hexadecimal digits */
export function attributeOfFacts(etag: string, facts: ContentFacts): Record<string, string> {
  const { checksum, parts, partSums, upload } = facts;
  const stored = {
    of: etag.slice(-s3FactsBoundDigits),
    etag: facts.etag,
    ...(checksum && { sum: [checksum.algorithm, checksum.value, checksum.type] }),
    ...(parts && { parts: parts.map(({ size, count }) => [size, count]) }),
    ...(partSums !== undefined && { partSums }),
    ...(upload !== undefined && { upload }),
  };
  return { [s3FactsAttribute]: JSON.stringify(stored) };
}

export function factsOf(file: Pick<FileInfo, "etag" | "attributes">): ContentFacts {
  const { etag, sum, parts, partSums, upload } = s3FactsOf(file);
  return {
    etag,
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
