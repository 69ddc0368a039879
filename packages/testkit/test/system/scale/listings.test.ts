import { describe, expect, jest, test } from "@jest/globals";
import { commonPrefixOf } from "@quorumfs/core";
import { ClusterView } from "@quorumfs/datanode";
import type { RangeReadRequest } from "@quorumfs/proto";
import { isSoak } from "@quorumfs/test-support/suite";
import { GeneratedBucket, type GeneratedState } from "../../../src/scale/generated-bucket.js";
import { listingCosts } from "../../../src/scale/listing-costs.js";
import { Prng } from "../../../src/simulation/prng.js";
import { SimulatedCluster } from "../../../src/system/cluster/simulated-cluster.js";
import { World } from "../../../src/system/world/world.js";

type File = readonly [string, GeneratedState];

const checkedCosts = listingCosts.filter(
  ({ name, goal }) => goal !== undefined && (isSoak || !name.includes("over 50,000")),
);
const threeNodes = [1, 1, 1];
const run = (prefix: string, count: number, state: GeneratedState) =>
  Array.from({ length: count }, (_, index): File => [prefix + String(index).padStart(6, "0"), state]);

describe("the cost of a listing", () => {
  test.each(checkedCosts)("$name: at most $goal", async ({ goal, measure }) => {
    expect(await measure()).toBeLessThanOrEqual(goal ?? 0);
  });

  test("the voters of older versions are worked out once, and not kept anew for each listing", async () => {
    const bucket = new GeneratedBucket({ weights: threeNodes, files: run("f", 1, "marked") });
    await bucket.list({ pageSize: 10, versions: true });
    using placementOf = jest.spyOn(ClusterView.prototype, "placementOf");
    await bucket.list({ pageSize: 10, versions: true });
    expect(placementOf.mock.calls.length).toBeLessThan(10);
  });

  test.each([
    ["tombstones", "deleted", {}],
    ["delete markers, with a delimiter", "marked", { delimiter: "/" }],
    ["purged keys, listing versions", "purged", { versions: true }],
  ] as const)("a small page takes at most 50 rounds over 10,000 %s", async (_what, state, options) => {
    const files: File[] = [["a", "live"], ...run("photos/", 10_000, state), ["z", "live"]];
    const bucket = new GeneratedBucket({ weights: threeNodes, files });
    const { paths, rounds, reads } = await bucket.list({ ...options, pageSize: 2, count: 2 });
    expect({ paths, reads }).toEqual({ paths: ["a", "z"], reads: 0 });
    expect(rounds).toBeLessThanOrEqual(50);
  });

  test("a page takes one round on nodes of very different sizes", async () => {
    const weights = Array.from({ length: 24 }, (_, index) => (index < 4 ? 10 : 1));
    const bucket = new GeneratedBucket({ weights, files: run("", 5000, "live") });
    const { rounds, rows } = await bucket.list({ pageSize: 1000, count: 5000 });
    expect(rounds).toBe(5);
    expect(rows).toBeLessThan(5 * 4500);
  });

  test("a page of folders takes one round in a small cluster", async () => {
    const files = run("", 200, "live").flatMap(([folder]) => run(`${folder}/`, 10, "live"));
    const bucket = new GeneratedBucket({ weights: [1, 1, 1, 1, 1, 1], files });
    expect(await bucket.list({ pageSize: 150, count: 1, delimiter: "/" })).toMatchObject({ rounds: 1 });
  });

  test("a full page does not read through the deleted files that follow it", async () => {
    const bucket = new GeneratedBucket({ weights: threeNodes, files: [["a", "live"], ...run("b", 5000, "deleted")] });
    expect((await bucket.list({ pageSize: 1, count: 1 })).rows).toBeLessThan(1000);
  });

  test("a page ends short instead of reading any number of deleted files", async () => {
    const bucket = new GeneratedBucket({ weights: threeNodes, files: [...run("a", 65_000, "deleted"), ["b", "live"]] });
    expect(await bucket.list({ pageSize: 1000 })).toMatchObject({ paths: ["b"], pages: 2 });
  });

  test("a replica that missed the deletes in a folder does not cause a round for each", async () => {
    const bucket = new GeneratedBucket({ weights: threeNodes, files: [...run("a/", 3000, "missed"), ["b", "live"]] });
    const { paths, rounds } = await bucket.list({ pageSize: 1, delimiter: "/" });
    expect(paths).toEqual(["b"]);
    expect(rounds).toBeLessThan(25);
  });

  test("undecided files beyond the end of a page are not read", async () => {
    const files = [...run("a", 700, "deleted"), ...run("b", 2, "live"), ...run("c", 2000, "missed")];
    const bucket = new GeneratedBucket({ weights: threeNodes, files });
    expect(await bucket.list({ pageSize: 1, count: 1 })).toMatchObject({ paths: ["b000000"], reads: 0 });
  });

  test("a page ends short if its undecided files cannot be read in time", async () => {
    const files = run("", 4000, "missed").map(([path, state], index): File => [
      path,
      index % 500 === 0 ? "live" : state,
    ]);
    const { paths, pages } = await new GeneratedBucket({ weights: threeNodes, files }).list({
      pageSize: 5000,
      timeoutMs: 40,
    });
    expect(paths).toEqual(files.filter(([, state]) => state === "live").map(([path]) => path));
    expect(pages).toBeGreaterThan(1);
  });

  test("a listing of versions reads only the entries of the files on its page", async () => {
    const files = [...run("a", 10, "live"), ...run("b", 5000, "purged")];
    const bucket = new GeneratedBucket({ weights: threeNodes, files });
    expect((await bucket.list({ pageSize: 2, count: 1, versions: true })).rows).toBeLessThan(20);
  });

  test("a listing of versions reads one delete marker of a folder from each node", async () => {
    const files = run("", 10, "live").flatMap(([folder]) => run(`${folder}/`, 100, "marked"));
    const bucket = new GeneratedBucket({ weights: threeNodes, files });
    expect(await bucket.list({ pageSize: 20, delimiter: "/", versions: true })).toMatchObject({ rounds: 1, rows: 20 });
  });
});

