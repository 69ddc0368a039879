import { expect, test } from "@jest/globals";
import { testWith } from "@quorumfs/test-support/needs";
import { type Round, systems, tableOf } from "../src/peers/report.js";
import type { Measurement } from "../src/peers/workloads.js";
import { runBench, timeoutMs } from "./run-bench.js";

testWith("etcd", "nats-server")(
  "peers: each system completes each workload without failures",
  async () => {
    const args = ["peers", "--rounds", "1", "--seconds", "0.5", "--warm-up", "0.2"];
    const { output, results } = await runBench<{ rounds: Round[] }>(args);

    const [round] = results.rounds;
    for (const system of systems) {
      expect(round?.[system].map(({ failed }) => failed)).toEqual([0, 0, 0, 0, 0, 0]);
      // A stall may leave one short line empty.
      expect(round?.[system].filter(({ units }) => units > 0).length).toBeGreaterThan(1);
    }
    expect(output).toMatch(/^write new files, 64 .* 0\/0\/0$/m);
  },
  timeoutMs,
);

test("peers: a ratio is the median of the rounds' ratios, and failures add up", () => {
  const line = (unitsPerSecond: number, failed = 0) => [
    { workload: "read", inFlight: 64, unitsPerSecond, failed, serverMicroseconds: 50 } as Measurement,
  ];
  const rounds = [
    { QuorumFS: line(1000), etcd: line(250, 1), NATS: line(2000) },
    { QuorumFS: line(2000), etcd: line(2000, 2), NATS: line(4000) },
    { QuorumFS: line(3000), etcd: line(1000), NATS: line(6000) },
  ];

  const cells = tableOf(rounds).split("\n")[1]?.split(/ {2,}/);

  expect(cells).toEqual(["read, 64", "2,000", "3.00", "0.50", "50", "50", "50", "-/-/-", "0/3/0"]);
});
