import { afterEach, describe, expect, it } from "@jest/globals";
import { parseScheme, QuorumError, widthOf } from "@quorumfs/core";
import { NodeState } from "@quorumfs/proto";
import { type Bench, openBench } from "../fakes/open-client.js";
import { pattern } from "../fakes/pattern.js";

const kibibyte = 1024;
const nodes = [1, 2, 3, 4, 5, 6, 7];

let bench: Bench;
let content: Uint8Array;

afterEach(() => bench.fs.close());

/** Stores a file of one chunk, whose shard number s is on node s + 1. Every node can serve it. */
async function storeCoded(name: string, { size = 4096 * kibibyte, afterMs = 0 } = {}): Promise<void> {
  bench = await openBench({ nodes: nodes.length });
  content = pattern(size);
  await bench.settle(bench.fs.put("files/x", content));
  const stored = nodes.flatMap((id) => [...bench.chunks(id).stored]);
  for (const id of nodes) for (const [key, bytes] of stored) bench.chunks(id).stored.set(key, bytes);

  const { cluster } = bench;
  const scheme = parseScheme(name);
  cluster.cluster = {
    ...cluster.cluster,
    revision: 2,
    buckets: cluster.cluster.buckets.map((bucket) => ({ ...bucket, store: { scheme, afterMs, classes: [] } })),
    shardTables: { tables: [{ scheme, nodes: nodes.slice(0, widthOf(scheme)), crowded: false }] },
  };
  cluster.publish({ $case: "cluster", value: cluster.cluster });
  await cluster.clock.quiet();
}

/** Reads and checks a range. Returns the requests that this took, in KiB. */
async function requestsFor({ offset = 0, length = content.length - offset } = {}): Promise<string[]> {
  // Let the SuperNode's update reach the client.
  await bench.cluster.clock.quiet();
  for (const id of nodes) bench.chunks(id).reads.length = 0;
  const got = await bench.settle(bench.fs.get("files/x", { offset, length }));
  expect(Buffer.compare(got.content, content.subarray(offset, offset + length))).toBe(0);
  const describeRead = ({ shard, offset, length }) =>
    shard ? `shard ${shard.number}` : `${offset / kibibyte}-${(offset + length) / kibibyte}`;
  return nodes.flatMap((id) => bench.chunks(id).reads.map((read) => `${id}: ${describeRead(read)}`));
}

/** Takes nodes down. The reads in between show the client that all other holders are fast. */
async function takeDown(down: number[]): Promise<void> {
  await requestsFor();
  for (const id of down) {
    bench.cluster.setState(id, NodeState.NODE_STATE_DOWN);
    for (let round = 0; round < 8; round += 1) await requestsFor({ offset: 1 });
  }
}

describe("a read of a coded chunk", () => {
  it("asks the holder of each data shard for its part", async () => {
    await storeCoded("4+2");
    expect(await requestsFor()).toEqual(["1: 0-1024", "2: 1024-2048", "3: 2048-3072", "4: 3072-4096"]);
    expect(await requestsFor({ offset: 2047 * kibibyte, length: 2 * kibibyte })).toEqual([
      "2: 2047-2048",
      "3: 2048-2049",
    ]);
  });

  it("does not split a block that spans two shards", async () => {
    await storeCoded("2+1", { size: 1100 * kibibyte });
    expect(await requestsFor()).toEqual(["1: 0-576", "2: 576-1100"]);
    expect(await requestsFor({ offset: 560 * kibibyte })).toEqual(["1: 560-576", "2: 576-1100"]);
  });

  it("asks one holder for small shards that are not whole blocks", async () => {
    await storeCoded("4+2", { size: 300 * kibibyte });
    expect(await requestsFor()).toEqual(["1: 0-300"]);
  });

  it("asks one holder for the whole chunk if the shards are plain copies", async () => {
    await storeCoded("2x");
    bench.cluster.setState(1, NodeState.NODE_STATE_DOWN);
    expect(await requestsFor()).toEqual(["2: 0-4096"]);
  });

  it("asks a replica while the file is too new to be coded", async () => {
    await storeCoded("4+2", { afterMs: 3_600_000 });
    expect(await requestsFor()).toEqual([expect.stringContaining(": 0-4096")]);
  });

  it("asks a parity holder instead of a holder that is down, and then another holder", async () => {
    await storeCoded("2+1");
    bench.cluster.setState(1, NodeState.NODE_STATE_DOWN);
    expect(await requestsFor()).toEqual(["2: 2048-4096", "3: 0-2048"]);
    bench.cluster.setState(3, NodeState.NODE_STATE_DOWN);
    expect(await requestsFor()).toEqual(["2: 0-2048", "2: 2048-4096"]);
  });

  it.each(["mute", "damage", "lie"] as const)(
    "falls back to a parity holder if the data shard's holder fails (%s)",
    async (kind) => {
      await storeCoded("2+1");
      bench.chunks(1).onRead = () => kind;
      expect(await requestsFor()).toEqual(["1: 0-2048", "2: 2048-4096", "3: 0-2048"]);
    },
  );

  it("succeeds if only one node can assemble the chunk", async () => {
    await storeCoded("4+2");
    const error = new QuorumError({ code: "not_found", message: "no such chunk" });
    for (const id of nodes.slice(0, -1)) bench.chunks(id).onRead = () => error;
    expect(await requestsFor({ length: kibibyte })).toContain("7: 0-1");
  });

  it("does not report damage while a node has yet to answer", async () => {
    await storeCoded("2+1");
    bench.chunks(1).onRead = () => new QuorumError({ code: "corrupt", message: "too few intact shards" });
    for (const id of nodes.slice(1)) bench.chunks(id).onRead = () => "mute";
    const reading = bench.settle(bench.fs.get("files/x", { timeoutMs: 1000 }));
    await expect(reading).rejects.toMatchObject({ code: "unavailable" });
  });
});

describe("a read of a whole chunk while the holder of a data shard is down", () => {
  it.each([
    ["2+1", 4096 * kibibyte, [1], ["2: shard 1", "3: shard 2"]],
    ["2+1", 1100 * kibibyte + 1, [2], ["1: shard 0", "3: shard 2"]],
    ["2+1", 1100 * kibibyte + 1, [1], ["2: shard 1", "3: shard 2"]],
    ["4+2", 4095 * kibibyte, [2, 4], ["1: shard 0", "3: shard 2", "5: shard 4", "6: shard 5"]],
  ])("the client decodes a %s chunk of %i bytes with nodes %j down", async (scheme, size, down, requests) => {
    await storeCoded(scheme, { size });
    await takeDown(down);
    expect(await requestsFor()).toEqual(requests);
  });

  it.each(["mute", "stall", "die", "lie"] as const)(
    "lets a node assemble the chunk if reading a shard fails (%s)",
    async (kind) => {
      await storeCoded("2+1");
      await takeDown([1]);
      bench.chunks(2).onRead = ({ shard }) => (shard ? kind : "serve");
      expect(await requestsFor()).toEqual(["2: shard 1", "3: shard 2", "3: 0-4096"]);
      expect(nodes.filter((id) => bench.chunks(id).open > 0)).toEqual([]);
    },
  );
});
