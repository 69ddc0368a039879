import { describe, expect, test } from "@jest/globals";
import { nodeId, type PartitionId, silentLog } from "@quorumfs/core";
import { MemoryDisk, settle } from "@quorumfs/test-support/fakes";
import { ClusterStore } from "../../src/cluster/cluster-store.js";
import { LocalPartitions } from "../../src/cluster/local-partitions.js";
import { FakeSuperNode } from "../support/fake-super-node.js";

interface Assigned {
  readonly nodes: readonly number[];
  readonly joining?: readonly number[];
  readonly layout: number;
}

/** Node 4's partition rows and cluster store. Tests pass the assignments of partitions 0, 1, and so on. */
class Subject {
  readonly disk: MemoryDisk;
  readonly localPartitions: LocalPartitions;
  readonly #store: ClusterStore;

  constructor(disk: MemoryDisk) {
    this.disk = disk;
    const self = { member: { clusterId: "test-cluster", nodeId: nodeId(4) } };
    this.localPartitions = new LocalPartitions({ disk, self, log: silentLog });
    this.#store = new ClusterStore({ disk, log: silentLog, companion: this.localPartitions });
  }

  follow(...partitions: readonly Assigned[]): Promise<void> {
    return this.#store.install(clusterOf(this.#store.view.revision + 1, partitions));
  }

  /** The same node, restarted after kill -9. */
  restarted(): Subject {
    return new Subject(this.disk.crash());
  }

  held(count = 1): readonly boolean[] {
    return Array.from({ length: count }, (_, partition) => this.localPartitions.holds(partition));
  }
}

function clusterOf(revision: number, partitions: readonly Assigned[]) {
  const assigned = partitions.map(({ nodes, joining = [], layout }) => ({
    nodes: [...nodes],
    joining: [...joining],
    layout,
  }));
  const number = Math.max(...partitions.map(({ layout }) => layout));
  const layout = { number, replicas: 3, partitions: assigned };
  return { ...new FakeSuperNode({ replicas: 3 }).cluster, revision, layout };
}

const first = 0 as PartitionId;
const others = [1, 2, 3];

