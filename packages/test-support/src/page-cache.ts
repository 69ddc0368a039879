import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { testIf } from "./needs.js";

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

export const testCache = testIf(canBypassCache(), "fincore, and a file system with direct I/O");
