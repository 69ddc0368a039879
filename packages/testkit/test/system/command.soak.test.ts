import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { beforeAll, describe, expect, test } from "@jest/globals";

const repositoryRoot = fileURLToPath(new URL("../../../../", import.meta.url));

/** The tests run real processes from dist, so build first. */
beforeAll(() => {
  const setup = spawnSync(process.execPath, [`${repositoryRoot}scripts/setup.mjs`], { encoding: "utf8" });
  if (setup.status !== 0) throw new Error(`the build failed:\n${setup.stderr}`);
}, 180_000);

/** @param interruptAt sends SIGINT once the output matches this */
async function sim(args: readonly string[], interruptAt?: RegExp) {
  const child = spawn(process.execPath, [`${repositoryRoot}packages/testkit/dist/sim.js`, ...args]);
  let [stdout, stderr, interrupted] = ["", "", false];
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    stdout += text;
    if (interrupted || !interruptAt?.test(stdout)) return;
    interrupted = true;
    child.kill("SIGINT");
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
  const [code] = (await once(child, "close")) as [number | null];
  return { code, stdout, stderr };
}

describe("npm run sim", () => {
  test("runs every seed once across processes, and prints the coverage", async () => {
    const { code, stdout } = await sim(["--seed", "3", "--seeds", "5", "--jobs", "2"]);
    expect(code).toBe(0);
    expect(stdout).toMatch(/^5 of 5 seeds, 0 failed/mu);
    expect(stdout).toMatch(/^ +5 {2}runs$/mu);
  }, 120_000);

  test("stops starting batches on Ctrl-C, and reports the seeds that ran", async () => {
    const { code, stdout } = await sim(["--seeds", "100000", "--jobs", "1"], /of 100000 seeds/u);
    expect(code).toBe(130);
    const runs = Number(/^ +(\d+) {2}runs$/mu.exec(stdout)?.[1]);
    expect(runs).toBeGreaterThanOrEqual(2);
    expect(runs).toBeLessThan(1_000);
  }, 120_000);

  test.each([
    ["--seeds", "none"],
    ["--jobs", "0"],
    ["--seed", "1.5"],
  ])("%s %s is refused", async (option, value) => {
    const { code, stderr } = await sim([option, value]);
    expect(code).toBe(1);
    expect(stderr).toContain(`${option} must be a whole number, and at least 1`);
  });
});
