/** Named keys from a file: a bucket's default, policies, backups and rotation, with gateways in this process. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import {
  AccessKeys,
  attributeOfEnvelope,
  envelopeOf,
  keyVersionOf,
  silentLog,
  withAddedWrapping,
} from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { s3GatewayConfig, startS3Gateway } from "@quorumfs/s3-gateway";
import { S3 } from "@aws-sdk/client-s3";
import { startCluster } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";

const lineOf = (name: string) => `${name}:${randomBytes(32).toString("base64")}`;
const [main, newMain, other] = [lineOf("main"), lineOf("main"), lineOf("other")];
const kms = { ServerSideEncryption: "aws:kms" } as const;
const credentials = new AccessKeys();
const closers: (() => unknown)[] = [];
let cluster, fs, gatewayFs, pair;
let bench: CliBench;
let s3: S3;

/** The lines of the gateway `s3`. */
let held = [main, other];

function keyFile(...lines: string[]): string {
  const file = bench.path(randomBytes(4).toString("hex"));
  writeFileSync(file, lines.join("\n"), { mode: 0o600 });
  return file;
}

/** Restarts the gateway `s3`. */
async function useKeys(lines: string[], more = {}): Promise<void> {
  for (const close of closers.splice(0)) await close();
  s3 = await gatewayWith((held = lines), more);
}

/** @returns the flag for a rewrap to a new version, which the gateway holds but does not prefer */
async function addVersion(): Promise<string> {
  const line = lineOf("main");
  await useKeys([...held, line]);
  return `--kms-key-file=${keyFile(line, ...held)}`;
}

async function gatewayWith(lines: string[], more = {}): Promise<S3> {
  const config = s3GatewayConfig({ kms: { kind: "local", keys: { file: keyFile(...lines) } }, ...more });
  // A rewrap waits for the gateway's next report, so it reports more often. key-record.test.ts keeps the default.
  const clock = systemClock();
  const pace = { after: (delayMs, action) => clock.after(delayMs / 6, action), use: () => undefined };
  const ports = { clock: { ...clock, alignsTimers: false, pace }, random: systemRandom(), log: silentLog };
  const gateway = await startS3Gateway({ config, fs: gatewayFs, credentials, ...ports });
  const own = { credentials: { accessKeyId: pair.accessKey, secretAccessKey: pair.secretKey }, maxAttempts: 1 };
  const client = new S3({ endpoint: `http://${gateway.address}`, region: "us-east-1", forcePathStyle: true, ...own });
  closers.push(
    () => client.destroy(),
    () => gateway.close(),
  );
  return client;
}

const run = (line: string) => bench.run(line.split(" "), { connectTo: () => cluster.client(), clock: systemClock() });
const read = async (object) => (await s3.getObject(object)).Body.transformToString();
const defaultOf = (SSEAlgorithm, KMSMasterKeyID?) => ({
  ServerSideEncryptionConfiguration: {
    Rules: [{ ApplyServerSideEncryptionByDefault: { SSEAlgorithm, KMSMasterKeyID } }],
  },
});

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 16 } });
  fs = await cluster.client();
  gatewayFs = await cluster.client({ useNamedKeys: false, keepEncryption: false });
  bench = new CliBench(fs);
  pair = await fs.keys.create("app", { allow: ["all:*"] });
  for await (const keys of fs.keys.watch()) {
    credentials.install(keys);
    break;
  }
  s3 = await gatewayWith([main, other]);
});

afterAll(async () => {
  for (const close of closers) await close();
  await cluster.close();
  bench.close();
});

