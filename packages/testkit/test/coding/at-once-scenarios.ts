/** Scenarios for PROTOCOL.md, "Writing shards at once". Each returns what a user or an operator would see. */
import { electorate, locationsAtOnce } from "@quorumfs/core";
import { ChunkServiceService } from "@quorumfs/proto";
import { chunkRoutes, DurabilityCheck } from "@quorumfs/test-support/datanode-internals";
import { SimulatedCluster } from "../../src/system/cluster/simulated-cluster.js";
import { World } from "../../src/system/world/world.js";

const mib = 1024 * 1024;
// Its shards do not end at block boundaries.
const content = Buffer.alloc(300 * 1024 + 1, "no two shards are equal");
const uploadId = "01".repeat(16);
const store = { scheme: "2+1", afterMs: 0 };

/** Runs `scenario` with a gateway's client, on a new cluster that has the bucket `box`. */
async function onCluster({ nodes = 3, dataNode = {}, bucket = {} }, scenario) {
  const world = new World({ seed: 1 });
  const superNode = { replicas: 3, partitions: 16, initialNodes: nodes };
  const cluster = new SimulatedCluster({ world, nodes, superNode, dataNode });
  const factorOf = (bytes) => Math.round((2 * bytes) / content.length) / 2;
  let result;
  const run = async () => {
    await cluster.start();
    const { client, process } = await cluster.connect(undefined, { writeShards: true });
    await client.buckets.create("box", { store, ...bucket });
    await world.sleep(1_000);
    result = await scenario({
      world,
      cluster,
      client,
      process,
      /** Bytes on the disks of these nodes, per byte of `content`. */
      stored: (servers = cluster.dataNodes) =>
        factorOf(servers.reduce((sum, { volume }) => sum + volume.usedBytes(), 0)),
      written: () => cluster.dataNodes.reduce((sum, { volume }) => sum + volume.published, 0),
      part: () => client.uploads.part("box/a", { uploadId, number: 1, content }),
      complete: (part) => client.uploads.complete("box/a", { uploadId, parts: [part] }),
      readsBack: async (expected = content) => expected.equals((await client.get("box/a")).content),
    });
  };
  await world.run(run());
  return result;
}

const outcomeOf = (operation: Promise<unknown>) =>
  operation.then(
    () => "done",
    ({ code }) => code,
  );

/** Completes an upload with one node frozen or killed since `moment`. */
function withFailedHolder(how: "frozen" | "killed", moment: "part" | "completion", bucket = {}) {
  return onCluster({ bucket }, async ({ world, cluster, stored, part, complete, readsBack }) => {
    const [failed, ...others] = cluster.dataNodes;
    const fail = () => (how === "frozen" ? failed.pause() : failed.kill("killed"));
    if (moment === "part") fail();
    const storedPart = await part();
    // Each of the others has a copy if together they have at least twice the bytes.
    const hasCopies = () => stored(others) >= 2;
    const isPartSafe = moment === "completion" || hasCopies();
    if (moment === "completion") fail();
    await complete(storedPart);
    const isSafe = isPartSafe && hasCopies();
    await (how === "frozen" ? failed.resume() : failed.start());
    await world.sleep(40_000);
    return { isSafe, later: stored(), readsBack: await readsBack() };
  });
}

/** A put stores its chunk but never votes. Another with the same request id and other bytes takes the other form. */
function withOtherBytes(first: "copies" | "shards") {
  return onCluster({}, async ({ world, cluster, client: gateway, stored, readsBack }) => {
    const { client: plain } = await cluster.connect();
    const [earlier, later] = first === "copies" ? [plain, gateway] : [gateway, plain];
    const attributes = () => {
      throw new Error("the writer has died");
    };
    await outcomeOf(earlier.put("box/a", Buffer.alloc(content.length, "other"), { requestId: uploadId, attributes }));
    const outcome = await outcomeOf(later.put("box/a", content, { requestId: uploadId }));
    await world.sleep(1_000);
    return outcome === "done" ? { read: await outcomeOf(readsBack()) } : [outcome, stored()];
  });
}

