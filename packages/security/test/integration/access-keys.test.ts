import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { silentLog } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { CachedAccessKeys, privateFile } from "@quorumfs/service/access";
import { type Cluster, startCluster } from "@quorumfs/test-support";

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
  client = await cluster.client();
});

afterAll(() => cluster.close());

/** A gateway's key cache, stored in a file of this name. */
function gateway(name: string): CachedAccessKeys {
  return new CachedAccessKeys({
    watch: (signal) => client.keys.watch({ signal, timeoutMs: 2000 }),
    file: privateFile(join(cluster.dataDir, name)),
    clock: systemClock(),
    random: systemRandom(),
    log: silentLog,
  });
}

test("a gateway sees each change, and a SuperNode restart loses nothing", async () => {
  await using keys = gateway("first");
  await keys.ready;
  const ci = await client.keys.create("ci", { allow: ["read,write:files/ci/"] });
  await cluster.waitUntil("the gateway knows the key", () => keys.find(ci.accessKey)?.secretKey === ci.secretKey);
  await client.keys.create("anonymous", { allow: ["read:files"] });
  await cluster.waitUntil("the gateway has the rule for anonymous requests", () => keys.anonymousRules.length === 1);
  await client.keys.disable("ci");
  await cluster.waitUntil("the key is refused", () => keys.find(ci.accessKey) === undefined);

  await cluster.restart("supernode");
  expect((await client.keys.list()).map(({ name, enabled }) => [name, enabled])).toEqual([
    ["anonymous", true],
    ["ci", false],
  ]);
  await client.keys.enable("ci");
  await cluster.waitUntil("the key works again", () => keys.find(ci.accessKey)?.secretKey === ci.secretKey);
  await client.keys.delete("ci");
  await cluster.waitUntil("the gateway has dropped the key", () => keys.find(ci.accessKey) === undefined);
});

test("after a rotation, both key pairs work until the grace period ends", async () => {
  await using keys = gateway("second");
  const old = await client.keys.create("backup", { allow: ["all:*"] });
  const graceMs = 3000;
  const rotatedAtMs = Date.now();
  const fresh = await client.keys.rotate("backup", { graceMs });
  await cluster.waitUntil("the new pair is known", () => keys.find(fresh.accessKey) !== undefined);
  await cluster.waitUntil("the old pair has expired", () => keys.find(old.accessKey) === undefined);
  expect(Date.now() - rotatedAtMs).toBeGreaterThanOrEqual(graceMs);
  expect(keys.find(fresh.accessKey)?.secretKey).toBe(fresh.secretKey);
});

test("a gateway starts while no SuperNode answers, and sees changes once one does", async () => {
  const key = await client.keys.create("late", { allow: ["read:files"] });
  const before = gateway("third");
  await cluster.waitUntil("the gateway knows the key", () => before.find(key.accessKey) !== undefined);
  await before.close();
  await cluster.stop("supernode");
  await using keys = gateway("third");
  await keys.ready;
  expect(keys.find(key.accessKey)?.secretKey).toBe(key.secretKey);
  await cluster.restart("supernode");
  // Listing keys is retried until the SuperNode answers, but deleting one is not.
  expect((await client.keys.list()).map(({ name }) => name)).toContain("late");
  await client.keys.delete("late");
  await cluster.waitUntil("the gateway has dropped the key", () => keys.find(key.accessKey) === undefined);
});
