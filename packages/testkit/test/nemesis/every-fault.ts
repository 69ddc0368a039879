import { expect, test } from "@jest/globals";
import { faultsIn, reportIn, run, seed } from "./program.js";

/** Declares a run in which each default kind of fault occurs at least once. */
export function testEveryFault(title: string, options: readonly string[]): void {
  test(`with ${title}, no kind of fault breaks a guarantee or leaves a chunk behind (seed ${seed})`, async () => {
    const size = ["--minutes", "1", "--timeout-minutes", "29"];
    const result = await run([...options, ...size, "--seed", seed, "--json"]);
    const report = reportIn(result);
    expect(report).toMatchObject({ violations: [], complete: true, verification: { linearizable: true } });
    expect(result.code).toBe(0);
    expect(report.verification.operations).toBeGreaterThan(100);
    expect(faultsIn(report)).toEqual(expect.arrayContaining([...report.config.faults, "lose-disk", "join", "drain"]));
  }, 1_800_000);
}
