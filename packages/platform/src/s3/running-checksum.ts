import { createHash } from "node:crypto";
import { crc32, crc32c } from "../crc.js";
import type { ChecksumAlgorithm } from "./checksum-algorithm.js";
import { WasmChecksum } from "./wasm-checksums.js";

export interface RunningChecksum {
  update(bytes: Uint8Array): void;
  /** In base64, as used in headers. Call it only once. */
  digest(): string;
}

/** Call `loadChecksum` first. */
export function runningChecksum(algorithm: ChecksumAlgorithm): RunningChecksum {
  switch (algorithm) {
    case "CRC32":
      return runningCrc(crc32);
    case "CRC32C":
      return runningCrc(crc32c);
    case "CRC64NVME":
    case "XXHASH64":
    case "XXHASH3":
    case "XXHASH128":
      return new WasmChecksum(algorithm);
    case "MD5":
    case "SHA1":
    case "SHA256":
    case "SHA512": {
      const hash = createHash(algorithm);
      return { update: (bytes) => void hash.update(bytes), digest: () => hash.digest("base64") };
    }
  }
}

function runningCrc(crcOf: (bytes: Uint8Array, from: number) => number): RunningChecksum {
  let crc = 0;
  return {
    update: (bytes) => void (crc = crcOf(bytes, crc)),
    digest: () => {
      const bytes = Buffer.allocUnsafe(4);
      bytes.writeUInt32BE(crc);
      return bytes.toString("base64");
    },
  };
}