describe("local partitions", () => {
  test("a node holds its share of the first layout, even after a restart", async () => {
    const subject = new Subject(new MemoryDisk());
    await subject.follow({ nodes: [1, 2, 4], layout: 1 }, { nodes: others, layout: 1 });
    expect(subject.held(2)).toEqual([true, false]);
    expect(subject.restarted().held(2)).toEqual([true, false]);
  });

  test("a store from before the holdings table existed holds the partitions that its layout assigns to it", async () => {
    const disk = new MemoryDisk();
    await new ClusterStore({ disk, log: silentLog }).install(clusterOf(1, [{ nodes: [1, 2, 4], layout: 1 }]));
    const subject = new Subject(disk.crash());
    expect(subject.held()).toEqual([true]);
    await settle();
    expect(subject.restarted().held()).toEqual([true]);
  });

  test("a node that joins a partition for the first time holds it at once", async () => {
    const subject = new Subject(new MemoryDisk());
    await subject.follow({ nodes: others, layout: 1 });
    await subject.follow({ nodes: others, joining: [1, 2, 4], layout: 2 });
    expect(subject.held()).toEqual([true]);
    expect(subject.localPartitions.dropping).toEqual([]);
  });

  test("a partition's new state takes effect only once the view that causes it is durable", async () => {
    const subject = new Subject(new MemoryDisk());
    await subject.follow({ nodes: [1, 2, 4], layout: 1 });
    subject.disk.hold();
    const following = subject.follow({ nodes: others, layout: 2 });
    await settle();
    expect(subject.held()).toEqual([true]);
    expect(subject.restarted().held()).toEqual([true]);
    subject.disk.release();
    await following;
    expect(subject.held()).toEqual([false]);
    expect(subject.restarted().localPartitions.dropping).toEqual([first]);
  });

  test("a node that rejoins a partition clears its old data first, and then joins under the current layout", async () => {
    const subject = new Subject(new MemoryDisk());
    await subject.follow({ nodes: [1, 2, 4], layout: 1 });
    await subject.follow({ nodes: others, layout: 2 });
    await subject.follow({ nodes: others, joining: [1, 2, 4], layout: 3 });
    expect({ held: subject.held(), dropping: subject.localPartitions.dropping }).toEqual({
      held: [false],
      dropping: [first],
    });
    await subject.localPartitions.begin([{ partition: first, layout: 2 }]);
    expect(subject.held()).toEqual([false]);
    await subject.localPartitions.begin([{ partition: first, layout: 3 }]);
    expect(subject.held()).toEqual([true]);
    expect(subject.restarted().held()).toEqual([true]);
  });

  test("joining a partition starts over if a new move supersedes the layout, but not if the move completes", async () => {
    const subject = new Subject(new MemoryDisk());
    await subject.follow({ nodes: others, layout: 1 });
    await subject.follow({ nodes: others, joining: [1, 2, 4], layout: 2 });
    await subject.follow({ nodes: others, joining: [1, 4, 5], layout: 3 });
    expect(subject.localPartitions.dropping).toEqual([first]);
    await subject.localPartitions.begin([{ partition: first, layout: 3 }]);
    await subject.follow({ nodes: [1, 4, 5], layout: 4 });
    expect(subject.held()).toEqual([true]);
    expect(subject.localPartitions.dropping).toEqual([]);
  });

  test("a node does not start joining a partition under a superseded layout", async () => {
    const subject = new Subject(new MemoryDisk());
    await subject.follow({ nodes: [1, 2, 4], layout: 1 });
    await subject.follow({ nodes: others, layout: 2 });
    await subject.follow({ nodes: others, joining: [1, 2, 4], layout: 3 });
    subject.disk.hold();
    const following = subject.follow({ nodes: others, joining: [1, 4, 5], layout: 4 });
    await settle();
    const beginning = subject.localPartitions.begin([{ partition: first, layout: 3 }]);
    subject.disk.release();
    await Promise.all([following, beginning]);
    expect(subject.held()).toEqual([false]);
  });

  test("a cleared partition's row is deleted, unless the node rejoins meanwhile", async () => {
    const subject = new Subject(new MemoryDisk());
    await subject.follow({ nodes: [1, 2, 4], layout: 1 });
    await subject.follow({ nodes: others, layout: 2 });
    await subject.follow({ nodes: others, joining: [1, 2, 4], layout: 3 });
    await subject.localPartitions.forget([first]);
    expect(subject.localPartitions.dropping).toEqual([first]);
    await subject.follow({ nodes: others, layout: 4 });
    await subject.localPartitions.forget([first]);
    expect(subject.localPartitions.dropping).toEqual([]);
    expect(subject.restarted().localPartitions.dropping).toEqual([]);
  });

  test("marking a partition as synced is durable, and applies to one joint layout only", async () => {
    const subject = new Subject(new MemoryDisk());
    await subject.follow({ nodes: others, layout: 1 });
    await subject.follow({ nodes: others, joining: [1, 2, 4], layout: 2 });
    await subject.localPartitions.markSynced([{ partition: first, layout: 2 }]);
    expect(subject.restarted().localPartitions.isSynced({ partition: first, layout: 2 })).toBe(true);
    expect(subject.localPartitions.isSynced({ partition: first, layout: 3 })).toBe(false);
  });

  test("holdsAll is false while a rejoined partition waits to be cleared", async () => {
    const subject = new Subject(new MemoryDisk());
    await subject.follow({ nodes: [1, 2, 4], layout: 1 });
    await subject.follow({ nodes: others, layout: 2 });
    expect(subject.localPartitions.holdsAll).toBe(true);
    await subject.follow({ nodes: others, joining: [1, 2, 4], layout: 3 });
    expect(subject.localPartitions.holdsAll).toBe(false);
    await subject.localPartitions.begin([{ partition: first, layout: 3 }]);
    expect(subject.localPartitions.holdsAll).toBe(true);
  });
});
