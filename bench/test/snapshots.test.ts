import { expect, test } from "@jest/globals";
import { runBench, timeoutMs } from "./run-bench.js";

test(
  "snapshots: both buckets and the writers of a third are measured",
  async () => {
    const { results } = await runBench(
      "snapshots --small 50 --large 500 --samples 2 --rounds 2 --seconds 0.1".split(" "),
    );

    expect(results.buckets.map(({ files }) => files)).toEqual([50, 500]);
    for (const figure of [...results.buckets, results.times].flatMap(Object.values)) expect(figure).toBeGreaterThan(0);
    expect(results.otherBucket.ratio).toBeGreaterThan(0);
  },
  timeoutMs,
);
