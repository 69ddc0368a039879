/**
 * Changes files through S3, the SDK, the command line, the console and a real mount, in a generated order. After each
 * step, all of them must agree with one model, and the disks must hold no content that should be encrypted.
 */
import { spawnSync } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { mkdir, open, stat, statfs, writeFile } from "node:fs/promises";
import { afterAll, beforeAll, expect } from "@jest/globals";
import { sample, sha256, startCluster, waitUntil } from "@quorumfs/test-support";
import { canMountIn } from "@quorumfs/test-support/fuse";
import { canMountVolume, smallVolume } from "@quorumfs/test-support/disks";
import { testIf } from "@quorumfs/test-support/needs";
import { s3At, send } from "@quorumfs/test-support/s3";
import { isSoak } from "@quorumfs/test-support/suite";
import { envelopeOf } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { CliBench } from "@quorumfs/test-support/cli";
import { arn, deny, textOf } from "@quorumfs/test-support/policies";
import { openWays } from "./ways.js";

const seed = Number(process.env.SEED ?? 1);
const testWithMount = testIf(canMountIn(["-m"]) && canMountVolume, "root and /dev/fuse");
const kinds = { plain: {}, versioned: { versioning: "enabled" }, encrypted: { encryption: "aws:kms:second" } };
/** The key of all files in a bucket. The last two have no default: S3 has chosen the key, or auto-encryption. */
const namedKeys = { encrypted: "second", chosen: "second", auto: "main" };
const keyLine = (name) => `${name}:${randomBytes(32).toString("base64")}\n`;
const environment = { QUORUMFS_KMS_SECRET_KEY: keyLine("main") + keyLine("second") };
/** Within a record, at its limit, in one chunk, and in two. */
const sizes = [1, 3000, 128 * 1024, 200_000, ...(isSoak ? [5_000_000] : [])];
// Node.js has no name for EDQUOT, which is 122.
const refusals = {
  quota: /quota|EDQUOT|error -122/i,
  disk: /full|ENOSPC/i,
  rights: /AccessDenied|permission_denied|EACCES/,
  keys: /no key service|no named keys|has TLS and the named keys|EACCES/,
};
const keys = {};
let machine, volume, admin, s3;
let draws = 0;

const draw = () => Number.parseInt(sha256(Buffer.from(`${seed} ${(draws += 1)}`)).slice(0, 7), 16);
const pick = (items) => items[draw() % items.length];
const shuffled = (items) =>
  items
    .map((item) => [draw(), item])
    .sort(([a], [b]) => a - b)
    .map(([, item]) => item);
const newContent = (size = pick(sizes)) => sample(size, draw()).toString("base64").slice(0, size);
const hashed = (content) => `${content.length} bytes, ${sha256(Buffer.from(content))}`;

beforeAll(async () => {
  volume = smallVolume({ bytes: 2 ** 30 });
  machine = await startCluster({ kind: "machine", environment, directory: volume.path });
  admin = await machine.client(undefined, { timeoutMs: 60_000 });
  // All but the rights on tags.
  const Action = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:ListBucket"];
  await admin.access.setPolicy(
    "files",
    JSON.stringify({ Statement: [{ Effect: "Allow", Action, Resource: "arn:aws:s3:::*" }] }),
  );
  keys.root = await admin.keys.create("root", { allow: ["all:*"] });
  keys.limited = await admin.keys.create("limited", { allow: [], policies: ["files"] });
  keys.reader = await admin.keys.create("reader", { allow: ["read,list:*"] });
  s3 = s3At(machine.s3Url, keys.root);
});

afterAll(async () => {
  await machine.close();
  volume.remove();
});

/** The model: what a step makes of a file. A write replaces the whole file, but in a mount only its content. */
function after(file, { way, operation, content }) {
  if (operation === "append") return { ...file, content: file.content + content };
  if (operation === "replace") return { content, key: "main", tag: way === "mount" ? file.tag : undefined };
  if (operation !== "write") return file;
  // A mount encrypts what it writes, and all but S3 keep a file's key.
  if (way === "mount") return { ...file, content, encoding: undefined, key: "main" };
  return way === "s3" ? { content } : { content, key: file.key };
}

function isOnDisk(content) {
  const { status } = spawnSync("grep", ["-rqsaF", "--exclude=*ballast*", "-e", content.slice(0, 40), volume.path]);
  return status === 0;
}

/** The usual policy, which denies all that is not under this key. */
function policyDemanding(key, bucket) {
  const header = "s3:x-amz-server-side-encryption";
  const unless = (StringNotEquals) =>
    deny("s3:PutObject", arn(`${bucket}/*`), { Principal: "*", Condition: { StringNotEquals } });
  return textOf(unless({ [header]: "aws:kms" }), unless({ [`${header}-aws-kms-key-id`]: key }));
}

