/** The memory of a rebuild follows the damage, and not the size of the store. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { beforeAll, expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { buildOnce, buildTimeoutMs } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";

beforeAll(buildOnce, buildTimeoutMs);

const rows = isSoak ? 100_000 : 24_000;

/** Destroys a leaf and the root of LMDB's tree, rebuilds in place, and prints the most heap that it saw in use. */
const script = `
  import { openSync, writeSync } from "node:fs";
  import { readDamagedStore } from "./adapters/damaged-store.js";
  import { openTables } from "./adapters/open-tables.js";
  import { rebuildInPlace } from "./adapters/rebuild-in-place.js";
  import { DataKeys } from "./encryption/data-keys.js";
  import { newestCommit, tablesOf } from "./lmdb/tree-check.js";
  const [, directory, isEncrypted] = process.argv;
  const keys = isEncrypted === "true" ? new DataKeys([{ number: 1, bytes: Buffer.alloc(32, 1) }]) : undefined;
  const keyOf = (index) => Buffer.from(String(1e7 + index));
  const write = (index) => ({ table: "records", key: keyOf(index), value: Buffer.alloc(1200, index) });
  const tables = openTables({ directory, keys });
  for (let first = 0; first < ${rows}; first += 2000)
    await tables.apply(Array.from({ length: 2000 }, (_, index) => write(first + index)));
  await tables.close();

  const sound = readDamagedStore({ directory, keys });
  const { pages, path, encryptedRows = sound.table("records") } = sound.file;
  const [, , , , , , { location }] = encryptedRows.rows();
  const [{ root }] = tablesOf(pages, newestCommit(pages)).values();
  for (const page of [root, location.leaf]) writeSync(openSync(path, "r+"), Buffer.alloc(4096), 0, 4096, page * 4096);

  const heap = () => (gc(), process.memoryUsage().heapUsed);
  const [before, steps] = [heap(), new Set()];
  let [peak, calls, intact] = [0, 0, 0];
  const sample = () => (calls += 1) % ${rows / 4} === 0 && (peak = Math.max(peak, heap() - before));
  const damaged = readDamagedStore({ directory, keys, onProgress: ({ step }) => steps.add(step) && sample() });
  function* writes() {
    for (const row of damaged.table("records").rows()) yield (sample(), { table: "records", ...row });
  }
  rebuildInPlace(damaged.file, writes(), keys);
  const rebuilt = openTables({ directory, keys });
  for (let index = 0; index < ${rows}; index += 1)
    if (rebuilt.table("records").get(keyOf(index))?.equals(write(index).value)) intact += 1;
  await rebuilt.close();
  console.log(JSON.stringify({ peak, intact, steps: [...steps] }));`;

test.each(isSoak ? [false, true] : [false])(
  "a rebuild of many leaves keeps little in memory, and reports its progress (encrypted: %s)",
  async (isEncrypted) => {
    const directory = await temporaryDirectory("quorumfs-");
    const args = ["--expose-gc", "--input-type=module", "-e", script, directory.path, String(isEncrypted)];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      cwd: join(import.meta.dirname, "../../dist"),
      encoding: "utf8",
    });
    await directory.remove();
    expect(status === 0 ? "" : stderr).toBe("");
    const { peak, intact, steps } = JSON.parse(stdout);
    expect(steps).toEqual(["searching pages", "reading rows", "searching rows", "checking pages"]);
    expect(intact).toBeGreaterThanOrEqual(rows - 3);
    // An encrypted store takes about 6 MiB, also with four times as many rows.
    expect(peak).toBeLessThan((isEncrypted ? 8 : 5) * 2 ** 20);
  },
  900_000,
);
