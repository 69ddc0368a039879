import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { AccessServiceService, LayoutChangeState } from "@quorumfs/proto";
import { ClusterState } from "../../src/cluster/cluster-state.js";
import { ControlStore } from "../../src/cluster/control-store.js";
import { seedFrom } from "../../src/reseed/seed.js";
import { Fixture } from "./fixture.js";

let fixture: Fixture;

beforeEach(async () => {
  fixture = new Fixture({ initialNodes: 4, partitions: 24 });
  await fixture.start();
  await fixture.startNodes(4);
  await fixture.createBucket("more", { read: 1, write: 3 });
  await fixture.clock.advance(600);
});

afterEach(() => fixture.stop());

function addresses(numbers: readonly number[] = [1, 2, 3, 4]): readonly string[] {
  return numbers.map((number) => fixture.node(number).address);
}

async function partitions(): Promise<unknown> {
  return (await fixture.cluster()).layout?.partitions.map(({ nodes, joining }) => ({ nodes, joining }));
}

describe("the SuperNode's store is lost", () => {
  test("reseeding restores members, layout and buckets, with higher numbers than before", async () => {
    const before = await fixture.cluster();
    const placed = await partitions();
    fixture.replaceDisk();
    await fixture.restart({ reseedFrom: addresses() });
    const after = await fixture.cluster();
    expect(after.clusterId).toBe(before.clusterId);
    expect(after.revision).toBeGreaterThan(before.revision);
    expect(after.buckets).toEqual(before.buckets);
    expect(after.nodes.map(({ id, address }) => [id, address])).toEqual(
      before.nodes.map(({ id, address }) => [id, address]),
    );
    expect(after.layout?.number).toBeGreaterThan(before.layout?.number ?? Infinity);
    expect(await partitions()).toEqual(placed);
    await fixture.reconnect();
    await fixture.clock.advance(1000);
    expect(await fixture.condition()).toBe("ready");
    expect((await fixture.createBucket("next")).id).toBeGreaterThan(2);
  });

  test("reseeding remembers the certificates of lost nodes", async () => {
    const store = ControlStore.peek(fixture.disk, ControlStore.identityOn(fixture.disk));
    await store.commit({ retired: [{ id: 9, storeId: new Uint8Array(16), leftAtMs: 0, lostCertificateId: "n9" }] });
    const { cluster } = new ClusterState({ store, wallMs: 0 });
    const memories = fixture.nodes.map(({ id, storeId }) => ({ node: id, storeId, incarnation: 1, cluster }));
    const seed = seedFrom(memories, { members: [], formers: [], leftAtMs: 0 });
    expect(seed?.formers).toMatchObject([{ id: 9, lostCertificateId: "n9" }]);
  });

  test("reseeding remembers that there are encrypted objects", async () => {
    const cluster = { ...(await fixture.cluster()), hasEnvelopes: true };
    const memories = fixture.nodes.map(({ id, storeId }) => ({ node: id, storeId, incarnation: 1, cluster }));
    expect(seedFrom(memories, { members: [], formers: [], leftAtMs: 0 })?.identity.hasEnvelopes).toBe(true);
  });

  test("reseeding takes a bucket's latest role between sites", async () => {
    const view = await fixture.cluster();
    const memories = fixture.nodes.map(({ id, storeId }) => {
      const site = id === 2 ? { role: "demoted", turn: 2 } : { role: "source", turn: 1 };
      const cluster = { ...view, buckets: view.buckets.map((bucket) => ({ ...bucket, site })) };
      return { node: id, storeId, incarnation: 1, cluster };
    });
    const seed = seedFrom(memories, { members: [], formers: [], leftAtMs: 0 });
    expect(seed?.buckets[0].site.role).toBe("demoted");
  });

  test("without reseeding, the DataNodes are refused as belonging to another cluster", async () => {
    fixture.replaceDisk();
    await fixture.restart();
    await expect(fixture.node(1).reconnect()).rejects.toMatchObject({ code: "permission_denied" });
  });

  test("without reseeding, the status explains how to recover the cluster", async () => {
    const { clusterId } = await fixture.cluster();
    fixture.replaceDisk();
    await fixture.restart();
    expect(await fixture.condition()).toBe("the cluster is still forming: 0 of 4 DataNodes have joined");
    for (const number of [1, 2])
      await fixture
        .node(number)
        .reconnect()
        .catch(() => undefined);
    expect(await fixture.condition()).toBe(
      `the cluster is still forming: 0 of 4 DataNodes have joined; 2 other DataNodes belong to cluster ${clusterId}; if this should ` +
        "be their SuperNode and has lost its store, start it with an empty --data-dir and --reseed-from " +
        addresses([1, 2]).join(","),
    );
  });

  test("after reseeding, former nodes stay retired and moves in progress are completed", async () => {
    await fixture.startNodes(1);
    await fixture.node(4).kill();
    await fixture.clock.advance(3000);
    await fixture.apply({ 4: "lost" });
    await fixture.clock.advance(15_000);
    expect((await fixture.cluster()).formerNodes).toEqual([4]);
    fixture.node(5).takesOver = false;
    await fixture.apply({ 1: "draining" }).catch(() => undefined);
    await fixture.startNodes(1);
    await fixture.apply();
    await fixture.clock.advance(2000);
    for (const id of [1, 2, 3, 5, 6]) fixture.node(id).takesOver = true;
    fixture.replaceDisk();
    await fixture.restart({ reseedFrom: addresses([1, 2, 3, 5, 6]) });
    await fixture.reconnect([1, 2, 3, 5, 6]);
    await fixture.clock.advance(10_000);
    const { layout, formerNodes } = await fixture.cluster();
    expect(formerNodes).toEqual([4]);
    expect(layout?.partitions.every(({ joining }) => joining.length === 0)).toBe(true);
    const { LAYOUT_CHANGE_STATE_DONE: state } = LayoutChangeState;
    expect(await fixture.changes()).toMatchObject([{ state, reason: expect.stringContaining("rebuilt") }]);
  });
});

