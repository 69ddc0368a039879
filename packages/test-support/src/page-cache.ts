import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "@jest/globals";

/** How much of the file is in the page cache. */
export function cachedBytes(path = ""): number {
  return Number.parseInt(String(spawnSync("fincore", ["-bno", "RES", path]).stdout));
}

function canBypassCache(): boolean {
  const directory = mkdtempSync(join(tmpdir(), "quorumfs-"));
  const probe = join(directory, "probe");
  spawnSync("dd", ["if=/dev/zero", `of=${probe}`, "bs=1M", "count=1", "oflag=direct"]);
  const cached = cachedBytes(probe);
  rmSync(directory, { recursive: true });
  return cached === 0;
}

// Needs util-linux's fincore, and a file system with direct I/O.
export const testCache: typeof test.skip = canBypassCache() ? test : test.skip;