const keyOf = async (name) => envelopeOf((await admin.stat(name)).file)?.key;

/** A new bucket with a few files, and its model. */
async function openBucket(Bucket, kind, user) {
  await admin.buckets.create(Bucket);
  const namedKey = namedKeys[kind];
  const settings = { ...kinds[kind], ...(kind === "encrypted" && { policy: policyDemanding(namedKey, Bucket) }) };
  if (Object.keys(settings).length > 0) await admin.buckets.setSettings(Bucket, settings);
  const s3Options = namedKey === "second" && { ServerSideEncryption: "aws:kms", SSEKMSKeyId: namedKey };
  const opened = await openWays(machine, { key: keys[user], bucket: Bucket, s3Options });
  const { ways } = opened;
  const files = new Map();
  const newPath = () => `file-${draw()}`;

  async function addFile() {
    const [Key, file] = [newPath(), { content: newContent(), owner: "ann", tag: "private", encoding: "packed" }];
    const attributes = {
      Metadata: { owner: file.owner },
      Tagging: `class=${file.tag}`,
      ContentEncoding: file.encoding,
    };
    await send(s3, "PutObject", { Bucket, Key, Body: file.content, ...attributes, ...s3Options });
    files.set(Key, file);
    return Key;
  }

  async function compare(Key, step) {
    const file = files.get(Key);
    for (const [reader, way] of Object.entries(ways)) {
      expect([step, reader, await way.list()]).toEqual([step, reader, [...files.keys()].sort()]);
      if (!file) continue;
      const seen = await way.read(Key);
      const expected = { step, reader, content: hashed(file.content), size: file.content.length, owner: file.owner };
      expect({ ...expected, ...seen, content: hashed(seen.content) }).toEqual(expected);
    }
    if (!file) return;
    const [head, { TagSet }] = await Promise.all(
      ["HeadObject", "GetObjectTagging"].map((name) => send(s3, name, { Bucket, Key })),
    );
    expect([step, TagSet[0]?.Value, head.ContentEncoding, head.SSEKMSKeyId]).toEqual([
      step,
      file.tag,
      file.encoding,
      namedKey ?? file.key,
    ]);
  }

  /** Only a file that still has its attributes can lose them. */
  const pickFile = async () => pick([...files.keys()].filter((one) => files.get(one).encoding)) ?? (await addFile());
  const stepsOf = (operations) =>
    shuffled(Object.keys(ways).flatMap((way) => operations.filter((one) => ways[way][one]).map((one) => [way, one])));

  async function perform(way, operation, path, expected) {
    const [to, content] = [
      operation === "rename" ? newPath() : path,
      newContent(pick(namedKey ? sizes.slice(1) : sizes)),
    ];
    const step = `seed ${seed}: ${operation} of ${path} through ${way}, ${content.length} bytes`;
    const outcome = await ways[way][operation](path, operation === "rename" ? to : content).then(
      () => "done",
      (error) => (refusals[expected]?.test(`${error.code} ${error}`) ? expected : String(error)),
    );
    expect([step, outcome]).toEqual([step, expected]);
    if (namedKey) expect([step, "is on the disk", isOnDisk(content)]).toEqual([step, "is on the disk", false]);
    return { to, content, step };
  }

  /** Each way performs each of these operations that it has. */
  async function play(operations) {
    for (const [way, operation] of stepsOf(operations)) {
      const path = await pickFile();
      const { to, content, step } = await perform(way, operation, path, "done");
      const changed = after(files.get(path), { way, operation, content });
      files.delete(path);
      if (operation !== "delete") files.set(to, changed);
      await compare(to, step);
    }
  }

  /** Each way tries each of these operations on one file. All must fail, and change nothing. */
  async function expectRefused(operations, refusal) {
    const path = await pickFile();
    for (const [way, operation] of stepsOf(operations)) await perform(way, operation, path, refusal);
    await compare(path, `seed ${seed}: refusals for ${refusal}`);
  }

  // One for each way to delete when there is no room for more.
  await Promise.all(Object.keys(ways).map(addFile));
  return { ...opened, perform, play, expectRefused };
}

const changes = ["write", "append", "touch", "rename", "delete"];

// An encrypted bucket asks the most of each way.
const users = [["encrypted", "limited"]];
if (isSoak) users.push(["encrypted", "root"], ["plain", "limited"], ["plain", "root"], ["versioned", "limited"]);

testWithMount.each(users)(
  "in a bucket that is %s, each way sees what %s has changed through another",
  async (kind, user) => {
    await using bucket = await openBucket(`${kind}-${user}`, kind, user);
    await bucket.play(changes);
    await mkdir(`${bucket.mountPoint}/folder`);
    await bucket.ways.mount.rename("folder", "renamed");
  },
);

