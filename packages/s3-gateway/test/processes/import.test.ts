/** `quorumfs import` from a real MinIO and a real gateway, in the cases that the steps of the manual do not meet. */
import { randomBytes } from "node:crypto";
import { gunzipSync, gzipSync } from "node:zlib";
import { S3 } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { describeWith } from "@quorumfs/test-support/needs";
import { type OtherStore, startOtherStore } from "@quorumfs/test-support/s3";
import { type AlteringProxy, startAlteringProxy } from "../support/altering-proxy.js";
import { changing } from "../support/changed-requests.js";
import { objectsOf, putInParts } from "../support/bucket-contents.js";
import { runCommand } from "../support/command.js";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

describeWith("minio")("quorumfs import", () => {
  let cluster: GatewayCluster;
  let minio: OtherStore;
  let source: S3;
  let target: S3;
  let proxy: AlteringProxy;
  /** Empty for all. */
  let Bucket: string;
  let buckets = 0;

  beforeAll(async () => {
    [cluster, minio] = await Promise.all([startGatewayCluster(), startOtherStore("minio")]);
    source = clientOf(minio.url, minio.environment);
    target = clientOf(cluster.s3Url, environmentOf(cluster));
    proxy = await startAlteringProxy(minio.url);
  });

  afterAll(async () => {
    source?.destroy();
    target?.destroy();
    proxy?.close();
    await minio?.[Symbol.asyncDispose]();
    await cluster?.[Symbol.asyncDispose]();
  });

  async function newBucket(kind: "plain" | "versioned" | "locked", s3 = source): Promise<void> {
    Bucket = `bucket-${(buckets += 1)}`;
    proxy.alter = undefined;
    await s3.createBucket({ Bucket, ...(kind === "locked" && { ObjectLockEnabledForBucket: true }) });
    if (kind === "versioned") await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: "Enabled" } });
  }

  async function runFrom(url: string, environment: Readonly<Record<string, string>>, ...flags: string[]) {
    const args = ["import", url, ...(Bucket ? [Bucket] : []), "-o", "json", ...flags];
    const { code, out, err } = await runCommand(cluster, args, environment);
    const events = out.split("\n").flatMap((line) => (line === "" ? [] : [JSON.parse(line)]));
    const problems: string[] = events
      .filter(({ event }) => event === "problem")
      .map(({ subject, message }) => `${subject.replace(`${Bucket}/`, "")}: ${message}`);
    return { code, problems: problems.sort(), events, last: events.at(-1), stderr: err };
  }

  // Accounts make each run costly, and `import-settings.test.ts` of the connectors has their tests.
  const runPlainly = (...flags: string[]) => runFrom(proxy.url, minio.environment, "--no-accounts", ...flags);
  const run = (...flags: string[]) => runPlainly("--again", ...flags);
  const put = (Key: string, Body: string | Buffer = Key, s3 = source) => s3.putObject({ Bucket, Key, Body });
  const textOf = async (Key: string) => (await target.getObject({ Bucket, Key })).Body?.transformToString();
  const succeeds = { code: 0, problems: [], stderr: "" };
  const expectEqual = async (from = source) =>
    expect(await objectsOf(target, Bucket)).toEqual(await objectsOf(from, Bucket));

  test("a dry run counts the work and writes nothing, and no run sends the source anything but reads", async () => {
    await newBucket("versioned");
    await put("a");
    await source.deleteObject({ Bucket, Key: "a" });
    await source.createMultipartUpload({ Bucket, Key: "begun" });

    const { events, code } = await run("--dry-run");
    expect(code).toBe(0);
    expect(events[0]).toMatchObject({ event: "bucket", exists: false, versions: 1, markers: 1, missing: 2 });
    expect(events[1]).toMatchObject({ event: "remark", message: expect.stringMatching(/^unfinished .* begun/) });
    expect(events.at(-2)).toMatchObject({ event: "remark", message: expect.stringMatching(/^1 B fit: there is room/) });
    await expect(cluster.admin.buckets.info(Bucket)).rejects.toMatchObject({ code: "not_found" });

    expect(await runFrom(proxy.url, minio.environment)).toMatchObject({ ...succeeds, last: { copied: 2 } });
    expect([...proxy.methods].filter((method) => method !== "HEAD")).toEqual(["GET"]);
  });

  test("an unfinished upload is reported only for its own bucket", async () => {
    await newBucket("plain");
    await source.createMultipartUpload({ Bucket, Key: "elsewhere" });
    await newBucket("plain");
    await put("elsewhere");
    expect(JSON.stringify((await run("--dry-run")).events)).not.toContain("unfinished");
  });

  test("a retention until 2999 gets 100 years, and a lifecycle rule in the form of 2023 arrives", async () => {
    await newBucket("locked");
    const lock = { ObjectLockMode: "COMPLIANCE", ObjectLockRetainUntilDate: new Date("2999-01-01") } as const;
    await source.putObject({ Bucket, Key: "a", Body: "old", ...lock });
    await put("a", "new");
    const rule = { ID: "old", Status: "Enabled", Prefix: "logs/", Filter: {}, Expiration: { Days: 7 } } as const;
    await source.putBucketLifecycleConfiguration({ Bucket, LifecycleConfiguration: { Rules: [rule] } });
    const shortened = { code: 9, problems: [expect.stringMatching(/^a: .* 100 years.*--allow-loss metadata/)] };

    expect(await run("--dry-run")).toMatchObject(shortened);
    expect(await run()).toMatchObject({ ...shortened, last: { copied: 2 } });
    const { Versions = [] } = await target.listObjectVersions({ Bucket });
    const { Retention } = await target.getObjectRetention({ Bucket, Key: "a", VersionId: Versions[1]?.VersionId });
    expect(Retention?.RetainUntilDate?.getTime()).toBeGreaterThan(Date.now() + 99.9 * 365.25 * 86_400_000);
    expect((await cluster.admin.buckets.settings(Bucket)).settings.lifecycle).toMatchObject([
      { prefix: "logs/", expireDays: 7 },
    ]);
    expect(await run()).toMatchObject({ ...shortened, last: { updated: 0 } });
    expect(await run("--verify")).toMatchObject(shortened);
    expect(await run("--verify", "--allow-loss", "metadata")).toMatchObject(succeeds);
  });

  test("keys with a leading slash mean the same as in MinIO, but only in imported buckets", async () => {
    await newBucket("plain");
    await put("/avatars/1.png", "picture");
    expect(await run()).toMatchObject(succeeds);
    const keysIn = async (s3: S3) => (await s3.listObjectsV2({ Bucket })).Contents?.map(({ Key }) => Key);
    for (const s3 of [source, target]) {
      expect(await (await s3.getObject({ Bucket, Key: "/avatars/1.png" })).Body?.transformToString()).toBe("picture");
      for (const key of ["//new//a", "/gone", "/also-gone"]) await put(key, key, s3);
      await s3.copyObject({ Bucket, Key: "/copy", CopySource: `${Bucket}//avatars/1.png` });
      await s3.deleteObject({ Bucket, Key: "/gone" });
      await s3.deleteObjects({ Bucket, Delete: { Objects: [{ Key: "/also-gone" }] } });
      expect(await keysIn(s3)).toEqual(["avatars/1.png", "copy", "new/a"]);
    }
    const Statement = {
      Effect: "Deny",
      Principal: "*",
      Action: "s3:GetObject",
      Resource: `arn:aws:s3:::${Bucket}/copy`,
    };
    await target.putBucketPolicy({ Bucket, Policy: JSON.stringify({ Statement }) });
    await expect(textOf("/copy")).rejects.toMatchObject({ name: "AccessDenied" });
    const copying = target.copyObject({ Bucket, Key: "b", CopySource: `${Bucket}/%2Fcopy` });
    await expect(copying).rejects.toMatchObject({ name: "AccessDenied" });

    await newBucket("plain", target);
    await put("/a", "", target);
    expect(await keysIn(target)).toEqual(["/a"]);
  });

  test("a history that is too long for memory arrives in order, and follows purges", async () => {
    await newBucket("versioned");
    const ids = [];
    for (let number = 0; number < 210; number += 1) ids.push((await put("log", `${number}`)).VersionId);
    expect(await run()).toMatchObject({ ...succeeds, last: { copied: 210 } });

    for (const index of [0, 100, 209]) await source.deleteObject({ Bucket, Key: "log", VersionId: ids[index] });
    ids.push((await put("log", "last")).VersionId);
    expect(await run()).toMatchObject({ ...succeeds, last: { copied: 1, purged: 3 } });
    const { Versions = [] } = await target.listObjectVersions({ Bucket });
    expect(Versions.map(({ VersionId }) => VersionId)).toEqual(
      ids.filter((_, index) => ![0, 100, 209].includes(index)).reverse(),
    );
  });

  test("an expired retention, metadata beyond ASCII and a rewritten version arrive, and an odd class is named", async () => {
    await newBucket("locked");
    const { VersionId } = await put("rewritten");
    await put("tiered");
    await put("expired");
    proxy.alter = ({ url = "" }, answer) => {
      answer.body = replaced(answer.body, /(?<=<Key>tiered<.*?<StorageClass>)STANDARD/, "WARM-TIER");
      if (!url.includes("/expired?versionId")) return;
      answer.headers["x-amz-object-lock-mode"] = "COMPLIANCE";
      answer.headers["x-amz-object-lock-retain-until-date"] = "2020-01-01T00:00:00.000Z";
      answer.headers["x-amz-meta-city"] = Buffer.from("Köln").toString("latin1");
    };
    const first = await run();
    expect(first).toMatchObject({ ...succeeds, last: { copied: 3 } });
    expect(first.events).toContainEqual(
      expect.objectContaining({ message: expect.stringContaining("class WARM-TIER") }),
    );
    const { attributes, lock } = (await cluster.admin.stat(`${Bucket}/expired`)).file;
    expect(attributes).toMatchObject({ city: "Köln" });
    expect(lock?.retention?.until.getTime()).toBe(Date.UTC(2020, 0));

    const CopySource = `${Bucket}/rewritten?versionId=${VersionId}`;
    await source.copyObject({
      Bucket,
      Key: "rewritten",
      CopySource,
      MetadataDirective: "REPLACE",
      Metadata: { a: "b" },
    });
    expect(await run()).toMatchObject(succeeds);
    const rewrittenIn = async (s3: S3) =>
      (await objectsOf(s3, Bucket)).versions.filter(({ Key }) => Key === "rewritten");
    expect(await rewrittenIn(target)).toEqual(await rewrittenIn(source));
  });

  test("what applications have written to the cluster is neither replaced nor deleted", async () => {
    await newBucket("plain");
    for (const key of ["changed", "deleted", "original"]) await put(key);
    expect(await run()).toMatchObject(succeeds);
    for (const key of ["changed", "deleted", "own"]) await put(key, "by the application", target);
    await cluster.admin.copy(`${Bucket}/original`, `${Bucket}/duplicate`);
    await put("changed", "in the source");
    for (const Key of ["deleted", "original"]) await source.deleteObject({ Bucket, Key });

    expect(await run()).toMatchObject({ code: 9, problems: [expect.stringMatching(/^changed: .*left alone/)] });
    for (const key of ["changed", "deleted", "own"]) expect(await textOf(key)).toBe("by the application");
    expect(await textOf("duplicate")).toBe("original");
    await expect(textOf("original")).rejects.toMatchObject({ name: "NoSuchKey" });
  });

  test("a tag that the source has gained is a problem if an application's version keeps it from being followed", async () => {
    await newBucket("versioned");
    await put("a");
    expect(await run()).toMatchObject(succeeds);
    await put("a", "by the application", target);
    expect(await run()).toMatchObject(succeeds);
    await source.putObjectTagging({ Bucket, Key: "a", Tagging: { TagSet: [{ Key: "secret", Value: "yes" }] } });
    expect(await run()).toMatchObject({ code: 9, problems: [expect.stringMatching(/^a: its tags.* stay so/)] });
  });

  test("once an import has ended, another run changes nothing unless it is asked to go on", async () => {
    await newBucket("plain");
    await put("only-copy");
    expect(await runPlainly()).toMatchObject(succeeds);
    await source.deleteObject({ Bucket, Key: "only-copy" });

    for (const flags of [[], ["--follow"]])
      expect((await runPlainly(...flags)).stderr).toMatch(/precondition_failed.*has ended.*--again/s);
    expect(await textOf("only-copy")).toBe("only-copy");
    expect(await runPlainly("--again")).toMatchObject({ ...succeeds, last: { purged: 1 } });

    await target.deleteBucket({ Bucket });
    await put("for a new bucket");
    expect(await runPlainly()).toMatchObject({ ...succeeds, last: { copied: 1 } });
  });

  test("a key that the listing leaves out is kept, and so is all of a bucket that the source may have made anew", async () => {
    await newBucket("versioned");
    const { VersionId } = await put("a/b");
    expect(await run()).toMatchObject(succeeds);
    // From now on, MinIO does not list a/b.
    const hiding = await put("a");
    expect(await run()).toMatchObject({ code: 9, problems: [expect.stringMatching(/^a\/b: it is kept/)] });

    await source.deleteObject({ Bucket, Key: "a", VersionId: hiding.VersionId });
    await source.deleteObject({ Bucket, Key: "a/b", VersionId });
    proxy.alter = ({ url }, answer) => {
      if (url === "/") answer.body = replaced(answer.body, /<CreationDate>\d{4}/g, "<CreationDate>2999");
    };
    expect(await run("--accept-losses", "2")).toMatchObject({ code: 9, last: { purged: 0 } });
    proxy.alter = ({ url }, answer) => {
      if (url === "/") Object.assign(answer, { status: 403, body: Buffer.alloc(0) });
    };
    expect(await run("--accept-losses", "2")).toMatchObject({ code: 9, last: { purged: 0 } });
    expect(await textOf("a/b")).toBe("a/b");
  });

  test("damaged content is refused, holds up newer versions unless it is skipped, and stays a problem", async () => {
    await newBucket("versioned");
    const { VersionId = "" } = await put("small", "first");
    await put("small", "second");
    await putInParts(source, { Bucket, Key: "parts" });
    proxy.alter = ({ url = "", method }, answer) => {
      const isContent = method === "GET" && answer.headers.etag !== undefined;
      if (isContent && (url.includes(VersionId) || url.includes("/parts?"))) answer.body.fill("x", 0, 4);
    };
    const damage = [expect.stringMatching(/^parts: .*not match/), expect.stringMatching(/^small: .*not match/)];

    expect(await run()).toMatchObject({ code: 9, problems: damage, last: { copied: 0 } });
    expect(await run("--skip-unreadable")).toMatchObject({ code: 9, problems: damage, last: { copied: 1 } });
    expect(await textOf("small")).toBe("second");
    proxy.alter = undefined;
    expect(await run()).toMatchObject({ code: 9, problems: [expect.stringMatching(/^small: .*newer versions/)] });
  });

  test("an import stops once another has taken over its bucket, and adds no version twice", async () => {
    await newBucket("versioned");
    await put("a");
    await source.deleteObject({ Bucket, Key: "a" });
    let second: ReturnType<typeof run> | undefined;
    proxy.alter = ({ url = "" }, answer) => {
      if (!second && url.includes("/a?versionId") && answer.headers.etag) answer.waitsFor = second = run();
    };
    const first = await run("--follow", "--interval", "1s");
    expect(await second).toMatchObject(succeeds);
    await expectEqual();
    expect(first).toMatchObject({ problems: [], stderr: expect.stringContaining("another import has taken over") });
  });

  test("a broken download continues where it stopped", async () => {
    await newBucket("plain");
    await put("large", randomBytes(1_000_000));
    proxy.alter = ({ method }, answer) => {
      if (method === "GET" && answer.body.length > 400_000) answer.breaksAfter = 400_000;
    };
    expect(await run()).toMatchObject({ ...succeeds, last: { bytes: 1_000_000 } });
    await expectEqual();
  });

  test("the plan names keys that cannot be stored, and objects that only their owner can decrypt", async () => {
    await newBucket("plain");
    for (const key of ["fine", "not-utf8", "secret"]) await put(key);
    const sseC = "X-Amz-Server-Side-Encryption-Customer-Algorithm";
    proxy.alter = ({ url = "" }, answer) => {
      if (!url.includes("encoding-type")) return;
      answer.body = replaced(answer.body, /not-utf8/, "not-utf8%FF");
      answer.body = replaced(answer.body, /<Key>secret<.*?<UserMetadata>/, `$&<${sseC}>AES256</${sseC}>`);
    };
    const problems = [expect.stringMatching(/^not-utf8%FF: .*UTF-8/), expect.stringMatching(/^secret: .*SSE-C/)];

    expect(await run("--dry-run")).toMatchObject({ code: 9, problems });
    expect(await run()).toMatchObject({ code: 9, problems, last: { copied: 1, problems: 2 } });
    expect(await run("--verify")).toMatchObject({ code: 9, last: { compared: 1, problems: 2 } });
  });

  /** Takes from the source's key the right to the requests whose URL matches, and to what the listing shows of it. */
  function refuse(pattern: RegExp): void {
    proxy.alter = ({ url = "" }, answer) => {
      if (pattern.test(url)) Object.assign(answer, { status: 403, body: Buffer.alloc(0) });
      if (url.includes("versions")) answer.body = replaced(answer.body, /<UserTags>.*?<\/UserTags>/g, "");
    };
  }

  test("a version whose lock cannot be read is left out whatever the flags say, and the newer ones wait", async () => {
    await newBucket("locked");
    const { VersionId } = await put("a", "old");
    for (const key of ["a", "b"]) await put(key);
    refuse(new RegExp(`^(?=.*legal-hold).*${VersionId}`));
    const problems = [expect.stringMatching(/^a: it waits/), expect.stringMatching(/^a: left out: its lock cannot/)];
    expect(await run("--allow-exposure")).toMatchObject({ code: 9, problems, last: { copied: 1 } });
    refuse(/legal-hold/);
    expect((await run("--dry-run")).problems).toEqual([
      expect.stringContaining("whose legal-hold the source's key may not read"),
    ]);
    proxy.alter = undefined;
    expect(await run()).toMatchObject({ ...succeeds, last: { copied: 2 } });
    await expectEqual();
  });

  test("an object whose tags cannot be read is left out, and a copy keeps the tags that it has", async () => {
    await newBucket("plain");
    const putTagged = (Key: string) => source.putObject({ Bucket, Key, Body: Key, Tagging: "secret=yes" });
    await putTagged("earlier");
    expect(await run()).toMatchObject(succeeds);
    await putTagged("later");
    refuse(/\/(earlier|later)\?tagging/);
    const { code, problems } = await run();
    expect([code, ...problems]).toEqual([
      9,
      expect.stringContaining("whose tagging the source's key may not read"),
      expect.stringMatching(/^earlier: its tags.*--allow-exposure/),
      expect.stringMatching(/^later: left out: its tags/),
    ]);
    await expect(textOf("later")).rejects.toMatchObject({ name: "NoSuchKey" });
    expect(await run("--allow-exposure")).toMatchObject({ ...succeeds, last: { copied: 1, updated: 0 } });
    expect((await target.getObjectTagging({ Bucket, Key: "earlier" })).TagSet).toHaveLength(1);
    expect(await run("--verify")).toMatchObject({ code: 9 });
  });

  test("settings that cannot be read are problems, also for --verify, and keep out a bucket that they may protect", async () => {
    await newBucket("plain");
    await put("a");
    refuse(/\?(encryption|lifecycle)=/);
    const lifecycle = expect.stringMatching(/lifecycle not carried over.*--allow-loss lifecycle/);
    const encryption = expect.stringMatching(/left out: default encryption .*--allow-plaintext/);
    expect(await run()).toMatchObject({ code: 9, problems: [encryption, lifecycle] });
    await expect(cluster.admin.buckets.info(Bucket)).rejects.toMatchObject({ code: "not_found" });
    expect(await run("--allow-plaintext")).toMatchObject({ code: 9, problems: [lifecycle], last: { copied: 1 } });
    expect(await run("--verify")).toMatchObject({ code: 9, problems: [encryption, lifecycle] });
    expect(await run("--verify", "--allow-plaintext", "--allow-loss", "lifecycle")).toMatchObject(succeeds);
  });

  test("--verify finds each kind of difference, and what it could not compare", async () => {
    await newBucket("locked");
    for (const key of ["content", "hold", "metadata", "purged", "retention", "same", "tags", "unreadable"])
      await put(key);
    expect(await run()).toMatchObject(succeeds);
    await put("extra", "", target);
    await cluster.admin.lock(`${Bucket}/hold`, { legalHold: true });
    const retention = { mode: "governance", until: new Date(Date.now() + 86_400_000) } as const;
    await cluster.admin.lock(`${Bucket}/retention`, { retention });
    await target.putObjectTagging({ Bucket, Key: "tags", Tagging: { TagSet: [{ Key: "a", Value: "b" }] } });
    const { versionId = "" } = (await cluster.admin.stat(`${Bucket}/purged`)).file;
    await cluster.admin.delete(`${Bucket}/purged`, { versionId });
    proxy.alter = ({ url = "" }, answer) => {
      if (url.includes("/content?versionId")) answer.body.fill("x");
      if (url.includes("/metadata?")) answer.headers["x-amz-meta-owner"] = "zoe";
      if (url.includes("/unreadable?")) Object.assign(answer, { status: 403, body: Buffer.alloc(0) });
    };

    const { code, problems } = await run("--verify");
    expect(code).toBe(9);
    expect(problems).toEqual([
      "content: it differs in: content",
      expect.stringMatching(/^extra: only the cluster/),
      "hold: it differs in: legal hold",
      "metadata: it differs in: metadata owner",
      expect.stringMatching(/^purged: only the source/),
      "retention: it differs in: retention",
      "tags: it differs in: tags",
      expect.stringMatching(/^unreadable: it could not be compared/),
    ]);
    expect((await run("--verify", "--no-content")).last.notCompared).toContain("content");
  });

  test("--verify names the keys that MinIO may hide, and each imported bucket that the source has lost", async () => {
    await newBucket("plain");
    for (const key of ["a", "a/b"]) await put(key);
    expect(await run()).toMatchObject(succeeds);
    const { events } = await run("--verify");
    expect(events).toContainEqual(expect.objectContaining({ event: "remark", subject: "MinIO" }));

    const subject = `bucket ${Bucket}`;
    Bucket = "";
    proxy.alter = ({ url }, answer) => {
      if (url === "/") answer.body = replaced(answer.body, /<Bucket>.*<\/Bucket>/, "");
    };
    const emptied = await run("--verify");
    expect(emptied.code).toBe(9);
    expect(emptied.events).toContainEqual(expect.objectContaining({ event: "problem", subject }));
  });

  test("the import and --verify name the objects of a page that the listing of versions skips", async () => {
    await newBucket("versioned");
    for (const key of ["a", "b", "c", "d"]) await put(key);
    // The first page ends after `a`, and says that the second begins after `c`.
    proxy.alter = ({ url = "" }, answer) => {
      if (!url.includes("versions") || !/prefix=(&|$)/.test(url) || url.includes("key-marker")) return;
      answer.body = replaced(answer.body, /<Version><Key>b<.*<\/Version>/, "");
      answer.body = replaced(answer.body, /<IsTruncated>false/, "<NextKeyMarker>c</NextKeyMarker><IsTruncated>true");
    };
    const problems = ["b", "c"].map((key) => `${key}: the source has it, and the cluster lacks it`);
    expect(await run()).toMatchObject({ code: 9, problems, last: { copied: 2 } });
    for (const flags of [[], ["--no-content"]])
      expect(await run("--verify", ...flags)).toMatchObject({ code: 9, problems, last: { compared: 2, current: 2 } });

    proxy.alter = undefined;
    expect(await run()).toMatchObject({ ...succeeds, last: { copied: 2 } });
    expect(await run("--verify")).toMatchObject({ ...succeeds, last: { current: 4 } });
  });

  test("the import and --verify notice if the listing of versions hides which one is current", async () => {
    await newBucket("versioned");
    for (const key of ["changed", "deleted"]) await put(key, "old");
    await put("changed", "new");
    await source.deleteObject({ Bucket, Key: "deleted" });
    proxy.alter = ({ url = "" }, answer) => {
      const latest = /<(Version|DeleteMarker)>((?!<\/\1>).)*<IsLatest>true.*?<\/\1>/g;
      if (url.includes("versions")) answer.body = replaced(answer.body, latest, "");
    };
    const problems = [
      expect.stringMatching(/^changed: .*another current/),
      expect.stringMatching(/^deleted: .*no such/),
    ];
    for (const flags of [[], ["--verify"]]) expect(await run(...flags)).toMatchObject({ code: 9, problems });
  });

  test("--verify compares every byte of large content, and recomputes an MD5 unless the import has checked it", async () => {
    await newBucket("plain");
    for (const key of ["checked", "damaged"]) await put(key, Buffer.alloc(1_500_000, key));
    const damaging =
      (key: string): typeof proxy.alter =>
      ({ url, method }, { body }) =>
        void (method === "GET" && url === `/${Bucket}/${key}` && body.fill("x", body.length - 1));
    proxy.alter = damaging("damaged");
    expect(await run("--accept-damaged")).toMatchObject(succeeds);
    const factsOf = async (key: string) => (await cluster.admin.stat(`${Bucket}/${key}`)).file.attributes["s3:content"];
    expect([await factsOf("checked"), await factsOf("damaged")].map((text) => JSON.parse(text).checked)).toEqual([
      true,
      undefined,
    ]);
    const { events, ...verified } = await run("--verify");
    expect(verified).toMatchObject(succeeds);
    expect(JSON.stringify(events)).toContain("1 version whose content in the source does not match");
    proxy.alter = damaging("checked");
    expect((await run("--verify")).problems).toEqual(
      ["checked", "damaged"].map((key) => `${key}: it differs in: content`),
    );
  });

  test("MinIO's own kind of metadata arrives under a name that the import reports", async () => {
    await newBucket("plain");
    const adding = changing(clientOf(minio.url, minio.environment), ({ headers }) => (headers["x-minio-meta-a"] = "b"));
    await put("a", "a", adding as S3).finally(() => adding.destroy());
    const renamed = { code: 9, problems: [expect.stringContaining("as x-amz-meta-x-minio-meta-NAME")] };
    expect(await run()).toMatchObject({ ...renamed, last: { copied: 1 } });
    // A run that has nothing left to copy still speaks for the whole import.
    expect(await run()).toMatchObject(renamed);
    expect((await target.headObject({ Bucket, Key: "a" })).Metadata).toEqual({ "x-minio-meta-a": "b" });
  });

  test("as AWS: SlowDown is waited out, an event hold keeps its version, and an expired token is named", async () => {
    await newBucket("locked");
    const lock = { ObjectLockMode: "COMPLIANCE", ObjectLockRetainUntilDate: new Date(Date.now() + 60_000) } as const;
    await source.putObject({ Bucket, Key: "held", Body: "terms", ...lock });
    const refusal = (status: number, code: string) => ({
      status,
      body: Buffer.from(`<Error><Code>${code}</Code></Error>`),
    });
    const slowed = new Set<string>();
    proxy.alter = ({ url = "" }, answer) => {
      if (!slowed.has(url) && /^\/$|\?versioning/.test(url)) Object.assign(answer, refusal(503, "SlowDown"));
      slowed.add(url);
      answer.body = replaced(answer.body, /<UserMetadata>.*?<\/UserMetadata>/g, "");
      if (!answer.headers["x-amz-object-lock-mode"]) return;
      answer.headers["x-amz-object-lock-event-hold"] = "ON";
      answer.headers["x-amz-object-lock-retain-until-date"] = new Date(Date.now() - 60_000).toISOString();
    };
    expect(await run()).toMatchObject({ code: 9, problems: [expect.stringContaining("in place of an event hold")] });
    const { VersionId } = await target.headObject({ Bucket, Key: "held" });
    await expect(target.deleteObject({ Bucket, Key: "held", VersionId })).rejects.toMatchObject({
      name: "AccessDenied",
    });
    expect(await run("--verify", "--allow-loss", "metadata")).toMatchObject(succeeds);

    proxy.alter = ({ url = "" }, answer) =>
      void (url.includes("versions") && Object.assign(answer, refusal(400, "ExpiredToken")));
    expect((await run()).stderr).toMatch(/permission_denied.*ExpiredToken.*AWS_SESSION_TOKEN/);
  });

  test("as Google: versions are listed on request and oldest first, and gzip content stays packed", async () => {
    await newBucket("versioned");
    for (const text of ["first", "second"])
      await source.putObject({ Bucket, Key: "page", Body: gzipSync(text), ContentEncoding: "gzip" });
    proxy.alter = ({ url = "", headers }, answer) => {
      Object.assign(answer.headers, { server: "UploadServer", "x-amz-id-2": "" });
      if (url.includes("versions")) {
        answer.body = replaced(answer.body, /(<Version>.*?<\/Version>)(<Version>.*<\/Version>)/, "$2$1");
        if (headers["x-amz-interop-list-objects-format"] !== "enabled")
          answer.body = replaced(answer.body, /ListVersionsResult/g, "ListBucketResult");
      }
      if (answer.headers["content-encoding"] !== "gzip") return;
      answer.headers["x-goog-stored-content-encoding"] = "gzip";
      if (headers["accept-encoding"] === "gzip") return;
      delete answer.headers["content-encoding"];
      if (answer.body.length > 0) answer.body = gunzipSync(answer.body);
    };
    expect(await run()).toMatchObject({ ...succeeds, last: { copied: 2 } });
    expect(await run("--verify")).toMatchObject(succeeds);
    await expectEqual();
  });

  test("the cluster's own gateway is refused as the source", async () => {
    await newBucket("plain", target);
    const refused = { events: [], stderr: expect.stringContaining("is a gateway of this cluster") };
    for (const flags of [[], ["--verify"]])
      expect(await runFrom(cluster.s3Url, environmentOf(cluster), ...flags)).toMatchObject(refused);
  });

  test("a store without MinIO's extensions is imported with its ids, ACLs, locks and parts, and followed", async () => {
    await using other = await startGatewayCluster();
    const s3 = clientOf(other.s3Url, environmentOf(other));
    await newBucket("locked", s3);
    const first = await put("a", "first", s3);
    await s3.deleteObject({ Bucket, Key: "a" });
    await s3.putObject({ Bucket, Key: "a", Body: "x", ACL: "public-read", ObjectLockLegalHoldStatus: "ON" });
    await putInParts(s3, { Bucket, Key: "parts", ChecksumAlgorithm: "CRC32", ChecksumType: "FULL_OBJECT" });
    await s3.putObject({ Bucket, Key: "moved", Body: "x", WebsiteRedirectLocation: "/a" });
    const runOther = (...flags: string[]) => runFrom(other.s3Url, environmentOf(other), "--again", ...flags);
    expect(await runOther()).toMatchObject(succeeds);
    expect(await target.headObject({ Bucket, Key: "moved" })).toMatchObject({ WebsiteRedirectLocation: "/a" });
    const { Grants } = await target.getObjectAcl({ Bucket, Key: "a" });
    expect(Grants).toContainEqual(expect.objectContaining({ Permission: "READ" }));
    // The attribute with the ETag, the parts and their checksums is the one that the gateway has written.
    const factsIn = async ({ admin: fs }: GatewayCluster) => {
      const { etag, sum, parts, partSums } = JSON.parse(
        (await fs.stat(`${Bucket}/parts`)).file.attributes["s3:content"],
      );
      return { etag, sum, parts, partSums };
    };
    expect(await factsIn(cluster)).toEqual(await factsIn(other));

    await s3.putObjectLegalHold({ Bucket, Key: "a", LegalHold: { Status: "OFF" } });
    await s3.putObjectTagging({ Bucket, Key: "a", Tagging: { TagSet: [{ Key: "a", Value: "b" }] } });
    await s3.deleteObject({ Bucket, Key: "a", VersionId: first.VersionId });
    await put("a", "newest", s3);
    expect(await runOther()).toMatchObject({ ...succeeds, last: { copied: 1, updated: 1, purged: 1 } });
    expect(await runOther("--verify")).toMatchObject(succeeds);
    await expectEqual(s3);

    await newBucket("versioned", s3);
    for (const text of ["first", "second"]) await put("a", text, s3);
    await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: "Suspended" } });
    await put("a", "without a number", s3);
    await put("b", "without a number", s3);
    expect(await runOther()).toMatchObject({ ...succeeds, last: { copied: 4 } });
    await expectEqual(s3);
    const addNumberedVersions = async () => {
      await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: "Enabled" } });
      await put("b", "first", s3);
      await s3.deleteObject({ Bucket, Key: "b" });
      return put("b", "second", s3);
    };
    await addNumberedVersions();
    expect(await runOther()).toMatchObject({ ...succeeds, last: { copied: 3 } });
    await expectEqual(s3);

    // A file without versions can reserve no numbers.
    await newBucket("plain", s3);
    await put("b", "before versioning", s3);
    expect(await runOther()).toMatchObject(succeeds);
    const { VersionId } = await addNumberedVersions();
    const newId = expect.stringContaining("it has a new id");
    expect(await runOther()).toMatchObject({ code: 9, problems: [newId, newId, newId], last: { copied: 3 } });
    expect(await runOther("--allow-loss", "version-ids")).toMatchObject({ ...succeeds, last: { copied: 0 } });
    expect(await runOther("--verify", "--allow-loss", "version-ids")).toMatchObject(succeeds);
    await expect(target.headObject({ Bucket, Key: "b", VersionId })).rejects.toMatchObject({ name: "NotFound" });
    s3.destroy();
  });
});

function environmentOf({ adminKey: key }: GatewayCluster) {
  return { AWS_ACCESS_KEY_ID: key.accessKey, AWS_SECRET_ACCESS_KEY: key.secretKey, AWS_SESSION_TOKEN: "" };
}

function clientOf(endpoint: string, environment: Readonly<Record<string, string>>): S3 {
  const { AWS_ACCESS_KEY_ID: accessKeyId = "", AWS_SECRET_ACCESS_KEY: secretAccessKey = "" } = environment;
  return new S3({ endpoint, region: "us-east-1", forcePathStyle: true, credentials: { accessKeyId, secretAccessKey } });
}

function replaced(body: Buffer, pattern: RegExp, text: string): Buffer {
  return Buffer.from(body.toString().replace(pattern, text));
}
