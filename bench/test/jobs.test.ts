import { expect } from "@jest/globals";
import { testWith } from "@quorumfs/test-support/needs";
import { runBench, timeoutMs } from "./run-bench.js";

testWith(
  "minio",
  "mc",
  "rclone",
  "s5cmd",
)(
  "jobs: each job is timed for us and for the best peer",
  async () => {
    const sizes = ["--files", "5", "--photos", "2", "--large", "1", "--rounds", "1"];
    const { results } = await runBench(["jobs", "--only", "import", ...sizes]);
    expect(results.rows).toHaveLength(6);
    for (const { seconds, peerSeconds, ratio } of results.rows) expect(ratio).toBeCloseTo(peerSeconds / seconds, 1);
  },
  timeoutMs,
);
