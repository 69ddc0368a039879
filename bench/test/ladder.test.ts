import { expect, test } from "@jest/globals";
import { runBench, timeoutMs } from "./run-bench.js";

test(
  "ladder: every rung takes uploads, and the whole server costs more than HTTP alone",
  async () => {
    const { results } = await runBench(["ladder", "--seconds", "0.5", "--warm-up", "0.1"]);

    const cpuMsOf = (name) => results.rows.find(({ rung }) => rung === name).cpuMs;
    for (const { mibPerSecond } of results.rows) expect(mibPerSecond).toBeGreaterThan(0);
    expect(cpuMsOf("in one process")).toBeGreaterThan(cpuMsOf("HTTP"));
  },
  timeoutMs,
);
