/** What keys with few rights can do, and what happens when a key or a right is taken away. */
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { join } from "node:path";
import { finished } from "node:stream/promises";
import { S3Client } from "@aws-sdk/client-s3";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { type AuditEntry, logIn, type NewAccessKey, type QuorumFs } from "@quorumfs/client";
import { type KeyPair, QuorumError, silentLog } from "@quorumfs/core";
import { grpcNetwork } from "@quorumfs/rpc";
import { enrol } from "@quorumfs/security";
import { type Cluster, startCluster, waitUntil } from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { send } from "@quorumfs/test-support/s3";

let cluster: Cluster<"secure">;
let admin: QuorumFs;
let url: string;

beforeAll(async () => {
  cluster = await startCluster({ kind: "secure", nodes: 1, console: true });
  ({ admin } = cluster);
  ({ url } = await cluster.startGateway());
  await quorumfs("login", "--file", join(cluster.directory, "supernode/admin-login.json"));
});

afterAll(() => cluster.close());

/** Runs the command as the administrator. @returns its output */
async function quorumfs(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runAsUser(join(cluster.directory, "home"), ["-e", cluster.endpoint, ...args]);
  if (code !== 0) throw new Error(stderr);
  return stdout;
}

/** @returns `ok`, or the S3 error code */
function s3({ accessKey, secretKey }: NewAccessKey, operation: string, input: object): Promise<string> {
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  const client = new S3Client({ endpoint: url, region: "us-east-1", forcePathStyle: true, credentials });
  return send(client, operation, input)
    .then(
      () => "ok",
      ({ name }) => name,
    )
    .finally(() => client.destroy());
}

const untilGatewaySays = (key: NewAccessKey, code: string) =>
  waitUntil(`the gateway says ${code}`, async () => (await s3(key, "ListBuckets", {})) === code);

const untilStatus = (name: string, status: number) =>
  waitUntil(
    `${name} has status ${status}`,
    async () => (await fetch(`${url}/${name}`, { method: "HEAD" })).status === status,
  );

/** Waits until the bucket's log has this many different entries of the key. */
async function audited(query: { bucket: string; key: string }, count: number): Promise<readonly string[]> {
  const entries = new Set<string>();
  await waitUntil("the entries are recorded", async () => {
    for await (const { operation, outcome } of admin.audit.entries(query)) {
      if (operation !== "note") entries.add(`${operation} ${outcome}`);
    }
    return entries.size >= count;
  });
  return [...entries].sort();
}

const denied = { code: "permission_denied" };
const mebibyte = 1024 * 1024;

async function clientOf(name: string, ...allow: readonly string[]): Promise<QuorumFs> {
  return cluster.client(await logIn(cluster.endpoint, await admin.keys.create(name, { allow })));
}

/** Runs an operation and returns its outcome instead of throwing. */
const codeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => "ok",
    (thrown: unknown) => QuorumError.from(thrown).code,
  );

test("metrics name the buckets to a valid key that may observe, and to no other stranger", async () => {
  /** As a proxy on this machine forwards it. */
  const scrape = async (key?: KeyPair, url = cluster.metricsUrl): Promise<string> => {
    const credential = key && { Authorization: `Basic ${btoa(`${key.accessKey}:${key.secretKey}`)}` };
    const response = await fetch(new URL("/metrics", url), { headers: { Via: "1.1 proxy", ...credential } });
    return `${response.status} ${await response.text()}`;
  };
  await admin.buckets.create("merger-plans");
  await admin.put("merger-plans/a", "content");
  const [observer, writer] = [
    await cluster.keyFor("scraper", "observe:*"),
    await cluster.keyFor("no-scraper", "all:*"),
  ];
  await admin.keys.confirm();
  expect(await scrape()).toMatch(/^200 .*^quorumfs_datanode_operations_total\{kind="put",outcome="answered"\} [1-9]/ms);
  expect(await scrape()).not.toContain("merger-plans");
  expect(await scrape(observer)).toMatch(/^200 .*bucket="merger-plans"/s);
  expect(await scrape(writer)).toMatch(/^403 /);
  expect(await scrape({ ...observer, secretKey: writer.secretKey })).toMatch(/^401 /);
  expect(await scrape({ ...observer, secretKey: "" })).toMatch(/^401 /);
  const scrapeLeader = (key?: KeyPair) => scrape(key, cluster.consoleUrl);
  const size = 'quorumfs_supernode_bucket_bytes{bucket="merger-plans"} 7';
  await waitUntil("the leader has its size", async () => (await scrapeLeader(observer)).includes(size));
  expect(await scrapeLeader()).toMatch(/^200 .*^quorumfs_supernode_bucket_bytes [1-9]/ms);
  expect(await scrapeLeader()).not.toContain("merger-plans");
  expect(await scrapeLeader(writer)).toMatch(/^403 /);
  expect(await scrapeLeader({ ...observer, secretKey: writer.secretKey })).toMatch(/^401 /);
  await admin.keys.revoke("scraper");
  await waitUntil("the revoked key is refused", async () => (await scrape(observer)).startsWith("401 "));
});