test("a bucket's default encrypts writes through S3, refuses other plaintext, and survives a backup", async () => {
  const Bucket = "secret";
  await s3.createBucket({ Bucket });
  await fs.put("secret/earlier", "plain");
  await expect(s3.putBucketEncryption({ Bucket, ...defaultOf("aws:kms", "typo") })).rejects.toThrow(
    "no key named typo",
  );
  await s3.putBucketEncryption({ Bucket, ...defaultOf("aws:kms", "arn:aws:kms:other") });
  expect(await s3.putObject({ Bucket, Key: "a", Body: "hidden" })).toMatchObject({ ...kms, SSEKMSKeyId: "other" });
  expect(await s3.putObject({ Bucket, Key: "b", Body: "b", ...kms })).toMatchObject({ SSEKMSKeyId: "other" });
  expect(await s3.getBucketEncryption({ Bucket })).toMatchObject(defaultOf("aws:kms", "arn:aws:kms:other"));

  for (const content of ["small", randomBytes(200_000)])
    await expect(fs.put("secret/native", content)).rejects.toThrow("takes only encrypted content");
  await expect(fs.append("secret/earlier", "more")).rejects.toThrow("takes only encrypted content");
  await s3.putObjectTagging({ Bucket, Key: "earlier", Tagging: { TagSet: [{ Key: "a", Value: "b" }] } });

  await run(`backup create ${bench.path("backup")} secret`);
  expect(await run(`backup restore ${bench.path("backup")} secret --to restored`)).toMatchObject({ code: 0 });
  expect((await run("bucket settings restored")).out).toMatch(/encryption +aws:kms:other/);
  expect(await read({ Bucket: "restored", Key: "a" })).toBe("hidden");
  expect(await read({ Bucket: "restored", Key: "earlier" })).toBe("plain");

  await s3.copyObject({ Bucket, Key: "earlier", CopySource: "secret/earlier", MetadataDirective: "REPLACE" });
  expect(envelopeOf((await fs.stat("secret/earlier")).file)).toMatchObject({ key: "other" });
  await s3.deleteBucketEncryption({ Bucket });
  await fs.put("secret/native", "plain");
});

test("a restore into a bucket with a default names the unencrypted files, and restores the others", async () => {
  await fs.buckets.create("mixed", { versioning: "enabled" });
  for (const [Key, versions] of Object.entries({ a: [{}], b: [{}, kms], c: [kms, {}], d: [kms] }))
    for (const more of versions) await s3.putObject({ Bucket: "mixed", Key, Body: Key, ...more });
  await run(`backup create ${bench.path("mixed")} mixed`);
  await fs.buckets.create("strict", { versioning: "enabled" });
  await run("bucket set strict --encryption aws:kms");
  for (const flags of [" --dry-run", ""]) {
    expect(await run(`backup restore ${bench.path("mixed")} mixed --to strict${flags}`)).toMatchObject({
      code: 9,
      out: expect.stringMatching(/2 files.*3 refused/),
      err: expect.stringContaining("strict/a was not restored: it is not encrypted"),
    });
  }
  expect((await s3.listObjectsV2({ Bucket: "strict" })).Contents).toMatchObject([{ Key: "b" }, { Key: "d" }]);
  expect(await read({ Bucket: "strict", Key: "b" })).toBe("b");
});

test("a restore that has left an unencrypted version out can be continued, up to a delete marker", async () => {
  await s3.deleteObject({ Bucket: "mixed", Key: "b" });
  await run(`backup create ${bench.path("mixed")} mixed`);
  await run(`backup restore ${bench.path("mixed")} mixed --to strict --overwrite`);
  expect((await s3.listObjectsV2({ Bucket: "strict" })).Contents).toMatchObject([{ Key: "d" }]);
});

test("bucket set and apply set the default, and SSE-S3 refuses plaintext too unless the disks are encrypted", async () => {
  await fs.buckets.create("declared");
  expect(await run("bucket set declared --encryption aws:kms:a/b")).toMatchObject({ code: 2 });
  expect((await run("bucket set declared --encryption AES256")).err).toContain("takes only encrypted content");
  await expect(fs.put("declared/a", "plain")).rejects.toThrow("takes only encrypted content");
  await bench.write({ "state.json": JSON.stringify({ buckets: [{ name: "declared", encryption: "aws:kms:other" }] }) });
  expect(await run(`apply ${bench.path("state.json")}`)).toMatchObject({ code: 0 });
  expect(await fs.buckets.info("declared")).toMatchObject({ encryption: "aws:kms:other" });
});

