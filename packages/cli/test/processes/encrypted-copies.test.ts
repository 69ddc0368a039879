/** What the disks encrypt becomes plain text in no backup, and objects with SSE-S3 in no other store either. */
import { randomBytes } from "node:crypto";
import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { systemClock } from "@quorumfs/platform";
import { binary, Program, startCluster } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";
import { send, startInProcessGateway } from "@quorumfs/test-support/s3";

const [asked, byDefault, open] = ["asked", "by default", "open"].map((text) => `the line that is ${text};`);
/** More than a shared pack takes, and no multiple of a segment. */
const large = Buffer.from(asked.repeat(200_000));
const keyDirectory = new CliBench(undefined);
let encrypted, plain;

function keyFile(name: string): string {
  writeFileSync(keyDirectory.path(name), randomBytes(32).toString("hex"), { mode: 0o600 });
  return keyDirectory.path(name);
}

async function start(options) {
  const cluster = await startCluster({ nodes: 1, ...options });
  const fs = await cluster.client();
  const pair = await fs.keys.create("owner", { allow: ["all:*"] });
  const gateway = await startInProcessGateway(fs);
  const client = gateway.client(pair);
  const bench = new CliBench(fs);
  const { endpoints } = cluster;
  const connectTo = (settings) => connect({ endpoints: settings?.endpoints ?? endpoints });
  return {
    ...{ cluster, fs, pair, bench, url: gateway.url },
    site: { name: "other", clusterId: (await fs.status()).clusterId, endpoints },
    s3: (operation, input) => send(client, operation, input),
    run: (line: string, environment = {}) =>
      bench.run(line.split(" "), {
        connectTo,
        clock: systemClock(),
        environment: { QUORUMFS_ENDPOINT: endpoints.join(), ...environment },
      }),
    async close() {
      bench.close();
      await gateway.close();
      await cluster.close();
    },
  };
}

beforeAll(async () => {
  [encrypted, plain] = await Promise.all([
    start({ kind: "processes", encrypt: true }),
    start({ superNode: { partitions: 4 } }),
  ]);
  const { fs, s3 } = encrypted;
  for (const name of ["mixed", "vault"]) await fs.buckets.create(name);
  await fs.buckets.setSettings("vault", { encryption: "AES256" });
  await fs.put("vault/a", byDefault);
  await fs.put("mixed/open", open.repeat(10));
  for (const [Key, Body] of Object.entries({ small: asked, large }))
    await s3("PutObject", { Bucket: "mixed", Key, Body, ServerSideEncryption: "AES256" });
});

afterAll(async () => {
  await Promise.all([encrypted.close(), plain.close()]);
  keyDirectory.close();
});