testWithMount("without a bucket's default, new content keeps the key of its file", async () => {
  await using bucket = await openBucket("chosen", "chosen", "limited");
  await bucket.play(isSoak ? [...changes, "replace"] : ["write", "replace"]);

  const { mount, cli } = bucket.ways;
  const editors = {
    "renames a temporary file": "write saved.tmp, rename saved.tmp saved",
    "has a swap file, and moves the old one away": "append .saved.swp, rename saved saved~, write saved, delete saved~",
    "moves the old file away, and renames": "write .new, rename saved saved~, rename .new saved",
    "deletes the old file": "delete saved, write saved",
    "overwrites a plain backup": "write plain.bak, write saved",
  };
  // The mount's key cannot see tags.
  const secret = { encryption: "aws:kms:second", attributes: { "s3:tags": "class=secret" } };
  const tagsOf = async (name) => (await admin.stat(name)).file.attributes["s3:tags"];
  await cli.write("plain.bak", "plain");
  for (const [editor, steps] of Object.entries(editors)) {
    await admin.put("chosen/saved", "old", secret);
    const content = newContent(pick(sizes.slice(1)));
    for (const [operation, path, to] of steps.split(", ").map((step) => step.split(" ")))
      await mount[operation](path, to ?? content);
    const saved = hashed((await mount.read("saved")).content);
    expect([editor, await keyOf("chosen/saved"), saved, isOnDisk(content)]).toEqual([
      editor,
      "second",
      hashed(content),
      false,
    ]);
    if (editor !== "deletes the old file")
      expect([editor, await tagsOf("chosen/saved")]).toEqual([editor, "class=secret"]);
  }

  const [overtaken, content] = [await open(`${bucket.mountPoint}/saved`, "w"), newContent(3000)];
  await overtaken.write(content);
  await admin.put("chosen/saved", "other", secret);
  await expect(overtaken.close()).rejects.toThrow();
  const kept = `chosen/${(await mount.list()).find((name) => name.startsWith("saved.conflict-"))}`;
  expect([await keyOf(kept), await tagsOf(kept), isOnDisk(content)]).toEqual(["second", "class=secret", false]);
  await cli.write("saved --encryption default", "plain");
  expect(await keyOf("chosen/saved")).toBeUndefined();
});

testWithMount("a copy takes the key of its target, and a policy goes by what is stored", async () => {
  for (const name of ["source", "target"]) await admin.buckets.create(name);
  await admin.buckets.setSettings("target", { ...kinds.encrypted, policy: policyDemanding("second", "target") });
  const fs = await machine.client(await machine.login(keys.limited), { timeoutMs: 60_000 });
  for (const content of sizes.slice(1).map((size) => newContent(size))) {
    await fs.put("source/a", content, { encryption: "aws:kms:main" });
    await fs.copy("source/a", "target/a");
    const { Body, SSEKMSKeyId } = await send(s3, "GetObject", { Bucket: "target", Key: "a" });
    expect([SSEKMSKeyId, hashed(await Body.transformToString()), isOnDisk(content)]).toEqual([
      "second",
      hashed(content),
      false,
    ]);
  }
  const Condition = { Null: { "s3:x-amz-server-side-encryption": "true" } };
  const policy = textOf(deny("s3:PutObject", arn("source/*"), { Principal: "*", Condition }));
  await admin.buckets.setSettings("source", { policy });
  for (const claim of ["aws:kms", "AES256"]) {
    const putting = fs.put("source/b", "plain", { attributes: { "s3:encryption": claim } });
    await expect(putting).rejects.toMatchObject({ code: "permission_denied" });
  }
});

testWithMount.each(["plain", "versioned"])("a put keeps the key that a file has at its vote (%s)", async (kind) => {
  const name = `${kind}-raced/a`;
  await admin.buckets.create(`${kind}-raced`, kinds[kind]);
  const encrypt = () => admin.put(name, "old", { encryption: "aws:kms:second" });
  async function* overtaken(content) {
    yield Buffer.from(content);
    await encrypt();
  }
  const [small, large, requestId] = [newContent(3000), newContent(200_000), randomBytes(16).toString("hex")];
  let commits = 0;
  const { file } = await admin.put(name, overtaken(small), { requestId, onCommit: () => (commits += 1) });
  expect([await keyOf(name), commits, isOnDisk(small)]).toEqual(["second", 1, false]);
  expect((await admin.put(name, small, { requestId, mayHaveRun: true })).file).toEqual(file);
  await expect(admin.put(name, "other", { requestId })).rejects.toThrow("has stored other content");
  const part = { uploadId: randomBytes(16).toString("hex"), number: 1, content: large };
  await expect(admin.uploads.part(name, part)).rejects.toThrow("as dataKey");
  await admin.put(name, [Buffer.from(large)]);
  expect([await keyOf(name), isOnDisk(large)]).toEqual(["second", false]);

  await admin.put(name, "meant", { keepEncryption: false });
  await expect(admin.put(name, overtaken(large))).rejects.toMatchObject({ code: "unavailable" });
  expect(await keyOf(name)).toBe("second");
});

