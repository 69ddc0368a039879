import { existsSync, readFileSync } from "node:fs";
import { expect } from "@jest/globals";
import { testOnLoopDevice, testOnVolume } from "@quorumfs/test-support/disks";
import { testOnLinux, testWith } from "@quorumfs/test-support/needs";
import { reportIn, run, runTimeoutMs, seed, survive } from "./program.js";

function workspaceIn(stderr: string): string {
  const [, workspace = "?"] = /starting in (\S+):/.exec(stderr) ?? [];
  expect(workspace).toContain("quorumfs-nemesis-");
  return workspace;
}

testOnVolume(
  `with TLS and encryption, no kind of fault breaks a guarantee or leaves a chunk behind (seed ${seed})`,
  async () => {
    // A shorter run would not look for such chunks.
    const { config, verification } = await survive("--tls --encrypt --ops-rate 20 --minutes 1");
    expect(config.faults).toEqual(expect.arrayContaining(["lose-disk", "join", "drain"]));
    expect(verification.operations).toBeGreaterThan(100);
  },
  runTimeoutMs,
);

testWith("faketime")(
  `restored snapshots, missing directories and wrong clocks break no guarantee (seed ${seed})`,
  async () => void (await survive("--faults restore,lose-directory,clock,kill --ops-rate 20 --minutes 0.5")),
  runTimeoutMs,
);

testOnLoopDevice(
  `on three machines, power loss, frozen disks, missing volumes and clones break no guarantee (seed ${seed})`,
  async () => {
    const { config } = await survive("--servers 3 --ops-rate 30 --minutes 0.5");
    expect(config.faults).toEqual(expect.arrayContaining(["power-loss", "clone"]));
  },
  runTimeoutMs,
);

testOnLoopDevice("a run that is killed while a disk is frozen leaves no volume and no file behind", async () => {
  const args = "--servers 1 --faults freeze --minutes 0.05 --clients 1 --ops-rate 10";
  // The process that cleans up shares the run's stderr, so this waits for it too.
  const workspace = workspaceIn((await run(args, { text: "frozen", signal: "SIGKILL" })).stderr);
  expect([readFileSync("/proc/mounts", "utf8").includes(workspace), existsSync(workspace)]).toEqual([false, false]);
});

testOnLinux("Ctrl-C ends a run cleanly, with a partial report and no leftover files", async () => {
  const args = "--minutes 5 --faults pause --nodes 3 --ops-rate 20 --json";
  const result = await run(args, { text: "SIGSTOP of", signal: "SIGINT" });
  expect(reportIn(result)).toMatchObject({ complete: false, violations: [], verification: { linearizable: true } });
  expect(existsSync(workspaceIn(result.stderr))).toBe(false);
});