test("auto-encryption uses the default key, and a gateway with a different key of that name says so", async () => {
  const object = { Bucket: "files", Key: "auto" };
  await useKeys([main], { encryptsByDefault: true });
  expect(await s3.putObject({ ...object, Body: "a" })).toMatchObject({ ...kms, SSEKMSKeyId: "main" });
  await useKeys([lineOf("main")]);
  await expect(read(object)).rejects.toThrow(/key main .* a different key has that name here/);
  expect((await run(`kms rewrap --kms-key-file ${keyFile(...held)}`)).err).toContain("put that version back");
  await useKeys([main, other]);
  await s3.deleteObject(object);
});

test("a policy tells keys apart, however the request or the policy spells them", async () => {
  const Bucket = "guarded";
  await s3.createBucket({ Bucket });
  const deny = (Condition) => {
    const Statement = [
      { Effect: "Deny", Principal: "*", Action: "s3:PutObject", Resource: "arn:aws:s3:::guarded/*", Condition },
    ];
    return s3.putBucketPolicy({ Bucket, Policy: JSON.stringify({ Version: "2012-10-17", Statement }) });
  };
  const put = (SSEKMSKeyId) => s3.putObject({ Bucket, Key: "a", Body: "a", ...kms, SSEKMSKeyId });
  const spellings = ["other", "arn:aws:kms:other"];
  for (const written of spellings) {
    await deny({ StringEquals: { "s3:x-amz-server-side-encryption-aws-kms-key-id": written } });
    for (const sent of spellings) await expect(put(sent)).rejects.toMatchObject({ name: "AccessDenied" });
    await put("main");
  }
  await deny({ Null: { "s3:x-amz-server-side-encryption-customer-algorithm": "true" } });
  await expect(put("main")).rejects.toMatchObject({ name: "AccessDenied" });
});

test("after a rewrap, objects, older and locked versions and open uploads need only the new key", async () => {
  await fs.buckets.create("locked", { objectLock: {} });
  const large = { Bucket: "files", Key: "large" };
  const [versioned, Body] = [{ Bucket: "locked", Key: "a" }, "x".repeat(300_000)];
  await s3.putObject({ ...large, Body, ...kms, SSEKMSEncryptionContext: btoa('{"a":"b"}'), Metadata: { a: "b" } });
  const lock = { ObjectLockMode: "COMPLIANCE", ObjectLockRetainUntilDate: new Date(Date.now() + 3_600_000) } as const;
  const versions = [];
  for (const more of [{ ...kms, ...lock }, { ServerSideEncryption: "AES256" } as const, kms])
    versions.push((await s3.putObject({ ...versioned, Body: "version", ...more })).VersionId);
  const open = { Bucket: "files", Key: "open" };
  const { UploadId } = await s3.createMultipartUpload({ ...open, ...kms });
  const { ETag } = await s3.uploadPart({ ...open, UploadId, PartNumber: 1, Body: "part" });
  const { etag, modifiedAt } = (await fs.stat("files/large")).file;
  const listed = (await s3.listObjectVersions({ Bucket: "locked" })).Versions;

  await useKeys([main, newMain, other]);
  const command = `kms rewrap --kms-key-file ${keyFile(newMain, main, other)}`;
  const result = async (flags: string) => JSON.parse((await run(`${command} ${flags} -o json`)).out);
  expect(await result("files locked --dry-run")).toMatchObject({ rewrapped: 0, left: 5 });
  expect(await result("files locked")).toMatchObject({
    ...{ rewrapped: 5, failed: 0, left: 0 },
    keys: [
      { isCurrent: true, neededBy: 5 },
      { isCurrent: false, neededBy: 0, alsoOpens: 1 },
    ],
  });
  expect(await run(command)).toMatchObject({
    code: 0,
    out: expect.stringContaining("nothing in the cluster needs an old key"),
  });

  await useKeys([newMain, other]);
  await s3.completeMultipartUpload({ ...open, UploadId, MultipartUpload: { Parts: [{ PartNumber: 1, ETag }] } });
  expect([await read(large), await read(open)]).toEqual([Body, "part"]);
  for (const VersionId of versions) expect(await read({ ...versioned, VersionId })).toBe("version");
  expect((await fs.stat("files/large")).file).toMatchObject({ etag, modifiedAt, attributes: { a: "b" } });
  expect((await s3.listObjectVersions({ Bucket: "locked" })).Versions).toEqual(listed);
});

