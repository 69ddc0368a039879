/** What users do with files, on a cluster that stores them as shards. The tests build on each other. */
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { mebibyte, same, sample, startCluster } from "@quorumfs/test-support";
import { send, startInProcessGateway } from "@quorumfs/test-support/s3";
import { isSoak } from "@quorumfs/test-support/suite";

// With N=5, the records survive the loss of two nodes, like the shards.
const { data, parity, replicas, victims } = isSoak
  ? { data: 4, parity: 2, replicas: 5, victims: [2, 5] }
  : { data: 2, parity: 1, replicas: 3, victims: [2] };
const [scheme, width] = [`${data}+${parity}`, data + parity];
const Bucket = "media";
/** A chunk whose shards are whole blocks, and one whose shards are not. */
const film = sample(4 * mebibyte + 300_001, 1);
const [oldDraft, newDraft] = [sample(400_000, 2), sample(500_000, 3)];
const parts = [sample(5 * mebibyte, 4), sample(300_000, 5)];
let cluster, fs, gateway, client, oldVersion;

const s3 = (operation, input) => send(client, operation, { Bucket, ...input });
const getObject = async (input) => (await s3("GetObject", input)).Body.transformToByteArray();
const explain = (key) => fs.explain(`${Bucket}/${key}`);
const total = (holders, field) => holders.reduce((sum, holder) => sum + holder[field], 0);

async function uploadInParts(Key, upload) {
  const { UploadId } = await s3("CreateMultipartUpload", { Key });
  const etags = await upload({ Key, UploadId });
  const Parts = etags.map((ETag, index) => ({ ETag, PartNumber: index + 1 }));
  await s3("CompleteMultipartUpload", { Key, UploadId, MultipartUpload: { Parts } });
}

/** Resolves when the nodes hold this many chunks as shards, and no full copies. */
function untilCoded(chunks) {
  const isCoded = async () => {
    const loads = (await fs.nodes()).map(({ load }) => ({ pieces: load.chunks, shards: load.coding?.shards ?? 0 }));
    return total(loads, "shards") === width * chunks && total(loads, "pieces") === width * chunks;
  };
  return cluster.waitUntil(`${chunks} chunks are shards`, isCoded);
}

beforeAll(async () => {
  cluster = await startCluster({ nodes: width, replicas, superNode: { partitions: isSoak ? 16 : 4 } });
  fs = await cluster.client();
  const key = await fs.keys.create("app", { allow: ["all:*"] });
  gateway = await startInProcessGateway(fs, {
    kms: { kind: "local", keys: { text: { reveal: () => `main:${"07".repeat(32)}` } } },
  });
  client = gateway.client(key, { maxAttempts: 3 });

  await fs.buckets.create(Bucket, { versioning: "enabled", store: { scheme, afterMs: 0 } });
  await s3("PutObject", { Key: "film", Body: film });
  oldVersion = (await s3("PutObject", { Key: "draft", Body: oldDraft })).VersionId;
  await s3("PutObject", { Key: "draft", Body: newDraft });
  await uploadInParts("parts", (upload) =>
    Promise.all(parts.map(async (Body, at) => (await s3("UploadPart", { ...upload, Body, PartNumber: at + 1 })).ETag)),
  );
  for (const Key of ["log-0", `log-${parity}`]) await s3("PutObject", { Key, Body: oldDraft });
  await s3("PutObject", { Key: "encrypted", Body: newDraft, ServerSideEncryption: "aws:kms" });
  await untilCoded(10);
  await fs.snapshots.create(Bucket, { name: "then" });
});

afterAll(async () => {
  await gateway?.close();
  await cluster?.close();
});

