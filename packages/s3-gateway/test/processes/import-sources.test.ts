/**
 * What an import must get from every source, tried on the real stores; Ceph only in the soak suite. The cluster is
 * compared with what the test has written, since the stores' own listings are what is in doubt.
 */
import { S3 } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { describeWith } from "@quorumfs/test-support/needs";
import { type OtherStore, startOtherStore } from "@quorumfs/test-support/s3";
import { isSoak } from "@quorumfs/test-support/suite";
import { putInParts } from "../support/bucket-contents.js";
import { runCommand } from "../support/command.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const sources = [
  { name: "minio", hasVersions: true, hasChecksums: true },
  { name: "garage", hasVersions: false, hasChecksums: true },
  { name: "weed", hasVersions: true, hasChecksums: false },
  { name: "radosgw", hasVersions: true, hasChecksums: false },
] as const;
const awkward = ["a", "a-b", "a.txt", "b/c", "b.txt", "x y+z%20&?#=", "ü😀", "<'\">", "hour=03%3A00.txt"];
const deleted = "(deleted)";

let cluster: GatewayCluster;
let target: S3;

beforeAll(async () => {
  cluster = await startGatewayCluster();
  const { accessKey: accessKeyId, secretKey: secretAccessKey } = cluster.adminKey;
  target = clientOf(cluster.s3Url, { accessKeyId, secretAccessKey });
});

afterAll(async () => {
  target?.destroy();
  await cluster?.[Symbol.asyncDispose]();
});

