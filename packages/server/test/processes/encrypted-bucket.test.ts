/** A bucket with a default encryption on one `quorumfs-server`: the console, its links, sizes, and the command line. */
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { formatLogin } from "@quorumfs/client";
import { buildTimeoutMs, startCluster } from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { ask, type AskOptions, askRaw } from "@quorumfs/test-support/console-requests";
import { s3At, send } from "@quorumfs/test-support/s3";

jest.setTimeout(buildTimeoutMs);

const key = { accessKey: "app", secretKey: "change-this-secret" };
const Bucket = "secret";
const newKeyLine = () => `main:${randomBytes(32).toString("base64")}`;
const environment = {
  QUORUMFS_ACCESS_KEY: key.accessKey,
  QUORUMFS_SECRET_KEY: key.secretKey,
  QUORUMFS_BUCKETS: `${Bucket},other`,
  QUORUMFS_KMS_AUTO_ENCRYPTION: "true",
  QUORUMFS_KMS_SECRET_KEY: newKeyLine(),
};
/** Three segments. */
const large = randomBytes(300_000).toString("hex");
let cluster, fs, s3, consoleUrl: string, ca: string;
let page: Awaited<ReturnType<typeof logIn>>;

const at = (name: string) => join(cluster.directory, name);
const json = (value: object) => ({
  method: "POST",
  headers: { "Content-Type": "application/json" },
  body: JSON.stringify(value),
});
const ruleOf = (KMSMasterKeyID: string, blocked?: string) => ({
  ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "aws:kms", KMSMasterKeyID },
  ...(blocked && { BlockedEncryptionTypes: { EncryptionType: [blocked] } }),
});
const setDefault = (rule: object) =>
  send(s3, "PutBucketEncryption", { Bucket, ServerSideEncryptionConfiguration: { Rules: [rule] } });

async function logIn({ accessKey, secretKey }: typeof key) {
  const { headers } = await ask(consoleUrl, "/api/login", { ...json({ accessKey, secretKey }), ca });
  const [Cookie] = headers["set-cookie"][0].split(";");
  const api = (path: string, how: AskOptions = {}) =>
    ask(consoleUrl, `/api/files${path}`, { ...how, headers: { ...how.headers, Cookie }, ca });
  return {
    api,
    content: (path: string, how?: AskOptions) => api(`/content?bucket=${Bucket}&path=${path}`, how),
    share: (path: string, more = {}) =>
      api(`/share?bucket=${Bucket}&path=${path}`, json({ validMs: 3_600_000, through: "console", ...more })),
  };
}

function visit(shared: { text: string }, how: AskOptions = {}) {
  const { origin, pathname, search } = new URL(JSON.parse(shared.text).url);
  return askRaw(origin, pathname + search, { ...how, ca });
}

async function throughS3(Key: string) {
  const { Body, SSEKMSKeyId } = await send(s3, "GetObject", { Bucket, Key });
  return { text: await Body.transformToString(), key: SSEKMSKeyId };
}

async function quorumfs(line: string): Promise<string> {
  const args = line.split(" ").map((word) => (word.startsWith("./") ? at(word) : word));
  const { stdout, stderr } = await runAsUser(cluster.directory, args, { QUORUMFS_LOGIN: at("login.json") });
  return stdout + stderr;
}

beforeAll(async () => {
  cluster = await startCluster({ kind: "machine", environment });
  const login = await cluster.login();
  writeFileSync(at("login.json"), formatLogin(login), { mode: 0o600 });
  ca = login.authority;
  fs = await cluster.client(login, { timeoutMs: 60_000 });
  s3 = s3At(cluster.s3Url, key);
  consoleUrl = `https://127.0.0.1:${Number(cluster.endpoints[0].split(":")[1]) + 80}`;
  page = await logIn(key);
  await setDefault(ruleOf("main"));
  for (const [Key, Body] of Object.entries({
    "s3/empty": "",
    "s3/folder/": "",
    "s3/large": large,
    "s3/small": "hidden",
  }))
    await send(s3, "PutObject", { Bucket, Key, Body });
});

afterAll(async () => {
  s3?.destroy();
  await cluster?.close();
});

