/**
 * Three machines upgrade from the last release under S3 load, as docs/UPGRADE.md describes it, and then survive a wrong
 * clock and restored snapshots. The release is packed from the git history, unless QUORUMFS_TEST_RELEASE_TARBALL names it.
 */
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, describe, expect, test } from "@jest/globals";
import { connect, parseLogin, type QuorumFs } from "@quorumfs/client";
import { dayMs } from "@quorumfs/core";
import { freePorts } from "@quorumfs/local-cluster";
import { installedVersion, systemRandom } from "@quorumfs/platform";
import { waitUntil } from "@quorumfs/test-support";
import { describeInSoak, isSoak } from "@quorumfs/test-support/suite";
import { contentOf, Load, throughGateway } from "@quorumfs/test-support/upgrade-load";
import { Folder } from "./folder.js";
import type { Installation } from "./installation.js";
import { repository } from "./manual/blocks.js";
import { ServerMachine } from "./server-machine.js";
import { commandTimeoutMs, type Job, timeoutMs } from "./shell.js";

const release = "43314cad";
const hosts = ["127.0.0.11", "127.0.0.12", "127.0.0.13"];
const objectLock = { defaultRetention: { mode: "compliance", days: 30 } };
const ready = /^ready /m;

const binOf = ({ path }: Folder): string => join(path, "node_modules/.bin");
const allReady = (jobs: readonly Job[]) => Promise.all(jobs.map((job) => job.said(ready)));
/** Most conditions start a command, so that asking without a pause would take a whole core. */
const eventually = (what: string, condition: () => Promise<boolean>) =>
  waitUntil(what, async () => (await condition()) || sleep(1000, false), commandTimeoutMs);

export function describeUpgrade(installation: Installation): void {
  if (spawnSync("git", ["cat-file", "-e", release], { cwd: repository }).status !== 0) {
    test.todo(`the upgrade needs commit ${release}, which this clone lacks`);
    return;
  }
  const released = installation.further(installRelease);
  describe("upgraded from the tarball", () =>
    scenario(installation, released, async () => join(installation.prefix, "bin")));
  describeInSoak("upgraded from a git URL", () =>
    scenario(installation, released, async () => binOf(await installation.fromGit())),
  );
}

async function installRelease(folder: Folder): Promise<void> {
  const given = process.env["QUORUMFS_TEST_RELEASE_TARBALL"];
  const pack = `git -C "$0" archive --prefix=release/ ${release} | tar x && cd release && npm run pack`;
  if (!given) await folder.run("bash", ["-c", pack, repository]);
  await folder.run("npm", ["install", given ?? "./release/quorumfs-0.2.0.tgz"]);
}

