/**
 * Upgrades a cluster of release 1d06c879 under load, as docs/UPGRADE.md describes it. The release is built from the
 * git history, unless QUORUMFS_TEST_RELEASE names a built clone of it.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, expect, test } from "@jest/globals";
import * as newSdk from "@quorumfs/client";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { buildOnce, ownEnvironment, startCluster } from "@quorumfs/test-support";
import { contentOf, Load, sizes, throughGateway, throughSdk } from "@quorumfs/test-support/upgrade-load";
import { builtRelease } from "./built-release.js";
import { background, binaryScript, compatDirectory, patienceMs } from "./clone.js";
import { until, untilInSync } from "./until.js";

const release = "1d06c879";
const ids = [1, 2, 3];

const run = promisify(execFile);
const directory = mkdtempSync(join(tmpdir(), "quorumfs-upgrade-"));
const servers = await startCluster({ kind: "manual", directory });
const sdkClients = [];

afterAll(async () => {
  await Promise.all(sdkClients.map((client) => client.close()));
  await servers.close();
  rmSync(directory, { recursive: true, force: true });
});

test(
  `a cluster of ${release} with TLS upgrades node by node, and no request of an old or new client fails`,
  async () => {
    buildOnce();
    const [oldRoot, newRoot] = [await builtRelease(release, directory), join(compatDirectory, "..")];
    const oldSdk = await import(join(oldRoot, "packages/client/dist/index.js"));
    const port = await freePorts({ host: "127.0.0.1", count: 1 + ids.length, random: systemRandom() });
    const endpoint = `127.0.0.1:${port}`;
    const superNode = (root, more = []) =>
      restart(root, "supernode", ["--port", port, "--tls", "required", "--console-port", "off", ...more]);
    const dataNode = (root, id, more = []) =>
      restart(root, `datanode-${id}`, [
        ...["--supernode", endpoint, "--node-id", id, "--port", port + id, "--zone", `rack-${id}`],
        ...["--metrics-port", "off", ...more],
      ]);
    const gateway = (root, id, more = []) =>
      restart(root, `s3-${id}`, ["--endpoint", endpoint, "--port", 0, "--metrics-port", "off", ...more]);

    // On a busy machine, the release can lock out the node whose join forms the cluster. So it forms at a restart.
    await superNode(oldRoot, ["--initial-nodes", ids.length + 1]);
    const loginFile = join(directory, "supernode/admin-login.json");
    const login = newSdk.parseLogin(readFileSync(loginFile, "utf8"), loginFile);
    for (const sdk of [oldSdk, newSdk]) sdkClients.push(await sdk.connect({ endpoints: [endpoint], login }));
    const [oldClient, newClient] = sdkClients;
    const joining = async () => ["--join", `${(await oldClient.security.createJoinToken()).token}@${endpoint}`];
    await Promise.all(ids.map(async (id) => dataNode(oldRoot, id, await joining())));
    await superNode(oldRoot);
    await untilInSync(oldClient);
    await Promise.all([1, 2].map(async (id) => gateway(oldRoot, id, await joining())));

    const load = new Load();
    try {
      load.add("old-sdk", throughSdk(oldClient));
      load.add("new-sdk", throughSdk(newClient));
      load.add("old-gateway", throughGateway(servers.programs.get("s3-2").address, login));
      await load.progress();
      for (const id of ids) {
        if (id === 1) await superNode(newRoot);
        const versioning = newClient.buckets.setSettings("files", { versioning: "enabled" });
        await expect(versioning).rejects.toMatchObject({ code: "precondition_failed" });
        await dataNode(newRoot, id);
        if (id === 1) load.add("new-gateway", throughGateway((await gateway(newRoot, 1)).address, login));
        await run(
          process.execPath,
          [binaryScript("quorumfs"), "-e", endpoint, "wait", "--in-sync", "--timeout", "2m"],
          {
            env: { ...ownEnvironment(), QUORUMFS_LOGIN: loginFile },
          },
        );
        await load.progress();
      }
    } finally {
      await load.stop();
    }

    await load.checkAll();
    expect(load.failures).toEqual([]);

    // Old clients make versions without knowing of them, and cannot remove a locked one.
    const objectLock = { defaultRetention: { mode: "compliance", days: 1 } };
    await expect(newClient.buckets.create("vault", { objectLock })).rejects.toThrow("upgrade the S3 gateway");
    await gateway(newRoot, 2);
    await newClient.buckets.create("vault", { objectLock });
    for (const size of sizes) await oldClient.put("vault/a", contentOf({ path: "a", size }));
    expect((await oldClient.stat("vault/a")).file.attributes).toEqual({});
    await oldClient.delete("vault/a");
    await expect(oldClient.buckets.delete("vault")).rejects.toMatchObject({ code: "precondition_failed" });
    const kept = [];
    for await (const { size, lock } of newClient.versions("vault")) if (lock) kept.unshift(size);
    expect(kept).toEqual(sizes);

    // Old clients know nothing of shards. The replica that they ask assembles the chunk.
    await newClient.buckets.create("coded", { store: { scheme: "2+1", afterMs: 0 } });
    const coded = contentOf({ path: "coded", size: 4 * 2 ** 20 + 300_001 });
    await oldClient.put("coded/a", coded);
    await until("the copies have been replaced by shards", async () => {
      const { coding } = await newClient.status();
      return coding.shards === 6 && coding.waitingBytes + coding.convertingBytes + coding.leavingBytes === 0;
    });
    for (const id of [undefined, ...ids]) {
      await servers.programs.get(`datanode-${id}`)?.stop("SIGKILL");
      expect(coded.equals((await oldClient.get("coded/a")).content)).toBe(true);
      const range = await oldClient.get("coded/a", { offset: 2_000_000, length: 2_400_000 });
      expect(coded.subarray(2_000_000, 4_400_000).equals(range.content)).toBe(true);
      if (id === undefined) continue;
      await dataNode(newRoot, id);
      await untilInSync(newClient);
    }
  },
  patienceMs,
);

/** Stops the server of this name if it runs, and starts the version in `root` on the same data. */
async function restart(root, name, args) {
  await servers.programs.get(name)?.stop();
  return servers.run(binaryScript(`quorumfs-${name.split("-")[0]}`, root), name, args.map(String), background);
}
