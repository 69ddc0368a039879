/** The parts of a multipart object. Clients download it part by part, and verify each part's checksum. */
import type { FileInfo } from "@quorumfs/client";
import { plaintextSizeOf } from "@quorumfs/core";
import type { Checksum, ContentFacts } from "@quorumfs/platform";
import { S3Error } from "../s3-error.js";

export interface PartLocation {
  readonly offset: number;
  readonly length: number;
  /** The object's part count; undefined if it is not a multipart object. */
  readonly partsCount?: number | undefined;
  readonly checksum?: Checksum | undefined;
}

const numberMax = 10_000;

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
export function locatePart(
  number: number,
  file: Pick<FileInfo, "size" | "attributes">,
  facts: ContentFacts,
): PartLocation {
  const { parts } = facts;
  // An object that was sent in one piece is its own first part.
  if (!parts && number === 1) return { offset: 0, length: plaintextSizeOf(file), checksum: facts.checksum };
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
