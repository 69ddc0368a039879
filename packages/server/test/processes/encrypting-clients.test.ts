/** The SDK and the mount in encrypted buckets of one `quorumfs-server`, compared with S3. */
import { execFile } from "node:child_process";
import { hash, randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { formatLogin } from "@quorumfs/client";
import { envelopeOf, silentLog } from "@quorumfs/core";
import { commandScript, systemClock } from "@quorumfs/platform";
import { AccessServiceService } from "@quorumfs/proto";
import { grpcNetwork } from "@quorumfs/rpc";
import { knownAuthority, proveAccess } from "@quorumfs/security";
import { buildTimeoutMs, startCluster, waitUntil } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";
import { canMountIn, mountNamespaces } from "@quorumfs/test-support/fuse";
import { testIf } from "@quorumfs/test-support/needs";
import { arn, deny } from "@quorumfs/test-support/policies";
import { s3At, send } from "@quorumfs/test-support/s3";

jest.setTimeout(buildTimeoutMs);

const key = { accessKey: "app", secretKey: "change-this-secret" };
const keyLine = (name: string) => `${name}:${randomBytes(32).toString("base64")}\n`;
const environment = {
  QUORUMFS_ACCESS_KEY: key.accessKey,
  QUORUMFS_SECRET_KEY: key.secretKey,
  QUORUMFS_BUCKETS: "kms,aes,auto",
  QUORUMFS_CONSOLE_PORT: "off",
  QUORUMFS_KMS_AUTO_ENCRYPTION: "false",
  QUORUMFS_KMS_SECRET_KEY: keyLine("main") + keyLine("second"),
};
const mib = 2 ** 20;
const large = randomBytes(5 * mib + 7);
const medium = large.subarray(0, 600_000);
const denied = { code: "permission_denied" };
const testWithMount = testIf(canMountIn(mountNamespaces), "root and /dev/fuse");
/** `other` has none of the keys that `fs` has cached, and `keyless` gets none. */
let cluster, login, fs, other, keyless, s3;

const sha = (...fragments) => hash("sha256", Buffer.concat(fragments.map((fragment) => Buffer.from(fragment))));
const textOf = async (getting) => Buffer.from((await getting).content).toString();
const newId = () => randomBytes(16).toString("hex");

/** Expects that the file is encrypted, and has this content for S3 and for another client. */
async function expectStored(name: string, ...fragments) {
  const [Bucket, Key] = name.split(/\/(.*)/);
  const { Body, ServerSideEncryption, SSEKMSKeyId } = await send(s3, "GetObject", { Bucket, Key });
  expect(sha(await Body.transformToByteArray())).toBe(sha(...fragments));
  expect(SSEKMSKeyId ?? ServerSideEncryption).toBe({ kms: "second", aes: "AES256" }[Bucket] ?? "main");
  expect(sha((await other.get(name)).content)).toBe(sha(...fragments));
}

async function inMountNamespace(script: string): Promise<string> {
  const prelude = `set -eo pipefail; quorumfs() { ${process.execPath} ${commandScript("quorumfs")} "$@"; }`;
  const { directory: cwd } = cluster;
  const env = { ...process.env, QUORUMFS_LOGIN: join(cwd, "login.json"), XDG_STATE_HOME: cwd, XDG_CACHE_HOME: cwd };
  const args = [...mountNamespaces, "bash", "-c", `${prelude}\n${script}`];
  return (await promisify(execFile)("unshare", args, { cwd, env })).stdout.trim();
}

async function userWith(name: string, ...allow: string[]) {
  const pair = await fs.keys.create(name, { allow });
  const call = (method: "getDataKey" | "wrapDataKey", request: object) => {
    const channel = grpcNetwork({ log: silentLog, tls: knownAuthority(login.authority) }).connect({
      address: cluster.endpoints[0],
      purpose: "control",
      identity: new Map(),
      server: { role: "supernode", clusterId: login.clusterId },
      credentials: () => proveAccess(pair, "supernode", Date.now()),
    });
    return channel.unary(AccessServiceService[method], request, { timeoutMs: 60_000 }).finally(() => channel.close());
  };
  return { client: await cluster.client(await cluster.login(pair), { timeoutMs: 60_000 }), call };
}

beforeAll(async () => {
  cluster = await startCluster({ kind: "machine", environment });
  login = await cluster.login();
  writeFileSync(join(cluster.directory, "login.json"), formatLogin(login), { mode: 0o600 });
  writeFileSync(join(cluster.directory, "large"), large);
  keyless = await cluster.client(login, { timeoutMs: 60_000, useNamedKeys: false });
  for (const name of ["appended", "changed", "copied", "mounted", "rotated"])
    await keyless.put(`kms/old/${name}`, medium);
  await keyless.buckets.setSettings("kms", { encryption: "aws:kms:second" });
  await keyless.buckets.setSettings("aes", { encryption: "AES256", versioning: "enabled" });
  for (const bucket of ["strict", "older"]) await keyless.buckets.create(bucket, { versioning: "enabled" });
  await keyless.buckets.create(".internal");
  await keyless.put("strict/a", "plain");
  for (const content of ["first", medium]) await keyless.put("older/a", content, { attributes: { owner: "ann" } });
  environment.QUORUMFS_KMS_AUTO_ENCRYPTION = "true";
  await cluster.restart();
  fs = await cluster.client(login, { timeoutMs: 60_000 });
  other = await cluster.client(login, { timeoutMs: 60_000 });
  s3 = s3At(cluster.s3Url, key);
});

afterAll(async () => {
  s3?.destroy();
  await cluster?.close();
});

test.each(["kms", "aes", "auto"])("a put into the bucket %s is encrypted with that bucket's key", async (bucket) => {
  const name = `${bucket}/put`;
  const sizes = bucket === "kms" ? [0, 128 * 1024, 256 * 1024, 600_000, 40] : [600_000, 40];
  for (const size of sizes) {
    const content = large.subarray(0, size);
    for (const given of [content, [content]]) {
      let progress;
      const { file } = await fs.put(name, given, {
        attributes: ({ etag }) => ({ etag }),
        onProgress: (last) => (progress = last),
      });
      expect([file.size, progress.bytes, file.attributes.etag]).toEqual([size, size, sha(content)]);
      await expectStored(name, content);
    }
  }
  const { content } = await keyless.get(name, { ciphertext: true });
  expect(Buffer.from(content).includes(large.subarray(0, 16))).toBe(false);
  expect((await fs.list(bucket, { prefix: "put" }).next()).value).toMatchObject({ size: 72, plaintextSize: 40 });
});

test("ranges, streams and handles read what S3 has written", async () => {
  await send(s3, "PutObject", { Bucket: "kms", Key: "ranges", Body: large });
  await fs.append("kms/ranges", "end");
  const whole = Buffer.concat([large, Buffer.from("end")]);
  using handle = await fs.open("kms/ranges");
  expect(handle.file.size).toBe(whole.length);
  for (const offset of [0, 1, 262_143, 262_144, 4 * mib - 600, large.length - 2, whole.length]) {
    for (const length of [0, 1, 5, 600_000]) {
      const [range, fragments] = [{ offset, length }, []];
      for await (const fragment of (await fs.read("kms/ranges", range)).body) fragments.push(fragment);
      const hashes = [
        sha(...fragments),
        sha((await fs.get("kms/ranges", range)).content),
        sha(await handle.read(range)),
      ];
      expect(hashes).toEqual(Array(3).fill(sha(whole.subarray(offset, offset + length))));
    }
  }
});

test("what a handle has returned stays the caller's, while other reads reuse the handle's memory", async () => {
  await fs.put("kms/kept", large);
  using handle = await fs.open("kms/kept");
  const readAll = async (length: number) => {
    const fragments = [];
    for (let offset = 0; offset < large.length; offset += length) fragments.push(await handle.read({ offset, length }));
    return fragments;
  };
  // More readers than segments are kept, so that they evict each other's.
  const results = await Promise.all([20_000, 100_001, 262_144, 600_000, mib, 3 * mib].map(readAll));
  expect(results.map((fragments) => sha(...fragments))).toEqual(results.map(() => sha(large)));
});

test("appends of any size continue a file, also after a restore has stored it in one piece", async () => {
  const fragments = [];
  for (const size of [3, 100_000, 100_000, 10, 10, 5 * mib, 600_000, 1, "restore", 1, 400_000]) {
    if (size === "restore") {
      const { file, content } = await fs.get("aes/log", { ciphertext: true });
      await fs.put("aes/log", content, { ciphertext: true, attributes: file.attributes });
      continue;
    }
    fragments.push(randomBytes(size));
    expect((await fs.append("aes/log", fragments.slice(-1))).file.size).toBe(Buffer.concat(fragments).length);
    await expectStored("aes/log", ...fragments);
  }
});

test("no append is lost in a race, also if it is a stream", async () => {
  async function* overtaken() {
    yield large;
    await other.append("kms/race", "first");
  }
  await fs.append("kms/race", overtaken());
  await Promise.all([fs, other].flatMap((client) => Array.from({ length: 8 }, () => client.append("kms/race", "x"))));
  await expectStored("kms/race", "first", large, "x".repeat(16));
});

test("a file that is older than its bucket's default is encrypted when it is written again", async () => {
  await fs.append("kms/old/appended", "more");
  await expectStored("kms/old/appended", medium, "more");
  expect((await fs.setAttributes("kms/old/changed", { a: "b" })).file.attributes.a).toBe("b");
  await expectStored("kms/old/changed", medium);
  await fs.copy("kms/old/copied", "kms/copy");
  await keyless.copy("kms/copy", "kms/copy-of-copy");
  await expectStored("kms/copy-of-copy", medium);
});

test("a repeated put takes effect once, and an interrupted one can be resumed", async () => {
  const once = { requestId: newId(), ifAbsent: true };
  function* broken() {
    yield large;
    throw new Error("interrupted");
  }
  await expect(fs.put("auto/again", broken(), once)).rejects.toThrow("interrupted");
  const { file } = await fs.put("auto/again", large, { ...once, resume: true });
  expect((await other.put("auto/again", large, { ...once, mayHaveRun: true })).file).toEqual(file);
  await expectStored("auto/again", large);
});

test.each(["kms", "aes"])("a repeat with other content is refused in %s, also for a mere writer", async (bucket) => {
  const { client } = await userWith(`job-${bucket}`, `write:${bucket}`);
  const [requestId, upload] = [newId(), { uploadId: newId(), dataKey: randomBytes(32) }];
  const ways = {
    put: (name, content) => client.put(name, content, { requestId, resume: true }),
    async parts(name, content) {
      const parts = [await client.uploads.part(name, { ...upload, number: 1, content })];
      return client.uploads.complete(name, { ...upload, parts });
    },
  };
  for (const [way, store] of Object.entries(ways)) {
    const name = `${bucket}/repeated-${way}`;
    const { version } = (await store(name, medium)).file;
    await expect(store(name, randomBytes(medium.length))).rejects.toThrow("has stored other content");
    await fs.setAttributes(name, { changed: "since" });
    await expect(store(name, randomBytes(medium.length))).rejects.toThrow("has stored other content");
    await expectStored(name, medium);
    expect((await store(name, medium)).file.version).toBe(version);
    await fs.append(name, "more");
    await expect(store(name, randomBytes(medium.length))).rejects.toThrow("has stored other content");
    await fs.put(name, "overwritten");
    expect((await store(name, medium)).file.version).toBe(version);
  }
});

test("a repeat with other content is refused also for a plain file that has no chunks to compare", async () => {
  const [requestId, uploadId] = [newId(), newId()];
  const put = (content) => keyless.put(".internal/small", content, { requestId, resume: true });
  async function complete(content) {
    const parts = [await keyless.uploads.part(".internal/small-part", { uploadId, number: 1, content })];
    return keyless.uploads.complete(".internal/small-part", { uploadId, parts });
  }
  for (const store of [put, complete]) {
    for (const content of ["first", "first"]) await store(content);
    await expect(store("other")).rejects.toThrow("has stored other content");
  }
  await expect(put(medium)).rejects.toThrow("has stored other content");
});

test("a policy that demands a key admits the restore and new attributes of just the versions with one", async () => {
  const [plain, encrypted] = [await fs.stat("strict/a"), await fs.put("strict/a", "secret")];
  const Condition = { StringNotEquals: { "s3:x-amz-server-side-encryption": "aws:kms" } };
  const Statement = [deny("s3:PutObject", arn("strict/*"), { Principal: "*", Condition })];
  await fs.buckets.setSettings("strict", { policy: JSON.stringify({ Version: "2012-10-17", Statement }) });
  const { client } = await userWith("restorer", "all:strict");
  for (const change of [
    ({ versionId }) => client.restore("strict/a", { versionId }),
    ({ versionId }) => client.setAttributes("strict/a", { owner: "ann" }, { versionId }),
  ]) {
    await change(encrypted.file);
    await expect(change(plain.file)).rejects.toMatchObject(denied);
  }
  expect(await textOf(client.get("strict/a"))).toBe("secret");
});

test("a mere writer keeps the key of a file, and learns nothing else about it", async () => {
  const { client } = await userWith("dropper", "write:auto/drop");
  await fs.put("auto/drop", "old", { encryption: "aws:kms:second", attributes: { owner: "ann" } });
  const { size, attributes } = (await client.stat("auto/drop", { encryptionOnly: true })).file;
  expect([size, attributes]).toEqual([0, { "s3:envelope": '{"kind":"kms","key":"second","wrapped":""}' }]);
  await expect(client.stat("auto/put", { encryptionOnly: true })).rejects.toMatchObject(denied);
  expect(envelopeOf((await client.put("auto/drop", "new")).file).key).toBe("second");
  await fs.copy("auto/drop", "auto/renamed");
  expect(envelopeOf((await fs.stat("auto/renamed")).file).key).toBe("second");
  await fs.copy("kms/put", "auto/copied");
  await expectStored("auto/copied", (await fs.get("kms/put")).content);
  await expect(keyless.copy("auto/copied", "kms/wrong-key")).rejects.toMatchObject(denied);
});

test("clients that share a data key upload one file in parts", async () => {
  const upload = { uploadId: newId(), dataKey: randomBytes(32) };
  const parts = [
    await fs.uploads.part("kms/parts", { ...upload, number: 2, content: medium }),
    await other.uploads.part("kms/parts", { ...upload, number: 5, content: "end" }),
  ];
  for (const mistake of [{ dataKey: undefined }, { dataKey: randomBytes(32) }, { parts: parts.toReversed() }])
    await expect(fs.uploads.complete("kms/parts", { ...upload, parts, ...mistake })).rejects.toMatchObject({
      code: "invalid_argument",
    });
  await fs.uploads.complete("kms/parts", { ...upload, parts });
  await fs.append("kms/parts", "!");
  await expectStored("kms/parts", medium, "end!");
});

test("older versions and snapshots are decrypted, and so is a file that is being replaced", async () => {
  const { versionId } = (await fs.put("aes/history", "one")).file;
  const { readAs } = await fs.snapshots.create("aes", { name: "monday" });
  let isDone = false;
  const writing = (async () => {
    for (let round = 0; round < 10; round += 1) await fs.put("aes/history", "two");
  })().finally(() => (isDone = true));
  for (;;) {
    expect(["one", "two"]).toContain(await textOf(other.get("aes/history")));
    if (isDone) break;
  }
  await writing;
  const { client } = await userWith("historian", "read:aes");
  expect(await textOf(client.get("aes/history", { versionId }))).toBe("one");
  expect(await textOf(client.get(`${readAs}/history`))).toBe("one");
});

test("a writer gets no stored key, and a reader has none wrapped", async () => {
  const [writer, reader] = [await userWith("writer", "write:kms"), await userWith("reader", "read:kms")];
  const { file } = await writer.client.put("kms/inbox", "sent");
  const request = { bucket: "kms", path: "inbox", wrapped: envelopeOf(file).wrapped, dataKey: randomBytes(32) };
  expect(await textOf(reader.client.get("kms/inbox"))).toBe("sent");
  await expect(writer.client.get("kms/inbox")).rejects.toMatchObject(denied);
  await expect(writer.call("getDataKey", request)).rejects.toMatchObject(denied);
  await expect(reader.call("wrapDataKey", request)).rejects.toMatchObject(denied);
});

test("an envelope that is copied to another file opens nothing", async () => {
  const { client, call } = await userWith("guest", "read,write:kms/guest/");
  await fs.put("kms/private", "hidden");
  const { file } = await fs.stat("kms/private");
  await client.put("kms/guest/a", randomBytes(file.size), { ciphertext: true, attributes: file.attributes });
  const request = { bucket: "kms", path: "guest/a", wrapped: envelopeOf(file).wrapped };
  await expect(call("getDataKey", request)).rejects.toMatchObject({ code: "corrupt" });
});

test("a writer can choose a named key, unless a policy forbids it", async () => {
  const Condition = { StringEquals: { "s3:x-amz-server-side-encryption-aws-kms-key-id": "main" } };
  const Statement = [deny("s3:PutObject", arn("kms/strict"), { Principal: "*", Condition })];
  await fs.buckets.setSettings("kms", { policy: JSON.stringify({ Version: "2012-10-17", Statement }) });
  const { client } = await userWith("chooser", "write:kms");
  expect(envelopeOf((await client.put("kms/free", "x", { encryption: "aws:kms:main" })).file).key).toBe("main");
  await expect(client.put("kms/strict", "x", { encryption: "aws:kms:main" })).rejects.toMatchObject(denied);
});

test("a client without named keys stores no plain text, whatever it believes", async () => {
  await fs.put("kms/closed", "hidden");
  await expect(keyless.get("kms/closed")).rejects.toMatchObject(denied);
  await expect(keyless.put("kms/closed", "plain")).rejects.toMatchObject(denied);
  await expect(keyless.put("auto/plain", medium)).rejects.toThrow("useNamedKeys: false; leave that out");
  const careless = await cluster.client(login, { timeoutMs: 60_000, useNamedKeys: false, keepEncryption: false });
  for (const content of ["plain", medium])
    await expect(careless.put("auto/plain", content)).rejects.toThrow("takes only encrypted content");
  const part = { uploadId: newId(), number: 1, content: medium };
  await expect(fs.uploads.part("auto/plain", part)).rejects.toThrow("as dataKey");
  expect((await fs.uploads.list("auto")).uploads.filter(({ path }) => path === "plain")).toEqual([]);
  await keyless.setAttributes("older/a", { owner: "ann" }, { inPlace: true });
});

test("a restore and a replication encrypt plain files, and recognize them later", async () => {
  const bench = new CliBench(fs);
  const run = (line: string) => bench.run(line.split(" "), { connectTo: () => cluster.client(), clock: systemClock() });
  const json = async (line: string) => {
    const { out, err } = await run(`${line} --output json`);
    return out === "" ? err : JSON.parse(out);
  };
  await run(`backup create ${bench.path("backup")} older`);
  const restore = `backup restore ${bench.path("backup")} older --to restored`;
  expect(await json(restore)).toMatchObject({ restored: 2 });
  await expectStored("restored/a", medium);
  expect(await json(restore)).toMatchObject({ restored: 0, unchanged: 2, conflicts: 0 });
  await fs.put("restored/a", randomBytes(medium.length), { attributes: { owner: "ann" } });
  expect(await json(`${restore} --overwrite`)).toMatchObject({ restored: 1 });

  await fs.buckets.create("replica");
  const replicate = `replicate older replica --once --verify --state-file ${bench.path("state")}`;
  expect(await run(replicate)).toMatchObject({ code: 0 });
  await expectStored("replica/a", medium);
  const { file } = await fs.stat("replica/a");
  expect(JSON.stringify(file)).not.toContain(sha(medium));
  expect(await run(replicate)).toMatchObject({ code: 0 });
  expect((await fs.stat("replica/a")).file.version).toBe(file.version);
  bench.close();
});

testWithMount("the mount writes, changes and renames files, also while they are open", async () => {
  const script = `
    mkdir a b; quorumfs mount kms a --daemon >&2; quorumfs mount kms b --daemon >&2
    cp large a/big; cmp large b/big
    printf end >> b/big; printf X | dd of=a/big conv=notrunc; chmod 600 a/big; mv a/big a/moved
    printf one > a/small; printf two >> b/small; truncate -s 5 a/small; ln -s small a/link; : > a/empty
    exec 3<> a/old/mounted; chmod 600 a/old/mounted; printf X >&3; exec 3>&-
    exec 3<> a/old/rotated; mv a/old/rotated a/rotated; printf X >&3; exec 3>&-
    echo $(stat -c %s b/moved b/empty) $(cat b/link b/empty) $(tail -c 3 b/moved)
    sync a/rotated a/old/mounted; umount a b`;
  expect(await inMountNamespace(script)).toBe(`${large.length + 3} 0 onetw end`);
  await expectStored("kms/moved", "X", large.subarray(1), "end");
  await expectStored("kms/small", "onetw");
  for (const name of ["kms/old/mounted", "kms/rotated"]) await expectStored(name, "X", medium.subarray(1));
});

test("an upload that outlasts a rotation is stored under the new version, and auto-encryption outlasts its flag", async () => {
  const versionOf = async (putting) => envelopeOf((await putting).file).wrapped.split(":")[1];
  const before = await versionOf(fs.put("kms/probe", "x"));
  async function* slow() {
    yield Buffer.from("slow");
    environment.QUORUMFS_KMS_SECRET_KEY = keyLine("second") + environment.QUORUMFS_KMS_SECRET_KEY;
    environment.QUORUMFS_KMS_AUTO_ENCRYPTION = "false";
    await cluster.restart();
    await waitUntil("the key is rotated", async () => (await versionOf(other.put("kms/probe", "x"))) !== before);
  }
  expect(await versionOf(fs.put("kms/slow", slow(), { timeoutMs: buildTimeoutMs }))).not.toBe(before);
  await waitUntil("the client knows", () => fs.buckets.autoEncryption().leaderLacks === "flag");
  expect(envelopeOf((await fs.put("auto/still", "x")).file).key).toBeDefined();
});

test("a missing named key is not taken for a missing file, and no plaintext is stored instead", async () => {
  await fs.buckets.setSettings("auto", { encryption: "aws:kms:absent" });
  await expect(fs.put("auto/lost", "x")).rejects.toMatchObject({
    ...denied,
    message: expect.stringContaining("absent"),
  });
  expect((await fs.put("auto/lost", "", { ifAbsent: true })).file.size).toBe(0);
});
