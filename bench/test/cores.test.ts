import { readFileSync } from "node:fs";
import { expect } from "@jest/globals";
import { isInstalled } from "@quorumfs/test-support";
import { testIf } from "@quorumfs/test-support/needs";
import { runBench, timeoutMs } from "./run-bench.js";

interface Row {
  readonly cpus: readonly string[];
  readonly clusters: number;
  readonly processes: number;
  readonly overwrites: number;
  readonly reads: number;
}

/** The first two cores that this process may use; a container may not have 0 and 1. */
function twoCores(): readonly number[] {
  const list = /^Cpus_allowed_list:\s*(.+)$/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "";
  const cores = list.split(",").flatMap((range) => {
    const [first = 0, last = first] = range.split("-").map(Number);
    return last > first ? [first, first + 1] : [first];
  });
  return cores.slice(0, 2);
}

const cores = isInstalled("taskset") ? twoCores() : [];

testIf(cores.length === 2, "taskset and two cores")(
  "cores: measures one core, two cores, two processes and two clusters",
  async () => {
    const args = ["cores", "--cpus", cores.join(","), "--seconds", "1", "--warm-up", "0"];
    const { rows } = (await runBench<{ rows: Row[] }>(args)).results;

    expect(rows.map(({ cpus, clusters, processes }) => [cpus.length, clusters, processes])).toEqual([
      [1, 1, 1],
      [2, 1, 1],
      [2, 1, 2],
      [2, 2, 1],
    ]);
    for (const { overwrites, reads } of rows) expect(overwrites + reads).toBeGreaterThan(0);
  },
  timeoutMs,
);
