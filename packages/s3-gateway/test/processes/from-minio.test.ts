/** The shell blocks of docs/guides/FROM-MINIO.md, run against a real MinIO. Only the placeholders are changed. */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { GetObjectCommand, S3 } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { KeyPair } from "@quorumfs/core";
import { binary, clone, Program, waitUntil } from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";
import {
  addServiceAccount,
  addUser,
  mc,
  type OtherStore,
  s3At,
  S3Program,
  send,
  startOtherStore,
  statement,
} from "@quorumfs/test-support/s3";
import { isSoak } from "@quorumfs/test-support/suite";
import { type AlteringProxy, startAlteringProxy } from "../support/altering-proxy.js";
import { objectsOf, putInParts } from "../support/bucket-contents.js";
import { runCommand } from "../support/command.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const page = readFileSync(join(clone, "docs/guides/FROM-MINIO.md"), "utf8");
const [plan = "", follow = "", end = "", verify = "", importKey = "", ...untested] = [
  ...page.matchAll(/^```sh\n(.*?)\n```$/gms),
].map(([, block]) => block);

const reader = { accessKey: "mover", secretKey: "may-only-read" };
const ofRoot = { accessKey: "root-job", secretKey: "may-do-everything" };
const pages = isSoak ? 40 : 4;
const inDays = (days: number) => new Date(Math.floor(Date.now() / 1000) * 1000 + days * 86_400_000);

