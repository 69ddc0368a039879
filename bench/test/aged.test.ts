import { expect } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { runBench, testOnHardDisk, timeoutMs } from "./run-bench.js";

testOnHardDisk(
  "aged: a generated store answers every row from the disk, and is used again",
  async () => {
    const directory = await temporaryDirectory("quorumfs-");
    try {
      const args = [
        ..."aged --objects 3000 --stores encrypted --seconds 1 --warm-up 1".split(" "),
        "--directory",
        directory.path,
      ];
      const { output, results } = await runBench([...args, "--disks", "cloud"]);
      const [{ rows }] = results.turns;
      expect(rows.map(({ failed }) => failed)).toEqual([0, 0, 0, 0, 0, 0]);
      expect(rows.find(({ row }) => row === "get").readsPerRequest).toBeGreaterThan(0);
      expect(output).toContain("generating");
      const withJobs = await runBench([...args, "--disks", "plain", "--jobs", "scrub,upgrade"]);
      expect(withJobs.results.turns[0].jobs).toMatchObject({ scrub: { failed: 0 }, upgrade: { failed: 0 } });
      expect(withJobs.output).not.toContain("generating");
      const three = await runBench([...args, ..."--three --stores quorumfs --disks plain --rows get".split(" ")]);
      expect(three.results.turns[0].rows).toMatchObject([{ failed: 0 }]);
    } finally {
      await directory.remove();
    }
  },
  3 * timeoutMs,
);