describe("a key that may only write", () => {
  let writer: QuorumFs;

  beforeAll(async () => {
    await admin.buckets.create("drop", { objectLock: {} });
    writer = await clientOf("writer", "write:drop");
  });

  test("learns nothing about a version by locking it", async () => {
    const { versionId } = (await admin.put("drop/held", "private", { attributes: { owner: "ada" } })).file;
    const { file } = await writer.lock("drop/held", { legalHold: true });
    expect(file).toMatchObject({ versionId, etag: "", size: 0, lock: { legalHold: true } });
    expect(file.attributes).toEqual({});
  });

  test("uploads a large file on a condition", async () => {
    const put = () => writer.put("drop/large", new Uint8Array(9 * mebibyte), { ifAbsent: true });
    await put();
    await expect(put()).rejects.toMatchObject({ code: "precondition_failed" });
  });

  test("completes a small upload in parts, unless it does not know their content", async () => {
    const uploadId = "01".repeat(16);
    const first = await writer.uploads.part("drop/parts", { uploadId, number: 1, content: "one" });
    const second = await writer.uploads.part("drop/parts", { uploadId, number: 2, content: "two" });
    for (const proof of [undefined, second.proof]) {
      const parts = [{ ...first, proof }];
      await expect(writer.uploads.complete("drop/parts", { uploadId, parts })).rejects.toMatchObject(denied);
    }
    await writer.uploads.complete("drop/parts", { uploadId, parts: [first, second] });
    expect(Buffer.from((await admin.get("drop/parts")).content).toString()).toBe("onetwo");
  });
});

test("the transfers of a revoked key are refused, not unavailable", async () => {
  const client = await clientOf("transfers", "read,write:files");
  const content = new Uint8Array(mebibyte);
  await client.put("files/large", content);
  const handle = await client.open("files/large");
  const uploadId = "02".repeat(16);
  const parts = [await client.uploads.part("files/parts", { uploadId, number: 1, content })];
  await admin.keys.revoke("transfers");
  await expect(handle.read({ offset: 0, length: 1 })).rejects.toMatchObject(denied);
  await expect(client.uploads.renew("files/parts", { uploadId })).rejects.toMatchObject(denied);
  await expect(client.uploads.complete("files/parts", { uploadId, parts })).rejects.toMatchObject(denied);
  handle.close();
});

test("a key that may only read a bucket can share a file of its snapshot", async () => {
  await admin.buckets.create("shared");
  await admin.put("shared/a", "old");
  const { readAs } = await admin.snapshots.create("shared");
  await admin.put("shared/a", "new");
  const key = await admin.keys.create("sharer", { allow: ["read:shared"] });
  await untilGatewaySays(key, "ok");
  const { url } = await (await cluster.client(await logIn(cluster.endpoint, key))).share(`${readAs}/a`);
  const [download] = await once(request(url, { ca: (await cluster.login()).authority }).end(), "response");
  expect(String(await download.toArray())).toBe("old");
});

