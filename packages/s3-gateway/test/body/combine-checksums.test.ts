import { beforeAll, describe, expect, it } from "@jest/globals";
import { type ChecksumAlgorithm, checksumAlgorithms, loadChecksum } from "@quorumfs/platform";
import { combineChecksums } from "../../src/body/combine-checksums.js";
import { contentHashes } from "../../src/body/content-hashes.js";

beforeAll(async () => {
  for (const algorithm of checksumAlgorithms) await loadChecksum(algorithm);
});

function checksumOf(algorithm: ChecksumAlgorithm, ...fragments: readonly Uint8Array[]): string {
  const hashes = contentHashes({ checksum: algorithm, sha256: true });
  for (const fragment of fragments) void hashes.update(fragment);
  return hashes.digest().checksum?.value ?? "";
}

describe("checksums", () => {
  // https://reveng.sourceforge.io/crc-catalogue/ for the CRCs
  it.each([
    ["CRC32", "cbf43926"],
    ["CRC32C", "e3069283"],
    ["CRC64NVME", "ae8b14860a799888"],
    ["SHA1", "f7c3bc1d808e04732adf679965ccc34ca7ae3441"],
    ["SHA256", "15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225"],
  ] as const)("computes the known %s of 123456789, whole or in fragments", (algorithm, hex) => {
    const text = Buffer.from("123456789");
    expect(Buffer.from(checksumOf(algorithm, text), "base64").toString("hex")).toBe(hex);
    expect(checksumOf(algorithm, text.subarray(0, 4), text.subarray(4))).toBe(checksumOf(algorithm, text));
  });

  it("computes CRC64NVME for several interleaved streams", () => {
    const [a, b] = [contentHashes({ checksum: "CRC64NVME" }), contentHashes({ checksum: "CRC64NVME" })];
    for (const letter of "123456789") {
      void a.update(Buffer.from(letter));
      void b.update(Buffer.from("x"));
    }
    expect(b.digest().checksum?.value).toBe(checksumOf("CRC64NVME", Buffer.from("xxxxxxxxx")));
    expect(a.digest().checksum?.value).toBe(checksumOf("CRC64NVME", Buffer.from("123456789")));
  });

  it("handles empty content", () => {
    expect(checksumOf("CRC32")).toBe("AAAAAA==");
    expect(checksumOf("CRC64NVME")).toBe("AAAAAAAAAAA=");
  });
});

describe("checksums of parts", () => {
  it.each(["CRC32", "CRC32C", "CRC64NVME"] as const)("%s: combines for any split", (algorithm) => {
    const whole = Buffer.from(Array.from({ length: 5000 }, (_, index) => (index * index) % 251));
    for (const cuts of [[], [0], [1], [4999], [5000], [17, 17, 1000, 1001, 4096]]) {
      const parts = [0, ...cuts].map((start, index) => {
        const part = whole.subarray(start, cuts[index] ?? whole.length);
        return { size: part.length, value: checksumOf(algorithm, part) };
      });
      expect(combineChecksums(algorithm, "FULL_OBJECT", parts)).toBe(checksumOf(algorithm, whole));
    }
  });

  it("combines many large parts of different sizes", () => {
    const parts = Array.from({ length: 10_000 }, (_, index) => ({
      size: 5 * 1024 ** 3 - index,
      value: "AAAAAAAAAAA=",
    }));
    // Parts whose CRC is zero combine to zero, whatever their sizes.
    expect(combineChecksums("CRC64NVME", "FULL_OBJECT", parts)).toBe("AAAAAAAAAAA=");
  });

  it("composite checksums match those of AWS and Ceph", () => {
    const value = "arcu6553sHVAiX4MjW0j7I7vD4w6R+Gz9Ok0Q9lTa+0=";
    expect(combineChecksums("SHA256", "COMPOSITE", [{ size: 1024, value }])).toBe(
      "Ok6Cs5b96ux6+MWQkJO7UBT5sKPBeXBLwvj/hK89smg=-1",
    );
    const three = [
      "275VF5loJr1YYawit0XSHREhkFXYkkPKGuoK0x9VKxI=",
      "mrHwOfjTL5Zwfj74F05HOQGLdUb7E5szdCbxgUSq6NM=",
      "Vw7oB/nKQ5xWb3hNgbyfkvDiivl+U+/Dft48nfJfDow=",
    ].map((sum) => ({ size: 5 * 1024 * 1024, value: sum }));
    expect(combineChecksums("SHA256", "COMPOSITE", three)).toBe("uWBwpe1dxI4Vw8Gf0X9ynOdw/SS6VBzfWm9giiv1sf4=-3");
  });

  it("each algorithm supports only its own checksum types", () => {
    const can = (type: "FULL_OBJECT" | "COMPOSITE"): readonly ChecksumAlgorithm[] =>
      checksumAlgorithms.filter((algorithm) => {
        try {
          return combineChecksums(algorithm, type, []) !== "";
        } catch {
          return false;
        }
      });
    expect(can("FULL_OBJECT")).toEqual(["CRC32", "CRC32C", "CRC64NVME"]);
    expect(can("COMPOSITE")).toEqual(checksumAlgorithms.filter((algorithm) => algorithm !== "CRC64NVME"));
  });
});
