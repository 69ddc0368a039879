/** Damages each kind of stored data, at rest and while the node runs, in a cluster with in-memory disks. */
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { bucketId, QuorumError } from "@quorumfs/core";
import { ChunkServiceService, MaintenanceServiceService, ScrubState } from "@quorumfs/proto";
import { settle } from "@quorumfs/test-support/fakes";
import { chunkKeyBytes } from "../../src/store/chunks/chunk-key.js";
import { recordKey } from "../../src/store/records/record-key.js";
import { noise, upload } from "../serve/large-files/fixture.js";
import { LargeClient } from "../serve/large-files/large-client.js";
import { SmallCluster } from "../support/small-cluster.js";

const bucket = bucketId(1);
const uploadNumber = 7;
const chunkBytes = 96 * 1024;
const large = noise(200 * 1024, 1);
const small = "small enough to lie in its record";
const medium = "m".repeat(60_000);

let cluster: SmallCluster;
let client: LargeClient;

beforeEach(async () => {
  cluster = await SmallCluster.start({ config: { retireAfterMs: 60_000 } });
  client = new LargeClient(cluster);
  await cluster.files(0).put("small", small);
  await cluster.files(0).put("medium", medium);
  await cluster.files(1).put("other", small);
  const extent = await client.upload("large", uploadNumber, large, { chunkBytes });
  await client.put("large", uploadNumber, { extents: [extent] }, { bytes: large });
  await settle();
});
afterEach(() => cluster.close());

/** Access to the stored data of node `index`. */
class Disks {
  readonly #index: number;

  constructor(index: number) {
    this.#index = index;
  }