const scheme = { data: 2, parity: 1 };
const chunk = { upload: new Uint8Array(16), index: 0, bytes: mib };
const extent = { upload: chunk.upload, first: 0, checksums: [7], chunkBytes: mib, lastBytes: mib };
const bucket = { id: 1, name: "box", store: { scheme, afterMs: 0, classes: [] } };

/** Nodes 1 to 3 are the replicas, and nodes 4 to 6 hold the shards. */
function viewOf({ crowded = false, holders = [4, 5, 6], fourAndFive = {} } = {}) {
  const nodeOf = (id) => ({
    id,
    address: `host${id}:1`,
    zone: `zone${id}`,
    ...((id === 4 || id === 5) && fourAndFive),
  });
  return {
    nodes: new Map([1, 2, 3, 4, 5, 6].map((id) => [id, nodeOf(id)])),
    buckets: new Map([[1, bucket]]),
    shardTables: [{ scheme, nodes: holders, crowded }],
    layout: { number: 1, partitions: [{ nodes: [1, 2, 3], joining: [] }] },
    placementOf: () => ({ voters: electorate([{ members: [1, 2, 3], read: 2, write: 2 }]) }),
  };
}

const gateway = { kind: "gateway", certificateId: "g" };
const key = { kind: "key", name: "k", rules: [{ bucket: "*", prefix: "", rights: ["read", "write"] }] };

/**
 * Whether node 4 admits this shard, or node 1 a copy while another node has an open shard. A copy within the cluster
 * passes the same checks as a write, without a stream.
 */
function admits(principal, number: number | "copy", settings = {}) {
  const view = viewOf();
  const shard = number === "copy" ? undefined : { ...scheme, number };
  const { routes } = chunkRoutes({
    context: { self: shard ? 4 : 1, bucket: () => ({ ...bucket, ...settings }), layout: () => view.layout },
    view: () => view,
    chunks: { link: async () => false, begin: async () => "held" },
    assembler: {
      copy: (_source, { into }) => into({ size: mib, checksum: 7 }),
      findShards: async () => [{ size: mib, crc32c: 7, kept: false }],
    },
    clock: {},
  });
  const name = { ...chunk, owner: { bucket: 1, path: "a" } };
  const target = { ...name, shard, whole: { size: mib } };
  const { handle } = routes.find(({ method }) => method === ChunkServiceService.copyChunk);
  return outcomeOf(handle({ ...name, target }, { principal, identity: new Map() }));
}

/** The coordinator's verdict if each holder reports the shard that `shardOf` describes. */
function verdictOn(shardOf) {
  const pieces = {
    stat: async () => [undefined],
    statShards: async (node) =>
      shardOf(node).map(({ number, crc32c = 7 }) => ({ chunk: 0, shard: { ...scheme, number }, size: mib, crc32c })),
  };
  const check = new DurabilityCheck({ pieces, store: { view: viewOf() } });
  return outcomeOf(check.check({ bucket, path: "a" }, [extent], new AbortController().signal));
}

function isProvedBy(holders: readonly number[]) {
  const redeem = (_receipts, node, { shard }) => holders.includes(node) && shard?.number === node - 4;
  const check = new DurabilityCheck({ receipts: { redeem }, store: { view: viewOf() } });
  return check.isProved({ bucket, path: "a" }, extent, []);
}

