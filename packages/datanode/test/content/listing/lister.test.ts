import { afterEach, describe, expect, it } from "@jest/globals";
import { settle } from "@quorumfs/test-support/fakes";
import { SmallCluster } from "../../support/small-cluster.js";

let cluster: SmallCluster;
afterEach(() => cluster.close());

const fill = async (paths: readonly string[]) => {
  for (const [index, path] of paths.entries()) await cluster.files(index % 3).put(path, path);
  await settle();
};
/** Publishes the next layout, which moves nothing, and lets all nodes follow it. */
const publishLayout = async () => {
  const { layout } = cluster.superNode.cluster;
  if (!layout) throw new Error("the cluster has no layout yet");
  const number = layout.number + 1;
  const partitions = layout.partitions.map((partition) => ({ ...partition, layout: number }));
  cluster.superNode.publish({ layout: { ...layout, number, partitions } });
  await settle();
};

/** Holds back range requests until the test releases them. */
const holdRanges = () => {
  cluster.network.gate = ({ path }) => !path.endsWith("/RangeRead");
};

/** Counts the range requests between nodes from now on. */
const countRanges = () => {
  let count = 0;
  cluster.network.gate = ({ path }) => {
    if (path.endsWith("/RangeRead")) count += 1;
    return true;
  };
  return () => count;
};

const names = (page: { files: { path: string }[] }) => page.files.map(({ path }) => path);