describe("an old copy of the SuperNode's store", () => {
  test("refuses DataNodes that know of a bucket missing from the copy, and says how to recover", async () => {
    const backup = fixture.backUp();
    await fixture.createBucket("later");
    await fixture.clock.advance(600);
    fixture.replaceDisk(backup);
    await fixture.restart();
    await expect(fixture.node(1).join()).rejects.toMatchObject({
      code: "unavailable",
      message: expect.stringContaining("supernode reseed"),
    });
    await fixture.restart({ reseedFrom: addresses() });
    expect((await fixture.cluster()).buckets.map(({ name }) => name)).toEqual(["files", "later", "more"]);
    await fixture.reconnect();
  });

  test("stays out of date through restarts, and refuses changes, until it is rebuilt", async () => {
    const backup = fixture.backUp();
    await fixture.createBucket("later");
    await fixture.clock.advance(600);
    fixture.replaceDisk(backup);
    for (let start = 0; start < 4; start += 1) {
      await fixture.restart();
      await expect(fixture.node(1).join()).rejects.toMatchObject({ code: "unavailable" });
    }
    await expect(fixture.node(2).join({ revision: 0 })).rejects.toMatchObject({ code: "unavailable" });
    await expect(fixture.createBucket("refused")).rejects.toMatchObject({ code: "precondition_failed" });
    expect(await fixture.condition()).toContain("supernode reseed");
    // The client then revokes the key at the DataNodes.
    const revocation = fixture.channel.unary(AccessServiceService.revokeAccessKey, { name: "ci", revokedAtMs: 0 }, {});
    await expect(revocation).rejects.toMatchObject({ code: "unavailable" });
    // DataNodes also get views by watching, and install any with a higher revision.
    expect((await fixture.cluster()).revision).toBeLessThan(fixture.node(1).cluster?.revision ?? 0);
    await fixture.restart({ reseedFrom: addresses() });
    expect((await fixture.cluster()).buckets.map(({ name }) => name)).toEqual(["files", "later", "more"]);
    await fixture.reconnect();
  });

  test("is rebuilt if it lacks a layout, even after its starts have raised its count of changes", async () => {
    await fixture.startNodes(1);
    const backup = fixture.backUp();
    await fixture.apply();
    await fixture.clock.advance(600);
    const { revision, layout } = await fixture.cluster();
    fixture.replaceDisk(backup);
    do await fixture.restart();
    while ((await fixture.cluster()).revision <= revision);
    await expect(fixture.node(1).join()).rejects.toMatchObject({ code: "unavailable" });
    await expect(fixture.createBucket("refused")).rejects.toMatchObject({ code: "precondition_failed" });
    await fixture.restart({ reseedFrom: addresses([1, 2, 3, 4, 5]) });
    expect((await fixture.cluster()).layout?.number).toBeGreaterThan(layout?.number ?? Infinity);
    expect(await fixture.shares()).toMatch(/ 5:[1-9]/);
  });

  test("is kept, and works again, if the DataNodes that a reseed asks know nothing newer", async () => {
    await expect(fixture.node(4).join({ revision: 2 ** 34 })).rejects.toMatchObject({ code: "unavailable" });
    await expect(fixture.createBucket("refused")).rejects.toMatchObject({ code: "precondition_failed" });
    await fixture.restart({ reseedFrom: addresses() });
    await fixture.reconnect();
    await fixture.createBucket("next");
    expect((await fixture.cluster()).buckets.map(({ name }) => name)).toEqual(["files", "more", "next"]);
  });

  test("is not assumed because of a stranger, a node of another cluster, or a lost node", async () => {
    await fixture.node(4).kill();
    await fixture.clock.advance(3000);
    await fixture.apply({ 4: "lost" });
    const revision = 2 ** 40;
    await expect(fixture.node(1).join({ revision, storeId: new Uint8Array(16) })).rejects.toThrow("out of date");
    await expect(fixture.node(1).join({ revision, clusterId: "other" })).rejects.toThrow("belongs to cluster");
    await expect(fixture.node(4).join({ revision })).rejects.toThrow("out of date");
    await expect(fixture.createBucket("next")).resolves.toMatchObject({ name: "next" });
  });

  test("still refuses the certificate of a node that was lost after the copy was made, under 0.2.0", async () => {
    const cluster = await fixture.cluster();
    const identity = ControlStore.identityOn(fixture.disk);
    const members = identity ? ControlStore.peek(fixture.disk, identity).read().members : [];
    const later = {
      ...cluster,
      revision: 2 ** 40,
      nodes: cluster.nodes.slice(0, 3),
      formerNodes: [4],
      tombstones: undefined,
    };
    const seed = seedFrom(
      fixture.nodes
        .slice(0, 3)
        .map(({ id, address, storeId }) => ({ address, node: id, storeId, incarnation: 1, cluster: later })),
      {
        identity,
        members: members.map((member) => ({ ...member, certificateId: `n${member.id}` })),
        formers: [],
        leftAtMs: 0,
      },
    );
    expect(seed?.formers).toMatchObject([{ id: 4, lostCertificateId: "n4" }]);
  });

  test("records its unfinished layout change as stopped when it is rebuilt", async () => {
    await fixture.startNodes(1);
    for (const node of fixture.nodes) node.takesOver = false;
    await fixture.apply();
    await fixture.clock.advance(600);
    const backup = fixture.backUp();
    await fixture.createBucket("later");
    await fixture.clock.advance(600);
    fixture.replaceDisk(backup);
    await fixture.restart({ reseedFrom: addresses([1, 2, 3, 4, 5]) });
    for (const node of fixture.nodes) node.takesOver = true;
    await fixture.reconnect();
    await fixture.clock.advance(5000);
    expect(await fixture.changes()).toMatchObject([
      { state: LayoutChangeState.LAYOUT_CHANGE_STATE_DONE, reason: expect.stringContaining("rebuilt") },
      { state: LayoutChangeState.LAYOUT_CHANGE_STATE_STOPPED },
    ]);
  });

  test("is left unchanged by reseeding if it is still up to date", async () => {
    const { layout } = await fixture.cluster();
    await fixture.restart({ reseedFrom: addresses() });
    expect((await fixture.cluster()).layout).toEqual(layout);
    await fixture.reconnect();
  });
});

