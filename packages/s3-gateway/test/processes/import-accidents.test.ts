/** `quorumfs import` from a real MinIO that has accidents. Each test continues where the last one ended. */
import { cp, mkdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { S3 } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { binary, Program, waitUntil } from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";
import { addUser, mc, type OtherStore, startOtherStore, statement } from "@quorumfs/test-support/s3";
import { runCommand } from "../support/command.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

describeWith("minio", "mc")("an import whose source has had an accident", () => {
  let cluster: GatewayCluster;
  let minio: OtherStore;
  let source: S3;
  const reader = { AWS_ACCESS_KEY_ID: "reader", AWS_SECRET_ACCESS_KEY: "reader-secret" };
  const admin = (line: string, ...more: (readonly object[])[]) => mc(minio, ...line.split(" "), ...more);
  const put = (Bucket: string, Key: string, Body = Key) => source.putObject({ Bucket, Key, Body });

  function launch(flags: readonly string[]): Program {
    return new Program(binary("client"), ["import", minio.url, "--again", ...flags], {
      ...minio.environment,
      XDG_STATE_HOME: cluster.directory,
      XDG_CONFIG_HOME: cluster.directory,
      QUORUMFS_ENDPOINT: cluster.endpoints.join(),
    });
  }

  async function run(flags: readonly string[] = [], key = {}) {
    const args = ["import", minio.url, "--again", ...flags];
    const { code, err } = await runCommand(cluster, args, { ...minio.environment, ...key });
    return { code, stderr: err };
  }

  /** All that the cluster has got from the source. */
  async function held() {
    const { admin: fs } = cluster;
    const versions = [];
    for (const bucket of ["app", "sealed"]) {
      for await (const entry of fs.versions(bucket))
        if (entry.kind === "version") versions.push([entry.name, entry.etag, entry.lock?.legalHold]);
    }
    const keys = (await fs.keys.list()).map(({ name }) => name);
    return {
      versions,
      keys,
      policies: await fs.access.policies(),
      tags: (await fs.buckets.settings("app")).settings.tags,
    };
  }

  async function expectStop(reason: RegExp, flags: readonly string[] = [], key = {}): Promise<void> {
    const before = await held();
    expect(await run(flags, key)).toEqual({ code: 4, stderr: expect.stringMatching(reason) });
    expect(await held()).toEqual(before);
  }

  /** Restarts MinIO on an empty volume, or on one that was kept earlier. The present one is kept under the name `keepAs`. */
  const restore = (name: string, { keepAs = "", change = async (_data: string): Promise<unknown> => undefined } = {}) =>
    minio.restart(async (at) => {
      if (keepAs) await rename(join(at, "data"), join(at, keepAs));
      else await rm(join(at, "data"), { recursive: true });
      if (name === "empty") {
        // MinIO dates such buckets in the year 1.
        for (const bucket of ["app", "sealed"]) await mkdir(join(at, "data", bucket), { recursive: true });
      } else await cp(join(at, name), join(at, "data"), { recursive: true });
      await change(join(at, "data"));
    });

  beforeAll(async () => {
    [cluster, minio] = await Promise.all([startGatewayCluster(), startOtherStore("minio")]);
    const { AWS_ACCESS_KEY_ID: accessKeyId = "", AWS_SECRET_ACCESS_KEY: secretAccessKey = "" } = minio.environment;
    const credentials = { accessKeyId, secretAccessKey };
    source = new S3({ endpoint: minio.url, region: "us-east-1", forcePathStyle: true, credentials });
    await source.createBucket({ Bucket: "app" });
    await source.createBucket({ Bucket: "sealed", ObjectLockEnabledForBucket: true });
    await admin("tag set m/app team=web");
    await admin("admin policy create m reading", [statement("Allow", "Get*", "*"), statement("Allow", "List*", "*")]);
    await addUser(minio, { accessKey: "reader", secretKey: reader.AWS_SECRET_ACCESS_KEY }, "reading");
    for (const key of "abcdefgh") await put("app", key);
    await put("sealed", "other");
    await source.putObject({ Bucket: "sealed", Key: "held", Body: "x", ObjectLockLegalHoldStatus: "ON" });
    await restore("backup", { keepAs: "backup" });
    for (const key of ["x", "y", "z"]) await put("app", key);
  });

  afterAll(async () => {
    source?.destroy();
    await minio?.[Symbol.asyncDispose]();
    await cluster?.[Symbol.asyncDispose]();
  });

  test("--follow waits while MinIO runs on an empty volume, and goes on when the volume is back", async () => {
    await using follower = launch(["--follow", "--interval", "1s"]);
    await follower.said(/^following: /m);
    const before = await held();
    expect(before).toMatchObject({ keys: expect.arrayContaining(["reader"]), tags: { team: "web" } });
    expect(before.versions).toHaveLength(13);
    await restore("empty", { keepAs: "whole" });
    await follower.said(/is another MinIO .* --accept-source [\w-]{36}/);
    expect(await held()).toEqual(before);

    await restore("whole");
    await put("app", "later");
    await waitUntil("the import has gone on", async () => (await held()).versions.length === 14);
  });

  test("a key that is not told the deployment id follows a deletion, since other objects are still there", async () => {
    await source.deleteObject({ Bucket: "app", Key: "a" });
    expect(await run(["app"], reader)).toMatchObject({ code: 9 });
    // Nor is it told the quota.
    expect(await run(["app", "--allow-loss", "settings"], reader)).toMatchObject({ code: 0 });
    expect((await held()).versions).toHaveLength(13);
  });

  test("the same MinIO stops the import if it is restored from a backup, even in a dry run", async () => {
    await restore("backup");
    await expectStop(/lacks the newest versions that were imported in bucket app/);
    await expectStop(/--accept-losses 4/, ["--dry-run"]);
  });

  test("an object is not replaced by an older one, and a version under legal hold is not purged", async () => {
    await put("app", "b", "newer");
    expect(await run(["--accept-losses", "4"])).toMatchObject({ code: 0 });
    await restore("backup", { change: (data) => rm(join(data, "sealed", "held"), { recursive: true }) });
    await expectStop(/1 object in bucket app in an older state .* 1 version under legal hold in bucket sealed/);
  });

  test("a bucket or the accounts are emptied only with the flag that the error names", async () => {
    const change = async (data: string) => {
      await rename(join(data, "app"), join(data, "..", "lost-app"));
      await mkdir(join(data, "app"));
      await rm(join(data, ".minio.sys", "config", "iam"), { recursive: true });
    };
    await restore("backup", { change });
    await expectStop(/lacks 8 of the 8 imported .* app, and lacks 2 of the 3 imported accounts.* --accept-losses 10/);
    await expectStop(/--accept-losses 10/, ["--accept-losses", "9"]);

    expect(await run(["--accept-losses", "10"])).toMatchObject({ code: 0 });
    const { versions, keys } = await held();
    expect(versions).toHaveLength(2);
    expect(keys).not.toContain("reader");
  });

  test("another MinIO stops the import, also with a ledger of 0.3.0, which has no deployment id", async () => {
    await restore("empty");
    await expectStop(/is another MinIO/, ["--accept-losses", "100"]);

    const name = `.imports/settings/${encodeURIComponent(new URL(minio.url).host)}.json`;
    const entries: [string, unknown][] = JSON.parse(Buffer.from((await cluster.admin.get(name)).content).toString());
    await cluster.admin.put(name, JSON.stringify(entries.filter(([id]) => id !== "source")));
    await expectStop(/nothing proves that it is the store/);
  });
});
