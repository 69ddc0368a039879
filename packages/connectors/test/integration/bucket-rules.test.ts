/** Lifecycle and notification rules, through the SDK, the command line and a gateway, all in this process. */
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { isDeepStrictEqual } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { createSnapshot, directoryBackend, restoreSnapshot } from "@quorumfs/connectors/backup";
import { CopyJudgement, dayMs, noop, ruleForChange, silentLog } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { grpcNetwork } from "@quorumfs/rpc";
import { startCluster } from "@quorumfs/test-support";
import { send, startInProcessGateway } from "@quorumfs/test-support/s3";
import { CliBench } from "@quorumfs/test-support/cli";

const ports = { clock: systemClock(), random: systemRandom(), log: silentLog };
const closers = [];
let cluster, fs, s3, bench;

/**
 * Starts a cluster with a gateway. The key `admin` has all rights, and the key `creator` has only the `admin` right.
 */
async function start(superNode = {}) {
  const started = await startCluster({ nodes: 1, superNode: { partitions: 4, ...superNode } });
  const client = await started.client();
  const pairs = [
    await client.keys.create("admin", { allow: ["all:*"] }),
    await client.keys.create("creator", { allow: ["admin:*"] }),
  ];
  const gateway = await startInProcessGateway(client);
  const [admin, creator] = pairs.map((pair) => gateway.client(pair));
  closers.push(async () => {
    await gateway.close();
    await started.close();
  });
  const sendAs = (operation, input, key = "admin") => send({ admin, creator }[key], operation, input);
  return { cluster: started, fs: client, s3: sendAs };
}

beforeAll(async () => {
  ({ cluster, fs, s3 } = await start());
  bench = new CliBench(fs);
});

afterAll(async () => {
  bench.close();
  for (const close of closers) await close();
});

function cli(line, options = {}) {
  const connectTo = () => connect({ endpoints: cluster.endpoints });
  return bench.run(line.split(" "), { connectTo, clock: ports.clock, ...options });
}

let buckets = 0;

async function newBucket(paths: string[] = [], through = { fs, s3 }) {
  const Bucket = `bucket-${(buckets += 1)}`;
  await through.s3("CreateBucket", { Bucket });
  await Promise.all(paths.map((path) => through.fs.put(`${Bucket}/${path}`, path)));
  return Bucket;
}

async function pathsOf(bucket) {
  const paths = [];
  for await (const { path } of fs.list(bucket)) paths.push(path);
  return paths;
}

const numbered = (count) => Array.from({ length: count }, (_, index) => `a/${String(index).padStart(3, "0")}`);
const TagSet = [{ Key: "a", Value: "b" }];
const expired = { id: "old", expireAtMs: dayMs };