export const scenarios = {
  receipts: async () => [isProvedBy([4, 5, 6]), isProvedBy([4, 5])],

  /** Counts the questions about shards once the coordinators have the holders' keys. */
  busyPuts: () =>
    onCluster({}, async ({ cluster, client }) => {
      for (let put = 0; put < 3; put += 1) await client.put("box/a", content);
      let questions = 0;
      cluster.network.observe = (_route, { calls = [] }) => {
        questions += calls.filter(({ call }) => call?.value.withShards).length;
      };
      await client.put("box/a", content);
      return questions;
    }),

  /** Counts the chunks that holders ask each other about after a put with receipts. */
  reviews: () =>
    onCluster({}, async ({ world, cluster, client }) => {
      for (let put = 0; put < 3; put += 1) await client.put("box/a", content);
      await world.sleep(1_000);
      let questions = 0;
      cluster.network.observe = (_route, { chunks, withBlocks }) => {
        if (withBlocks !== undefined) questions += chunks.length;
      };
      await client.put("box/a", content);
      await world.sleep(5_000);
      return questions;
    }),

  plainPut: () =>
    onCluster({ nodes: 5 }, async ({ world, client, stored, written, readsBack }) => {
      await client.put("box/a", content);
      const atOnce = { stored: stored(), readsBack: await readsBack() };
      await world.sleep(20_000);
      return { ...atOnce, filesWritten: written() };
    }),

  /** The checksums of such data shards are computed from those of the blocks. */
  wholeBlocks: () =>
    onCluster({}, async ({ client, stored, readsBack }) => {
      const aligned = Buffer.alloc(mib - 1, "the last block is short");
      await client.put("box/a", aligned);
      return { stored: stored(), readsBack: await readsBack(aligned) };
    }),

  smallLastChunk: () =>
    onCluster({}, async ({ world, client, written, readsBack }) => {
      const long = Buffer.alloc(4 * mib + 1000, "a chunk and a bit");
      await client.put("box/a", long);
      await world.sleep(5_000);
      const { shards } = (await client.status()).coding;
      return { shards, filesWritten: written(), readsBack: await readsBack(long) };
    }),

  frozenDuringPart: () => withFailedHolder("frozen", "part"),
  frozenDuringVersionedPart: () => withFailedHolder("frozen", "part", { versioning: "enabled" }),
  killedBeforeCompletion: () => withFailedHolder("killed", "completion"),
  frozenBeforeCompletion: () => withFailedHolder("frozen", "completion"),

  /** The client and the SuperNode reach all nodes, but one node reaches no other. */
  holderCutOff: () =>
    onCluster({}, async ({ cluster, part, complete }) => {
      const storedPart = await part();
      const [lonely, ...others] = cluster.dataNodes.map(({ machine }) => machine);
      for (const other of others) {
        cluster.network.links.block(lonely, other);
        cluster.network.links.block(other, lonely);
      }
      return outcomeOf(complete(storedPart));
    }),

  shardsBesideOtherCopies: () => withOtherBytes("copies"),
  copiesBesideOtherShards: () => withOtherBytes("shards"),

  /** A gateway repeats a put with other bytes that have the same CRCs, while the version is still copies. */
  forgedShards: () =>
    onCluster({ bucket: { versioning: "enabled" } }, async ({ world, cluster, client, readsBack }) => {
      const { client: plain } = await cluster.connect();
      const polynomial = Buffer.from("f176ec0501", "hex");
      const forged = content.map((byte, at) => byte ^ (polynomial[at] ?? 0));
      await plain.put("box/a", content, { requestId: uploadId });
      await outcomeOf(client.put("box/a", forged, { requestId: uploadId }));
      await world.sleep(30_000);
      return readsBack().catch(({ code }) => code);
    }),

  abort: () =>
    onCluster({}, async ({ client, stored, part }) => {
      await part();
      const before = stored();
      await client.uploads.abort("box/a", { uploadId });
      return [before, stored()];
    }),

  /** The vote may have begun: the first question was answered, although the condition then failed. */
  abortAfterQuestion: () =>
    onCluster({}, async ({ client, stored, part }) => {
      await outcomeOf(client.uploads.complete("box/a", { uploadId, parts: [await part()], ifVersion: 99 }));
      await client.uploads.abort("box/a", { uploadId });
      return stored();
    }),

  lease: () =>
    onCluster({ dataNode: { uploadLeaseMs: 12_000, retireAfterMs: 3_000 } }, async (on) => {
      const parts = [await on.part()];
      for (let renewal = 0; renewal < 6; renewal += 1) {
        await on.world.sleep(6_000);
        await on.client.uploads.renew("box/a", { uploadId, parts });
      }
      const whileRenewed = on.stored();
      await on.world.sleep(60_000);
      return [whileRenewed, on.stored()];
    }),

  nearlyFull: () =>
    onCluster({ dataNode: { fullBelow: 0.5 } }, async ({ world, cluster, client }) => {
      for (const { volume } of cluster.dataNodes) volume.totalBytes = 7 * mib;
      await world.sleep(1_000);
      return outcomeOf(client.uploads.part("box/a", { uploadId, number: 1, content, timeoutMs: 500 }));
    }),

  schemeChange: () =>
    onCluster({}, async ({ world, client, stored, part, complete, readsBack }) => {
      const storedPart = await part();
      await client.buckets.setStore("box", { scheme: "default" });
      await complete(storedPart);
      await world.sleep(20_000);
      return { later: stored(), readsBack: await readsBack() };
    }),

  /** Two of the three holders are removed while the upload is open. */
  holdersLeave: () =>
    onCluster({ nodes: 5 }, async ({ world, cluster, client, part, complete }) => {
      const storedPart = await part();
      for (const server of cluster.dataNodes.filter(({ volume }) => volume.usedBytes() > 0).slice(0, 2)) {
        await client.layout.remove(server.running.nodeId);
        for (let seconds = 0; seconds < 120 && !server.hasLeft; seconds += 1) await world.sleep(1_000);
        if (!server.hasLeft) return "a node cannot leave";
      }
      return outcomeOf(complete(storedPart));
    }),

  whoMayWrite: async () => ({
    gateway: await admits(gateway, 0),
    withoutTls: await admits({ kind: "trusted" }, 0),
    key: await admits(key, 0),
    anotherNodesShard: await admits(gateway, 1),
    overQuota: await admits(gateway, 0, { full: true }),
  }),

  copyBesideShards: async () => ({
    gateway: await admits(gateway, "copy", { versioning: "enabled" }),
    key: await admits(key, "copy", { versioning: "enabled" }),
  }),

  whatCounts: async () => ({
    all: await verdictOn((node) => [{ number: node - 4 }]),
    oneMissing: await verdictOn((node) => (node === 6 ? [] : [{ number: node - 4 }])),
    otherContent: await verdictOn((node) => [{ number: node - 4, crc32c: node === 6 ? 8 : 7 }]),
    onOneNode: await verdictOn((node) => (node === 4 ? [{ number: 0 }, { number: 1 }, { number: 2 }] : [])),
  }),

  whenAtOnce: async () => {
    const isAllowed = (view, { needed = 2, afterMs = 0 } = {}) => {
      const copies = [{ nodes: [1, 2, 3], needed }];
      return locationsAtOnce(view, { ...chunk, store: { ...bucket.store, afterMs }, copies }) !== undefined;
    };
    return Object.entries({
      spread: isAllowed(viewOf()),
      delayed: isAllowed(viewOf(), { afterMs: 1 }),
      crowded: isAllowed(viewOf({ crowded: true })),
      writeQuorumOfThree: isAllowed(viewOf(), { needed: 3 }),
      twoOnOneNode: isAllowed(viewOf({ holders: [4, 4, 6] })),
      twoOnOneHost: isAllowed(viewOf({ fourAndFive: { host: "h" } })),
      twoInOneZone: isAllowed(viewOf({ fourAndFive: { zone: "z" } })),
    }).flatMap(([name, allowed]) => (allowed ? [name] : []));
  },
};