function linesIn(place: string): string[] {
  const entries = readdirSync(place, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  const all = Buffer.concat(entries.map((one) => readFileSync(`${one.parentPath}/${one.name}`)));
  return [asked, byDefault, open].filter((line) => all.includes(line));
}

const contentOf = async ({ fs }, name: string) => Buffer.from((await fs.get(name)).content);

test("a backup encrypts all content with its key, or is refused, and a restore brings them back", async () => {
  const { run, bench } = encrypted;
  const [place, key, otherKey] = [bench.path("backup"), keyFile("backup"), keyFile("other")];
  mkdirSync(place);
  chmodSync(place, 0o755);
  expect(await run(`backup create ${place}`)).toMatchObject({
    code: 4,
    err: expect.stringMatching(/--secrets-key.*--allow-plaintext/),
  });
  expect(readdirSync(place)).toEqual([]);
  expect(await run(`backup create ${place} --secrets-key ${key}`)).toMatchObject({ code: 0 });
  expect(statSync(place).mode & 0o777).toBe(0o700);
  expect(linesIn(place)).toEqual([]);
  expect((await run(`backup create ${place} --secrets-key ${key} --no-keys`)).out).toContain("; 0 copied");
  expect(await run(`backup verify ${place}`)).toMatchObject({ code: 0 });
  expect(await run(`backup verify ${place} --secrets-key ${otherKey}`)).toMatchObject({ code: 2 });

  expect(await run(`backup get ${place} vault/a -`)).toMatchObject({ code: 4, out: "" });
  expect(await run(`backup get ${place} vault/a - --secrets-key ${key}`)).toMatchObject({ code: 0, out: byDefault });
  const restore = `backup restore ${place} mixed --to back`;
  expect(await run(restore)).toMatchObject({ code: 9, err: expect.stringContaining("add --secrets-key") });
  expect((await run(`${restore} --secrets-key ${otherKey}`)).err).toContain("is not the key");
  expect(await run(`${restore} --secrets-key ${key}`)).toMatchObject({ code: 0 });
  expect(large.equals(await contentOf(encrypted, "back/large"))).toBe(true);
  const { Body, ServerSideEncryption } = await encrypted.s3("GetObject", { Bucket: "back", Key: "small" });
  expect([await Body.transformToString(), ServerSideEncryption]).toEqual([asked, "AES256"]);

  const elsewhere = `${restore} --secrets-key ${key}`;
  expect(await plain.run(elsewhere)).toMatchObject({ code: 9, err: expect.stringContaining("--allow-plaintext") });
  await expect(plain.fs.stat("back/small")).rejects.toMatchObject({ code: "not_found" });
  expect(await plain.run(`${elsewhere} --allow-plaintext`)).toMatchObject({ code: 0 });
});

test("plain text that a backup has from earlier goes with its restore point", async () => {
  const { run, bench } = encrypted;
  const place = bench.path("earlier");
  expect(await run(`backup create ${place} mixed --allow-plaintext`)).toMatchObject({ code: 0 });
  expect(linesIn(place)).toEqual([asked, open]);
  await run(`backup create ${place} mixed --secrets-key ${keyFile("later")}`);
  await run(`backup prune ${place} --keep-last 1`);
  expect(linesIn(place)).toEqual([]);
});

test("a file that `put` has written over one with AES256 is encrypted in the backup too", async () => {
  const { run, bench, fs, s3 } = encrypted;
  await fs.buckets.create("replaced");
  await s3("PutObject", { Bucket: "replaced", Key: "a", Body: "old", ServerSideEncryption: "AES256" });
  await bench.write({ a: asked });
  expect(await run(`put ${bench.path("a")} replaced/a`)).toMatchObject({ code: 0 });
  const place = bench.path("replaced");
  expect(await run(`backup create ${place} replaced --secrets-key ${keyFile("put")}`)).toMatchObject({ code: 0 });
  expect(linesIn(place)).toEqual([]);
});

test.each([
  ["a cluster", ({ site }) => `quorumfs://${site.endpoints}/cluster`, "cluster"],
  ["an S3 store", ({ url }) => `s3://store --s3-endpoint ${url}`, "store"],
])("replicate copies them only to %s that encrypts", async (_name, targetAt, Bucket) => {
  const replicate = (to, more = "") =>
    encrypted.run(`replicate vault ${targetAt(to)} --once --state-file ${to.bench.path(Bucket)}${more}`, {
      AWS_ACCESS_KEY_ID: to.pair.accessKey,
      AWS_SECRET_ACCESS_KEY: to.pair.secretKey,
    });
  for (const { fs } of [encrypted, plain]) await fs.buckets.create(Bucket);
  expect(await replicate(encrypted)).toMatchObject({ code: 0 });
  expect(await encrypted.s3("HeadObject", { Bucket, Key: "a" })).toMatchObject({ ContentLength: byDefault.length });
  expect(await replicate(plain)).toMatchObject({ code: 9, err: expect.stringContaining("--allow-plaintext") });
  await expect(plain.fs.stat(`${Bucket}/a`)).rejects.toMatchObject({ code: "not_found" });
  expect(await replicate(plain, " --allow-plaintext")).toMatchObject({ code: 0 });
});

test("a second site with plain disks gets only the other files, and says why", async () => {
  await Promise.all([encrypted.fs.sites.add(plain.site), plain.fs.sites.add(encrypted.site)]);
  await encrypted.fs.sites.replicate("mixed");
  await plain.cluster.waitUntil("both fail, and the third has arrived", async () => {
    const [{ failing, pending, problem } = {}] = (await plain.fs.sites.status()).buckets;
    return failing === 2 && pending === 2 && problem.includes("--encrypt-with");
  });
  expect((await contentOf(plain, "mixed/open")).toString()).toContain(open);
  await expect(plain.fs.stat("mixed/small")).rejects.toMatchObject({ code: "not_found" });
});

test("a file keeps the AES256 of its bucket's default when it is copied to another bucket", async () => {
  const { run, fs, s3 } = encrypted;
  await fs.buckets.create("other");
  for (const from of ["vault/a", "mixed/open"]) expect(await run(`cp ${from} other/`)).toMatchObject({ code: 0 });
  const encryptionOf = async (Key) => (await s3("HeadObject", { Bucket: "other", Key })).ServerSideEncryption;
  expect([await encryptionOf("a"), await encryptionOf("open")]).toEqual(["AES256", undefined]);
});

test("a DataNode without encryption joins only if that is meant, and then makes no copy plain text", async () => {
  const { run, bench, cluster, fs } = encrypted;
  const flags = `--supernode ${cluster.endpoints} --port 0 --metrics-port off --data-dir ${bench.path("node")}`;
  await using forgetful = new Program(binary("datanode"), flags.split(" "));
  expect(await forgetful.ended).toMatchObject({ code: 8 });
  expect(forgetful.stderr).toContain("start it with --encrypt-with");
  await using node = new Program(binary("datanode"), [...flags.split(" "), "--allow-plaintext"]);
  await node.said(/^ready /m);
  await cluster.waitUntil("not all disks are encrypted", async () => !fs.buckets.areEncrypted());

  const place = bench.path("joined");
  expect(await run(`backup create ${place} mixed vault --secrets-key ${keyFile("last")}`)).toMatchObject({ code: 0 });
  expect(linesIn(place)).toEqual([]);
  await plain.fs.buckets.create("later");
  const replicate = `replicate vault quorumfs://${plain.site.endpoints}/later --once --state-file ${place}.json`;
  expect(await run(replicate)).toMatchObject({ code: 9, err: expect.stringContaining("--allow-plaintext") });
});