  row(table: string, key: Buffer): Buffer {
    const row = cluster.disks[this.#index]?.table(table).rows.find((candidate) => candidate.key.equals(key));
    if (!row) throw new Error(`${table} has no such row`);
    return row.value;
  }

  put(table: string, key: Buffer, value: Uint8Array | undefined): void {
    cluster.disks[this.#index]?.table(table).put(key, value);
  }

  /** Where a chunk's file is. */
  place(index: number): string {
    return this.row("chunks", chunkKey(index)).toString("latin1", 20);
  }

  get files() {
    const files = cluster.contents[this.#index];
    if (!files) throw new Error(`node ${this.#index} has no content files`);
    return files;
  }

  bytes(index: number): Uint8Array {
    return this.files.bytesAt(this.place(index));
  }
}

function chunkKey(index: number): Buffer {
  return chunkKeyBytes({ owner: { bucket, path: "large" }, upload: upload(uploadNumber), index });
}

function flip(bytes: Uint8Array, at: number): void {
  const index = at < 0 ? bytes.length + at : at;
  bytes[index] = (bytes[index] ?? 0) ^ 0x20;
}

const keyOf = (path: string) => recordKey(bucket, path).bytes;

/** The ways to damage chunk 1 of "large". */
const chunkDamages: readonly (readonly [string, (disks: Disks) => void])[] = [
  ["a flipped bit in a chunk's first block", (disks) => flip(disks.bytes(1), 100)],
  ["a flipped bit in a chunk's last block", (disks) => flip(disks.bytes(1), chunkBytes - 1)],
  ["a flipped bit in a chunk's checksums", (disks) => flip(disks.bytes(1), chunkBytes + 2)],
  ["a flipped bit in a chunk's footer", (disks) => flip(disks.bytes(1), -30)],
  ["a flipped bit in a chunk's row", (disks) => flip(disks.row("chunks", chunkKey(1)), 9)],
  ["a truncated chunk file", (disks) => disks.files.replace(disks.place(1), disks.bytes(1).slice(0, 70_000))],
  [
    "an extended chunk file",
    (disks) => disks.files.replace(disks.place(1), Buffer.concat([disks.bytes(1), Buffer.of(1)])),
  ],
  ["a deleted chunk file", (disks) => void disks.files.remove([disks.place(1)])],
  ["a chunk file replaced by another chunk's", (disks) => disks.files.replace(disks.place(1), disks.bytes(0).slice())],
];

/** The ways to damage a record, its content, or its promise. */
const recordDamages: readonly (readonly [string, (disks: Disks) => void])[] = [
  ["a flipped bit in a record's header", (disks) => flip(disks.row("records", keyOf("small")), 50)],
  ["a flipped bit in a record's inline content", (disks) => flip(disks.row("records", keyOf("small")), -2)],
  ["a flipped bit in a content row", (disks) => flip(disks.row("contents", keyOf("medium")), 30_000)],
  ["a deleted content row", (disks) => disks.put("contents", keyOf("medium"), undefined)],
  ["a truncated content row", (disks) => disks.put("contents", keyOf("medium"), Buffer.from("m".repeat(59_999)))],
  [
    "a record replaced by another file's",
    (disks) => disks.put("records", keyOf("small"), disks.row("records", keyOf("other"))),
  ],
  ["a flipped bit in a manifest", (disks) => flip(disks.row("records", keyOf("large")), -5)],
  ["an invalid promise row", (disks) => disks.put("promises", keyOf("small"), Buffer.alloc(20, 3))],
];

const service = MaintenanceServiceService;
const options = { timeoutMs: 10_000 };

function maintenance(index: number) {
  const address = cluster.nodes[index]?.address ?? "";
  return cluster.network.connect({ address, purpose: "control", identity: new Map() });
}

/** Runs a fast, full scrub on node `index`. @returns its damage counts */
async function scrub(index: number) {
  const rate = { bytesPerSecond: 100 * 1024 * 1024, restart: true };
  await maintenance(index).unary(service.startScrub, rate, options);
  await cluster.clock.advance(3000);
  const { status } = await maintenance(index).unary(service.getScrub, {}, options);
  expect(status).toMatchObject({ state: ScrubState.SCRUB_STATE_IDLE, recordsChecked: 4, chunksChecked: 3 });
  return status?.damage;
}

async function damageOf(index: number) {
  return (await maintenance(index).unary(service.getScrub, {}, options)).status?.damage;
}

/** Reads a chunk from node `index` alone, and reports correct bytes, wrong bytes, or the error code. */
async function chunkState(index: number, chunk: number): Promise<string> {
  const address = cluster.nodes[index]?.address ?? "";
  const channel = cluster.network.connect({ address, purpose: "bulk", identity: new Map() });
  const request = {
    owner: { bucket, path: "large" },
    upload: upload(uploadNumber),
    index: chunk,
    offset: 0,
    length: 0,
  };
  const parts: Uint8Array[] = [];
  try {
    for await (const { data } of channel.serverStream(ChunkServiceService.readChunk, request, options)) {
      parts.push(Uint8Array.from(data));
    }
  } catch (error) {
    return QuorumError.from(error).code;
  }
  const stored = large.subarray(chunk * chunkBytes, (chunk + 1) * chunkBytes);
  return Buffer.concat(parts).equals(stored) ? "right" : "wrong";
}

async function contentsAreRight(through: number): Promise<void> {
  const decode = (content: Uint8Array) => new TextDecoder().decode(content);
  expect(decode((await cluster.files(through).get("small")).content)).toBe(small);
  expect(decode((await cluster.files(through).get("medium")).content)).toBe(medium);
  expect((await client.read("large", { through })).equals(large)).toBe(true);
}

async function restartWith(index: number, damage: (disks: Disks) => void): Promise<void> {
  await cluster.nodes[index]?.close();
  damage(new Disks(index));
  const disk = cluster.disks[index];
  if (disk) await cluster.startNode(index, disk);
}

const none = { recordsDamaged: 0, recordsRepaired: 0, chunksDamaged: 0, chunksRepaired: 0 };
const oneChunk = { ...none, chunksDamaged: 1, chunksRepaired: 1 };
const oneRecord = { ...none, recordsDamaged: 1, recordsRepaired: 1 };
const twoChunks = { ...none, chunksDamaged: 2, chunksRepaired: 2 };
const twoRecords = { ...none, recordsDamaged: 2, recordsRepaired: 2 };

test("no node finds damage in an intact cluster", async () => {
  for (const index of [0, 1, 2]) expect(await scrub(index)).toEqual(none);
});

describe.each(chunkDamages)("%s", (_what, damage) => {
  test("never yields wrong bytes and is repaired: at once while the node runs, and by a scrub after a stop", async () => {
    damage(new Disks(1));
    expect(["right", "corrupt", "not_found"]).toContain(await chunkState(1, 1));
    await settle();
    await settle();
    expect(await chunkState(1, 1)).toBe("right");
    expect(await damageOf(1)).toEqual(oneChunk);

    await restartWith(1, damage);
    expect(await scrub(1)).toEqual(twoChunks);
    expect(await chunkState(1, 1)).toBe("right");
  });
});

describe.each(recordDamages)("%s", (_what, damage) => {
  test("is hidden from clients and repaired, whether it happens while the node is stopped or running", async () => {
    await restartWith(1, damage);
    expect(await scrub(1)).toEqual(oneRecord);

    damage(new Disks(1));
    await contentsAreRight(1);
    expect(await scrub(1)).toEqual(twoRecords);
    await contentsAreRight(1);
  });
});

test("repairs last through a restart, and the next scrub finds nothing", async () => {
  for (const [, damage] of [chunkDamages[0], recordDamages[0]]) damage(new Disks(1));
  const repaired = { ...oneChunk, recordsDamaged: 1, recordsRepaired: 1 };
  expect(await scrub(1)).toEqual(repaired);
  await restartWith(1, () => undefined);
  await contentsAreRight(1);
  expect(await scrub(1)).toEqual(repaired);
});

/** Flips a bit in node `index`'s file of chunk 1. */
const damageChunk = (index: number) => flip(new Disks(index).bytes(1), 70_000);
/** Longer than a repair's maximum back-off. */
const retryMs = 5 * 60_000;

async function untilRepaired(index: number): Promise<void> {
  const endMs = cluster.clock.nowMs() + retryMs;
  while ((await damageOf(index))?.chunksRepaired === 0 && cluster.clock.nowMs() < endMs)
    await cluster.clock.advance(1000);
}

describe("damaged copies", () => {
  test("two repairs stay pending while the only good copy is down, and succeed once it is back", async () => {
    await cluster.nodes[2]?.close();
    damageChunk(0);
    damageChunk(1);
    const damaged = { ...none, chunksDamaged: 1 };
    expect(await scrub(0)).toEqual(damaged);
    expect(await scrub(1)).toEqual(damaged);
    await cluster.clock.advance(retryMs);
    expect([await chunkState(0, 1), await chunkState(1, 1)]).toEqual(["corrupt", "corrupt"]);
    const disk = cluster.disks[2];
    if (disk) await cluster.startNode(2, disk);
    for (const index of [0, 1]) await untilRepaired(index);
    expect([await chunkState(0, 1), await chunkState(1, 1)]).toEqual(["right", "right"]);
    expect(await scrub(0)).toEqual(oneChunk);
    expect(await scrub(1)).toEqual(oneChunk);
  });

  test("a chunk that is damaged on every node is neither served nor reported as repaired, and other chunks stay readable", async () => {
    for (const index of [0, 1, 2]) damageChunk(index);
    for (const index of [0, 1, 2]) expect(await scrub(index)).toEqual({ ...none, chunksDamaged: 1 });
    await cluster.clock.advance(30_000);
    for (const index of [0, 1, 2]) {
      expect([await chunkState(index, 0), await chunkState(index, 1)]).toEqual(["right", "corrupt"]);
    }
  });

  test("a pending repair resumes after a restart, without another scrub", async () => {
    await cluster.nodes[2]?.close();
    await cluster.nodes[0]?.close();
    damageChunk(1);
    expect(await chunkState(1, 1)).toBe("corrupt");
    await settle();
    await restartWith(1, () => undefined);
    const disk = cluster.disks[2];
    if (disk) await cluster.startNode(2, disk);
    await untilRepaired(1);
    expect(await chunkState(1, 1)).toBe("right");
    expect(await damageOf(1)).toEqual(oneChunk);
  });

  const obstacle = () => cluster.superNode.beats.findLast(({ nodeId }) => nodeId === 1)?.load?.sync?.obstacle;

  test("a chunk whose rows are all damaged is no longer reported once its file is replaced", async () => {
    for (const index of [0, 1, 2]) flip(new Disks(index).row("chunks", chunkKey(1)), 9);
    for (const index of [0, 1, 2]) await scrub(index);
    await cluster.clock.advance(30_000);
    expect(obstacle()).toMatch("no running DataNode has 1 of the chunks");
    await cluster.files(0).put("large", small);
    await cluster.clock.advance(30_000);
    expect(obstacle()).toBe("");
  });

  test("a lost chunk of a replaced version is no longer reported once it is deleted", async () => {
    await cluster.files(0).put("large", small);
    for (const index of [0, 1, 2]) damageChunk(index);
    for (const index of [0, 1, 2]) await scrub(index);
    await cluster.clock.advance(30_000);
    expect(obstacle()).toMatch("no running DataNode has 1 of the chunks");
    await cluster.clock.advance(30_000);
    expect([await chunkState(0, 1), obstacle()]).toEqual(["not_found", ""]);
  });

  test("a pending chunk repair is dropped if the file is deleted", async () => {
    await cluster.nodes[2]?.close();
    damageChunk(0);
    damageChunk(1);
    expect(await scrub(1)).toMatchObject({ chunksDamaged: 1, chunksRepaired: 0 });
    await cluster.files(0).delete("large");
    await cluster.clock.advance(3 * 60_000);
    expect(await chunkState(1, 1)).toBe("not_found");
    expect(await damageOf(1)).toEqual({ ...none, chunksDamaged: 1, gone: 1 });
    await restartWith(1, () => undefined);
    await cluster.clock.advance(10_000);
    expect(cluster.superNode.beats.findLast(({ nodeId }) => nodeId === 2)?.load?.damage?.gone).toBe(1);
  });
});

test("damaged content found by a read is repaired at once, without a scrub", async () => {
  await maintenance(1).unary(service.pauseScrub, {}, options);
  await restartWith(1, (disks) => flip(disks.row("contents", keyOf("medium")), 30_000));
  await contentsAreRight(1);
  await settle();
  expect(await damageOf(1)).toEqual(oneRecord);
  expect(new Disks(1).row("contents", keyOf("medium")).toString()).toBe(medium);
});

test("a damaged record found by a vote is repaired at once, without a scrub", async () => {
  await restartWith(1, (disks) => flip(disks.row("records", keyOf("small")), 50));
  await cluster.files(0).put("small", small);
  await settle();
  await settle();
  expect(await damageOf(1)).toEqual(oneRecord);
});

test("a node closes promptly during a repair that cannot succeed", async () => {
  // Hold votes before the start, because the initial comparison finds the damage at once.
  cluster.holdVotesFrom(1);
  await restartWith(1, (disks) => flip(disks.row("records", keyOf("small")), 50));
  const rate = { bytesPerSecond: 100 * 1024 * 1024, restart: true };
  await maintenance(1).unary(service.startScrub, rate, options);
  await settle();
  expect(await damageOf(1)).toEqual({ ...none, recordsDamaged: 1 });
  await cluster.nodes[1]?.close();
});

test("heartbeats report stored data and damage counts", async () => {
  damageChunk(1);
  await scrub(1);
  await cluster.clock.advance(1000);
  const { load } = cluster.superNode.beats.findLast(({ nodeId }) => nodeId === cluster.nodes[1]?.nodeId) ?? {};
  expect(load).toMatchObject({
    chunks: 3,
    chunkBytes: large.length,
    reclaimableBytes: 0,
    uploadingBytes: 0,
    full: false,
    damage: oneChunk,
  });
});