describe("running S3 transfers", () => {
  const bucket = "running";

  beforeAll(async () => {
    await admin.buckets.create(bucket, { audit: "writes" });
    // More than the sockets can buffer.
    await admin.put(`${bucket}/down`, new Uint8Array(24 * mebibyte));
  });

  test.each([
    ["revoked", (name: string) => admin.keys.revoke(name)],
    ["limited", (name: string) => admin.keys.set(name, { allow: ["list:files"] })],
  ])("end when their key is %s", async (name, change) => {
    const key = await admin.keys.create(name, { allow: [`read,write:${bucket}`] });
    await untilGatewaySays(key, "ok");
    const client = await cluster.client(await logIn(cluster.endpoint, key));
    const link = async (path: string, upload: boolean) => (await client.share(`${bucket}/${path}`, { upload })).url;
    const tls = { ca: (await cluster.login()).authority };
    const [download]: IncomingMessage[] = await once(request(await link("down", false), tls).end(), "response");
    const headers = { "Content-Length": 2, Expect: "100-continue" };
    const upload = request(await link("up", true), { ...tls, method: "PUT", headers });
    const endings = Promise.allSettled([finished(download), once(upload, "response")]);
    await once(upload, "continue");
    upload.write("1");
    await change(name);
    expect(await audited({ bucket, key: name }, 2)).toEqual(["get permission_denied", "put permission_denied"]);
    upload.end("2");
    download.resume();
    expect(await endings).toMatchObject([{ status: "rejected" }, { status: "rejected" }]);
    await expect(admin.stat(`${bucket}/up`)).rejects.toMatchObject({ code: "not_found" });
  });
});

test("a certificate does not work for a later key of its name, and one from just after a revocation works", async () => {
  await admin.keys.create("robot", { allow: ["read:files"] });
  const old = await admin.security.createCertificate("robot");
  await admin.keys.delete("robot");
  await admin.keys.create("robot", { allow: ["all:*"] });
  await expect(cluster.client(old)).rejects.toMatchObject(denied);
  await admin.keys.revoke("robot");
  await admin.keys.rotate("robot");
  await cluster.client(await admin.security.createCertificate("robot"));
});

test("a bucket that the key anonymous has opened is closed by --public none, apply and key revoke", async () => {
  const names = ["site", "blog", "wiki"];
  for (const name of names) {
    await admin.buckets.create(name);
    await admin.put(`${name}/a`, "x");
  }
  await admin.keys.create("anonymous", { allow: names.map((name) => `read:${name}`) });
  expect(await quorumfs("bucket", "settings", "site")).toContain("everybody, by key anonymous: read:site");
  const reader = await clientOf("reader", "read:site");
  await expect(reader.keys.removeAnonymousRules("site")).rejects.toMatchObject(denied);
  const file = join(cluster.directory, "closed.yaml");
  await writeFile(file, "buckets: [{ name: blog, public: none }]");
  for (const [name, ...command] of [
    ["site", "bucket", "set", "site", "--public", "none"],
    ["blog", "apply", file],
    ["wiki", "key", "revoke", "anonymous"],
  ]) {
    await untilStatus(`${name}/a`, 200);
    await quorumfs(...command);
    await untilStatus(`${name}/a`, 403);
  }
});

test("a public access block overrides the key anonymous at once, also a later rule, until it is removed", async () => {
  await admin.keys.set("anonymous", { allow: ["read:site"] });
  await admin.keys.enable("anonymous");
  await untilStatus("site/a", 200);
  const stranger = await cluster.client({ ...(await cluster.login()), key: undefined });
  const doors = async (bucket: string) => [
    (await fetch(`${url}/${bucket}/a`, { method: "HEAD" })).status,
    await codeOf(stranger.stat(`${bucket}/a`)),
    (await admin.access.check({ who: "anonymous", action: "GetObject", resource: `${bucket}/a` })).allowed,
  ];
  const [open, closed] = [
    [200, "ok", true],
    [403, "permission_denied", false],
  ];
  for (const bucket of ["site", "blog"]) await quorumfs("bucket", "set", bucket, "--block-public", "on");
  expect(await doors("site")).toEqual(closed);
  expect(await quorumfs("bucket", "settings", "site")).not.toContain("by key anonymous");
  await quorumfs("key", "set", "anonymous", "--allow", "read:site", "--allow", "read:blog", "--allow", "read:wiki");
  expect([await doors("blog"), await doors("wiki")]).toEqual([closed, open]);
  for (const bucket of ["site", "blog"]) await quorumfs("bucket", "set", bucket, "--block-public", "off");
  await admin.keys.confirm();
  expect(await doors("site")).toEqual(open);
});

