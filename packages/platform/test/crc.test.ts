import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as zlib from "node:zlib";
import { expect, test } from "@jest/globals";
import * as portable from "@node-rs/crc32";
import { loadFastCrc32c } from "../src/adapters/fast-crc32c.js";
import { crc32, crc32c } from "../src/index.js";

test.each([0, 1, 1000, 65_536, 300_001])("checksums of %i bytes do not depend on the implementation", (length) => {
  const bytes = new Uint8Array(randomBytes(length + 3)).subarray(3);
  for (const from of [0, 0xfedc_ba98]) {
    expect(crc32c(bytes, from)).toBe(portable.crc32c(Buffer.from(bytes), from));
    expect(crc32(bytes, from)).toBe(zlib.crc32(bytes, from));
  }
});

test("the fast CRC-32C is loaded on Linux with glibc and SSE 4.2, and nowhere else", () => {
  const isSupported =
    process.platform === "linux" &&
    readFileSync("/proc/self/maps", "utf8").includes("ld-linux-x86-64") &&
    readFileSync("/proc/cpuinfo", "utf8").includes(" sse4_2 ");
  expect(loadFastCrc32c()?.("123456789")).toBe(isSupported ? 0xe306_9283 : undefined);

  const directory = mkdtempSync(join(tmpdir(), "quorumfs-crc-"));
  try {
    const path = join(directory, "cpuinfo");
    expect(loadFastCrc32c(path)).toBeUndefined();
    writeFileSync(path, "model name\t: Common KVM processor\nflags\t\t: fpu mmx sse sse2 pni cx16\n");
    expect(loadFastCrc32c(path)).toBeUndefined();
  } finally {
    rmSync(directory, { recursive: true });
  }
});