function scenario(installation: Installation, released: () => Promise<Folder>, newBin: () => Promise<string>): void {
  const load = new Load({ largeEvery: isSoak ? 1 : 4 });
  /** The files under a compliance lock. */
  const locked = [];
  let machines: ServerMachine[] = [];
  let [folder, bin, login]: [Folder?, string?, object?] = [];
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
  const quorumfs = (line: string) => folder.run(join(bin, "quorumfs"), line.split(" "));
  const inSync = () => quorumfs("wait --in-sync --timeout 4m");
  const startAll = () => machines.map((machine) => machine.start(bin));
  const stopAll = () => Promise.all(machines.map((machine) => machine.stop()));
  const untilReported = (remedy: string) =>
    eventually(`the status names ${remedy}`, async () => (await quorumfs("status").catch(String)).includes(remedy));
  const gatewayOf = ({ s3Address }: ServerMachine) => throughGateway(s3Address, login);

  async function expectLocked(): Promise<void> {
    for (const entry of locked) {
      const { file, content } = await client.get(entry.path);
      expect(contentOf(entry).equals(content)).toBe(true);
      expect(Math.round((file.lock.retention.until.getTime() - Date.now()) / dayMs)).toBe(30);
      const purge = client.delete(file.name, { versionId: file.versionId });
      await expect(purge).rejects.toMatchObject({ details: { locked: true } });
    }
  }

  async function expectMended(jobs: readonly Job[], newBucket: string): Promise<void> {
    await allReady(jobs);
    await untilThreeVote();
    await client.buckets.create(newBucket);
    expect(JSON.parse(await quorumfs(`ls ${newBucket} -o json`))).toEqual([]);
    await eventually("every file has three copies again", async () => {
      const { underReplicated } = await client.state({ totalsOnly: true }).totals();
      return underReplicated === 0 && !(await client.layout.show()).change;
    });
    await expectLocked();
    await load.checkAll();
    expect(load.failures).toEqual([]);
  }

  function untilThreeVote(): Promise<void> {
    return eventually("three SuperNodes vote", async () => {
      return (await client.superNodes.list()).filter(({ role }) => role === "voter").length === 3;
    });
  }

  afterAll(async () => {
    await load.stop();
    await client?.close();
    await stopAll();
    await folder?.[Symbol.asyncDispose]();
  }, timeoutMs);

  step(`three machines of ${release} form a cluster`, async () => {
    [bin] = await Promise.all([released().then(binOf), newBin()]);
    folder = await Folder.make();
    writeFileSync(join(folder.path, "secret"), await quorumfs("secret"), { mode: 0o600 });
    const port = await freePorts({ host: hosts[0], count: ServerMachine.ports, random: systemRandom() });
    const common = { folder: folder.path, peers: hosts.join(), port, variables: installation.fastStart() };
    machines = hosts.map((host) => new ServerMachine({ ...common, host }));
    await allReady(startAll());
    await quorumfs(`login ${hosts[0]}:${port} --secret-file secret`);
    const loginFile = join(folder.path, hosts[0], "supernode/admin-login.json");
    login = parseLogin(readFileSync(loginFile, "utf8"), loginFile);
    client = await connect({ endpoints: hosts.map((host) => `${host}:${port}`), login, timeoutMs });
    await untilThreeVote();
    await inSync();
  });

  step("they upgrade one by one, and no S3 request fails", async () => {
    // Like a load balancer, the requests take turns among the machines that are in service.
    let [inService, turn] = [machines, 0];
    const next = () => gatewayOf(inService[(turn += 1) % inService.length]);
    load.add("s3", { put: (path, content) => next().put(path, content), get: (path) => next().get(path) });
    bin = await newBin();
    for (const machine of machines) {
      inService = machines.filter((other) => other !== machine);
      await load.progress();
      await machine.stop();
      machine.takeSnapshot();
      await machine.start(bin).said(ready);
      await inSync();
      inService = machines;
    }
    await load.progress();
    await load.stop();
    expect(load.failures).toEqual([]);
    expect((await client.nodes()).map(({ version }) => version)).toEqual(hosts.map(installedVersion));
  });

  step("a machine that is 40 days behind shortens no lock, and makes no file expire", async () => {
    await client.buckets.create("vault", { objectLock });
    await client.buckets.create("logs");
    await client.buckets.setSettings("logs", { lifecycle: [{ id: "month", expireDays: 30 }] });
    machines[2].setClockOffset(-40 * dayMs);
    await eventually("the wrong clock is reported", async () => (await quorumfs("time status")).includes("behind"));
    for (let index = 0; index < 18; index += 1) {
      const file = { path: `vault/${index}`, size: 200_000 };
      const writer = index % 2 === 0 ? client : gatewayOf(machines[index % 3]);
      await writer.put(file.path, contentOf(file));
      await writer.put(`logs/${index}`, "new");
      locked.push(file);
    }
    await expectLocked();
    expect(await client.lifecycle.run("logs")).toMatchObject({ examined: locked.length, files: 0 });
    machines[2].setClockOffset(0);
  });

  // CI has these cases in the simulator, and their commands in the steps of docs/RECOVERY.md.
  if (!isSoak) return;
  step(
    "one machine and all SuperNodes go back to snapshots of different ages, and one restart mends that",
    async () => {
      const [first, second, last] = machines;
      const dataNodes = (await client.nodes()).map(({ address }) => address);
      await stopAll();
      first.restore();
      for (const machine of [second, last]) machine.restore("supernode");
      const jobs = [first.start(bin)];
      await jobs[0].said(/supernode\.started/);
      jobs.push(second.start(bin));
      last.start(bin);
      await untilReported("--generation 2");
      await last.stop();
      jobs.push(last.start(bin, `--reseed-from=${dataNodes.join()}`, "--generation=2"));
      await expectMended(jobs, "next");
    },
  );

  step("all SuperNodes go back to snapshots of one moment, and one command mends that", async () => {
    await stopAll();
    for (const machine of machines) machine.takeSnapshot();
    await allReady(startAll());
    await client.buckets.create("archive", { objectLock });
    const file = { path: "archive/a", size: 200_000 };
    await client.put(file.path, contentOf(file));
    locked.push(file);
    await stopAll();
    for (const machine of machines) machine.restore("supernode");
    const jobs = startAll();
    await untilReported("supernode reseed");
    // It is refused until the DataNodes have started.
    await eventually("the command succeeds", () => quorumfs("supernode reseed").then(() => true));
    await expectMended(jobs, "last");
  });
}
