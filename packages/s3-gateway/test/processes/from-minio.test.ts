/** The shell blocks of docs/FROM-MINIO.md, run against a real MinIO. Only the placeholders are changed. */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  GetObjectTaggingCommand,
  HeadObjectCommand,
  PutObjectCommand,
} from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { isInstalled } from "../../../../scripts/test-programs.mjs";
import { binary, clone } from "../../../local-cluster/test/support/built.js";
import { type OtherStore, startOtherStore } from "../../../connectors/test/support/other-stores.js";
import { S3Cluster, startTimeoutMs } from "../support/s3-cluster.js";
import { describeProgram, S3Program } from "../support/s3-program.js";

jest.setTimeout(180_000);

const page = readFileSync(join(clone, "docs/FROM-MINIO.md"), "utf8");
const [createKey = "", copy = "", syncAndCheck = "", importKey = "", ...untested] = [
  ...page.matchAll(/^```sh\n(.*?)\n```$/gms),
].map(([, block]) => block);

describeProgram(isInstalled("minio") ? "rclone" : "minio")("docs/FROM-MINIO.md", () => {
  let cluster: S3Cluster;
  let minio: OtherStore;

  beforeAll(async () => {
    cluster = await S3Cluster.start({ nodes: 1 });
    minio = await startOtherStore("minio");
  }, startTimeoutMs);

  afterAll(async () => {
    await minio?.[Symbol.asyncDispose]();
    await cluster?.[Symbol.asyncDispose]();
  });

  /** Runs a block in bash, with values in place of the placeholders. */
  function run(block: string, values: Readonly<Record<string, string | undefined>> = {}): Promise<string> {
    const script = block.replaceAll(/\b[A-Z]+_[A-Z]+\b/g, (placeholder) => values[placeholder] ?? placeholder);
    const setUp = `cd; quorumfs() { '${process.execPath}' '${binary("client")}' "$@"; }`;
    const environment = { QUORUMFS_ENDPOINT: cluster.processes.endpoints.join(","), MINIO_UPDATE: "off" };
    return new S3Program(cluster, "bash", { environment }).run("-ec", `${setUp}\n${script}`);
  }

  test("every shell block of the guide has a test", () => {
    expect(untested).toEqual([]);
  });

  test("rclone copies buckets, objects and metadata, and a second run copies the changes", async () => {
    const object = { Bucket: "photos", Key: "2026/große Katze +1.jpg" };
    const headers = { ContentType: "image/jpeg", CacheControl: "max-age=60", Metadata: { owner: "zoe" } };
    const content = randomBytes(300_000);
    for (const Bucket of ["photos", "empty"]) await minio.s3.send(new CreateBucketCommand({ Bucket }));
    await minio.s3.send(new PutObjectCommand({ ...object, ...headers, Body: content, Tagging: "a=b" }));
    for (const Key of ["changed", "deleted"]) {
      await minio.s3.send(new PutObjectCommand({ Bucket: "photos", Key, Body: "before" }));
    }
    await cluster.fs.put("files/unrelated", "stays");

    const [, accessKey, secretKey] = /access key +(\S+)[^]*?secret[ a-z]* +(\S+)/i.exec(await run(createKey)) ?? [];
    await run(copy, {
      MINIO_URL: minio.url,
      MINIO_KEY: minio.environment["AWS_ACCESS_KEY_ID"],
      MINIO_SECRET: minio.environment["AWS_SECRET_ACCESS_KEY"],
      GATEWAY_URL: cluster.url,
      MOVE_KEY: accessKey,
      MOVE_SECRET: secretKey,
    });
    expect(await run("rclone lsf quorumfs:")).toContain("empty/");
    await minio.s3.send(new PutObjectCommand({ Bucket: "photos", Key: "changed", Body: "afterwards" }));
    await minio.s3.send(new DeleteObjectCommand({ Bucket: "photos", Key: "deleted" }));
    await run(syncAndCheck);

    const s3 = cluster.client();
    expect(await s3.send(new HeadObjectCommand(object))).toMatchObject({
      ...headers,
      Metadata: { ...headers.Metadata, mtime: expect.any(String) },
    });
    expect((await s3.send(new GetObjectTaggingCommand(object))).TagSet ?? []).toEqual([]);
    expect(content.equals((await cluster.fs.get(`photos/${object.Key}`)).content)).toBe(true);
    expect(await run("rclone cat quorumfs:photos/changed")).toBe("afterwards");
    await expect(cluster.fs.stat("photos/deleted")).rejects.toMatchObject({ code: "not_found" });
    await cluster.fs.stat("files/unrelated");
  });

  test("an application keeps its access key", async () => {
    const credentials = { accessKeyId: "photo-app", secretAccessKey: "secret-from-minio" };
    await run(`echo ${credentials.secretAccessKey} > app.secret\n${importKey}`, { APP_KEY: credentials.accessKeyId });

    const read = new GetObjectCommand({ Bucket: "photos", Key: "changed" });
    const { Body } = await cluster.client({ credentials }).send(read);
    expect(await Body?.transformToString()).toBe("afterwards");
  });

  (isInstalled("mc") ? test : test.skip)("mc works with buckets and objects", async () => {
    const listed = await run(`mc alias set q ${cluster.url} ${cluster.key.accessKey} ${cluster.key.secretKey} >&2
      mkdir site; echo hello > site/index.html
      { mc mb q/site; mc mirror site q/site; mc cp q/site/index.html q/site/copy.html; mc rm q/site/index.html; } >&2
      mc ls q/site`);
    expect(listed).toMatch(/^.* 6B .*copy\.html\n$/);
  });
});