describe("a lifecycle pass", () => {
  test("removes the files that a dry run listed, and reports them", async () => {
    const bucket = await newBucket(["logs/a", "logs/large", "other"]);
    const add = `lifecycle add ${bucket}/logs/ --expire 2020-01-01 --smaller-than 7`;
    expect((await cli(`${add} --dry-run`)).out).toMatch(/^due .*logs\/a .*\n.*would remove 1 file \(6 B\)/);
    expect((await cli(`lifecycle list ${bucket}`)).out).toContain("no lifecycle rules");
    expect((await cli(add)).out).toMatch(/rule-1 .* below 7 B +expire from 2020-01-01/);
    expect((await cli(`lifecycle run ${bucket} --dry-run`)).out).toContain("would remove 1 file");
    expect(await pathsOf(bucket)).toHaveLength(3);

    expect(await cli(`lifecycle run ${bucket}`)).toMatchObject({ code: 0 });
    expect(await pathsOf(bucket)).toEqual(["logs/large", "other"]);
    expect((await cli(`lifecycle list ${bucket}`)).out).toMatch(/last pass .*examined 2; removed 1 file/);
    const event = async () => (await fs.events()).events.find(({ kind }) => kind === "lifecycle.applied");
    await cluster.waitUntil("the event is stored", async () => (await event()) !== undefined);
    expect((await event()).fields).toMatchObject({ bucket, files: "1" });
    expect(await cli(`lifecycle remove ${bucket} rule-2`)).toMatchObject({ err: expect.stringContaining("no rule") });
    expect((await cli(`lifecycle remove ${bucket} rule-1`)).out).toContain("no lifecycle rules");
  });

  test("keeps a file that was rewritten after it was listed", async () => {
    const bucket = await newBucket(numbered(70));
    await fs.buckets.setSettings(bucket, { lifecycle: [expired] });
    const onAction = async ({ name }) => void (name.endsWith("/000") && (await fs.put(`${bucket}/a/069`, "new")));
    expect(await fs.lifecycle.run(bucket, { onAction })).toMatchObject({ files: 69, changed: 1, failed: 0 });
    expect(await pathsOf(bucket)).toEqual(["a/069"]);
  });

  test("stops applying a rule that is removed during the pass", async () => {
    const bucket = await newBucket([...numbered(70), "b"]);
    const other = { ...expired, id: "b", prefix: "b" };
    await fs.buckets.setSettings(bucket, { lifecycle: [{ ...expired, prefix: "a" }, other] });
    const onAction = async ({ name }) => {
      if (name.endsWith("/000")) await fs.buckets.setSettings(bucket, { lifecycle: [other] });
    };
    await fs.lifecycle.run(bucket, { onAction });
    expect(await pathsOf(bucket)).toEqual(numbered(70).slice(64));
  });

  test("expires nothing early if the clocks of its caller and the SuperNode are ahead", async () => {
    const bucket = await newBucket(["a"]);
    await fs.buckets.setSettings(bucket, { lifecycle: [{ id: "a", expireDays: 1 }] });
    const clock = { ...systemClock(), wallMs: () => Date.now() + 9 * dayMs };
    const real = grpcNetwork(ports);
    const connectAhead = (options) => {
      const channel = real.connect(options);
      const unary = async (...call) => {
        const answer = await channel.unary(...call);
        return "nowMs" in answer ? { ...answer, nowMs: clock.wallMs() } : answer;
      };
      return new Proxy(channel, { get: (_, name) => (name === "unary" ? unary : channel[name]?.bind(channel)) });
    };
    await using ahead = await connect({ endpoints: cluster.endpoints, clock, network: { connect: connectAhead } });
    expect(await ahead.lifecycle.run(bucket)).toMatchObject({ examined: 1, files: 0 });
    expect((await fs.lifecycle.status(bucket)).lastPass.startedAt.getTime()).toBeGreaterThan(Date.now() + dayMs);
  });
});