test("a bucket that was closed while the key anonymous was disabled stays closed when that is enabled", async () => {
  await admin.keys.set("anonymous", { allow: ["read:site", "read:wiki"] });
  await admin.keys.disable("anonymous");
  await quorumfs("bucket", "set", "site", "--public", "none");
  await admin.keys.enable("anonymous");
  await untilStatus("wiki/a", 200);
  expect((await fetch(`${url}/site/a`, { method: "HEAD" })).status).toBe(403);
  await admin.keys.delete("anonymous");
});

test("S3 shows the rules of the key anonymous as the bucket's policy, and they end with that or with the bucket", async () => {
  const { accessKey, secretKey } = await admin.keys.create("publisher", { allow: ["all:*"] });
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  const client = new S3Client({ endpoint: url, region: "us-east-1", forcePathStyle: true, credentials });
  using _ = { [Symbol.dispose]: () => client.destroy() };
  const isPublic = async (Bucket) => (await send(client, "GetBucketPolicyStatus", { Bucket })).PolicyStatus.IsPublic;
  for (const name of ["brief", "kept"]) await admin.buckets.create(name);
  await admin.put("kept/a", "x");
  await admin.keys.create("anonymous", { allow: ["read:brief", "read:kept", "read,list:wiki/a"] });
  await admin.keys.confirm();
  expect([await isPublic("brief"), await isPublic("site")]).toEqual([true, false]);
  expect(JSON.parse((await send(client, "GetBucketPolicy", { Bucket: "wiki" })).Policy).Statement).toMatchObject([
    { Action: ["s3:GetObject"], Resource: ["arn:aws:s3:::wiki/a*"] },
    { Action: ["s3:ListBucket"], Condition: { StringLike: { "s3:prefix": ["a*"] } } },
  ]);

  await send(client, "DeleteBucketPolicy", { Bucket: "wiki" });
  await admin.buckets.delete("brief");
  await admin.buckets.create("brief");
  await admin.put("brief/a", "x");
  const statusOf = async (bucket) => (await fetch(`${url}/${bucket}/a`, { method: "HEAD" })).status;
  expect(await Promise.all(["brief", "wiki", "kept"].map(statusOf))).toEqual([403, 403, 200]);
  expect(await isPublic("brief")).toBe(false);
  await admin.keys.delete("anonymous");
});

test("a key that administers a bucket sees and changes only the records of files about that bucket", async () => {
  const owner = await clientOf("keeper", "all:kept");
  const fileOf = (kind, name) => ({
    name: `${kind} ${name}`,
    isNamed: true,
    place: "",
    buckets: [],
    grants: [{ kind, name, text: "{}" }],
  });
  await admin.access.setAppliedFile(fileOf("key", "kept"), { replaces: [] });
  await owner.access.setAppliedFile(fileOf("bucket", "kept"), { replaces: [] });
  expect([...(await owner.access.appliedFiles()).values()]).toEqual([fileOf("bucket", "kept")]);
  for (const file of [fileOf("key", "kept"), fileOf("bucket", "wiki")])
    await expect(owner.access.setAppliedFile(file, { replaces: [] })).rejects.toMatchObject(denied);
  const unreadable = { ...fileOf("bucket", "kept"), grants: [{ kind: "bucket", name: "kept", text: "null" }] };
  await expect(owner.access.setAppliedFile(unreadable, { replaces: [] })).rejects.toThrow("must be a JSON object");
  const replaces = [...(await admin.access.appliedFiles()).keys()];
  await expect(owner.access.setAppliedFile(undefined, { replaces })).rejects.toMatchObject(denied);

  const [ofKey, ofBucket] = [fileOf("key", "kept"), fileOf("bucket", "kept")];
  const mixed = { ...ofKey, name: "mixed", grants: [...ofKey.grants, ...ofBucket.grants] };
  await admin.access.setAppliedFile(mixed, { replaces: [] });
  const seen = { ...ofBucket, name: "mixed" };
  expect([...(await owner.access.appliedFiles()).values()]).toContainEqual(seen);
  await expect(owner.access.setAppliedFile(seen, { replaces: [] })).rejects.toThrow("another file is named mixed");
});

