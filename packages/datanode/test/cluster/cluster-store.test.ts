import { describe, expect, it } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { MemoryDisk, settle } from "@quorumfs/test-support/fakes";
import { ClusterStore } from "../../src/cluster/cluster-store.js";
import { FakeSuperNode } from "../support/fake-super-node.js";

const cluster = (revision: number) => ({ ...new FakeSuperNode({ replicas: 3 }).cluster, revision });
const layout = (number: number) => ({
  number,
  replicas: 3,
  partitions: [{ nodes: [1, 2, 3], joining: [], layout: number }],
});
const open = (disk: MemoryDisk) => new ClusterStore({ disk, log: silentLog });

describe("cluster store", () => {
  it("passes its view on only to a server whose view it descends from", async () => {
    const store = open(new MemoryDisk());
    const lineage = { epoch: 7, ended: [], baseRevision: 0 };
    await store.install({ ...cluster(4), lineage });
    const after = (theirs) => store.clusterAfter({ ...store.view.position, revision: 3, ...theirs })?.revision;
    expect(after({})).toBe(4);
    for (const theirs of [{ revision: 4 }, { epoch: 8 }, { clusterId: "other" }]) expect(after(theirs)).toBeUndefined();
    await store.install({ ...cluster(5), lineage, overruled: true });
    expect(after({})).toBeUndefined();
  });

  it("restores the last revision after a restart", async () => {
    const disk = new MemoryDisk();
    await open(disk).install({ ...cluster(4), layout: layout(2) });
    expect(open(disk.crash()).view).toMatchObject({ revision: 4, layoutNumber: 2 });
  });

  it("ignores an older revision", async () => {
    const store = open(new MemoryDisk());
    await store.install(cluster(4));
    await store.install(cluster(3));
    expect(store.view.revision).toBe(4);
  });

  it("applies a revision only once it is durable; a second install waits for the same commit", async () => {
    const disk = new MemoryDisk();
    const store = open(disk);
    disk.hold();
    const seen: string[] = [];
    void store.install(cluster(4)).then(() => seen.push("first"));
    void store.install(cluster(4)).then(() => seen.push("again"));
    await settle();
    expect({ revision: store.view.revision, seen }).toEqual({ revision: 0, seen: [] });
    disk.release();
    await settle();
    expect({ revision: store.view.revision, seen }).toEqual({ revision: 4, seen: ["first", "again"] });
  });

  it("refuses the view of another cluster", async () => {
    const store = open(new MemoryDisk());
    await store.install(cluster(4));
    await expect(store.install({ ...cluster(5), clusterId: "other" })).rejects.toMatchObject({
      code: "permission_denied",
    });
  });

  it("refuses a higher revision with a lower layout number, as from a restored SuperNode", async () => {
    const store = open(new MemoryDisk());
    await store.install({ ...cluster(4), layout: layout(7) });
    await expect(store.install({ ...cluster(9), layout: layout(6) })).rejects.toThrow("--reseed-from");
    expect(store.view.layoutNumber).toBe(7);
  });
});