describe("in a versioned bucket, a lifecycle pass", () => {
  /**
   * Creates a versioned bucket. Each word of `steps` is a path to write, or to delete if it starts with a dash. A
   * write's size is its position in `steps`.
   */
  async function versioned(steps, settings) {
    const bucket = await newBucket(["null"]);
    await fs.buckets.setSettings(bucket, { versioning: "enabled", ...settings });
    for (const [index, step] of steps.split(" ").entries()) {
      await (step.startsWith("-")
        ? fs.delete(`${bucket}/${step.slice(1)}`)
        : fs.put(`${bucket}/${step}`, "x".repeat(index)));
    }
    return bucket;
  }

  async function versionsOf(bucket) {
    const versions = [];
    for await (const version of fs.versions(bucket)) versions.push(version);
    return versions;
  }

  const historyOf = async (bucket) =>
    (await versionsOf(bucket)).map(({ path, size, isDeleteMarker }) => (isDeleteMarker ? `-${path}` : path + size));

  test("keeps the newest noncurrent versions and any locked ones, and removes only markers that hide nothing", async () => {
    const lifecycle = [{ id: "a", keepOlder: 1, expireMarkers: true }];
    const bucket = await versioned("a a a -a a b -b null null", { lifecycle, objectLock: {} });
    await fs.delete(`${bucket}/lone`, { evenIfAbsent: true });
    const { versionId } = (await versionsOf(bucket)).find(({ size }) => size === 1);
    await fs.lock(`${bucket}/a`, { versionId, legalHold: true });
    expect(await fs.lifecycle.run(bucket)).toMatchObject({ versions: 2, markers: 1, locked: 1, changed: 0, failed: 0 });
    expect(await historyOf(bucket)).toEqual(["a4", "-a", "a2", "a1", "-b", "b5", "null8", "null7"]);
  });

  test("keeps the history of a file that is deleted anew, or gets a hold, during the pass", async () => {
    const bucket = await versioned("z", { objectLock: {} });
    const longAgo = { origin: { modifiedAt: new Date("2020-01-01") } };
    // These files fill the first batch.
    await Promise.all(numbered(64).map((path) => fs.put(`${bucket}/${path}`, "", longAgo)));
    for (const path of ["deleted", "held", "held"]) await fs.put(`${bucket}/${path}`, "", longAgo);
    const { versionId } = await fs.delete(`${bucket}/deleted`, longAgo);
    const onAction = async ({ name }) => {
      if (!name.endsWith("/000")) return;
      await fs.delete(`${bucket}/deleted`, { versionId });
      await fs.delete(`${bucket}/deleted`);
      await fs.lock(`${bucket}/held`, { legalHold: true });
    };
    const lifecycle = [{ id: "all", expireDays: 30, expireAllVersions: true, expireDeletedDays: 30 }];
    await fs.buckets.setSettings(bucket, { lifecycle });
    await fs.lifecycle.run(bucket, { onAction });
    expect(await historyOf(bucket)).toEqual(["-deleted", "deleted0", "held0", "held0", "null4", "z0"]);
  });

  test("expires a file by adding a delete marker, which stays while it hides versions", async () => {
    const bucket = await versioned("a", { lifecycle: [expired] });
    for (const files of [2, 0]) expect(await fs.lifecycle.run(bucket)).toMatchObject({ files, markers: 0 });
    expect(await historyOf(bucket)).toEqual(["-a", "a0", "-null", "null4"]);
  });

  test("keeps a version that becomes current or locked during the pass, but removes one whose file is only rewritten", async () => {
    const steps = "b b b c c c d d d";
    const lifecycle = [
      { ...expired, prefix: "a" },
      { id: "b", keepOlder: 1 },
    ];
    const bucket = await versioned(steps, { lifecycle, objectLock: {} });
    // These files fill the first batch.
    await Promise.all(numbered(64).map((path) => fs.put(`${bucket}/${path}`, "")));
    const versions = await versionsOf(bucket);
    const idOf = (path, size) => ({
      versionId: versions.find((one) => one.path === path && one.size === size).versionId,
    });
    const onAction = async ({ name }) => {
      if (!name.endsWith("/000")) return;
      for (const size of [2, 1]) await fs.delete(`${bucket}/b`, idOf("b", size));
      await fs.lock(`${bucket}/c`, { ...idOf("c", 3), legalHold: true });
      await fs.put(`${bucket}/d`, "x".repeat(9));
    };
    expect(await fs.lifecycle.run(bucket, { onAction })).toMatchObject({ versions: 1, changed: 1, locked: 1 });
    const left = (await historyOf(bucket)).filter((entry) => !entry.includes("/"));
    expect(left).toEqual(["b0", "c5", "c4", "c3", "d9", "d8", "d7", "null4"]);
  });

  test("keeps a version that loses its tag during the pass, or becomes current and is replaced again", async () => {
    const lifecycle = [
      { ...expired, prefix: "a" },
      { id: "b", prefix: "b", keepOlder: 1 },
      { id: "c", keepOlder: 1, tags: { k: "v" } },
    ];
    const Bucket = await versioned("b b b c c c c", { lifecycle });
    // These files fill the first batch.
    await Promise.all(numbered(64).map((path) => fs.put(`${Bucket}/${path}`, "")));
    const versions = await versionsOf(Bucket);
    const idOf = (size) => versions.find((one) => one.path !== "null" && one.size === size).versionId;
    const tagged = (size) => ({ Bucket, Key: "c", VersionId: idOf(size) });
    const Tagging = { TagSet: [{ Key: "k", Value: "v" }] };
    for (const size of [3, 4]) await s3("PutObjectTagging", { ...tagged(size), Tagging });
    const onAction = async ({ name }) => {
      if (!name.endsWith("/000")) return;
      for (const size of [2, 1]) await fs.delete(`${Bucket}/b`, { versionId: idOf(size) });
      await fs.put(`${Bucket}/b`, "x".repeat(7));
      await s3("DeleteObjectTagging", tagged(3));
    };
    const pass = await fs.lifecycle.run(Bucket, { onAction });
    const left = (await historyOf(Bucket)).filter((entry) => !entry.includes("/"));
    expect(left).toEqual(["b7", "b0", "c6", "c5", "c3", "null4"]);
    expect(pass).toMatchObject({ versions: 1, changed: 2, failed: 0 });
  });
});