describe("listing (N=3 R=2 W=2)", () => {
  const paths = ["a", "b/1", "b/2", "c", "é", "\u{ffee}", "\u{1f600}"];

  it("lists in byte order, without deleted files", async () => {
    cluster = await SmallCluster.start();
    await fill(paths);
    await cluster.files(0).delete("c");
    const page = await cluster.files(1).list();
    expect(names(page)).toEqual(["a", "b/1", "b/2", "é", "\u{ffee}", "\u{1f600}"]);
    expect(page.nextAfter).toBe("");
    expect(page.files[0]).toMatchObject({ size: 1, version: 1 });
  });

  it("returns a long listing in pages", async () => {
    cluster = await SmallCluster.start();
    await fill(paths);
    const first = await cluster.files(0).list({ limit: 4 });
    const second = await cluster.files(1).list({ limit: 4, after: first.nextAfter });
    expect([...names(first), ...names(second)]).toEqual(paths);
    expect(second.nextAfter).toBe("");
  });

  it("applies the prefix and the delimiter", async () => {
    cluster = await SmallCluster.start();
    await fill(paths);
    expect(names(await cluster.files(0).list({ prefix: "b/" }))).toEqual(["b/1", "b/2"]);
    const rolledUp = await cluster.files(0).list({ delimiter: "/", limit: 3 });
    expect(rolledUp).toMatchObject({ commonPrefixes: ["b/"], nextAfter: "c" });
    expect(names(rolledUp)).toEqual(["a", "c"]);
  });

  it("lists directories of many files with a single range request", async () => {
    cluster = await SmallCluster.start();
    const directories = ["a/", "b/", "c/"];
    await fill(directories.flatMap((directory) => Array.from({ length: 20 }, (_, index) => `${directory}${index}`)));
    const asked = countRanges();
    const page = await cluster.files(0).list({ delimiter: "/", limit: 10 });
    expect(page).toMatchObject({ files: [], commonPrefixes: directories, nextAfter: "" });
    expect(asked()).toBe(1);
  });

  it("lists a directory only if it has a live file, even if one node missed the deletes", async () => {
    cluster = await SmallCluster.start();
    await fill(["a/1", "a/2", "a/3", "b/1", "b/2", "c"]);
    const [disk] = cluster.disks;
    await cluster.nodes[0]?.close();
    await settle();
    for (const path of ["a/1", "a/2", "b/1", "b/2"]) await cluster.files(1).delete(path);
    if (disk) await cluster.startNode(0, disk);
    for (const index of [0, 1, 2]) {
      const page = await cluster.files(index).list({ delimiter: "/" });
      expect([page.commonPrefixes, names(page)]).toEqual([["a/"], ["c"]]);
    }
  });

  it("returns the same list with one node down", async () => {
    cluster = await SmallCluster.start();
    await fill(paths);
    await cluster.nodes[2]?.close();
    await settle();
    expect(names(await cluster.files(0).list())).toEqual(paths);
  });

  it("fails with two nodes down", async () => {
    cluster = await SmallCluster.start();
    await fill(paths);
    for (const index of [1, 2]) await cluster.nodes[index]?.close();
    await settle();
    await expect(cluster.files(0).list()).rejects.toMatchObject({ code: "quorum_unavailable", details: { needed: 2 } });
  });

  it("reads a short page over the vote lane", async () => {
    cluster = await SmallCluster.start();
    await fill(paths);
    const ranges = countRanges();
    expect(names(await cluster.files(0).list({ limit: 2 }))).toEqual(["a", "b/1"]);
    expect(ranges()).toBe(0);
  });

  it("continues without a node that does not answer promptly", async () => {
    cluster = await SmallCluster.start();
    await fill(paths);
    let silent: string | undefined;
    cluster.network.gate = ({ to, path }) => {
      if (!path.endsWith("/RangeRead")) return true;
      silent ??= to;
      return to !== silent;
    };
    const listing = cluster.files(0).list();
    await cluster.clock.advance(500);
    expect(names(await listing)).toEqual(paths);
  });

  it("takes the values from the other nodes if the coordinator's disk hangs", async () => {
    cluster = await SmallCluster.start();
    await fill(paths);
    cluster.disks[0]?.hold();
    await cluster.files(1).put("b/1", "longer");
    const listing = cluster.files(0).list();
    await cluster.clock.advance(500);
    const page = await listing;
    cluster.disks[0]?.release();
    expect(names(page)).toEqual(paths);
    expect(page.files[1]).toMatchObject({ size: 6 });
  });

  it("stops hedging with a third node after a few pages if all peers are slow", async () => {
    cluster = await SmallCluster.start();
    await fill(paths);
    const askedByPage: number[] = [];
    for (let page = 0; page < 3; page += 1) {
      const asked: string[] = [];
      cluster.network.gate = ({ to, path }) => !path.endsWith("/RangeRead") || asked.push(to) === 0;
      const listing = cluster.files(0).list();
      await cluster.clock.advance(300);
      cluster.network.release();
      await listing;
      askedByPage.push(asked.length);
    }
    expect(askedByPage).toEqual([2, 1, 1]);
  });

  it("asks again under the new layout if it changes during a request", async () => {
    cluster = await SmallCluster.start();
    await fill(paths);
    holdRanges();
    const listing = cluster.files(0).list();
    await settle();
    await publishLayout();
    cluster.network.release();
    await cluster.clock.advance(10);
    expect(names(await listing)).toEqual(paths);
  });

  it("fails with a retryable error at the deadline if the layout keeps changing", async () => {
    cluster = await SmallCluster.start();
    await fill(paths);
    let outcome: unknown;
    holdRanges();
    cluster
      .files(0)
      .list()
      .then(
        (page) => (outcome = page),
        (error: unknown) => (outcome = error),
      );
    const stepMs = 500;
    for (let leftMs = 12_000; outcome === undefined && leftMs > 0; leftMs -= stepMs) {
      await settle();
      await publishLayout();
      cluster.network.release();
      holdRanges();
      await cluster.clock.advance(stepMs);
    }
    expect(cluster.clock.nowMs()).toBeGreaterThan(9_000);
    expect(outcome).toMatchObject({ code: "unavailable", message: expect.stringContaining("kept moving") });
    cluster.network.release();
    expect(names(await cluster.files(0).list())).toEqual(paths);
  });

  it("reads a file before listing it if one node missed its write", async () => {
    cluster = await SmallCluster.start();
    await fill(["a"]);
    const [, , disk] = cluster.disks;
    await cluster.nodes[2]?.close();
    await settle();
    await cluster.files(0).put("b", "1");
    await cluster.files(0).put("a", "22");
    if (disk) await cluster.startNode(2, disk);
    await settle();
    for (const index of [0, 1, 2]) {
      const page = await cluster.files(index).list();
      expect(page.files.map(({ path, size }) => [path, size])).toEqual([
        ["a", 2],
        ["b", 1],
      ]);
    }
  });
});
