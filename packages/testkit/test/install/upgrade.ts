/**
 * Three machines upgrade from the last release under S3 load, as docs/guides/UPGRADE.md describes it, go back and forth
 * once more, and then survive a wrong clock. The release is built from the git history.
 */
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, expect, test } from "@jest/globals";
import { connect, parseLogin, type QuorumFs } from "@quorumfs/client";
import { dayMs } from "@quorumfs/core";
import { freePorts } from "@quorumfs/local-cluster";
import { installedVersion, systemRandom } from "@quorumfs/platform";
import { waitUntil } from "@quorumfs/test-support";
import { describeIf } from "@quorumfs/test-support/needs";
import { contentOf, Load, throughGateway } from "@quorumfs/test-support/upgrade-load";
import { Folder } from "./folder.js";
import { type Installation, linkLibraries } from "./installation.js";
import { repository } from "./manual/blocks.js";
import { ServerMachine } from "./server-machine.js";
import { commandTimeoutMs, timeoutMs } from "./shell.js";

const release = "b0d111745";
const hosts = ["127.0.0.11", "127.0.0.12", "127.0.0.13"];
const objectLock = { defaultRetention: { mode: "compliance", days: 30 } };
const ready = /^ready /m;

/** Most conditions start a command, so that asking without a pause would take a whole core. */
const eventually = (what: string, condition: () => Promise<boolean>) =>
  waitUntil(what, async () => (await condition()) || sleep(1000, false), commandTimeoutMs);

export function describeUpgrade(installation: Installation): void {
  const hasRelease = spawnSync("git", ["cat-file", "-e", release], { cwd: repository }).status === 0;
  describeIf(hasRelease, `a clone whose history has commit ${release}`)("an upgrade", () => scenario(installation));
}