describe("with days of less than a second", () => {
  let fast;
  beforeAll(async () => void (fast = await start({ lifecycleDayMs: 720 })));
  afterAll(() => closers.pop()());

  test("MinIO's two actions remove files with all their versions, but not while a lock keeps one", async () => {
    const bucket = await newBucket([], fast);
    await fast.fs.buckets.setSettings(bucket, { versioning: "enabled", objectLock: {} });
    const write = (path, count) => Promise.all(numbered(count).map(() => fast.fs.put(`${bucket}/${path}`, "")));
    // More versions than fit into one batch.
    await write("all/many", 70);
    const paths = ["all/held", "all/older-held", "all/deleted", "gone/deleted", "gone/held", "gone/live"];
    for (const path of paths) await write(path, 1);
    const holds = [];
    const hold = async (path) => {
      const { versionId } = (await fast.fs.put(`${bucket}/${path}`, "")).file;
      await fast.fs.lock(`${bucket}/${path}`, { versionId, legalHold: true });
      holds.push([`${bucket}/${path}`, { versionId, legalHold: false }]);
    };
    for (const path of ["all/held", "all/older-held", "gone/held"]) await hold(path);
    await write("all/older-held", 1);
    await write("young/deleted", 1);
    for (const path of ["all/deleted", "gone/deleted", "gone/held", "young/deleted"])
      await fast.fs.delete(`${bucket}/${path}`);
    const lifecycle = [
      { id: "all", prefix: "all/", expireDays: 1, expireAllVersions: true },
      { id: "gone", prefix: "gone/", expireDeletedDays: 1 },
      { id: "young", prefix: "young/", expireDeletedDays: 1000 },
    ];
    await fast.fs.buckets.setSettings(bucket, { lifecycle });
    const leaves = async (counts) => {
      const left = async () => {
        const found = {};
        for await (const { path } of fast.fs.versions(bucket)) found[path] = (found[path] ?? 0) + 1;
        return found;
      };
      const isDone = () => fast.fs.lifecycle.run(bucket).then(async () => isDeepStrictEqual(await left(), counts));
      await fast.cluster.waitUntil("the passes have removed what is due", isDone);
      return fast.fs.lifecycle.run(bucket);
    };
    const untouched = { "all/deleted": 2, "gone/live": 1, "young/deleted": 2 };
    const pass = await leaves({ ...untouched, "all/held": 2, "all/older-held": 2, "gone/held": 2 });
    expect(pass).toMatchObject({ files: 0, versions: 0, markers: 0, locked: 5, failed: 0 });
    for (const lifted of holds) await fast.fs.lock(...lifted);
    expect(await leaves(untouched)).toMatchObject({ files: 0, versions: 0, markers: 0, locked: 0 });
  });

  test("the cluster applies lifecycle rules by itself, also after a restart of the SuperNode", async () => {
    const Bucket = await newBucket(["tmp/a", "kept"], fast);
    await fast.fs.buckets.setSettings(Bucket, { versioning: "enabled" });
    for (const Key of ["tmp/upload", "upload"]) await fast.s3("CreateMultipartUpload", { Bucket, Key });
    const lifecycle = [{ id: "tmp", prefix: "tmp/", expireDays: 1, expireOlderDays: 1, abortUploadsDays: 1 }];
    await fast.fs.buckets.setSettings(Bucket, { lifecycle });
    await fast.cluster.kill("supernode");
    await fast.cluster.restart("supernode");
    const left = async () => {
      const paths = (await fast.s3("ListMultipartUploads", { Bucket })).Uploads.map(({ Key }) => Key);
      for await (const { path } of fast.fs.versions(Bucket)) paths.push(path);
      return paths;
    };
    await fast.cluster.waitUntil(
      "the file, its delete marker and the upload are gone",
      async () => (await left()).length === 2,
    );
    expect(await left()).toEqual(["upload", "kept"]);
  });
});

