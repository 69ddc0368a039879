import { existsSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { beforeAll, expect, test } from "@jest/globals";
import { testEveryFault } from "./every-fault.js";
import { build, faultsIn, reportIn, run, seed } from "./program.js";

beforeAll(build, 180_000);

/** Lists the temporary directories of runs. Concurrent runs may have their own. */
const workspaces = () => readdirSync(tmpdir()).filter((name) => name.startsWith("quorumfs-nemesis-"));

testEveryFault("a plain cluster", ["--ops-rate", "40"]);

test(`restored snapshots, missing directories and wrong clocks break no guarantee (seed ${seed})`, async () => {
  const size = ["--minutes", "2", "--ops-rate", "20", "--timeout-minutes", "14"];
  const result = await run([...size, "--faults", "restore,lose-directory,clock,kill", "--seed", seed, "--json"]);
  const report = reportIn(result);
  expect(report).toMatchObject({ violations: [], complete: true });
  expect(faultsIn(report)).toEqual(expect.arrayContaining(report.config.faults));
}, 900_000);

test("a run that is killed while a disk is frozen leaves no volume and no file behind", async () => {
  const args = ["--servers", "1", "--faults", "freeze", "--minutes", "0.05", "--clients", "1", "--ops-rate", "10"];
  // The process that cleans up shares the run's stderr, so this waits for it too.
  const { stderr } = await run(args, { text: "frozen", signal: "SIGKILL" });
  const [, workspace = "?"] = /starting in (\S+):/.exec(stderr) ?? [];
  expect(workspace).toContain("quorumfs-nemesis-");
  expect([readFileSync("/proc/mounts", "utf8").includes(workspace), existsSync(workspace)]).toEqual([false, false]);
}, 300_000);

test("Ctrl-C ends a run cleanly, with a partial report and no leftover files", async () => {
  const before = workspaces();
  const args = ["--minutes", "5", "--faults", "pause", "--nodes", "3", "--ops-rate", "20", "--json"];
  const result = await run(args, { text: "SIGSTOP of", signal: "SIGINT" });
  expect([result.code, result.stderr]).toEqual([0, expect.anything()]);
  expect(reportIn(result)).toMatchObject({ complete: false, violations: [], verification: { linearizable: true } });
  expect(workspaces().filter((name) => !before.includes(name))).toEqual([]);
}, 120_000);
