import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { bucketId, type Channel, silentLog } from "@quorumfs/core";
import { type Cluster, MaintenanceServiceService, NodeRole, NodeState, ScrubState } from "@quorumfs/proto";
import { MemoryDisk, MemoryNetwork, settle, VirtualClock } from "@quorumfs/test-support/fakes";
import { Jobs } from "../../../src/jobs/jobs.js";
import type { ChunkKey } from "../../../src/store/chunks/chunk-key.js";
import type { ChunkEntry } from "../../../src/store/chunks/chunk.js";
import { ClusterStore } from "../../../src/cluster/cluster-store.js";
import { DataIntegrity } from "../../../src/maintain/scrub/data-integrity.js";

const garbledKey = Buffer.from("\0\0\0\0a\xff", "latin1");

const chunkKey: ChunkKey = {
  owner: { bucket: bucketId(1), path: "large" },
  upload: Buffer.from("0123456789abcdef"),
  index: 7,
};

/** The part of a chunk store that scrub and repair use, with chunks of 1 MiB. */
class FakeChunks {
  readonly verified: number[] = [];
  damaged = new Set<number>();
  chunks = 0;
  report: (key: ChunkKey) => void = () => undefined;

  readonly lostChunks = 0;
  readonly owed = { owe: async (keys: readonly ChunkKey[]) => void owedChunks.push(...keys) };

  onLost(): void {}

  async *reportLost() {}

  onDamage(listener: (key: ChunkKey) => void): void {
    this.report = listener;
  }

  usage() {
    return { chunks: this.chunks, bytes: this.chunks * 1024 * 1024, reclaimableBytes: 0, uploadingBytes: 0 };
  }

  async *entries(after?: Uint8Array): AsyncGenerator<ChunkEntry> {
    for (let index = (after?.[0] ?? -1) + 1; index < this.chunks; index += 1) {
      const content = { size: 1024 * 1024, checksum: 0 };
      yield { key: { ...chunkKey, index }, position: Uint8Array.of(index), content, isRetired: false };
    }
  }

  async verify(key: ChunkKey) {
    this.verified.push(key.index);
    if (!this.damaged.has(key.index)) return "intact" as const;
    this.report(key);
    return "damaged" as const;
  }
}

let clock: VirtualClock;
let disk: MemoryDisk;
let chunks: FakeChunks;
let cluster: ClusterStore;
let integrity: DataIntegrity;
let jobs: Jobs;
let channel: Channel;
let scrubbed: number;
let triedRecords: Buffer[];
let owedChunks: ChunkKey[];
let outcome: "repaired" | "failed";
/** The reported events. */
let reported: string[];

beforeEach(async () => {
  clock = new VirtualClock();
  disk = new MemoryDisk();
  chunks = new FakeChunks();
  cluster = new ClusterStore({ disk, log: silentLog });
  scrubbed = 0;
  triedRecords = [];
  owedChunks = [];
  outcome = "repaired";
  reported = [];
  await open();
});
afterEach(() => Promise.all([jobs.close(), integrity.scrub.close()]));

async function open(): Promise<void> {
  jobs = new Jobs({ clock, log: silentLog });
  integrity = new DataIntegrity({
    disk,
    chunks,
    recordRepair: {
      repair: async (key) => {
        triedRecords.push(key);
        return outcome;
      },
    },
    store: cluster,
    clock,
    log: silentLog,
    scrubPeriodMs: 86_400_000,
    jobs,
    conditions: {
      found: (kind, what) => void reported.push(`found ${kind}: ${what}`),
      repaired: (kind, what) => void reported.push(`repaired ${kind}: ${what}`),
    },
    events: { notice: (kind) => void reported.push(kind) },
    onScrubbed: () => (scrubbed += 1),
  });
  const network = new MemoryNetwork();
  await network.listen({ host: "node", port: 1, routes: integrity.routes });
  channel = network.connect({ address: "node:1", purpose: "control", identity: new Map() });
  jobs.start();
}

const timeoutMs = 1000;
const service = MaintenanceServiceService;
const startScrub = async (request: { bytesPerSecond?: number; restart?: boolean } = {}) =>
  (await channel.unary(service.startScrub, { bytesPerSecond: 0, restart: false, ...request }, { timeoutMs })).status;
const pauseScrub = async () => (await channel.unary(service.pauseScrub, {}, { timeoutMs })).status;
const getScrub = async () => (await channel.unary(service.getScrub, {}, { timeoutMs })).status;