describe("S3's lifecycle configuration", () => {
  const put = (Bucket, Rules, key) =>
    s3("PutBucketLifecycleConfiguration", { Bucket, LifecycleConfiguration: { Rules } }, key);
  const rule = { ID: "a", Status: "Enabled", Filter: {}, Expiration: { Days: 1 } };

  test("reads back as it was written", async () => {
    const Bucket = await newBucket();
    const Rules = [
      rule,
      { ID: "b", Status: "Disabled", Prefix: "", Expiration: { Date: new Date("2030-01-01") } },
      { ...rule, ID: "c", Filter: { And: { Prefix: "p", Tags: [{ Key: "k", Value: "<v>" }], ObjectSizeLessThan: 9 } } },
      {
        ...{ ID: "d", Status: "Enabled", Filter: { Prefix: "" }, Expiration: { ExpiredObjectDeleteMarker: true } },
        NoncurrentVersionExpiration: { NoncurrentDays: 2, NewerNoncurrentVersions: 3 },
        AbortIncompleteMultipartUpload: { DaysAfterInitiation: 4 },
      },
    ];
    await expect(put(Bucket, Rules, "creator")).rejects.toMatchObject({ name: "AccessDenied" });
    await put(Bucket, Rules);
    const read = await s3("GetBucketLifecycleConfiguration", { Bucket });
    expect(read.Rules).toEqual(Rules);
    expect(read.TransitionDefaultMinimumObjectSize).toBe("all_storage_classes_128K");
    const varying = { TransitionDefaultMinimumObjectSize: "varies_by_storage_class" };
    const input = { Bucket, LifecycleConfiguration: { Rules }, ...varying };
    expect(await s3("PutBucketLifecycleConfiguration", input)).toMatchObject(varying);
    expect(await s3("GetBucketLifecycleConfiguration", { Bucket })).toMatchObject({ Rules, ...varying });
    await s3("DeleteBucketLifecycle", { Bucket });
    expect((await fs.lifecycle.status(Bucket)).rules).toEqual([]);
  });

  test("shows the rule for a name as one rule, and a change of it also applies to the file of that name", async () => {
    const Bucket = await newBucket(["logs", "logs/a", "logs-old"]);
    await cli(`lifecycle add ${Bucket}/logs --expire 2020-01-01`);
    const { Rules } = await s3("GetBucketLifecycleConfiguration", { Bucket });
    expect(Rules).toMatchObject([{ Filter: { Prefix: "logs/" } }]);
    const due = async () => (await fs.lifecycle.run(Bucket, { dryRun: true })).files;
    await put(Bucket, [{ ...Rules[0], Expiration: { Days: 90 } }]);
    expect((await s3("HeadObject", { Bucket, Key: "logs" })).Expiration).toContain(`rule-id="${Rules[0].ID}"`);
    expect(await due()).toBe(0);
    await put(Bucket, [rule, ...Rules]);
    expect(await due()).toBe(2);
    await put(Bucket, [{ ...Rules[0], Filter: { Prefix: "other/" } }]);
    expect(await due()).toBe(0);
  });

  test.each([
    ["MalformedXML", { Status: "enabled" }],
    ["MalformedXML", { Expiration: { Days: 1, ExpiredObjectDeleteMarker: true } }],
    ["InvalidArgument", { Expiration: { Days: 0 } }],
    ["InvalidArgument", { Expiration: { Date: new Date("2030-01-01T12:00Z") } }],
    ["InvalidRequest", { Expiration: undefined }],
    ["InvalidStorageClass", { Transitions: [{ Days: 1, StorageClass: "GLACIER" }] }],
  ])("is refused with %s for %j", async (name, change) => {
    await expect(put("files", [{ ...rule, ...change }])).rejects.toMatchObject({ name });
  });

  test("appears in the x-amz-expiration header of the objects that it covers", async () => {
    const Bucket = await newBucket(["untagged"]);
    const Expiration = { Date: new Date("2030-01-01") };
    await put(Bucket, [{ ...rule, ID: 'ä"', Filter: { Tag: { Key: "a b", Value: "c" } }, Expiration }]);
    const header = { Expiration: 'expiry-date="Tue, 01 Jan 2030 00:00:00 GMT", rule-id="%C3%A4%22"' };
    expect(await s3("PutObject", { Bucket, Key: "a", Body: "a", Tagging: "a%20b=c" })).toMatchObject(header);
    expect(await s3("HeadObject", { Bucket, Key: "a" })).toMatchObject(header);
    expect((await s3("HeadObject", { Bucket, Key: "untagged" })).Expiration).toBeUndefined();
  });
});

