import { cp, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { buildOnce, buildTimeoutMs, type Cluster, startCluster, waitUntil, waitUpTo } from "@quorumfs/test-support";
import { isSoak, soakTest } from "@quorumfs/test-support/suite";

let cluster: Cluster<"secure">;
let admin: QuorumFs;

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ kind: "secure" });
  admin = await cluster.client(await cluster.login());
}, buildTimeoutMs);

afterAll(() => cluster[Symbol.asyncDispose]());

const ids = async () => (await admin.status()).nodes.map(({ id }) => id);

// In CI, supernode/test/cluster/joining.test.ts checks this rule.
soakTest(
  "a node that was declared lost cannot rejoin with its old disk",
  async () => {
    await cluster.startNode(9, "--join", cluster.joinToken);
    await cluster.stop(9);
    await admin.layout.apply([{ node: 9, role: "lost" }]);
    const condition = async () => !(await ids()).includes(9);
    await waitUntil("node 9 has left", condition);
    await cluster.stop("supernode");
    await cluster.startSuperNode();
    await expect(cluster.startNode(9)).rejects.toThrow("certificate of node 9, which was declared lost");
    expect(await ids()).toEqual([1, 2, 3]);
  },
  120_000,
);

// In CI, the next test and datanode/test/integration/replaced-disks.test.ts cover this.
soakTest(
  "a node that starts on an old copy of its disk joins as a new one, without a token",
  async () => {
    const directory = join(cluster.directory, "node-3");
    await cluster.stop(3);
    await cp(directory, `${directory}-copy`, { recursive: true });
    await cluster.startNode(3);
    await cluster.ready();
    await cluster.stop(3);
    await rm(directory, { recursive: true });
    await rename(`${directory}-copy`, directory);
    await cluster.startNode(3);
    const condition = async () => (await admin.status()).nodes.some(({ id, state }) => id === 4 && state === "up");
    await waitUntil("the node is up as node 4", condition);
    expect(cluster.program(3).stderr).toContain("datanode.store-set-aside");
  },
  120_000,
);

test("a node whose old disk only its peers recognize joins as a new one, without a token", async () => {
  const until = waitUpTo(120_000);
  const directory = join(cluster.directory, "node-2");
  if (isSoak) {
    await until("node 3 is replaced", async () => {
      const { number, change } = await admin.layout.show();
      return number > 1 && !change;
    });
  }
  await cluster.ready();
  await cluster.stop("supernode");
  await cluster.stop(2);
  await cp(directory, `${directory}-copy`, { recursive: true });
  await cluster.startNode(2);
  await until("node 2 votes", async () => (await admin.put("files/a", "new")).acknowledged.includes(2));
  await cluster.stop(2);
  await rm(directory, { recursive: true });
  await rename(`${directory}-copy`, directory);
  await cluster.startSuperNode();
  await cluster.startNode(2);
  const id = isSoak ? 5 : 4;
  await until(`the node has joined as node ${id}`, async () => (await ids()).includes(id));
}, 240_000);