test("the default reads back as it was written, also after another setting has changed", async () => {
  for (const rule of [ruleOf("arn:aws:kms:main"), ruleOf("main", "NONE"), ruleOf("main")]) {
    await setDefault(rule);
    await send(s3, "PutBucketTagging", {
      Bucket,
      Tagging: { TagSet: [{ Key: "a", Value: randomBytes(4).toString("hex") }] },
    });
    expect((await send(s3, "GetBucketEncryption", { Bucket })).ServerSideEncryptionConfiguration.Rules).toEqual([rule]);
  }
  await expect(setDefault(ruleOf("main", "SSE-C"))).rejects.toMatchObject({ name: "NotImplemented" });
});

test("the console encrypts what it uploads, with or without a length, and keeps conditions", async () => {
  for (const body of ["", "hidden", large]) {
    for (const headers of [{}, { "Transfer-Encoding": "chunked" }]) {
      expect((await page.content("up.txt", { method: "PUT", body, headers })).json).toMatchObject({
        file: { size: body.length },
      });
      expect(await throughS3("up.txt")).toEqual({ text: body, key: "main" });
    }
  }
  const again = await page.content("up.txt", { method: "PUT", body: "x", headers: { "If-None-Match": "*" } });
  expect(again.text).toContain("precondition_failed");
});

test("auto-encryption covers the console's uploads to a bucket without a default", async () => {
  await page.api("/content?bucket=other&path=auto", { method: "PUT", body: "hidden" });
  const { Body, SSEKMSKeyId } = await send(s3, "GetObject", { Bucket: "other", Key: "auto" });
  expect([await Body.transformToString(), SSEKMSKeyId]).toEqual(["hidden", "main"]);
});

test("the console downloads files, ranges and archives", async () => {
  expect((await page.content("s3/large")).text).toBe(large);
  expect(await page.content("s3/empty")).toMatchObject({ status: 200, text: "" });
  expect(await page.content("s3/large", { headers: { Range: "bytes=-10" } })).toMatchObject({
    text: large.slice(-10),
    headers: { "content-range": "bytes 599990-599999/600000" },
  });
  expect((await page.content("s3/small", { headers: { Range: "bytes=6-" } })).status).toBe(416);
  const ticket = await page.api("/archive", json({ bucket: Bucket, names: ["s3/"] }));
  const { text } = await page.api(`/archive?id=${JSON.parse(ticket.text).id}`);
  // An archive has its content uncompressed, in blocks of this size.
  expect(large.match(/.{1,65535}/gs).every((block) => text.includes(block))).toBe(true);
  expect(["hidden", "s3/folder/", "%2F"].map((part) => text.includes(part))).toEqual([true, true, false]);
});

test("the console and its links do only what their access key may do", async () => {
  const reader = await logIn(await fs.keys.create("reader", { allow: [`read:${Bucket}`] }));
  const writer = await logIn(await fs.keys.create("writer", { allow: [`write:${Bucket}`] }));
  const upload = { method: "PUT", body: "sent" };
  expect((await reader.content("inbox", upload)).status).toBe(403);
  expect((await visit(await writer.share("inbox", { upload: true }), upload)).status).toBe(200);
  expect(await throughS3("inbox")).toEqual({ text: "sent", key: "main" });
  expect((await writer.content("inbox")).status).toBe(403);
  const link = await reader.share("inbox");
  expect((await visit(link)).text).toBe("sent");
  await fs.keys.delete("reader");
  expect((await visit(link)).status).toBe(403);
});