test.each([
  [10, undefined],
  [200_000, undefined],
  [10, "enabled"],
])("tags and ACLs keep the time of %i bytes with versioning %s, and a copy does not", async (size, versioning) => {
  const object = { Bucket: await newBucket(), Key: "a" };
  const name = `${object.Bucket}/a`;
  if (versioning) await fs.buckets.setSettings(object.Bucket, { versioning });
  const { modifiedAt } = (await fs.put(name, new Uint8Array(size))).file;
  const since = await fs.watchCursor(object.Bucket);
  const lastChange = async () => {
    let last;
    for await (const change of fs.watch(object.Bucket, { since, follow: false })) last = change;
    return last;
  };
  await fs.setAttributes(name, { a: "b" }, { inPlace: true });
  for (let round = 0; round < 2; round += 1) await s3("PutObjectTagging", { ...object, Tagging: { TagSet } });
  await s3("PutObjectAcl", { ...object, ACL: "public-read" });
  await s3("DeleteObjectTagging", object);
  expect(await lastChange()).toMatchObject({ modifiedAt, attributesOnly: true });
  const { Versions } = await s3("ListObjectVersions", { Bucket: object.Bucket });
  expect(Versions.map(({ LastModified }) => LastModified.getTime())).toEqual([modifiedAt.getTime()]);

  await s3("CopyObject", { ...object, CopySource: name, MetadataDirective: "REPLACE" });
  const copied = await lastChange();
  expect([copied.modifiedAt > modifiedAt, copied.attributesOnly]).toEqual([true, undefined]);
});

test("CreateBucket stores valid tags, can be repeated, and replaces no others", async () => {
  const Bucket = "tagged";
  const create = (Tags) => s3("CreateBucket", { Bucket, CreateBucketConfiguration: { Tags } }, "creator");
  await expect(create(numbered(51).map((Key) => ({ Key, Value: "" })))).rejects.toMatchObject({ name: "InvalidTag" });
  await expect(fs.buckets.info(Bucket)).rejects.toMatchObject({ code: "not_found" });
  await create(TagSet);
  await create(TagSet);
  await expect(create([{ Key: "c", Value: "d" }])).rejects.toMatchObject({ name: "BucketAlreadyOwnedByYou" });
  expect(await s3("GetBucketTagging", { Bucket })).toMatchObject({ TagSet });
});