function scenario(installation: Installation): void {
  // The build leaves out what does not run here: tools, three commands, source maps, and the copy as CommonJS.
  const unpack = `
    git -C "$0" archive --prefix=release/ ${release} . ':!packages/*/test/*' ':!compat/0.*' \\
      ':!packages/testkit/src' ':!bench/src' ':!deploy/src' | tar x
    cd release/scripts
    sed -i.whole -E '/name: "quorumfs-(catalog|local|workload)"/d; /^ +sourcemap: /d' bundle-command.mjs
    sed -i.whole 's|neededBy("@quorumfs/local-cluster", packages)|["packages/proto"]|; s|, sourcemap: true||' build.mjs`;
  const released = installation.further(async (empty) => {
    await empty.run("bash", ["-ec", unpack, repository]);
    const hasLibraries = await linkLibraries(join(empty.path, "release"));
    await empty.run("node", [`release/scripts/${hasLibraries ? "build" : "setup"}.mjs`]);
  });
  const load = new Load({ largeEvery: 8 });
  let machines: ServerMachine[] = [];
  let [folder, login]: [Folder?, object?] = [];
  /** The package of the release, and later the new one. */
  let root = "";
  let endpoints: string[];
  let client: QuorumFs;
  let hasFailed = false;

  /** Each step needs those before it. */
  const step = (name: string, run: () => Promise<void>) =>
    test(
      name,
      async () => {
        if (hasFailed) throw new Error("an earlier step has failed");
        hasFailed = true;
        await run();
        hasFailed = false;
      },
      timeoutMs,
    );
  const quorumfs = (line: string, from = root) =>
    folder.run(join(from, "packages/cli/bin/quorumfs.js"), line.split(" "));
  const inSync = () => quorumfs("wait --in-sync --timeout 4m");
  const gatewayOf = ({ s3Address }: ServerMachine) => throughGateway(s3Address, login);

  afterAll(async () => {
    await load.stop();
    await client?.close();
    await Promise.all(machines.map((machine) => machine.stop()));
    await folder?.[Symbol.asyncDispose]();
  }, timeoutMs);

  step(`three machines of ${release} form a cluster`, async () => {
    root = join((await released()).path, "release");
    folder = new Folder();
    writeFileSync(join(folder.path, "secret"), await quorumfs("secret"), { mode: 0o600 });
    const port = await freePorts({ host: hosts[0], count: ServerMachine.ports, random: systemRandom() });
    const common = { folder: folder.path, peers: hosts.join(), port };
    machines = hosts.map((host) => new ServerMachine({ ...common, host }));
    await Promise.all(machines.map((machine) => machine.start(root).said(ready)));
    await quorumfs(`login ${hosts[0]}:${port} --secret-file secret`);
    const loginFile = join(folder.path, hosts[0], "supernode/admin-login.json");
    login = parseLogin(readFileSync(loginFile, "utf8"), loginFile);
    endpoints = hosts.map((host) => `${host}:${port}`);
    client = await connect({ endpoints, login, timeoutMs });
    await eventually("three SuperNodes vote", async () => {
      return (await client.superNodes.list()).filter(({ role }) => role === "voter").length === 3;
    });
    await inSync();
  });

  /** Restarts each machine with the package in `to`, while requests take turns among the others, as behind a load balancer. */
  async function restartUnderLoad(name: string, to: string): Promise<void> {
    let [inService, turn] = [machines, 0];
    const next = () => gatewayOf(inService[(turn += 1) % inService.length]);
    load.add(name, { put: (path, content) => next().put(path, content), get: (path) => next().get(path) });
    for (const machine of machines) {
      inService = machines.filter((other) => other !== machine);
      await load.progress();
      await quorumfs(`node may-stop ${hosts[machines.indexOf(machine)]} --wait --timeout 4m`);
      await machine.stop();
      await machine.start(to).said(ready);
      inService = machines;
    }
    await inSync();
    await load.progress();
    await load.stop();
    expect(load.failures).toEqual([]);
  }

  step("they upgrade one by one, and no S3 request fails", async () => {
    root = installation.package;
    await restartUnderLoad("s3", root);
    expect((await client.nodes()).map(({ version }) => version)).toEqual(hosts.map(installedVersion));
  });

  step("the command line and the SDK of the release work against the new servers", async () => {
    const oldRoot = join((await released()).path, "release");
    const large = contentOf({ path: "large", size: 5 * 2 ** 20 });
    writeFileSync(join(folder.path, "large"), large);
    for (const line of [
      "bucket create mixed --versioning on",
      "put large mixed/by-command",
      "cp mixed/by-command mixed/copy",
      "get mixed/copy fetched",
      "rm mixed/by-command",
      "snapshot create mixed monday",
      "key create app --allow read:mixed",
      "key revoke app",
      "status",
    ])
      await quorumfs(line, oldRoot);
    expect(readFileSync(join(folder.path, "fetched")).equals(large)).toBe(true);

    const sdk = await import(join(oldRoot, "packages/client/dist/index.js"));
    await using old = await sdk.connect({ endpoints, login, timeoutMs });
    await old.put("mixed/by-sdk", large, { ifAbsent: true });
    await expect(old.put("mixed/by-sdk", "x", { ifAbsent: true })).rejects.toMatchObject({
      code: "precondition_failed",
    });
    for (const reader of [old, client]) expect(large.equals((await reader.get("mixed/by-sdk")).content)).toBe(true);
    const paths = [];
    for await (const { path } of old.list("mixed")) paths.push(path);
    expect(paths).toEqual(["by-sdk", "copy"]);
  });

  step("they go back to the release and upgrade again, and keep every file, a copy and a revocation", async () => {
    const key = await client.keys.create("leaked", { allow: ["read:files"] });
    await client.keys.revoke("leaked");
    const goBack = async () => restartUnderLoad("back", join((await released()).path, "release"));
    const upgrade = async () => {
      await Promise.all(machines.map((machine) => machine.stop()));
      await Promise.all(machines.map((machine) => machine.start(root).said(ready)));
      await inSync();
    };
    for (const restart of [goBack, upgrade]) {
      await restart();
      const copy = await gatewayOf(machines[1]).get("mixed/copy");
      expect(readFileSync(join(folder.path, "large")).equals(copy)).toBe(true);
      const file = { path: `files/after-${load.files.length}`, size: 200_000 };
      await gatewayOf(machines[0]).put(file.path, contentOf(file));
      load.files.push(file);
      await load.checkAll();
      expect(load.failures).toEqual([]);
      await expect(throughGateway(machines[0].s3Address, { ...login, key }).get(file.path)).rejects.toThrow(": 403");
    }
  });

  step("a machine that is 40 days behind shortens no lock, and makes no file expire", async () => {
    await client.buckets.create("vault", { objectLock });
    await client.buckets.create("logs");
    await client.buckets.setSettings("logs", { lifecycle: [{ id: "month", expireDays: 30 }] });
    machines[2].setClockOffset(-40 * dayMs);
    await eventually("the wrong clock is reported", async () => (await quorumfs("time status")).includes("behind"));
    const count = 18;
    for (let index = 0; index < count; index += 1) {
      const entry = { path: `vault/${index}`, size: 200_000 };
      const writer = index % 2 === 0 ? client : gatewayOf(machines[index % 3]);
      await writer.put(entry.path, contentOf(entry));
      await writer.put(`logs/${index}`, "new");
      const { file, content } = await client.get(entry.path);
      expect(contentOf(entry).equals(content)).toBe(true);
      expect(Math.round((file.lock.retention.until.getTime() - Date.now()) / dayMs)).toBe(30);
      const purge = client.delete(file.name, { versionId: file.versionId });
      await expect(purge).rejects.toMatchObject({ details: { locked: true } });
    }
    expect(await client.lifecycle.run("logs")).toMatchObject({ examined: count, files: 0 });
  });
}
