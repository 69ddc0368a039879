/**
 * Damages real files, at rest and while the node runs. No reader may see a wrong byte, and a scrub must
 * repair the damage.
 */
import { readFile, truncate } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { DamageInfo, QuorumFs } from "@quorumfs/client";
import { chunksOf, silentLog } from "@quorumfs/core";
import { FileServiceService } from "@quorumfs/proto";
import { decodeManifest, grpcNetwork } from "@quorumfs/rpc";
import { type Cluster, mebibyte, same, sample, startCluster } from "@quorumfs/test-support";
import { ChunkCaller } from "@quorumfs/test-support/chunk-caller";
import { chunkFiles, damageTable, flipByte } from "@quorumfs/test-support/disks";

const victim = 2;

let cluster: Cluster;
let client: QuorumFs;
let bucket: number;

const files = new Map([
  ["files/small", sample(1000, 1)],
  ["files/inline", sample(50_000, 2)],
  ["files/large", sample(200_000, 3)],
  ["files/larger", sample(4 * mebibyte + 300_000, 4)],
]);
/** The larger file has one full chunk and one short chunk. */
const chunkCount = 3;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 }, dataNode: { retireAfterMs: 100 } });
  client = await cluster.client();
  bucket = (await client.buckets.info("files")).id;
  for (const [name, content] of files) {
    // A put needs only two of three nodes, so one that has just started may miss it.
    await cluster.waitUntil(`${name} is on all three nodes`, async () => {
      await client.put(name, content);
      return (await cluster.replicaCount(name)) === 3;
    });
  }
  await cluster.waitUntil("every copy is in place and there are no extra copies", isComplete);
});

afterAll(() => cluster.close());

const directory = (): string => cluster.nodes.find(({ id }) => id === victim)?.dataDir ?? "";

async function isComplete(): Promise<boolean> {
  for (const name of files.keys()) if ((await cluster.replicaCount(name)) < 3) return false;
  return (await client.nodes()).every(({ load }) => load?.chunks === chunkCount);
}

async function readEverything(): Promise<void> {
  for (const [name, content] of files) {
    expect([name, same((await client.get(name)).content, content)]).toEqual([name, "same"]);
    // In the larger file, this range spans both chunks.
    const length = content.length >> 3;
    const offset = content.length - length - 1;
    const range = (await client.get(name, { offset, length })).content;
    expect([name, same(range, content.subarray(offset, offset + length))]).toEqual([name, "same"]);
  }
}

async function damageOf(): Promise<DamageInfo> {
  const [answer] = await client.scrub.status({ nodes: [victim] });
  if (!answer?.scrub) throw answer?.error ?? new Error("no answer");
  return answer.scrub.damage;
}

/** Runs a full scrub of the node and waits for its repairs. */
async function scrub(): Promise<void> {
  const before = (await client.scrub.status({ nodes: [victim] }))[0]?.scrub?.passEndedAt;
  await client.scrub.start({ nodes: [victim], bytesPerSecond: 2 ** 30, restart: true });
  await cluster.waitUntil("the scrub has finished and repaired everything", async () => {
    const [answer] = await client.scrub.status({ nodes: [victim] });
    if (!answer?.scrub) return false;
    const { state, passEndedAt, damage } = answer.scrub;
    const isNew = passEndedAt !== undefined && passEndedAt.getTime() !== before?.getTime();
    const isRepaired =
      damage.chunksDamaged === damage.chunksRepaired && damage.recordsDamaged === damage.recordsRepaired;
    return state === "idle" && isNew && isRepaired;
  });
}

/** Checks that the node holds every chunk intact and finds no more damage. */
async function expectIntact(): Promise<void> {
  await cluster.waitUntil("the node has all its chunks", isComplete);
  const { address } = cluster.nodes.find(({ id }) => id === victim) ?? { address: "" };
  const network = grpcNetwork({ log: silentLog });
  const channel = network.connect({ address, purpose: "bulk", identity: new Map() });
  const fileChannel = network.connect({ address, purpose: "files", identity: new Map() });
  try {
    for (const [name, content] of files) {
      const path = name.slice("files/".length);
      const request = { bucket: "files", path, consistency: 0, acceptManifest: true };
      const { manifest } = await fileChannel.unary(FileServiceService.get, request, { timeoutMs: 10_000 });
      if (manifest.length === 0) continue;
      const caller = new ChunkCaller({ channel, bucket, path });
      const { extents } = decodeManifest(manifest);
      for (const { upload, index, bytes, fileOffset } of chunksOf(extents, { offset: 0, length: content.length })) {
        const wanted = content.subarray(fileOffset, fileOffset + bytes);
        expect([name, index, same(await caller.read(upload, index), wanted)]).toEqual([name, index, "same"]);
      }
    }
  } finally {
    channel.close();
    fileChannel.close();
  }
  const before = await damageOf();
  await scrub();
  expect(await damageOf()).toEqual(before);
}

const largestFile = async () => (await chunkFiles(directory()))[0];

async function expectRepairedSince(before: DamageInfo): Promise<DamageInfo> {
  await readEverything();
  await scrub();
  const after = await damageOf();
  expect(after.chunksRepaired).toBeGreaterThan(before.chunksRepaired);
  await readEverything();
  await expectIntact();
  return after;
}

// scrubbed-damage.test.ts tries every kind of damage in memory.
test("a chunk's file that is cut off, and a flipped bit in each record, are repaired after a stop", async () => {
  const before = await damageOf();
  await cluster.stop(victim);
  await truncate(await largestFile(), 2 * mebibyte);
  expect(await damageTable(directory(), "records")).toBeGreaterThan(0);
  await cluster.restart(victim);
  await cluster.ready();
  await expectRepairedSince(before);
});

test("bits that flip in a chunk's file and in a small file's content are repaired while the node runs", async () => {
  // LMDB moves a page whenever one of its rows is written, so the flip could hit an abandoned page. This content has
  // pages of its own, and is written only once.
  const content = sample(20_000, 5);
  files.set("files/flipped", content);
  await client.put("files/flipped", content);
  await cluster.waitUntil("the file is on all three nodes", isComplete);
  // A clean stop moves it from the journal to the tables.
  await cluster.stop(victim);
  await cluster.restart(victim);
  await cluster.ready();
  await readEverything();
  const data = join(directory(), "records", "data.mdb");
  const [bytes, needle] = [await readFile(data), content.subarray(100, 200)];
  const before = await damageOf();
  for (let at = bytes.indexOf(needle); at >= 0; at = bytes.indexOf(needle, at + 1)) await flipByte(data, at + 50);
  await flipByte(await largestFile(), 100_000);
  expect((await expectRepairedSince(before)).recordsRepaired).toBeGreaterThan(before.recordsRepaired);
});
