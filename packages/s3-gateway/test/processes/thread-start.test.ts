/** A thread starts long after its gateway, when the installation or the SuperNode may no longer be the same. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { noop } from "@quorumfs/core";
import { installedVersion } from "@quorumfs/platform";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { s3GatewayConfig } from "../../src/config.js";
import type { MainApi } from "../../src/threads/adapters/contract.js";
import { Thread } from "../../src/threads/adapters/thread.js";
import { LimitTable } from "../../src/threads/limit-table.js";

let cluster: Cluster;

beforeAll(async () => void (cluster = await startCluster({ nodes: 1 })));
afterAll(() => cluster.close());

/** @param gateway what the main thread has. @returns why the thread has failed; undefined if it could serve */
async function tryThread(gateway: { version?: string; clusterId?: string }): Promise<string | undefined> {
  const { version = installedVersion(), clusterId = (await (await cluster.client()).status()).clusterId } = gateway;
  const keys = { clusterId, revision: 1, credentials: [], anonymousRules: [] };
  const thread = new Thread(
    {
      version,
      number: 1,
      config: s3GatewayConfig(),
      cluster: {
        endpoints: cluster.endpoints,
        clusterId: undefined,
        dataDirectory: "",
        socketDirectory: undefined,
        inProcess: false,
        pinWrites: false,
        chunkCache: undefined,
      },
      secrets: { keys, revokedAtMs: new Map(), forCluster: undefined, forClients: undefined },
      limitCells: LimitTable.withRows(2).cells,
      defaultKeyName: undefined,
      tlsNames: [],
      links: [],
      logLevel: "error",
    },
    { api: { log: noop } as unknown as MainApi, onNews: noop },
  );
  await thread.remote.call("ready").then(() => thread.close(), noop);
  return (await thread.ended)?.message;
}

test("a thread does not serve another cluster than its gateway", async () => {
  expect(await tryThread({})).toBeUndefined();
  expect(await tryThread({ clusterId: "lost" })).toMatch(/belongs to a different cluster: \w+ instead of lost/);
});

test("a thread does not run another version than its gateway", async () => {
  expect(await tryThread({ version: "0.0.1" })).toContain("0.0.1 is still running; restart the service");
});
