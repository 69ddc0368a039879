import { expect, test } from "@jest/globals";
import { testIf, testWith } from "@quorumfs/test-support/needs";
import { runBench, timeoutMs } from "./run-bench.js";

testWith("minio")(
  "idle: QuorumFS and MinIO start and are measured",
  async () => {
    const args = ["idle", "--rounds", "1", "--settle", "1", "--seconds", "1"];
    const { results } = await runBench<{ machine: { node: string }; rows: Record<string, unknown>[] }>(args);

    expect(results.machine.node).toBe(process.version);
    expect(results.rows.map((row) => row["name"])).toEqual(["QuorumFS", "MinIO"]);
    for (const row of results.rows) {
      for (const figure of ["usableMs", "cpuMs", "memoryBytes"]) expect(row[figure]).toBeGreaterThan(0);
      for (const figure of ["idlePercent", "writtenBytesPerSecond"]) expect(row[figure]).toEqual(expect.any(Number));
    }
  },
  timeoutMs,
);

testIf(process.getuid?.() === 0, "root")(
  "idle --limit: four drives serve a load within 512 MiB",
  async () => {
    const args = ["idle", "--drives", "4", "--limit", "512", "--rounds", "1", "--settle", "1", "--seconds", "1"];
    const { results } = await runBench<{ loads: { objects: number }[] }>(args);
    expect(results.loads[0]).toMatchObject({ name: "QuorumFS", failures: 0, kills: 0 });
    expect(results.loads[0].objects).toBeGreaterThan(0);
  },
  timeoutMs,
);

test(
  "idle --three: each machine is measured after a load",
  async () => {
    const args = ["idle", "--three", "--uploads", "6", "--settle", "1", "--seconds", "1"];
    const { results } = await runBench<{ rows: { idlePercent: number }[] }>(args);
    expect(results.rows.map(({ idlePercent }) => idlePercent > 0)).toEqual([true, true, true]);
  },
  timeoutMs,
);
