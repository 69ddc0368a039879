/**
 * Release 1.10.7 of @node-rs/crc32 computes CRC-32C about four times as fast as 1.10.8 on x86-64. However, it crashes
 * on processors without SSE 4.2, such as QEMU's `kvm64`. Its Linux build is therefore an optional dependency under
 * another name, used only where it is safe. Remove it once a later release is as fast.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import type * as Library from "@node-rs/crc32";

/** @returns undefined if it is not installed, or cannot run on this machine */
export function loadFastCrc32c(cpuInfoPath = "/proc/cpuinfo"): typeof Library.crc32c | undefined {
  try {
    if (!/\bsse4_2\b/.test(readFileSync(cpuInfoPath, "latin1"))) return undefined;
    const load: (name: string) => typeof Library = createRequire(import.meta.url);
    return load("@node-rs/crc32-sse42").crc32c;
  } catch {
    return undefined;
  }
}