describe("notifications", () => {
  const put = (Bucket, ...QueueConfigurations) =>
    s3("PutBucketNotificationConfiguration", { Bucket, NotificationConfiguration: { QueueConfigurations } });
  const queue = {
    ...{ Id: "photos", QueueArn: "arn:minio:sqs:us-east-1:hook:webhook", Events: ["s3:ObjectCreated:*"] },
    Filter: { Key: { FilterRules: [{ Name: "suffix", Value: "%2Ejpg" }] } },
  };

  test("show the rule for a name to S3 clients as one rule, and keep its file when it is written back", async () => {
    const Bucket = await newBucket();
    await fs.notificationTargets.add("named");
    await cli(`notify add ${Bucket}/in named --event put`);
    const { QueueConfigurations } = await s3("GetBucketNotificationConfiguration", { Bucket });
    expect(QueueConfigurations).toHaveLength(1);
    await put(Bucket, ...QueueConfigurations);
    const { notifications } = (await fs.buckets.settings(Bucket)).settings;
    expect(ruleForChange(notifications, { type: "put", path: "in" })).toBeDefined();
    await put(Bucket);
    await fs.notificationTargets.remove("named");
  });

  test("are sent for every change since the rule was added, even if `notify serve` was not running", async () => {
    const received = [];
    const receive = async (request, response) => {
      for (const { eventName, s3: about } of (await json(request)).Records) {
        received.push(`${about.configurationId} ${eventName} ${about.object.key}`);
      }
      response.end();
    };
    const server = createServer((request, response) => void receive(request, response));
    await once(server.listen(0, "127.0.0.1"), "listening");
    closers.push(() => server.close());
    const serveUntil = async (what, condition) => {
      const stop = new AbortController();
      const flags = `--webhook http://127.0.0.1:${server.address().port} --cursor-file ${bench.path("hook")}`;
      const serving = cli(`notify serve hook ${flags}`, { stopping: stop.signal });
      await cluster.waitUntil(what, condition).finally(() => stop.abort());
      await serving;
    };
    const Bucket = await newBucket(["before.jpg", "tagged.jpg"]);
    await expect(put(Bucket, queue)).rejects.toMatchObject({
      name: "InvalidArgument",
      message: expect.stringContaining("no notification target"),
    });
    expect((await fs.buckets.info(Bucket)).feedKeepMs).toBeUndefined();
    await serveUntil("the target is registered", async () => (await fs.notificationTargets.list()).length > 0);

    const uploads = { ...queue, Events: ["s3:ObjectCreated:Put", "s3:ObjectCreated:CompleteMultipartUpload"] };
    await put(Bucket, uploads);
    expect((await s3("GetBucketNotificationConfiguration", { Bucket })).QueueConfigurations).toEqual([uploads]);
    for (const path of ["a.txt", "a.jpg"]) await fs.put(`${Bucket}/${path}`, "");
    for (const Key of ["a.jpg", "tagged.jpg"]) await s3("PutObjectTagging", { Bucket, Key, Tagging: { TagSet } });
    await cli(`notify add ${Bucket}/before* hook --event delete --id gone`);
    await fs.delete(`${Bucket}/before.jpg`);
    await serveUntil("both changes have arrived", () => received.length >= 2);
    expect(new Set(received)).toEqual(
      new Set(["photos ObjectCreated:Put a.jpg", "gone ObjectRemoved:Delete before.jpg"]),
    );

    await fs.buckets.setSettings(Bucket, { versioning: "enabled" });
    for (let count = 0; count < 3; count += 1) await fs.put(`${Bucket}/versions.jpg`, "");
    await serveUntil(
      "each version has arrived",
      () => received.filter((line) => line.includes("versions")).length >= 3,
    );

    await expect(fs.buckets.setFeed(Bucket, 0)).rejects.toMatchObject({ code: "precondition_failed" });
    expect((await cli("notify unregister hook")).err).toContain(`bucket ${Bucket} has a rule`);
    await put(Bucket);
    expect(await cli("notify unregister hook")).toMatchObject({ code: 0 });
  });

  test.each([
    ["dt%3D1/", "dt=1/a", true],
    ["dt=1/", "dt=1/a", true],
    ["dt%3D1/", "dt=2/a", false],
    ["a+b", "a b", true],
    ["c++/", "c++/a", true],
    ["100%", "100%/a", true],
  ])("with the prefix %s match %s: %s", (prefix, path, matches) => {
    expect(ruleForChange([{ events: queue.Events, prefix }], { type: "put", path }) !== undefined).toBe(matches);
  });

  test.each([
    [{ Events: ["s3:ObjectAccessed:*"] }, "is never sent"],
    [{ Events: ["s3:ObjectCreated:Copy", "s3:ObjectRemoved:*"] }, "is sent as s3:ObjectCreated:Put"],
    [{ QueueArn: "arn:minio:sqs::hook:kafka" }, "arn:minio:sqs::NAME:webhook"],
  ])("are refused for %j", async (change, reason) => {
    const refusal = { name: "InvalidArgument", message: expect.stringContaining(reason) };
    await expect(put("files", { ...queue, ...change })).rejects.toMatchObject(refusal);
  });
});

test("a backup restores rules and their targets, except into a bucket with a different name", async () => {
  const bucket = await newBucket();
  await fs.notificationTargets.add("saved");
  const notifications = [{ id: "a", target: "saved", events: ["s3:ObjectRemoved:*"] }];
  const { settings } = await fs.buckets.setSettings(bucket, { lifecycle: [expired], notifications });
  const run = {
    ...{ ...ports, backend: directoryBackend(bench.path("backup")), progress: { files: 0, bytes: 0, skippedBytes: 0 } },
    ...{ reporter: { note: noop, detail: noop, problem: noop }, parallel: 1 },
    call: { timeoutMs: 30_000, signal: new AbortController().signal },
  };
  const judgement = new CopyJudgement(new Set(), run.reporter);
  await createSnapshot(run, fs, { judgement, buckets: [bucket] });
  await fs.buckets.delete(bucket);
  await fs.notificationTargets.remove("saved");
  for (const to of [bucket, "renamed"])
    await restoreSnapshot(run, fs, { judgement, part: { bucket, path: "", to }, files: true });
  expect((await fs.buckets.settings(bucket)).settings).toEqual(settings);
  expect((await fs.lifecycle.status("renamed")).rules).toEqual([]);
});

test("the time command shows each node's time, and asks before it accepts a clock", async () => {
  expect((await cli("time status")).out).toMatch(/^1 +agreed /m);
  expect((await cli("time accept")).err).toContain("--yes");
  expect((await cli("time accept --yes")).code).toBe(0);
});