for (const { name, hasVersions, hasChecksums } of isSoak ? sources : sources.slice(0, -1)) {
  describeWith(name)(`an import from ${name}`, () => {
    let store: OtherStore;
    let source: S3;
    let Bucket: string;
    let isVersioned: boolean;
    /** The contents of each key's versions, newest first. */
    let written: Record<string, string[]>;

    beforeAll(async () => {
      store = await startOtherStore(name);
      const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = store.environment;
      source = clientOf(store.url, { accessKeyId, secretAccessKey });
    });

    afterAll(async () => {
      source?.destroy();
      await store?.[Symbol.asyncDispose]();
    });

    async function newBucket(purpose: string): Promise<void> {
      [Bucket, isVersioned, written] = [`${name}-${purpose}`, false, {}];
      await source.createBucket({ Bucket });
    }

    async function setVersioning(Status: "Enabled" | "Suspended"): Promise<void> {
      await source.putBucketVersioning({ Bucket, VersioningConfiguration: { Status } });
      isVersioned = true;
    }

    async function put(Key: string, text = `${Key} ${written[Key]?.length ?? 0}`): Promise<void> {
      await source.putObject({ Bucket, Key, Body: Buffer.from(text), ContentLength: Buffer.byteLength(text) });
      written[Key] = [text, ...((isVersioned && written[Key]) || [])];
    }

    async function remove(Key: string): Promise<void> {
      await source.deleteObject({ Bucket, Key });
      if (isVersioned) written[Key].unshift(deleted);
      else delete written[Key];
    }

    async function run(...flags: string[]) {
      const args = ["import", store.url, Bucket, "--again", "-o", "json", ...flags];
      const { code, out, err } = await runCommand(cluster, args, store.environment);
      const events = out.split("\n").flatMap((line) => (line === "" ? [] : [JSON.parse(line)]));
      expect({ problems: events.filter(({ event }) => event === "problem"), err, code }).toEqual({
        problems: [],
        err: "",
        code: 0,
      });
      return events.at(-1);
    }

    async function expectImported(): Promise<void> {
      await run();
      const found: Record<string, string[]> = {};
      for await (const { path, versionId, isDeleteMarker } of cluster.admin.versions(Bucket)) {
        const read = () => cluster.admin.get(`${Bucket}/${path}`, isVersioned ? { versionId } : {});
        (found[path] ??= []).push(isDeleteMarker ? deleted : Buffer.from((await read()).content).toString());
      }
      expect(found).toEqual(written);
      const histories = Object.values(written);
      const current = histories.filter(([newest]) => newest !== deleted).length;
      expect(await run("--verify")).toMatchObject({ compared: histories.flat().length, current });
    }

    test("brings awkward names, empty objects and folder objects, and follows changes", async () => {
      await newBucket("names");
      for (const key of awkward) await put(key);
      for (const key of ["empty", "folder/"]) await put(key, "");
      await expectImported();
      await put("a", "another length");
      await remove("b/c");
      await expectImported();
      expect(await run()).toMatchObject({ copied: 0, updated: 0, purged: 0 });
    });

    test("brings multipart objects with their ETags and checksums", async () => {
      await newBucket("parts");
      const algorithms = ["CRC32", "SHA256"] as const;
      for (const Key of algorithms) await putInParts(source, { Bucket, Key, ChecksumAlgorithm: Key });
      await run();
      for (const flags of [[], ["--no-content"]]) await run("--verify", ...flags);
      for (const Key of algorithms) {
        const [theirs, ours] = await Promise.all([source, target].map((s3) => s3.getObject({ Bucket, Key })));
        expect(ours.ETag).toBe(theirs.ETag);
        const contents = await Promise.all([theirs, ours].map(({ Body }) => Body.transformToByteArray()));
        expect(Buffer.compare(contents[0], contents[1])).toBe(0);
        const head = await target.headObject({ Bucket, Key, ChecksumMode: "ENABLED" });
        expect(head[`Checksum${Key}`]).toEqual(hasChecksums ? expect.stringMatching(/=-2$/) : undefined);
      }
    });

    for (const withVersions of hasVersions ? [true, ...(isSoak ? [false] : [])] : [false]) {
      test(`brings a listing of several pages ${withVersions ? "with" : "without"} versions`, async () => {
        await newBucket(`pages-${withVersions}`);
        // The first page ends among the keys that begin with `log`; in SeaweedFS, among the versions of `log` itself.
        const folder = "hour=03%3A00";
        const changing = [`${folder}.txt`, `${folder}/log`, "z"];
        for (const key of [...changing, "deleted"]) await put(key);
        if (withVersions) await setVersioning("Enabled");
        for (const key of changing) await put(key);
        for (const key of [`${folder}-old/deleted`, ...Array(5).fill(`${folder}/log`)]) await put(key);
        for (const key of ["deleted", `${folder}-old/deleted`]) await remove(key);
        const nameOf = (index: number) => (index < 970 ? "a" : index < 995 ? "log" : "m");
        const keys = Array.from({ length: 1010 }, (_, index) => `${folder}/${nameOf(index)}-${index}`);
        while (keys.length > 0) await Promise.all(keys.splice(0, 8).map((key) => put(key)));
        await expectImported();
      });
    }

    if (!hasVersions) return;

    test("brings each version in its order, also from before versioning and while it is suspended", async () => {
      await newBucket("versions");
      for (const key of [...awkward, "deleted", "back"]) await put(key);
      await put("empty", "");
      await setVersioning("Enabled");
      for (const key of [...awkward, "a", "suspended"]) await put(key);
      for (const key of ["deleted", "back"]) await remove(key);
      await put("back");
      await put("folder/", "");
      await setVersioning("Suspended");
      await put("suspended");
      await expectImported();
      expect(await run()).toMatchObject({ copied: 0, updated: 0, purged: 0 });
    });

    if (name !== "radosgw") return;

    test("brings a public access block as it is", async () => {
      await newBucket("block");
      const PublicAccessBlockConfiguration = { BlockPublicAcls: true, BlockPublicPolicy: false };
      await source.putPublicAccessBlock({ Bucket, PublicAccessBlockConfiguration });
      await run();
      expect(await target.getPublicAccessBlock({ Bucket })).toMatchObject({ PublicAccessBlockConfiguration });
    });
  });
}

/** With its key and region given, the SDK looks for them nowhere else. */
function clientOf(endpoint: string, credentials): S3 {
  const options = { endpoint, region: "us-east-1", defaultsMode: "standard", forcePathStyle: true } as const;
  // The SDK would take Garage's composite checksum for one of the whole object.
  return new S3({ ...options, credentials, responseChecksumValidation: "WHEN_REQUIRED" });
}