describe("a listing of a generated bucket", () => {
  const itemsOf = (state: GeneratedState, versions: boolean) =>
    state === "live" ? 1 : state === "marked" && versions ? 2 : 0;

  test.each(isSoak ? [1, 2, 3, 4, 5, 6, 7, 8] : [1, 2])(
    "returns every file once, whatever the sizes of the ranges (seed %i)",
    async (seed) => {
      const random = new Prng(seed);
      const states: readonly GeneratedState[] = ["live", "deleted", "missed", "marked", "purged"];
      const files = run("", 30, "live").flatMap(([name]) => {
        const usual = random.pick(states);
        const paths = run(name + random.pick(["/", "-"]), random.pick([1, 5, 150]), usual);
        return paths.map(([path]): File => [path, random.chance(0.03) ? random.pick(states) : usual]);
      });
      const weights = Array.from({ length: random.pick([3, 5, 20, 60]) }, () => random.pick([1, 4]));
      const bucket = new GeneratedBucket({ weights, files });
      if (seed % 2 === 0) bucket.down.add(2);
      for (const delimiter of ["", "/"]) {
        for (const versions of [false, true]) {
          const items = files.flatMap(([path, state]) => new Array<string>(itemsOf(state, versions)).fill(path));
          const rolledUp = items.map((path) => commonPrefixOf(path, { prefix: "", delimiter }) ?? path);
          const expected = rolledUp.filter((path, index) => !path.endsWith("/") || path !== rolledUp[index - 1]);
          const limits = { pageSize: random.pick([7, 100, 1000]), timeoutMs: random.pick([20, 10_000]) };
          const { paths } = await bucket.list({ ...limits, delimiter, versions });
          expect(paths).toEqual(expected);
        }
      }
    },
  );
});

test("six DataNodes that are each asked for part of a page list every file", async () => {
  const world = new World({ seed: 1 });
  const cluster = new SimulatedCluster({ world, nodes: 6, superNode: { replicas: 3, initialNodes: 6 }, dataNode: {} });
  const names = run("box/", 400, "live").map(([name]) => name);
  const limits: number[] = [];
  cluster.network.observe = (path, message) => {
    const { limit } = message as Partial<RangeReadRequest>;
    if (path.endsWith("/RangeRead") && limit !== undefined) limits.push(limit);
  };
  const scenario = async () => {
    await cluster.start();
    const { client } = await cluster.connect();
    await client.buckets.create("box");
    await Promise.all(names.map((name) => client.put(name, "")));
    await Promise.all(names.slice(20, 220).map((name) => client.delete(name)));
    const listed: string[] = [];
    for await (const { name } of client.list("box", { pageSize: 100 })) listed.push(name);
    await client.close();
    return listed;
  };
  expect(await world.run(scenario())).toEqual([...names.slice(0, 20), ...names.slice(220)]);
  expect(limits[0]).toBeLessThan(100);
});
