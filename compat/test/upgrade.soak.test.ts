/** Upgrades a cluster of the last release, whose roles are separate processes, under the load of both SDKs and of S3. */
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
import { Load, throughGateway, throughSdk } from "@quorumfs/test-support/upgrade-load";
import { builtRelease } from "./built-release.js";
import { background, binaryScript, compatDirectory, patienceMs } from "./clone.js";
import { untilInSync } from "./until.js";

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
  "a cluster with TLS upgrades node by node, and no request of an old or new client fails",
  async () => {
    buildOnce();
    const [oldRoot, newRoot] = [await builtRelease(directory), join(compatDirectory, "..")];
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

    await superNode(oldRoot, ["--initial-nodes", ids.length]);
    const loginFile = join(directory, "supernode/admin-login.json");
    const login = newSdk.parseLogin(readFileSync(loginFile, "utf8"), loginFile);
    for (const sdk of [oldSdk, newSdk]) sdkClients.push(await sdk.connect({ endpoints: [endpoint], login }));
    const [oldClient, newClient] = sdkClients;
    const joining = async () => ["--join", `${(await oldClient.security.createJoinToken()).token}@${endpoint}`];
    await Promise.all(ids.map(async (id) => dataNode(oldRoot, id, await joining())));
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
        await dataNode(newRoot, id);
        if (id === 1) load.add("new-gateway", throughGateway((await gateway(newRoot, 1)).address, login));
        await run(
          process.execPath,
          [binaryScript("quorumfs", oldRoot), "-e", endpoint, "wait", "--in-sync", "--timeout", "2m"],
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
  },
  patienceMs,
);

/** Stops the server of this name if it runs, and starts the version in `root` on the same data. */
async function restart(root, name, args) {
  await servers.programs.get(name)?.stop();
  return servers.run(binaryScript(`quorumfs-${name.split("-")[0]}`, root), name, args.map(String), background);
}