describe("reseeding is refused", () => {
  beforeEach(async () => {
    fixture.replaceDisk();
    await fixture.stop();
  });

  afterEach(() => fixture.restart({ reseedFrom: [] }));

  test("if a DataNode does not answer, which the error names", async () => {
    const address = fixture.node(2).address;
    await fixture.node(2).kill();
    await expect(fixture.restart({ reseedFrom: [...addresses([1, 3]), address] })).rejects.toMatchObject({
      code: "unavailable",
      message: expect.stringContaining(`the DataNode at ${address} cannot be asked what it knows`),
    });
  });

  test("if no majority of a partition's nodes was asked; the error names the others", async () => {
    await expect(fixture.restart({ reseedFrom: addresses([1]) })).rejects.toMatchObject({
      code: "precondition_failed",
      message: expect.stringContaining(`node 2 at ${fixture.node(2).address}`),
    });
  });

  test("if two buckets have one id, since one would show the files of the other", async () => {
    const { cluster } = fixture.node(4);
    const buckets = cluster.buckets.map((bucket) => (bucket.name === "more" ? { ...bucket, createdAtMs: 1 } : bucket));
    fixture.node(4).cluster = { ...cluster, buckets };
    await expect(fixture.restart({ reseedFrom: addresses() })).rejects.toThrow(
      "DataNodes 4 has the id of another bucket",
    );
  });

  test("if the DataNodes belong to two clusters", async () => {
    fixture.node(3).clusterId = "other";
    fixture.node(3).cluster = { ...(fixture.node(3).cluster ?? (await fixture.cluster())), clusterId: "other" };
    await expect(fixture.restart({ reseedFrom: addresses() })).rejects.toMatchObject({
      code: "precondition_failed",
      message: expect.stringContaining("name DataNodes of one cluster"),
    });
  });
});