test("the last operator cannot be locked out, even if another one remains for a while", async () => {
  const { keys } = admin;
  const expiresAt = new Date(Date.now() + 3_600_000);
  await keys.create("visitor", { allow: ["operate:*"], expiresAt });
  for (const change of [
    () => keys.disable("admin"),
    () => keys.delete("admin"),
    () => keys.revoke("admin"),
    () => keys.set("admin", { allow: ["all:*"] }),
    () => keys.set("admin", { expiresAt }),
  ]) {
    await expect(change()).rejects.toThrow("nobody could operate this cluster");
  }
  await admin.put("files/still", "mine");
  const deputy = await clientOf("deputy", "operate:*");
  expect(await deputy.keys.revoke("deputy")).toEqual({ unreached: [] });
});

describe("the audit log", () => {
  test("records who wrote, who deleted and who was refused", async () => {
    await admin.buckets.create("builds", { audit: "writes" });
    const ci = await clientOf("ci", "all:builds");
    const intern = await clientOf("intern", "read:builds/public/");
    const did = [
      await codeOf(ci.put("builds/release", "1.0")),
      await codeOf(ci.get("builds/release")),
      await codeOf(intern.get("builds/release")),
      await codeOf(intern.delete("builds/release")),
      await codeOf(ci.delete("builds/release")),
    ];
    expect(did).toEqual(["ok", "ok", "permission_denied", "permission_denied", "ok"]);

    const entries: AuditEntry[] = [];
    for await (const entry of admin.audit.entries({ bucket: "builds" })) entries.push(entry);
    const told = entries.flatMap(({ key, operation, path, outcome }) =>
      // On a busy machine, a client gives up an attempt and makes another.
      operation === "note" || outcome === "cancelled" ? [] : [`${key} ${operation} ${path}: ${outcome}`],
    );
    // A read whose answer is late is also sent to a second DataNode, which logs it too.
    expect([...new Set(told)]).toEqual([
      "ci put release: ok",
      "intern get release: permission_denied",
      "intern delete release: permission_denied",
      "ci delete release: ok",
    ]);
  });

  test("can be neither turned off nor read by a bucket's administrator", async () => {
    const owner = await clientOf("builder", "all:builds");
    expect(await codeOf(owner.buckets.setAudit("builds", "off"))).toBe("permission_denied");
    const read = async (): Promise<void> => {
      for await (const _entry of owner.audit.entries());
    };
    expect(await codeOf(read())).toBe("permission_denied");
    expect(await codeOf(owner.audit.verify())).toBe("permission_denied");
  });

  test("names locks, and refused purges and changes of settings", async () => {
    const bucket = "vault";
    await admin.buckets.create(bucket, { audit: "writes", objectLock: {} });
    const { versionId } = (await admin.put("vault/a", "x")).file;
    const app = await clientOf("app", "read,write,delete:vault");
    await app.lock("vault/a", { legalHold: true });
    await expect(app.lock("vault/a", { legalHold: false })).rejects.toMatchObject(denied);
    await expect(app.buckets.setSettings(bucket, { quotaBytes: 1 })).rejects.toMatchObject(denied);
    await expect(app.buckets.setAudit(bucket, "off")).rejects.toMatchObject(denied);
    const refused = (...operations: string[]) => operations.map((operation) => `${operation} permission_denied`);
    const expected = ["legal-hold ok", ...refused("legal-hold-off", "set-audit", "set-settings")];
    expect(await audited({ bucket, key: "app" }, 4)).toEqual(expected);
    const form = await clientOf("form", "all:vault");
    await expect(form.buckets.setAudit(bucket, "off", { ifRevision: "any" })).rejects.toMatchObject(denied);
    expect(await audited({ bucket, key: "form" }, 1)).toEqual(refused("set-audit"));

    const key = await admin.keys.create("s3-app", { allow: ["read,write,delete:vault"] });
    await untilGatewaySays(key, "ok");
    await s3(key, "DeleteObject", { Bucket: bucket, Key: "a", VersionId: versionId });
    await s3(key, "PutObjectLegalHold", { Bucket: bucket, Key: "a", LegalHold: { Status: "OFF" } });
    await s3(key, "DeleteBucketPolicy", { Bucket: bucket });
    expect(await audited({ bucket, key: "s3-app" }, 3)).toEqual(refused("legal-hold", "purge", "set-settings"));
  });

  test("stays on when a bucket is created again, unless an operator says otherwise", async () => {
    await admin.buckets.create("again", { audit: "all" });
    const { buckets } = await clientOf("owner", "all:again");
    await buckets.delete("again");
    await expect(buckets.create("again", { audit: "off" })).rejects.toMatchObject(denied);
    expect(await buckets.create("again")).toMatchObject({ audit: "all" });
    await buckets.delete("again");
    expect(await admin.buckets.create("again", { audit: "off" })).toMatchObject({ audit: "off" });
  });
});