test("explain counts the shards of a file, and reports no copies as missing", async () => {
  const { chunkHolders, reasons, spareNodes } = await explain("film");
  const counts = chunkHolders.map(({ wanted, held, shardsWanted, shardsHeld }) => [
    wanted,
    held,
    shardsWanted,
    shardsHeld,
  ]);
  expect(counts).toEqual(Array(width).fill([2, 2, 2, 2]));
  expect(reasons.join(" ")).toContain(
    `2 chunks, stored as ${scheme}; all ${2 * width} shards are where they should be`,
  );
  expect(spareNodes).toBe(parity);
});

describe.each([
  ["with all shards", []],
  ["with as many nodes down as there are parity shards", victims],
])("%s", (_, down) => {
  beforeAll(() => Promise.all(down.map((node) => cluster.kill(node))));

  test("whole files, parts, older versions, snapshots and encrypted objects can be read", async () => {
    expect([
      same((await fs.get(`${Bucket}/film`)).content, film),
      same(await getObject({ Key: "parts" }), Buffer.concat(parts)),
      same(await getObject({ Key: "parts", PartNumber: 2 }), parts[1]),
      same(await getObject({ Key: "draft", VersionId: oldVersion }), oldDraft),
      same(await getObject({ Bucket: `${Bucket}--then`, Key: "draft" }), newDraft),
      same(await getObject({ Key: "encrypted" }), newDraft),
    ]).toEqual(Array(6).fill("same"));
  });

  test("ranges can be read within and across shards and chunks", async () => {
    const shardEnds = [1, 2, 3, 4].flatMap((count) => [count * mebibyte, 4 * mebibyte + count * 75_000]);
    for (const [first, last] of [[0, 0], ...shardEnds.map((end) => [end - 70_000, end])]) {
      const range = await getObject({ Key: "film", Range: `bytes=${first}-${last}` });
      expect([first, same(range, film.subarray(first, last + 1))]).toEqual([first, "same"]);
    }
  });

  test("appends keep coded chunks, or merge them with the new bytes", async () => {
    const Key = `log-${down.length}`;
    const [short, long] = [sample(1_000, 6), sample(450_000, 7)];
    await s3("PutObject", { Key, Body: short, WriteOffsetBytes: oldDraft.length });
    expect(same(await getObject({ Key }), Buffer.concat([oldDraft, short]))).toBe("same");
    await fs.append(`${Bucket}/${Key}`, long);
    expect(same(await getObject({ Key }), Buffer.concat([oldDraft, short, long]))).toBe("same");
  });
});

test("with those nodes down, an object or a range of one can be copied", async () => {
  await s3("CopyObject", { Key: "copy", CopySource: `${Bucket}/draft?versionId=${oldVersion}` });
  await uploadInParts("excerpt", async (upload) => {
    const source = { CopySource: `${Bucket}/film`, CopySourceRange: "bytes=4000000-4399999" };
    return [(await s3("UploadPartCopy", { ...upload, ...source, PartNumber: 1 })).CopyPartResult.ETag];
  });
  expect(same(await getObject({ Key: "copy" }), oldDraft)).toBe("same");
  expect(same(await getObject({ Key: "excerpt" }), film.subarray(4_000_000, 4_400_000))).toBe("same");
});

test("with the tolerated number of nodes down, explain says that the file cannot survive another loss", async () => {
  const { chunkHolders, reasons, spareNodes } = await explain("film");
  expect(chunkHolders.filter(({ failure }) => failure).map(({ node }) => node)).toEqual(victims);
  expect(reasons.join(" ")).toContain(`${2 * data} of ${2 * width} shards are where they should be`);
  expect(spareNodes).toBe(0);
});

test("the DataNodes supply the missing shards of an encrypted object without its key", async () => {
  await s3("PutObject", { Key: "repaired", Body: newDraft, ServerSideEncryption: "aws:kms" });
  await Promise.all(victims.map((node) => cluster.restart(node)));
  const isWhole = async () => total((await explain("repaired")).chunkHolders, "shardsHeld") === width;
  await cluster.waitUntil("every node has its shard", isWhole);
  await cluster.kill(1);
  expect(same(await getObject({ Key: "repaired" }), newDraft)).toBe("same");
});