test("a wrong rewrap cannot make a locked version unreadable", async () => {
  await fs.buckets.create("held", { objectLock: {} });
  for (const Key of ["a", "b"])
    await s3.putObject({ Bucket: "held", Key, Body: Key, ...kms, ObjectLockLegalHoldStatus: "ON" });
  const envelope = async () => envelopeOf((await fs.stat("held/a")).file);
  const { attributes } = (await fs.stat("held/a")).file;
  const store = (next) =>
    fs.setAttributes(
      "held/a",
      { ...attributes, ...attributeOfEnvelope(next), added: "x" },
      { rewrap: true, inPlace: true },
    );
  for (const wrapped of ["nonsense", envelopeOf((await fs.stat("held/b")).file).wrapped]) {
    const added = withAddedWrapping(await envelope(), wrapped);
    for (const harm of [{ former: undefined }, { former: added.former.slice(0, -1) }, { key: "other" }])
      await expect(store({ ...added, ...harm })).rejects.toMatchObject({ code: "permission_denied" });
    await store(added);
    expect(await read({ Bucket: "held", Key: "a" })).toBe("a");
  }
  expect((await fs.stat("held/a")).file.attributes).not.toHaveProperty("added");

  // The last wrong wrapping names the current key, which must not pass for a rotation.
  const { wrapped: wrong } = await envelope();
  await run(`kms rewrap held --kms-key-file ${keyFile(...held)}`);
  expect((await envelope()).former).toContain(wrong);

  await fs.lock("held/a", { legalHold: false });
  await run(`kms rewrap held --kms-key-file ${keyFile(...held)}`);
  expect(await envelope()).not.toHaveProperty("former");
  expect(await read({ Bucket: "held", Key: "a" })).toBe("a");
});

test.each(["current", "older", "deleted"])(
  "a rewrap of the %s null version does not undo a concurrent change of key",
  async (Bucket) => {
    const copyOntoItself = (Key, SSEKMSKeyId) =>
      s3.copyObject({ Bucket, Key, CopySource: `${Bucket}/${Key}`, ...kms, SSEKMSKeyId });
    const flag = await addVersion();
    await s3.createBucket({ Bucket });
    for (const Key of ["raced", "quiet"]) await s3.putObject({ Bucket, Key, Body: "a", ...kms });
    await fs.buckets.setSettings(Bucket, { versioning: "enabled" });
    if (Bucket === "older") for (const Key of ["raced", "quiet"]) await copyOntoItself(Key, "main");
    const marker = Bucket === "deleted" && (await s3.deleteObject({ Bucket, Key: "raced" }));
    const changeKey = async () => {
      if (marker) await s3.deleteObject({ Bucket, Key: "raced", VersionId: marker.VersionId });
      await copyOntoItself("raced", "other");
    };
    await fs.buckets.setSettings(Bucket, { versioning: "suspended" });

    const client = await cluster.client();
    const setAttributes = client.setAttributes.bind(client);
    let copy;
    jest.spyOn(client, "setAttributes").mockImplementation(async (name: string, ...rest) => {
      if (name.endsWith("raced")) await (copy ??= changeKey());
      return setAttributes(name, ...rest);
    });
    const line = ["kms", "rewrap", Bucket, flag];
    expect(await bench.run(line, { connectTo: async () => client, clock: systemClock() })).toMatchObject({ code: 0 });
    expect(await s3.headObject({ Bucket, Key: "raced" })).toMatchObject({ SSEKMSKeyId: "other" });
  },
);

