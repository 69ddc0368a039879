import { beforeAll, expect, test } from "@jest/globals";
import { build, faultsIn, reportIn, run, seed } from "./program.js";

beforeAll(build, 180_000);

test.each([
  ["a single machine", ["--servers", "1"]],
  ["three machines", ["--servers", "3"]],
  ["separate processes", ["--tls", "--gateways", "1", "--faults", "power-loss,freeze,no-volume,clone,kill"]],
])(
  `on %s, power loss, frozen disks, missing volumes and clones break no guarantee (seed ${seed})`,
  async (_, options) => {
    const size = ["--minutes", "3", "--ops-rate", "30", "--timeout-minutes", "14"];
    const report = reportIn(await run([...options, ...size, "--seed", seed, "--json"]));
    expect(report).toMatchObject({ violations: [], complete: true, verification: { linearizable: true } });
    expect(faultsIn(report)).toEqual(expect.arrayContaining([...report.config.faults, "power-loss", "clone"]));
  },
  900_000,
);
