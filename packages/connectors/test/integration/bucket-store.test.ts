/** Tests erasure coding schemes as operators and S3 clients use them, through the CLI and a gateway in this process. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { createSnapshot, directoryBackend, restoreSnapshot } from "@quorumfs/connectors/backup";
import { CopyJudgement, noop, silentLog } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { startCluster } from "@quorumfs/test-support";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { send, startInProcessGateway } from "@quorumfs/test-support/s3";
import { CliBench } from "@quorumfs/test-support/cli";

const ports = { clock: systemClock(), random: systemRandom(), log: silentLog };
const content = randomBytes(300 * 1024);
let cluster, fs, gateway, client, bench;

beforeAll(async () => {
  cluster = await startCluster({ superNode: { partitions: 4 } });
  fs = await cluster.client();
  const key = await fs.keys.create("admin", { allow: ["all:*"] });
  gateway = await startInProcessGateway(fs);
  client = gateway.client(key, { maxAttempts: 3 });
  bench = new CliBench(fs);
});

afterAll(async () => {
  bench.close();
  await gateway.close();
  await cluster.close();
});

const s3 = (operation, input) => send(client, operation, input);
const cli = (line, options = {}) =>
  bench.run(line.split(" "), {
    clock: ports.clock,
    ...options,
    connectTo: () => connect({ endpoints: cluster.endpoints }),
  });

test("bucket set shows the cost, and converts nothing without confirmation", async () => {
  await fs.put("files/a", content);
  expect(await cli("bucket set files --store 4+2 --yes")).toMatchObject({
    err: expect.stringContaining("these would fit: 2+1, 2x"),
  });
  // The clock is frozen, so counting the files never times out.
  const unasked = await cli("bucket set files --store 2+1", { clock: new VirtualClock({ wallMs: 0 }) });
  expect(unasked.out).toContain("store 2+1: 1.5x the size on disk; survives losing 1 disk, but not a machine");
  expect(unasked.out).toContain("will take about 450 KiB on the disks instead of 900 KiB");
  expect(unasked.err).toContain("add --yes");
  await cli("bucket set files --store 2+1", { answer: false });
  expect(await fs.buckets.info("files")).not.toHaveProperty("store");

  await cli("bucket set files --store 2+1", { answer: true });
  expect(await cli("bucket set files --after 2h")).toMatchObject({ code: 0 });
  expect((await fs.buckets.info("files")).store).toEqual({ scheme: "2+1", afterMs: 7_200_000, classes: {} });
  expect((await cli("status")).out).toMatch(/^2\+1 +1\.5x .* 1 disk +files$/m);
  expect(await cli("bucket create files --store 2+1 --if-absent")).toMatchObject({ code: 0 });
  expect((await cli("bucket create files --store 2x --if-absent")).err).toContain("with other settings");
  await cli("bucket set files --store default --yes");
  expect(await cli("wait --in-sync --timeout 2m")).toMatchObject({ code: 0 });
  expect((await cli("doctor --no-disk")).out).toMatch(/^ok +shards +0 B in shards/m);
});

test("objects get the scheme of their storage class, however they are written", async () => {
  await cli("bucket create media --class COLD=2+1 --after 0s");
  await cluster.waitUntil("the gateway knows the bucket", () =>
    fs.buckets.known().some(({ name }) => name === "media"),
  );
  const object = (Key) => ({ Bucket: "media", Key });
  const cold = (Key) => ({ ...object(Key), StorageClass: "COLD" });
  await expect(s3("PutObject", { ...object("a"), Body: "a", StorageClass: "STANDARD_IA" })).rejects.toMatchObject({
    name: "InvalidStorageClass",
  });

  for (const key of ["changed", "standard"]) await s3("PutObject", { ...object(key), Body: content });
  await s3("CopyObject", { ...cold("changed"), CopySource: "media/changed" });
  await s3("CopyObject", { ...cold("copy"), CopySource: "media/standard" });
  await s3("PutObject", { ...cold("put"), Body: content });
  await s3("PutObject", { ...cold("appended"), Body: "a" });
  await s3("PutObject", { ...object("appended"), Body: content, WriteOffsetBytes: 1 });
  const { UploadId } = await s3("CreateMultipartUpload", cold("parts"));
  const { ETag } = await s3("UploadPart", { ...object("parts"), UploadId, PartNumber: 1, Body: content });
  const MultipartUpload = { Parts: [{ PartNumber: 1, ETag }] };
  await s3("CompleteMultipartUpload", { ...object("parts"), UploadId, MultipartUpload });

  const { Contents } = await s3("ListObjectsV2", { Bucket: "media" });
  expect(Contents.map(({ StorageClass }) => StorageClass)).toEqual([...Array(5).fill("COLD"), "STANDARD"]);
  expect(await s3("HeadObject", object("changed"))).toMatchObject({ StorageClass: "COLD", ETag: Contents[5].ETag });
  await cluster.waitUntil("five objects have three shards each", async () => (await fs.status()).coding.shards === 15);
  expect(Buffer.from((await fs.get("media/changed")).content).equals(content)).toBe(true);
});

test("protect gives a default scheme to the buckets without one, and to new ones from S3 and apply", async () => {
  const schemeOf = async (name) => (await fs.buckets.info(name)).store?.scheme;
  const file = join(cluster.dataDir, "buckets.json");
  const declare = (...buckets) => writeFileSync(file, JSON.stringify({ buckets }));
  expect((await cli("protect --machines 1")).err).toContain("takes at least 3 machines, and the cluster has 1");
  const unasked = await cli("protect --disks 1");
  expect(unasked.out).toMatch(/^now +N = 3, 3 copies: 3x.*\nafter +N = 3, 2\+1: 1\.5x/);
  expect(unasked.err).toContain("add --yes");
  expect(await schemeOf("files")).toBe("default");

  expect(await cli("protect --disks 1", { answer: true })).toMatchObject({ code: 0 });
  expect((await cli("protect")).out).toContain("nothing has to change");
  await s3("CreateBucket", { Bucket: "by-s3" });
  declare({ name: "files" }, { name: "declared" }, { name: "as-default", store: "default" });
  expect(await cli(`apply ${file}`)).toMatchObject({ code: 0 });
  for (const name of ["files", "by-s3", "declared", "as-default"]) expect(await schemeOf(name)).toBe("2+1");
  expect((await cli(`apply ${file} --dry-run`)).out).not.toContain("as-default");
  expect((await cli("export")).out).not.toContain("2+1");
  expect(await cli("bucket create by-s3 --store default --if-absent")).toMatchObject({ code: 0 });
});

test("a backup restores a bucket's schemes, also in a cluster with a default one", async () => {
  const { store } = await fs.buckets.create("saved", { store: { scheme: "2x", afterMs: 5, classes: { COLD: "2+1" } } });
  const run = {
    ...ports,
    backend: directoryBackend(join(cluster.dataDir, "backup")),
    reporter: { note: noop, detail: noop, problem: noop },
    progress: { files: 0, bytes: 0, skippedBytes: 0 },
    parallel: 1,
    call: { timeoutMs: 30_000, signal: new AbortController().signal },
  };
  const judgement = new CopyJudgement(new Set(), run.reporter);
  await createSnapshot(run, fs, { judgement, buckets: ["saved"] });
  await restoreSnapshot(run, fs, { judgement, part: { bucket: "saved", path: "", to: "restored" }, files: true });
  expect((await fs.buckets.info("restored")).store).toEqual(store);
});