test("the event for each change names the key that made it", async () => {
  const ada = await clientOf("ada", "all,operate:*");
  await ada.keys.create("temporary", { allow: ["read:files"] });
  await ada.keys.disable("temporary");
  await ada.keys.enable("temporary");
  await ada.keys.rotate("temporary");
  await ada.security.createCertificate("temporary");
  await ada.keys.revoke("temporary");
  await ada.keys.delete("temporary");
  await ada.keys.export();
  await ada.security.createJoinToken();
  await ada.buckets.create("temporary");
  await ada.buckets.delete("temporary");
  const observer = await clientOf("observer", "observe:*");
  expect([await codeOf(observer.jobs.list()), await codeOf(observer.jobs.setRate(2 ** 30))]).toEqual([
    "ok",
    "permission_denied",
  ]);
  await ada.jobs.setRate(2 ** 30);
  await ada.scrub.start({ nodes: [1], restart: true });
  const kinds = async () =>
    (await admin.events({ limit: 100 })).events
      .filter(({ message, fields }) => fields["by"] === "access key ada" && message.includes("by access key ada"))
      .map(({ kind }) => kind);
  const condition = async () => (await kinds()).includes("scrub.started");
  await waitUntil("the last event is stored", condition);
  expect(new Set(await kinds())).toEqual(
    new Set([
      ...["created", "disabled", "enabled", "rotated", "certified", "revoked", "deleted", "exported"].map(
        (what) => `key.${what}`,
      ),
      ...["token.created", "bucket.created", "bucket.deleted", "jobs.rate-changed", "scrub.started"],
    ]),
  );
  await admin.keys.delete("ada");
});

test("a caller that saves a policy which shuts it out is told so, even if a DataNode is slow to confirm", async () => {
  await admin.buckets.create("closed");
  const key = await admin.keys.create("closer", { allow: ["all:closed"] });
  await untilGatewaySays(key, "ok");
  const Statement = { Effect: "Deny", Principal: "*", Action: "s3:*", Resource: "*" };
  cluster.program(1).signal("SIGSTOP");
  try {
    expect(await s3(key, "PutBucketPolicy", { Bucket: "closed", Policy: JSON.stringify({ Statement }) })).toBe("ok");
  } finally {
    cluster.program(1).signal("SIGCONT");
  }
  await cluster.ready();
});