test("a Deny of kms: actions holds through S3, the SDK and the console, but not for other keys' files", async () => {
  const userWith = async (name: string, denial: object) => {
    await fs.access.setPolicy(name, JSON.stringify({ Statement: { Effect: "Deny", ...denial } }));
    const pair = await fs.keys.create(name, { allow: ["all:*"], policies: [name] });
    await fs.keys.confirm();
    return pair;
  };
  const outcomesOf = async (pair: typeof key & { name: string }) => {
    const [client, browser] = [s3At(cluster.s3Url, pair), await logIn(pair)];
    const sdk = await cluster.client({ ...(await cluster.login()), key: pair });
    const codeOf = (call: Promise<unknown>) =>
      call.then(
        () => 200,
        (error) => (error.name === "AccessDenied" || error.code === "permission_denied" ? 403 : error),
      );
    const reads = [
      await codeOf(send(client, "GetObject", { Bucket, Key: "s3/small" }).then(({ Body }) => Body.transformToString())),
      await codeOf(sdk.get(`${Bucket}/s3/small`)),
      await codeOf(sdk.get(`${Bucket}/s3/large`)),
      (await browser.content("s3/small")).status,
      (await fs.access.check({ who: pair.name, action: "GetObject", resource: `${Bucket}/s3/small` })).allowed
        ? 200
        : 403,
    ];
    const writes = [
      await codeOf(send(client, "PutObject", { Bucket, Key: "kms", Body: "x" })),
      await codeOf(sdk.put(`${Bucket}/kms`, "x")),
      (await browser.content("kms", { method: "PUT", body: "x" })).status,
    ];
    const copies = [
      await codeOf(send(client, "CopyObject", { Bucket, Key: "kms", CopySource: `${Bucket}/s3/small` })),
      await codeOf(sdk.copy(`${Bucket}/s3/small`, `${Bucket}/kms`)),
    ];
    client.destroy();
    return [reads, writes, copies].map((codes) => [...new Set(codes)].join());
  };
  expect(await outcomesOf(await userWith("no-decrypt", { Action: "kms:Decrypt" }))).toEqual(["403", "200", "403"]);
  const noEncrypt = { Action: "kms:GenerateDataKey", Resource: "arn:aws:kms:ma*" };
  expect(await outcomesOf(await userWith("no-encrypt", noEncrypt))).toEqual(["200", "403", "403"]);
  const otherKey = { Action: "kms:*", Resource: "arn:minio:kms:::other" };
  expect(await outcomesOf(await userWith("other-key", otherKey))).toEqual(["200", "200", "200"]);
  await fs.delete(`${Bucket}/kms`);
});

test("listings, size filters and comparisons go by the size of the plaintext", async () => {
  const sizes = [{ size: 0 }, {}, { size: large.length }, { size: 6 }];
  expect((await page.api(`?bucket=${Bucket}&prefix=s3/`)).json).toMatchObject({ entries: sizes });
  expect(JSON.parse(await quorumfs("ls secret/s3/ -o json"))).toMatchObject(sizes);
  expect(await quorumfs("find secret/s3 --max-size 0")).toBe("secret/s3/empty\nsecret/s3/folder/\n");
  const due = await quorumfs(
    "lifecycle add secret/s3/ --expire 2020-01-01 --larger-than 1 --smaller-than 35 --dry-run",
  );
  expect(due.match(/secret\/s3\/\S+/g)).toEqual(["secret/s3/small"]);
  writeFileSync(at("same"), "hidden");
  expect(await quorumfs("diff ./same secret/s3/small")).toContain("0 different, 1 the same");
});

test("the console and the command line read each other's files", async () => {
  writeFileSync(at("note"), "typed");
  await quorumfs("put ./note secret/note");
  expect((await page.content("note")).text).toBe("typed");
  await page.content("note", { method: "PUT", body: "clicked" });
  await fs.append("secret/note", large);
  await fs.append("secret/note", "!");
  expect((await page.content("note")).text).toBe(`clicked${large}!`);
  await quorumfs("get secret/note ./back");
  expect(readFileSync(at("back"), "utf8")).toBe(`clicked${large}!`);
});

test("with another key under the same name, the console stores nothing, and makes no dead link", async () => {
  environment.QUORUMFS_KMS_SECRET_KEY = newKeyLine();
  await cluster.restart();
  page = await logIn(key);
  for (const answer of [
    await page.content("lost", { method: "PUT", body: "x" }),
    await page.content("s3/small"),
    await page.share("s3/small"),
    await page.share("lost", { upload: true }),
    await page.api("/archive", json({ bucket: Bucket, names: ["s3/"] })),
  ])
    expect(answer).toMatchObject({ status: 503, text: expect.stringContaining("a different key") });
  expect((await page.content("lost")).status).toBe(404);
});
