/** Computes an object's checksum from those of its parts, without rereading them. */
import { type ChecksumAlgorithm, runningChecksum } from "@quorumfs/platform";
import { S3Error } from "../s3-error.js";
import { combineCrcs } from "./combine-crcs.js";

export interface PartChecksum {
  /** In bytes. */
  readonly size: number;
  /** In base64. */
  readonly value: string;
}

/**
 * Call `loadChecksum` first.
 *
 * @param type `FULL_OBJECT`: the checksum of the whole content, for CRCs only; `COMPOSITE`: a checksum of the parts'
 * checksums with the suffix `-N` for N parts, for all but `CRC64NVME`
 * @returns base64
 * @throws S3Error `InvalidRequest`: the algorithm does not support this type
 */
export function combineChecksums(
  algorithm: ChecksumAlgorithm,
  type: "FULL_OBJECT" | "COMPOSITE",
  parts: readonly PartChecksum[],
): string {
  if (type === "COMPOSITE" && algorithm !== "CRC64NVME") {
    const checksum = runningChecksum(algorithm);
    checksum.update(Buffer.concat(parts.map(({ value }) => Buffer.from(value, "base64"))));
    return `${checksum.digest()}-${parts.length}`;
  }
  if (type === "FULL_OBJECT" && (algorithm === "CRC32" || algorithm === "CRC32C" || algorithm === "CRC64NVME")) {
    const crcs = parts.map(({ size, value }) => ({ size, crc: Buffer.from(value, "base64") }));
    return combineCrcs(algorithm, crcs).toString("base64");
  }
  throw new S3Error(
    "InvalidRequest",
    `The ${type} checksum type cannot be used with the ${algorithm.toLowerCase()} checksum algorithm.`,
  );
}