// CI draws one kind of bucket for each refusal.
const someKinds = () => (isSoak ? Object.keys(kinds) : [pick(Object.keys(kinds))]);

testWithMount.each(someKinds())("each way refuses a key that may only read (%s)", async (kind) => {
  await using bucket = await openBucket(`${kind}-reader`, kind, "reader");
  await bucket.expectRefused(changes, "rights");
});

testWithMount.each(someKinds())("at the quota, each way refuses content, and still deletes (%s)", async (kind) => {
  const name = `${kind}-capped`;
  await using bucket = await openBucket(name, kind, "limited");
  await admin.buckets.setSettings(name, { quotaBytes: 1 });
  await waitUntil("it is reached", async () => (await admin.buckets.info(name)).full);
  await bucket.expectRefused(["write", "append", "rename"], "quota");
  await bucket.play(["delete"]);
});

testWithMount("auto-encryption outlasts a leader without keys, until a command ends it", async () => {
  const { QUORUMFS_KMS_SECRET_KEY } = environment;
  const bench = new CliBench(admin);
  const run = (...args) => bench.run(args, { connectTo: () => machine.client(), clock: systemClock() });
  environment.QUORUMFS_KMS_AUTO_ENCRYPTION = "true";
  await machine.restart();
  await using bucket = await openBucket("auto", "auto", "limited");
  const ways = Object.keys(bucket.ways);
  if (isSoak) await bucket.play(changes);
  for (const way of ways) {
    await bucket.perform(way, "write", way, "done");
    expect([way, await keyOf(`auto/${way}`)]).toEqual([way, "main"]);
  }
  expect((await run("kms", "end-auto-encryption")).err).toContain("would turn it on again");

  delete environment.QUORUMFS_KMS_AUTO_ENCRYPTION;
  delete environment.QUORUMFS_KMS_SECRET_KEY;
  await machine.restart();
  await machine.server.said(/kms.flag-missing/);
  await bucket.ways.console.logIn();
  for (const way of ways) await bucket.perform(way, "write", "new", "keys");
  const shell = spawnSync("bash", ["-Cc", 'echo lost >"$0"', `${bucket.mountPoint}/exclusive`], { encoding: "utf8" });
  expect(shell.stderr).toContain("Permission denied");
  const doctor = await run("doctor", "--no-disk");
  expect(doctor.out).toContain("auto-encryption, but the leading SuperNode has no named keys");
  expect(doctor.code).not.toBe(0);

  expect((await run("kms", "end-auto-encryption")).code).toBe(0);
  await waitUntil("it has ended", () => !bucket.fs.buckets.autoEncryption().isOn);
  const content = newContent(3000);
  // A DataNode may hear of the end after this client.
  await waitUntil("plain text is taken", () =>
    bucket.ways.sdk.write("new", content).then(
      () => true,
      () => false,
    ),
  );
  expect(isOnDisk(content)).toBe(true);
  await bucket.perform("sdk", "write", "sdk", "keys");
  bench.close();
  Object.assign(environment, { QUORUMFS_KMS_SECRET_KEY });
  if (isSoak) await machine.restart();
});

// The quota is the other reason to refuse content, and full-volume.test.ts fills a real disk.
if (isSoak)
  testWithMount.each(someKinds())("on a full disk, each way refuses content, and still deletes (%s)", async (kind) => {
    const isFull = async () => (await admin.nodes())[0].load.full;
    await writeFile(`${volume.path}/filler`, "");
    await waitUntil("the disk has room", async () => !(await isFull()));
    await using bucket = await openBucket(`${kind}-tight`, kind, "root");
    await admin.buckets.create(`${kind}-probes`);
    // The content that earlier tests have replaced gives way to a write, so the disk may have to be filled again.
    await waitUntil("the disk stays full", async () => {
      const [{ bavail, bsize }, { size }] = [await statfs(volume.path), await stat(`${volume.path}/filler`)];
      spawnSync("fallocate", ["--length", String(size + bavail * bsize - 16 * 2 ** 20), `${volume.path}/filler`]);
      if (!(await isFull())) return false;
      return admin.put(`${kind}-probes/${randomUUID()}`, Buffer.alloc(200_000)).then(
        () => false,
        (error) => refusals.disk.test(`${error.code} ${error}`),
      );
    });
    await bucket.expectRefused(["write", "append"], "disk");
    await bucket.play(["delete"]);
  });