test("a write whose vote comes after the old key was called unneeded gets 503, and replaces nothing", async () => {
  const flag = await addVersion();
  await s3.putObject({ Bucket: "files", Key: "late", Body: "late", ...kms });
  const put = gatewayFs.put.bind(gatewayFs);
  let rewrap: ReturnType<typeof run> | undefined;
  const delayed = jest.spyOn(gatewayFs, "put").mockImplementation(async (name, content, options) => {
    // A small object is encrypted, and its key renewed, before the put.
    if (name === "files/late") rewrap = await run(`kms rewrap ${flag}`);
    return put(name, content, options);
  });
  const late = s3.putObject({ Bucket: "files", Key: "late", Body: "too late", ...kms });
  await expect(late.finally(() => delayed.mockRestore())).rejects.toMatchObject({ name: "ServiceUnavailable" });
  expect(rewrap).toMatchObject({ code: 0 });
  await useKeys([held.at(-1), main, other]);
  expect(await read({ Bucket: "files", Key: "late" })).toBe("late");
});

test("a rewrap goes neither back to an unneeded version, nor past a gateway that reports no keys", async () => {
  expect((await run(`kms rewrap --kms-key-file ${keyFile(main, ...held)}`)).err).toContain("declared unneeded");
  const report = { address: "old:9000", url: "http://old:9000", version: "0.9.0", usedKeys: [] };
  await fs.gateways.report({ ...report, stopping: false });
  expect((await run(`kms rewrap --kms-key-file ${keyFile(...held)}`)).err).toContain("the gateway at old:9000");
  await fs.gateways.report({ ...report, stopping: true });
});

test("a rewrap that has missed the gateways' new version says to keep the present one", async () => {
  const stale = keyFile(...held);
  await addVersion();
  const { out } = await run(`kms rewrap --kms-key-file ${stale}`);
  expect(out).toMatch(/keep version \w+ of the key main \(number 1 of the given keys\)/);
  expect(out).toContain("is unused; to rotate to it");
  expect(out).not.toContain("nothing in the cluster needs an old key");
  await useKeys(held.slice(0, -1));
});

test("a version that was declared lost and has turned up is rewrapped like any other", async () => {
  const [found, next] = [held[0], lineOf("main")];
  const version = keyVersionOf(envelopeOf((await fs.stat("files/late")).file).wrapped);
  await useKeys([next, other]);
  expect(await run(`kms forget main ${version} --yes`)).toMatchObject({ code: 0 });
  await useKeys([next, found, other]);
  const { out } = await run(`kms rewrap --kms-key-file ${keyFile(...held)}`);
  expect(out).toContain(`${version} of the key main (number 2 of the given keys) is unneeded`);
  await useKeys([next, other]);
  expect(await read({ Bucket: "files", Key: "late" })).toBe("late");
});

test.each(["--dry-run", "files"])("kms rewrap %s has not checked enough to call a version unneeded", async (more) => {
  const { out } = await run(`kms rewrap ${more} --kms-key-file ${keyFile(...held)} -o json`);
  expect(JSON.parse(out).unneeded).toEqual([]);
});

test("kms status counts each snapshot once", async () => {
  await s3.createBucket({ Bucket: "twice" });
  await s3.putObject({ Bucket: "twice", Key: "a", Body: "a", ...kms });
  for (const name of ["one", "two"]) await fs.snapshots.create("twice", { name });
  const { keys } = JSON.parse((await run("kms status -o json")).out);
  expect(keys).toContainEqual(expect.objectContaining({ inSnapshots: 2 }));
});

test("recover cat asks for ciphertext only with --encrypted", async () => {
  for (const flags of [[], ["--encrypted"]]) {
    const client = await cluster.client();
    const reads = jest.spyOn(client.recovery.conflicts, "read");
    await bench.run(["recover", "cat", "files/a", "1", ...flags], { connectTo: async () => client });
    expect(reads.mock.lastCall[1]).toMatchObject({ ciphertext: flags.length > 0 });
  }
});
