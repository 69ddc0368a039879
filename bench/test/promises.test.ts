import { expect, test } from "@jest/globals";
import { runBench, timeoutMs } from "./run-bench.js";

test(
  "promises: each kind of request is counted",
  async () => {
    const { results } = await runBench(["promises", "--rounds", "1"]);

    expect(results.rows.map(({ method }) => method)).toEqual(["PUT", "PUT", "PUT", "GET", "GET"]);
    for (const { promises } of results.rows) expect(promises).toBeGreaterThan(1);
  },
  timeoutMs,
);
