/** Restores of SuperNodes. Each story ends with a cluster that has to work. */
import assert from "node:assert/strict";
import { noop } from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";
import { World } from "../../../src/system/world/world.js";
import { Bed } from "./bed.js";

const large = Buffer.alloc(200_000, 7);
const objectLock = { defaultRetention: { mode: "compliance", years: 7 } } as const;

async function fillVault({ client }: Bed): Promise<number> {
  const { id } = await client.buckets.create("vault", { objectLock });
  await client.put("vault/large", large);
  return id;
}

async function expectVault({ client }: Bed): Promise<void> {
  assert(
    client.buckets.known().some(({ name }) => name === "vault"),
    "a client has lost the bucket",
  );
  assert(large.equals((await client.get("vault/large")).content));
}

/** @returns the only DataNode that has seen the snapshots go, which is down */
async function reseedWithoutDeletions(bed: Bed) {
  const [superNode, first, second, third] = await bed.start();
  const restore = bed.snapshot(superNode);
  for (const name of "abcde") await bed.client.snapshots.create("files", { name });
  for (const node of [first, second]) node.kill("killed");
  for (const name of "abcde") await bed.client.snapshots.delete("files", name);
  await restore();
  await bed.boot(first, second);
  await bed.mend();
  return third;
}

const restores = {
  async "a restored machine boots first"(bed: Bed) {
    const [superNode, first, ...others] = await bed.start({ witnessWaitMs: 60_000, deadAfterMs: 60_000 });
    await bed.client.buckets.create("gone");
    const restore = bed.snapshot(superNode, first);
    await bed.client.buckets.delete("gone");
    await fillVault(bed);
    await restore();
    void first.supervise();
    await bed.boot(...others);
    await expectVault(bed);
    await bed.mend();
    assert.equal(await bed.bucketNames(), "files,vault", "a deleted bucket is back");
    await bed.world.sleep(10_000);
    others[0].kill("killed");
    await expectVault(bed);
  },

  async "the old copy gets a bucket of the same name"(bed: Bed) {
    const [, first, ...others] = await bed.start();
    const restore = bed.snapshotWhileDown(first);
    const trueId = await fillVault(bed);
    await restore();
    await bed.restartSuperNode(12);
    const operator = await bed.operator();
    const { id } = await operator.buckets.create("vault");
    assert.notEqual(id, trueId, "two buckets have one id");
    await bed.boot(...others);
    await assert.rejects(operator.buckets.create("more"), { code: "precondition_failed" });
    // Some of these reads go to the DataNode that follows the old copy.
    for (let file = 0; file < 10; file += 1) {
      await bed.client.put(`vault/${file}`, "small");
      await operator.get(`vault/${file}`);
    }
    await expectVault(bed);
    await bed.mend();
    assert.equal(await bed.bucketNames(), `files,vault,vault-${id}`, "the buckets were not merged");
    await expectVault(bed);
    await assert.rejects(bed.client.get(`vault-${id}/large`), { code: "not_found" });
  },

  async "a whole group is restored"(bed: Bed) {
    const [, ...nodes] = await bed.start({ superNodes: 3 });
    const restore = bed.snapshot(...bed.cluster.superNodes);
    await fillVault(bed);
    await restore();
    await bed.boot(...nodes);
    await expectVault(bed);
    await bed.mend();
    bed.cluster.superNodes.find(({ running }) => running.isLeader).kill("killed");
    await bed.world.sleep(3000);
    assert.deepEqual((await bed.client.buckets.settings("vault")).settings.objectLock.defaultRetention.years, 7);
  },

  async "the SuperNodes' snapshots differ in age"(bed: Bed) {
    const [, ...nodes] = await bed.start({ superNodes: 3 });
    const [first, second, last] = bed.cluster.superNodes;
    const snapshots = [first, second].map(({ volume }) => volume.snapshot());
    for (const name of ["one", "two"]) await bed.client.buckets.create(name);
    const restoreLast = bed.snapshot(last);
    await fillVault(bed);
    await restoreLast();
    for (const server of [first, second]) {
      server.volume.restore(snapshots.shift());
      await bed.boot(server);
    }
    await bed.boot(...nodes);
    await expectVault(bed);
    await assert.rejects(bed.client.status(), /--generation 2/);
    await last.stop();
    const reseedFrom = nodes.map(({ machine }) => `${machine.name}:7001`);
    bed.cluster.flags.set(last.machine, { reseedFrom, generation: 2 });
    await bed.boot(last);
    assert(last.isAlive, "the new group was refused");
    await bed.world.sleep(10_000);
    assert(first.isAlive && second.isAlive, "the others have retired");
    last.kill("killed");
    await bed.world.sleep(6000);
    await expectVault(bed);
  },

  async "the old copy has a lifecycle rule that was removed"(bed: Bed) {
    const [superNode, first, second, third] = await bed.start();
    await bed.client.buckets.setSettings("files", { lifecycle: [{ id: "all", expireDays: 1 }] });
    const restore = bed.snapshot(superNode, first);
    await bed.client.buckets.setSettings("files", { lifecycle: null });
    await bed.client.put("files/a", "kept");
    await restore();
    await bed.restartSuperNode(6);
    const operator = await bed.operator();
    const reason = await operator.lifecycle.run("files").catch(({ message }) => message);
    assert.match(String(reason), /most machines to confirm/, "a pass began");
    await bed.boot(second, third);
    const { revision } = await bed.viewOf(second);
    // A DataNode asks the SuperNode for its view when it does not know a bucket.
    await bed.client.get("unknown/a", { timeoutMs: 2000 }).catch(noop);
    assert.equal((await bed.viewOf(second)).revision, revision, "a DataNode follows the fork");
    await assert.rejects(operator.lifecycle.run("files"), /out of date/);
    assert.match(await bed.mend(), /bucket files has lost/, "the old rule is back");
    await operator.lifecycle.run("files");
    await bed.client.get("files/a");
  },

  async "the old copy has a key that was deleted"(bed: Bed) {
    const [superNode, ...nodes] = await bed.start();
    await bed.client.keys.create("leaked", { allow: ["read:files"] });
    const restore = bed.snapshot(superNode);
    await bed.client.keys.delete("leaked");
    await restore();
    const keys = bed.client.keys.watch()[Symbol.asyncIterator]().next().catch(noop);
    assert.equal(await Promise.race([keys, bed.world.sleep(2000)]), undefined, "a gateway got the old keys");
    await bed.boot(...nodes);
    await bed.mend();
  },

  async "the only DataNode with a bucket misses the reseed"(bed: Bed) {
    const [, first, ...others] = await bed.start();
    const restore = bed.snapshotWhileDown(first);
    await fillVault(bed);
    await restore();
    await (await bed.operator()).buckets.create("scratch");
    await bed.boot(...others);
    first.kill("killed");
    await bed.mend();
    await bed.boot(first);
    await bed.mend();
    assert.equal(await bed.bucketNames(), "files,scratch,vault");
  },

  async "the only DataNode that saw a rule go returns after the reseed"(bed: Bed) {
    const [superNode, first, second, third] = await bed.start();
    await bed.client.buckets.setSettings("files", { lifecycle: [{ id: "all", expireDays: 1 }] });
    const restore = bed.snapshot(superNode);
    await bed.client.buckets.create("later");
    await bed.world.sleep(1000);
    for (const node of [first, second]) node.kill("killed");
    await bed.client.buckets.setSettings("files", { lifecycle: null });
    await restore();
    await bed.boot(first, second);
    await bed.mend();
    await bed.boot(third);
    assert.match(await bed.mend(), /bucket files has lost/, "the old rule is back");
    await bed.client.put("files/a", "kept");
    await bed.world.sleep(5000);
    await bed.client.lifecycle.run("files");
    await bed.client.get("files/a");
  },

  async "the only DataNode that saw snapshots go returns after the reseed"(bed: Bed) {
    await bed.boot(await reseedWithoutDeletions(bed));
    await bed.mend();
    assert.deepEqual(await bed.client.snapshots.list("files"), [], "they are back");
  },

  async "a snapshot is taken before that DataNode returns"(bed: Bed) {
    const third = await reseedWithoutDeletions(bed);
    await bed.client.snapshots.create("files", { name: "new" });
    await bed.boot(third);
    await (await bed.operator()).superNodes.reseed();
    await bed.world.sleep(6000);
    assert.equal((await bed.client.snapshots.list("files")).at(-1)?.name, "new", "the new one is forgotten");
  },

  async "two machines of three are restored, and the third leaves again"(bed: Bed) {
    const [superNode, first, second, third] = await bed.start();
    const restore = bed.snapshot(superNode, first, second);
    await bed.client.buckets.setSettings("files", { versioning: "enabled", objectLock });
    await restore();
    await bed.boot(third);
    third.kill("killed");
    await assert.rejects(bed.mend(), /DataNode 3/, "the reseed did without the witness");
    await bed.boot(third);
    await bed.mend();
    assert((await bed.client.buckets.settings("files")).settings.objectLock, "the lock is gone");
  },

  async "the machines that were not restored boot late"(bed: Bed) {
    const servers = await bed.start({ nodes: 6, deadAfterMs: 5000 });
    const restore = bed.snapshotWhileDown(...servers.slice(1, 4));
    await bed.client.buckets.create("later");
    await restore();
    await bed.world.sleep(8000);
    assert.equal((await bed.client.status()).layout, 1, "the old copy has changed the layout");
    await bed.boot(...servers.slice(4));
    await bed.mend();
  },

  async "the restored DataNode has got partitions since the snapshot"(bed: Bed) {
    const [superNode, first, ...others] = await bed.start({ nodes: 4 });
    const restore = bed.snapshot(superNode, first);
    await bed.client.layout.apply([{ node: 4, role: "draining" }]);
    while ((await bed.client.status()).change) await bed.world.sleep(500);
    await restore();
    await bed.boot(...others);
    await bed.mend();
    assert.equal(first.ended[0]?.details.storeFault, "rolled_back", "a node counts for partitions that it lacks");
  },

  async "the old copy restarts more often than a view lists epochs"(bed: Bed) {
    const [superNode, ...nodes] = await bed.start();
    await bed.restartSuperNode(70);
    assert((await bed.viewOf(nodes[0])).lineage.ended.length < 40, "the lineage is not shortened");
    const restore = bed.snapshot(superNode);
    // No bucket changes, so only the lineage can tell.
    await bed.client.keys.create("later", { allow: ["read:files"] });
    const { epoch } = (await bed.viewOf(nodes[0])).lineage;
    await restore();
    await bed.restartSuperNode(140);
    await bed.boot(...nodes);
    await bed.client.get("unknown/a", { timeoutMs: 2000 }).catch(noop);
    for (const node of nodes)
      assert.equal((await bed.viewOf(node)).lineage.epoch, epoch, "a DataNode follows the fork");
    await bed.mend();
  },

  async "the snapshot is older than the upgrade to lineages"(bed: Bed) {
    const [superNode, ...nodes] = await bed.start();
    await bed.client.buckets.create("gone");
    await bed.client.buckets.delete("gone");
    await superNode.stop();
    const [meta, key] = [superNode.volume.rows("meta"), Buffer.from("identity")];
    for (const row of ["lineage", "tombstones"]) meta.set(row, undefined);
    const sealed = new SealedTable(meta);
    const identity = { ...JSON.parse(Buffer.from(sealed.get(key)).toString()), migrations: undefined };
    meta.set("identity", sealed.write(key, Buffer.from(JSON.stringify(identity))).value);
    const restore = bed.snapshot(superNode);
    await bed.boot(superNode);
    await fillVault(bed);
    assert.deepEqual((await bed.viewOf(nodes[0])).tombstones.buckets, [{ first: 2, last: 2 }]);
    await restore();
    await bed.restartSuperNode(6);
    await bed.boot(...nodes);
    await expectVault(bed);
    await bed.mend();
    await expectVault(bed);
  },

  async "the whole cluster is restored under a running client"(bed: Bed) {
    const restore = bed.snapshot(...(await bed.start()));
    await fillVault(bed);
    await restore();
    await bed.world.sleep(6000);
    assert.equal(bed.client.buckets.known().length, 1);
  },
};

function play(restore: (bed: Bed) => Promise<void>): Promise<void> {
  const bed = new Bed(new World({ seed: 1, readable: false }));
  return bed.world.run(restore(bed).then(() => bed.expectHealthy()));
}

export const stories = Object.fromEntries(
  Object.entries(restores).map(([name, restore]) => [name, () => play(restore)]),
);