describe("MaintenanceService", () => {
  test("a pass runs to its end and is reported", async () => {
    expect(await getScrub()).toMatchObject({ state: ScrubState.SCRUB_STATE_IDLE, passStartedAtMs: 0, bytesTotal: 0 });
    chunks.chunks = 10;
    expect(await startScrub()).toMatchObject({
      state: ScrubState.SCRUB_STATE_RUNNING,
      bytesPerSecond: 1024 * 1024,
      bytesTotal: 10 * 1024 * 1024,
    });
    await clock.advance(4500);
    expect(await getScrub()).toMatchObject({ chunksChecked: 5, bytesChecked: 5 * 1024 * 1024, passEndedAtMs: 0 });
    expect(scrubbed).toBe(0);
    await clock.advance(10_000);
    const status = await getScrub();
    expect(status).toMatchObject({ state: ScrubState.SCRUB_STATE_IDLE, chunksChecked: 10 });
    expect(status?.passEndedAtMs).toBeGreaterThan(status?.passStartedAtMs ?? Infinity);
    expect(chunks.verified).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    expect(scrubbed).toBe(1);
    expect(reported).toEqual(["scrub.started", "scrub.completed"]);
  });

  test("a second pause or start changes nothing, and each chunk is still checked once", async () => {
    chunks.chunks = 10;
    await startScrub();
    await clock.advance(2500);
    for (const status of [await pauseScrub(), await pauseScrub()]) {
      expect(status).toMatchObject({ state: ScrubState.SCRUB_STATE_PAUSED, chunksChecked: 3 });
    }
    await clock.advance(60_000);
    expect(chunks.verified).toHaveLength(3);
    await startScrub();
    expect(await startScrub()).toMatchObject({ state: ScrubState.SCRUB_STATE_RUNNING });
    await clock.advance(60_000);
    expect(chunks.verified).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  });

  test("pausing an idle scrub prevents scheduled passes", async () => {
    chunks.chunks = 1;
    expect(await pauseScrub()).toMatchObject({ state: ScrubState.SCRUB_STATE_PAUSED });
    await clock.advance(10 * 86_400_000);
    expect(chunks.verified).toEqual([]);
  });

  test("a scrub changes rate without restarting; an invalid rate is refused and changes nothing", async () => {
    chunks.chunks = 100;
    await startScrub();
    await clock.advance(1500);
    expect(await startScrub({ bytesPerSecond: 10 * 1024 * 1024 })).toMatchObject({ bytesPerSecond: 10 * 1024 * 1024 });
    await expect(startScrub({ bytesPerSecond: 5 })).rejects.toMatchObject({ code: "invalid_argument" });
    await clock.advance(1000);
    const { length } = chunks.verified;
    expect(length).toBeGreaterThanOrEqual(11);
    expect(length).toBeLessThanOrEqual(14);
    expect(chunks.verified).toEqual(Array.from({ length }, (_, index) => index));
  });
});

describe("repairs", () => {
  test("a damaged chunk that a scrub finds is owed, counted and reported", async () => {
    chunks.chunks = 3;
    chunks.damaged = new Set([1]);
    await startScrub();
    await clock.advance(5000);
    expect(owedChunks).toEqual([{ ...chunkKey, index: 1 }]);
    await integrity.onChunkMended(owedChunks[0], "repaired");
    const damage = { recordsDamaged: 0, recordsRepaired: 0, chunksDamaged: 1, chunksRepaired: 1 };
    expect(await getScrub()).toMatchObject({ state: ScrubState.SCRUB_STATE_IDLE, damage });
    expect(integrity.ledger.counts).toEqual(damage);
  });

  test("a pass is not reported complete until its findings are counted", async () => {
    chunks.chunks = 2;
    chunks.damaged = new Set([1]);
    await startScrub();
    disk.hold();
    await clock.advance(5000);
    expect(await getScrub()).toMatchObject({ state: ScrubState.SCRUB_STATE_RUNNING, damage: { chunksDamaged: 0 } });
    disk.release();
    await settle();
    expect(await getScrub()).toMatchObject({ state: ScrubState.SCRUB_STATE_IDLE, damage: { chunksDamaged: 1 } });
  });

  test("damage found by a read is repaired at once, even while the scrub is paused", async () => {
    await pauseScrub();
    chunks.report(chunkKey);
    chunks.report(chunkKey);
    integrity.onRecordDamage(garbledKey);
    await settle();
    expect(owedChunks).toHaveLength(1);
    expect(triedRecords).toEqual([garbledKey]);
    expect(integrity.ledger.counts).toEqual({
      recordsDamaged: 1,
      recordsRepaired: 1,
      chunksDamaged: 1,
      chunksRepaired: 0,
    });
    expect(reported.filter((text) => text.startsWith("found"))).toHaveLength(2);
    expect(reported).toContain("repaired record: #0/a\ufffd");
  });

  test("pending repairs survive a restart with their keys intact", async () => {
    outcome = "failed";
    chunks.report(chunkKey);
    integrity.onRecordDamage(garbledKey);
    await settle();
    await Promise.all([jobs.close(), integrity.scrub.close()]);
    owedChunks = [];
    triedRecords = [];
    outcome = "repaired";
    disk = disk.crash();
    await open();
    await settle();
    expect(owedChunks).toEqual([{ ...chunkKey, upload: new Uint8Array(chunkKey.upload) }]);
    expect(triedRecords).toEqual([garbledKey]);
    expect(integrity.ledger.counts).toEqual({
      recordsDamaged: 1,
      recordsRepaired: 1,
      chunksDamaged: 1,
      chunksRepaired: 0,
    });
  });

  test("failed repairs are retried at once when a node returns", async () => {
    await cluster.install(clusterWith(NodeState.NODE_STATE_DOWN, 1));
    outcome = "failed";
    chunks.report(chunkKey);
    integrity.onRecordDamage(garbledKey);
    await clock.advance(3_600_000);
    const before = triedRecords.length;
    outcome = "repaired";
    await cluster.install({ ...clusterWith(NodeState.NODE_STATE_DOWN, 2), replicas: 2 });
    await settle();
    expect(triedRecords).toHaveLength(before);
    await cluster.install(clusterWith(NodeState.NODE_STATE_UP, 3));
    await settle();
    expect(integrity.ledger.counts).toEqual({
      recordsDamaged: 1,
      recordsRepaired: 1,
      chunksDamaged: 1,
      chunksRepaired: 0,
    });
  });
});

function clusterWith(state: NodeState, revision: number): Cluster {
  const node = { address: "n:1", zone: "", capacityBytes: 1, incarnation: 1, load: undefined, stateSinceMs: 0 };
  const nodes = [
    {
      ...node,
      id: 2,
      state,
      version: "",
      role: NodeRole.NODE_ROLE_ACTIVE,
      metricsAddress: "",
      clusterVersion: 1,
      certificateId: "",
    },
  ];
  return { clusterId: "test", revision, layout: undefined, nodes, buckets: [], replicas: 3, formerNodes: [], tls: 0 };
}
