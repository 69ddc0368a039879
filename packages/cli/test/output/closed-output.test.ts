import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";

let cluster: MemoryCluster;

let bench: CliBench;

beforeEach(() => {
  cluster = new MemoryCluster();
  bench = new CliBench(cluster);
});

afterEach(() => bench.close());

// Enough files that their output overflows the pipe and the printer's buffer.
const count = 120;
const below = (prefix: string) =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`${prefix}/${"long/".repeat(150)}${index}`, "1"]));

describe("when the reader closes standard output (| head -1, | grep -q)", () => {
  it.each([
    ["put -r", (path: string) => ["put", "-r", path, "files/new"]],
    ["sync to a bucket", (path: string) => ["sync", path, "files/new"]],
  ])("%s still uploads all files", async (_, args) => {
    await bench.write(below("many"));
    expect(await bench.run(args(bench.path("many")), { takes: 0 })).toEqual({ code: 0, out: "", err: "" });
    expect(Object.keys(cluster.contents)).toHaveLength(count);
  });

  it.each([
    ["get -r", ["get", "-r", "files/many"]],
    ["sync to a directory", ["sync", "files/many"]],
  ])("%s still downloads all files", async (_, args) => {
    cluster.seed(below("files/many"));
    expect(await bench.run([...args, bench.path("d")], { takes: 0 })).toEqual({ code: 0, out: "", err: "" });
    expect(Object.keys(await bench.read("d"))).toHaveLength(count);
  });

  it("rm -r still deletes all files", async () => {
    cluster.seed(below("files/many"));
    expect(await bench.run(["rm", "-r", "files/many"], { takes: 0 })).toEqual({ code: 0, out: "", err: "" });
    expect(cluster.contents).toEqual({});
  });

  it("ls stops listing", async () => {
    cluster.seed(below("files/many"));
    let listed = 0;
    const list = cluster.list.bind(cluster);
    cluster.list = async function* (...args) {
      for await (const entry of list(...args)) {
        listed += 1;
        yield entry;
      }
    };
    expect(await bench.run(["ls", "-r", "files/many"], { takes: 0 })).toEqual({ code: 0, out: "", err: "" });
    expect(listed).toBeLessThan(count);
  });
});
