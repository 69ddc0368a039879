import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import type { Clock } from "@quorumfs/core";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { systemClock } from "@quorumfs/platform";
import { processFacts } from "@quorumfs/service/process";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { nodeFileSystem } from "../../src/adapters/node-file-system.js";
import { diskProbe } from "../../src/content/disk-probe.js";
import { FaultyFileSystem } from "./faulty-file-system.js";

let temporary: TemporaryDirectory;

beforeEach(async () => {
  temporary = await temporaryDirectory("quorumfs-");
});

afterEach(() => temporary.remove());

function open(clock: Clock = systemClock()) {
  const directory = temporary.path;
  const fileSystem = new FaultyFileSystem(nodeFileSystem);
  return { directory, fileSystem, probe: diskProbe({ fileSystem, directory, clock }) };
}

describe("disk probe", () => {
  it("syncs and removes every file", async () => {
    const { directory, fileSystem, probe } = open();
    // A file left by a crash.
    writeFileSync(join(directory, "disk-probe"), "old");
    const tookMs = await probe.measure(5);
    expect(tookMs).toHaveLength(5);
    for (const ms of tookMs) expect(ms).toBeGreaterThan(0);
    expect(fileSystem.count("sync")).toBe(5);
    expect(fileSystem.descriptors).toBe(0);
    expect(readdirSync(directory)).toEqual([]);
  });

  it("stops early on a slow disk when time runs out", async () => {
    let nowMs = 0;
    const clock: Clock = { ...systemClock(), nowMs: () => (nowMs += 700) };
    const { probe } = open(clock);
    expect((await probe.measure(100)).length).toBeLessThan(3);
  });

  it("runs only one measurement at a time", async () => {
    const { fileSystem, probe } = open();
    const { promise: held, resolve: release } = Promise.withResolvers<void>();
    fileSystem.waitWhen(({ operation }) => (operation === "sync" ? held : undefined));
    const first = probe.measure(1);
    await expect(probe.measure(1)).rejects.toMatchObject({ code: "resource_exhausted" });
    release();
    expect(await first).toHaveLength(1);
    expect(await probe.measure(1)).toHaveLength(1);
  });

  it.each([
    ["ENOSPC", "resource_exhausted"],
    ["EIO", "internal"],
  ])("reports %s as %s and leaves no file behind", async (fault, code) => {
    const { directory, fileSystem, probe } = open();
    fileSystem.failWhen(({ operation }) => (operation === "sync" ? fault : undefined));
    await expect(probe.measure(3)).rejects.toMatchObject({ code });
    expect(fileSystem.descriptors).toBe(0);
    expect(readdirSync(directory)).toEqual([]);
  });
});

describe("process facts", () => {
  it("include the Node.js version", () => {
    expect(processFacts().runtimeVersion).toBe(process.version);
  });

  testOnLinux("include the file descriptors", () => {
    const facts = processFacts();
    expect(facts.filesOpen).toBeGreaterThan(2);
    expect(facts.filesMax).toBeGreaterThanOrEqual(facts.filesOpen);
  });
});
