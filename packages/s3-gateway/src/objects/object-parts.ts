/** The parts of a multipart object. Clients download it part by part, and verify each part's checksum. */
import type { FileInfo } from "@quorumfs/client";
import { S3Error } from "../s3-error.js";
import type { Checksum, ContentFacts, PartRun } from "./content-facts.js";

export interface PartLocation {
  readonly offset: number;
  readonly length: number;
  /** The object's part count; undefined if it is not a multipart object. */
  readonly partsCount?: number | undefined;
  readonly checksum?: Checksum | undefined;
}

const numberMax = 10_000;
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

/** @param sums in base64, all of the same length */
export function partSumsOf(sums: readonly string[]): string | undefined {
  const text = Buffer.concat(sums.map((sum) => Buffer.from(sum, "base64"))).toString("base64");
  return text.length <= sumsLengthMax ? text : undefined;
}

/** @throws S3Error `InvalidArgument` */
export function partNumberOf(text: string | undefined): number {
  const number = Number(text ?? "");
  if (Number.isInteger(number) && number >= 1 && number <= numberMax) return number;
  throw new S3Error("InvalidArgument", "Part number must be an integer between 1 and 10000, inclusive");
}

export function partsCountOf({ parts }: ContentFacts): number | undefined {
  return parts?.reduce((sum, { count }) => sum + count, 0);
}

/** @throws S3Error `InvalidPart` */
export function locatePart(number: number, file: Pick<FileInfo, "size">, facts: ContentFacts): PartLocation {
  const { parts } = facts;
  // An object that was sent in one piece is its own first part.
  if (!parts && number === 1) return { offset: 0, length: file.size, checksum: facts.checksum };
  const partsCount = partsCountOf(facts);
  let offset = 0;
  let partsBefore = 0;
  for (const { size, count } of parts ?? []) {
    if (number <= partsBefore + count) {
      const checksum = partChecksum(number, partsCount ?? 0, facts);
      return { offset: offset + (number - partsBefore - 1) * size, length: size, partsCount, checksum };
    }
    partsBefore += count;
    offset += count * size;
  }
  throw new S3Error("InvalidPart", "The requested partnumber is not satisfiable");
}

function partChecksum(number: number, count: number, { checksum, partSums }: ContentFacts): Checksum | undefined {
  if (!checksum || partSums === undefined) return undefined;
  const sums = Buffer.from(partSums, "base64");
  const length = sums.length / count;
  return { ...checksum, value: sums.subarray((number - 1) * length, number * length).toString("base64") };
}