describe("a revocation", () => {
  const stateOf = async (...names: string[]) => {
    const keys = await admin.keys.list();
    return names.map((name) => keys.find((key) => key.name === name)?.enabled);
  };

  test("ends the key's service accounts, also after a new secret; a rotation alone names them", async () => {
    await admin.keys.create("alice", { allow: ["read:files"] });
    const stolen = await admin.keys.create("alice-thief", { parent: "alice" });
    const rotation = await runAsUser(join(cluster.directory, "home"), ["key", "rotate", "alice"]);
    expect(rotation.stderr).toContain("The service accounts of alice keep working: alice-thief.");
    await untilGatewaySays(stolen, "ok");
    expect(await quorumfs("key", "revoke", "alice")).toMatch(/also revoked +alice-thief/);
    await untilGatewaySays(await admin.keys.rotate("alice"), "ok");
    expect(await s3(stolen, "ListBuckets", {})).toBe("InvalidAccessKeyId");
    await untilGatewaySays(await admin.keys.rotate("alice-thief"), "ok");
    await untilGatewaySays(await admin.keys.create("alice-new", { parent: "alice" }), "ok");
  });

  test("that comes with an imported user ends its service accounts", async () => {
    await admin.keys.create("copied", { allow: ["read:files"] });
    const account = await admin.keys.create("copied-account", { parent: "copied" });
    await untilGatewaySays(account, "ok");
    const revokedAtMs = Date.now();
    await waitUntil("a millisecond has passed", () => Date.now() > revokedAtMs);
    const rotated = await admin.keys.rotate("copied");
    for (const user of (await admin.keys.export()).filter(({ name }) => name === "copied"))
      await admin.keys.import({ ...user, revokedAtMs }, { replaces: true });
    await untilGatewaySays(account, "InvalidAccessKeyId");
    expect(await s3(rotated, "ListBuckets", {})).toBe("ok");
    expect(await admin.keys.list()).toContainEqual(expect.objectContaining({ name: "copied-account", pairs: [] }));
  });

  test("of an operator disables what it has made or opened, also by way of a deleted key, and ends its token", async () => {
    for (const name of ["rotated", "certified", "untouched"]) await admin.keys.create(name, { allow: ["read:files"] });
    const thief = await clientOf("stolen", "operate:*");
    await thief.keys.create("earlier", { allow: ["read:files"] });
    await thief.security.createCertificate("admin");
    const madeSince = new Date();
    const middle = await thief.keys.create("middle", { allow: ["operate:*"] });
    await (await cluster.client(await logIn(cluster.endpoint, middle))).keys.create("backdoor", { allow: ["all:*"] });
    await thief.keys.delete("middle");
    await thief.keys.rotate("rotated");
    await thief.security.createCertificate("certified");
    const { token } = await thief.security.createJoinToken();
    const networkFor: Parameters<typeof enrol>[0]["networkFor"] = (tls) => grpcNetwork({ log: silentLog, tls });
    const joinWith = (one: string, kind = "datanode") =>
      enrol({ join: `${one}@${cluster.endpoint}`, kind, hosts: [], networkFor, log: silentLog });
    await joinWith(token);
    await joinWith(token, "gateway");

    await cluster.startNode(2, "--join", `${token}@${cluster.endpoint}`);

    const { made, joined } = await admin.keys.revoke("stolen", { madeSince });
    expect(joined).toEqual({ nodes: [2], superNodes: [] });
    const doctor = async () => (await runAsUser(join(cluster.directory, "home"), ["doctor", "--no-disk"])).stdout;
    expect(await doctor()).toMatch(/^error +joins +node 2 at .*\n.*node confirm 2/m);
    await expect(thief.keys.confirmNodes([2])).rejects.toMatchObject(denied);
    await expect(quorumfs("node", "confirm", "1")).rejects.toThrow("needs a confirmation");
    expect(await quorumfs("node", "confirm", "2")).toContain("node 2 confirmed");
    expect(await admin.status()).not.toHaveProperty("suspectNodes");
    expect(made?.disabled).toEqual(["backdoor", "certified", expect.stringMatching(/^gateway-/), "rotated"]);
    expect(made?.kept).toEqual(expect.arrayContaining(["admin", "earlier"]));
    expect(await stateOf("backdoor", "rotated", "earlier", "untouched")).toEqual([false, false, true, true]);
    await expect(joinWith(token)).rejects.toThrow("was revoked");
    await joinWith((await admin.security.createJoinToken()).token);

    const ofLeaver = await (await clientOf("leaver", "operate:*")).security.createJoinToken({ validMs: 7_200_000 });
    await joinWith(ofLeaver.token);
    await admin.keys.delete("leaver");
    await expect(joinWith(ofLeaver.token, "gateway")).rejects.toThrow("was deleted");
  });
});

// Last, because it stops the SuperNode. sts.test.ts also restarts the gateway after such a revocation.
test("while no SuperNode is up, the command revokes a key, also at a gateway", async () => {
  const key = await admin.keys.create("leaked", { allow: ["all:files"] });
  await (await cluster.client(await logIn(cluster.endpoint, key))).put("files/leaked", "x");
  await untilGatewaySays(key, "ok");
  await cluster.stop("supernode", "SIGKILL");
  await expect(admin.keys.revoke("laeked")).rejects.toMatchObject({ code: "not_found" });
  await expect(admin.keys.revoke("admin")).rejects.toThrow("nobody could operate this cluster");
  expect(await quorumfs("key", "revoke", "leaked")).toContain("revoked");
  await untilGatewaySays(key, "InvalidAccessKeyId");
});