describeWith("minio", "mc")("docs/guides/FROM-MINIO.md", () => {
  let cluster: GatewayCluster;
  let minio: OtherStore;
  let source: S3;
  let target: S3;
  let proxy: AlteringProxy;

  beforeAll(async () => {
    [cluster, minio] = await Promise.all([startGatewayCluster(), startOtherStore("minio")]);
    const { AWS_ACCESS_KEY_ID: accessKey = "", AWS_SECRET_ACCESS_KEY: secretKey = "" } = minio.environment;
    source = clientOf(minio.url, { accessKey, secretKey });
    target = clientOf(cluster.s3Url, { accessKey, secretKey });
    proxy = await startAlteringProxy(minio.url);
  });

  afterAll(async () => {
    source?.destroy();
    target?.destroy();
    proxy?.close();
    await minio?.[Symbol.asyncDispose]();
    await cluster?.[Symbol.asyncDispose]();
  });

  const environmentOfSteps = () => ({
    QUORUMFS_ENDPOINT: cluster.endpoints.join(","),
    MINIO_UPDATE: "off",
    XDG_STATE_HOME: cluster.directory,
    XDG_CONFIG_HOME: cluster.directory,
    AWS_ACCESS_KEY_ID: reader.accessKey,
    AWS_SECRET_ACCESS_KEY: reader.secretKey,
    AWS_SESSION_TOKEN: "",
  });

  /** Runs a block in bash, with values in place of the placeholders. */
  function run(block: string, values: Readonly<Record<string, string | undefined>> = {}): Promise<string> {
    const script = block.replaceAll(/\b[A-Z]+_[A-Z]+\b/g, (placeholder) => values[placeholder] ?? placeholder);
    const setUp = `cd; quorumfs() { '${process.execPath}' '${binary("client")}' "$@"; }`;
    return new S3Program(cluster, "bash", { environment: environmentOfSteps() }).run("-ec", `${setUp}\n${script}`);
  }

  /** Runs a step of the import in this process, which has compiled its code already. */
  async function runStep(line: string, key: KeyPair, expectedCode = 0): Promise<string> {
    const [, ...args] = line.replace("MINIO_URL", proxy.url).split(" ");
    const environment = { AWS_ACCESS_KEY_ID: key.accessKey, AWS_SECRET_ACCESS_KEY: key.secretKey };
    const { code, out, err } = await runCommand(cluster, args, environment);
    if (code !== expectedCode) throw new Error(out + err);
    return out;
  }

  /** Starts the step that runs until it is stopped, with a short time between its passes. */
  function startFollowing(url: string): Program {
    const [, ...args] = follow.replace("MINIO_URL", url).split(" ");
    // The writer deletes half of a bucket between two passes.
    return new Program(
      binary("client"),
      [...args, "--interval", isSoak ? "200ms" : "2s", "--accept-losses", "1000"],
      environmentOfSteps(),
    );
  }

  const put = async (Bucket: string, Key: string, more: Partial<Parameters<S3["putObject"]>[0]> = {}) => {
    const { VersionId } = await source.putObject({ Bucket, Key, Body: Key, ...more });
    return { Bucket, Key, VersionId };
  };
  const setVersioning = (Bucket: string, Status: "Enabled" | "Suspended") =>
    source.putBucketVersioning({ Bucket, VersioningConfiguration: { Status } });

  async function fill() {
    const rights = [statement("Allow", "Get*", "*"), statement("Allow", "List*", "*")];
    const admin = { Effect: "Allow", Action: ["admin:ExportIAM", "admin:GetBucketQuota"] };
    await mc(minio, "admin", "policy", "create", "m", "read-all", [...rights, admin]);
    await addUser(minio, reader, "read-all");
    await addServiceAccount(minio, minio.environment["AWS_ACCESS_KEY_ID"], ofRoot);

    for (const Bucket of ["reports", "site", "paused"]) await source.createBucket({ Bucket });
    await setVersioning("reports", "Enabled");
    await setVersioning("paused", "Suspended");
    const rule = { ID: "old", Status: "Enabled", Filter: { Prefix: "old/" }, Expiration: { Days: 3000 } } as const;
    await source.putBucketLifecycleConfiguration({ Bucket: "reports", LifecycleConfiguration: { Rules: [rule] } });
    await source.createBucket({ Bucket: "sealed", ObjectLockEnabledForBucket: true });
    await source.putObjectLockConfiguration({
      Bucket: "sealed",
      ObjectLockConfiguration: {
        ObjectLockEnabled: "Enabled",
        Rule: { DefaultRetention: { Mode: "GOVERNANCE", Days: 30 } },
      },
    });

    await source.createBucket({ Bucket: "photos" });
    await put("photos", "report", { Body: "before versioning" });
    await setVersioning("photos", "Enabled");
    const older = await put("photos", "report", { Body: "first" });
    const purged = await put("photos", "report", { Body: "second" });
    await source.deleteObject({ Bucket: "photos", Key: "report" });
    await put("photos", "report", { Body: "third" });
    const tagged = await put("photos", "2026/große Katze +1&?#%20.jpg", {
      Body: randomBytes(300_000),
      ContentType: "image/jpeg",
      CacheControl: "max-age=60",
      ContentDisposition: "inline",
      ContentEncoding: "gzip",
      ContentLanguage: "de",
      Expires: inDays(9),
      Metadata: { owner: "zoe", "content-type": "not the header" },
      Tagging: "b=1&a=x%20y",
      StorageClass: "REDUCED_REDUNDANCY",
      ChecksumAlgorithm: "SHA256",
    });
    await put("photos", "folder/", { Body: "" });
    await put("photos", "empty", { Body: "", ChecksumAlgorithm: "CRC32C" });
    await put("photos", "deleted");
    const { VersionId: marker } = await source.deleteObject({ Bucket: "photos", Key: "deleted" });
    const film = { Bucket: "photos", Key: "film", ChecksumAlgorithm: "SHA256", Tagging: "long=yes" } as const;
    await putInParts(source, film, [5_300_000, 5_250_000, 17]);
    await put("paused", "a");
    await put("site", "public/index.html");
    for (let number = 0; number < pages; number += 1) await put("site", `page-${number}`);
    const complies = { ObjectLockMode: "COMPLIANCE", ObjectLockRetainUntilDate: inDays(2) } as const;
    const sealed = await put("sealed", "contract", complies);
    await source.deleteObject({ Bucket: "sealed", Key: "contract" });
    const held = await put("sealed", "evidence", { ObjectLockLegalHoldStatus: "ON" });
    const released = await put("sealed", "released", { ObjectLockLegalHoldStatus: "ON" });
    const governed = await put("sealed", "by default");
    const bypassed = await put("sealed", "bypassed");
    return { older, purged, tagged, marker, sealed, held, released, governed, bypassed };
  }

  /** Writes, overwrites and deletes until it is disposed of. */
  function startWriter(): AsyncDisposable {
    let isStopped = false;
    const write = async (): Promise<void> => {
      for (let number = 0; !isStopped; number += 1) {
        await put("site", `page-${number % pages}`, { Body: `${number}` });
        await source.deleteObject({ Bucket: "site", Key: `page-${(number * 7) % pages}` });
        const version = await put("reports", `log-${number % 3}`, { Body: `${number}` });
        // This bounds the history, however long the import takes.
        if (number % 4 === 0 || number > (isSoak ? 200 : 8)) await source.deleteObject(version);
        // At full speed, the writer and MinIO take a whole core.
        if (!isSoak) await pause(500);
      }
    };
    const writing = write();
    return { [Symbol.asyncDispose]: () => ((isStopped = true), writing) };
  }

  test("every shell block of the guide has a test", () => {
    expect(untested).toEqual([]);
  });

  test("after an import with writes and a kill, the same keys see the same objects and are refused the same", async () => {
    const { older, purged, tagged, marker, sealed, held, released, governed, bypassed } = await fill();
    // The first run cannot get this object, so it is certain to be killed before it has copied everything.
    proxy.alter = ({ url = "" }, answer) => {
      if (url.startsWith("/sealed/evidence?versionId"))
        Object.assign(answer, { status: 503, headers: {}, body: Buffer.alloc(0) });
    };
    const has = (name: string) =>
      cluster.admin.stat(name).then(
        () => true,
        () => false,
      );
    const lifecycle = async () => (await cluster.admin.buckets.settings("reports")).settings.lifecycle;

    const [exportKey, dryRun] = plan.split("\n");
    expect(exportKey).toBe("export AWS_ACCESS_KEY_ID=MINIO_KEY AWS_SECRET_ACCESS_KEY=MINIO_SECRET");
    const planned = await runStep(dryRun, reader, 9);
    expect(planned).toMatch(/^bucket photos \(new\): 9 versions .*2 delete markers[^]*^plan: /m);
    expect(planned.match(/^problem: .*/gm)).toEqual([expect.stringMatching(/root-job.*--allow-loss users/)]);
    {
      await using writer = startWriter();
      await using first = startFollowing(proxy.url);
      await waitUntil("the import has begun", () => has("photos/report"));
      first.signal("SIGKILL");
      await first.ended;
      expect(await has("sealed/evidence")).toBe(false);
      proxy.alter = undefined;

      await using second = startFollowing(proxy.url);
      await second.said(/^following: /m);
      await writer[Symbol.asyncDispose]();
      await source.deleteObject(purged);
      await source.deleteObject({ Bucket: "photos", Key: "deleted", VersionId: marker });
      await source.putObjectTagging({ ...tagged, Tagging: { TagSet: [{ Key: "c", Value: "2" }] } });
      await source.putObjectRetention({ ...sealed, Retention: { Mode: "COMPLIANCE", RetainUntilDate: inDays(3) } });
      await source.putObjectLegalHold({ ...released, LegalHold: { Status: "OFF" } });
      await source.deleteObject({ ...bypassed, BypassGovernanceRetention: true });
      await source.deleteObject({ Bucket: "paused", Key: "a" });
      await source.createBucket({ Bucket: "late" });
      await put("late", "a");
      await waitUntil("the changes have arrived", () => has("late/a"));
      // The pass that has found the new bucket began after the last deletion.
      const passes = () => second.stdout.match(/^following: /gm)?.length ?? 0;
      const passesBefore = passes();
      await waitUntil("the deletions have arrived", async () => passes() > passesBefore);
      await second.said(/^following: .*, 3 updated/m);
      expect(await lifecycle()).toBeUndefined();
      second.signal("SIGINT");
      await second.ended;
      expect(second.stderr).toContain("has not ended");
    }
    await put("paused", "a", { Body: "again" });
    // So far the key could only read. The root user and its service accounts need the root user's own.
    const root = {
      accessKey: minio.environment["AWS_ACCESS_KEY_ID"],
      secretKey: minio.environment["AWS_SECRET_ACCESS_KEY"],
    };
    expect(await runStep(end, root)).toMatch(/^ended: .* 0 problems/m);
    expect(await runStep(verify, root)).toMatch(/^compared .*: no differences/m);

    expect(await lifecycle()).toHaveLength(1);
    const { Buckets = [] } = await source.listBuckets();
    for (const { Name = "" } of Buckets) expect(await objectsOf(target, Name)).toEqual(await objectsOf(source, Name));
    const [asReader, asJob] = [reader, ofRoot].map((key) => s3At(cluster.s3Url, key));
    const index = { Bucket: "site", Key: "public/index.html" };
    await send(asReader, "HeadObject", index);
    await expect(send(asReader, "DeleteObject", index)).rejects.toMatchObject({ name: "AccessDenied" });
    await send(asJob, "DeleteObject", index);
    for (const s3 of [source, target]) {
      for (const version of [sealed, held, governed])
        await expect(s3.deleteObject(version)).rejects.toThrow(/WORM|lock|hold|retain|retention/i);
      await expect(s3.deleteObject({ ...sealed, BypassGovernanceRetention: true })).rejects.toThrow();

      expect(await s3.headObject(older)).toMatchObject({ VersionId: older.VersionId, ContentLength: 5 });
      const restored = { Bucket: "photos", Key: "restored" };
      const copied = await s3.copyObject({ ...restored, CopySource: `photos/report?versionId=${older.VersionId}` });
      expect(copied.CopySourceVersionId).toBe(older.VersionId);
      expect(await (await s3.getObject(restored)).Body?.transformToString()).toBe("first");
      const rest = { Bucket: "photos", Prefix: "report", KeyMarker: "report", VersionIdMarker: older.VersionId };
      expect((await s3.listObjectVersions(rest)).Versions).toMatchObject([{ VersionId: "null" }]);
      expect(await s3.deleteObject(older)).toMatchObject({ VersionId: older.VersionId });
      await expect(s3.getObject(older)).rejects.toMatchObject({ name: "NoSuchVersion" });
    }
  });

  test("an application keeps its access key", async () => {
    const credentials = { accessKeyId: "photo-app", secretAccessKey: "secret-from-minio" };
    await run(`echo ${credentials.secretAccessKey} > app.secret\n${importKey}`, { APP_KEY: credentials.accessKeyId });

    const read = new GetObjectCommand({ Bucket: "photos", Key: "report" });
    const { Body } = await cluster.s3Client({ credentials }).send(read);
    expect(await Body?.transformToString()).toBe("third");
  });
});

function clientOf(endpoint: string, { accessKey: accessKeyId, secretKey: secretAccessKey }: KeyPair): S3 {
  return new S3({ endpoint, region: "us-east-1", forcePathStyle: true, credentials: { accessKeyId, secretAccessKey } });
}
