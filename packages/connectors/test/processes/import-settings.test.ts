/** Imports bucket settings and accounts into a cluster with TLS: from a real MinIO, and from a gateway as any S3 store. */
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { CopyJudgement, type KeyPair, noop, publicAccessBlock } from "@quorumfs/core";
import { startCluster, waitUntil } from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";
import {
  addUser,
  allowedRequests,
  fillSettings,
  mc,
  minioKeys,
  type OtherStore,
  s3At,
  send,
  setPolicy,
  settingsBuckets,
  startInProcessGateway,
  startOtherStore,
  statement,
} from "@quorumfs/test-support/s3";
import type { Finding } from "../../src/import/finding.js";
import { SettingsImport } from "../../src/import/settings.js";

const started: AsyncDisposable[] = [];
let fs: QuorumFs;
let gatewayUrl: string;

beforeAll(async () => {
  const cluster = await startCluster({ kind: "machine" });
  started.push(cluster);
  fs = await cluster.client();
  await waitUntil("the cluster is ready", async () => (await fs.status()).ready);
  gatewayUrl = cluster.s3Url;
});

afterAll(async () => {
  for (const each of started.reverse()) await each[Symbol.asyncDispose]();
});

function importFrom(url: string, { accessKey, secretKey }: KeyPair, cluster = fs): SettingsImport {
  const call = { timeoutMs: 60_000, signal: new AbortController().signal };
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  const source = { endpoint: new URL(url), region: "us-east-1", credentials, ...call };
  const consent = { sourceId: undefined, lossesMax: 0 };
  const versions = { tallies: () => [], hasWitness: () => Promise.resolve(true) };
  const verdicts = new CopyJudgement(new Set(), { note: noop, problem: noop });
  return new SettingsImport({ source, cluster, call, accounts: true, verdicts, consent, versions });
}

const linesOf = (findings: readonly Finding[]) =>
  findings.map(({ subject, message, part }) => `${subject}: ${message}${part ? ` [${part}]` : ""}`).join("\n");
const ofMinio = { leadingSlash: "drop" };
const settingsOf = async (bucket: string) => (await fs.buckets.settings(bucket)).settings;
const policyOf = (...Statement: object[]) => JSON.stringify({ Version: "2012-10-17", Statement });
const isAllowed = async (who: string, action: string, resource: string, context = {}) =>
  (await fs.access.check({ who, action, resource, context })).allowed;

describeWith("minio", "mc")("from MinIO", () => {
  let store: OtherStore;
  let root: KeyPair;
  const fromMinio = (cluster = fs) => importFrom(store.url, root, cluster);
  const run = (line: string, ...more: (string | readonly object[])[]) => mc(store, ...line.split(" "), ...more);

  beforeAll(async () => {
    store = await startOtherStore("minio");
    started.push(store);
    root = { accessKey: store.environment["AWS_ACCESS_KEY_ID"], secretKey: store.environment["AWS_SECRET_ACCESS_KEY"] };
    await fillSettings(store);
    await fs.access.setPolicy("keep-all", policyOf(statement("Allow", "*", "*")));
  });

  test("the plan names what changes on the way, and writes nothing", async () => {
    const plan = await fromMinio().plan(settingsBuckets);
    expect(plan.accounts).toEqual({ users: 6, serviceAccounts: 3, groups: 2, policies: 3 });
    expect(plan.buckets[0]).toEqual({
      ...{ name: "reports", exists: false, versioning: "enabled", objectLock: false },
      settings: ["tags", "lifecycle", "quota"],
    });
    const lines = linesOf(plan.findings);
    expect(lines).toMatch(/^bucket reports: .* tmp\/ will have versions too \[settings]$/m);
    expect(lines).toMatch(/^policy keep-all: it is named keep-all-\w{8} here, because its name is taken$/m);
    expect(lines).toMatch(/^user admin: it is named admin-\w{8} here/m);
    expect(lines).not.toMatch(/^user suspended:/m);
    expect(await fs.buckets.list({ internal: true })).not.toContainEqual(expect.objectContaining({ name: ".imports" }));
    expect(linesOf(await fromMinio().verify(["site"]))).toMatch(
      /^bucket site: missing here$[^]*^user alice: missing here$/m,
    );
  });

  test("a dry run finds that the cluster has no room for the policies", async () => {
    jest.spyOn(fs.access, "policies").mockResolvedValueOnce([{ name: "own", policy: " ".repeat(3 * 2 ** 20) }]);
    await expect(fromMinio().check([])).rejects.toThrow("policies and groups would take more than 3 MiB");
  });

  test("settings that would disturb the copy begin only at the end, also after an interruption", async () => {
    const keys = { ...fs.keys, import: () => Promise.reject(new Error("interrupted")) };
    const interrupted = new Proxy(fs, {
      get: (_, name) => (name === "keys" ? keys : typeof fs[name] === "function" ? fs[name].bind(fs) : fs[name]),
    });
    await expect(fromMinio(interrupted).prepare(settingsBuckets)).rejects.toThrow("interrupted");
    expect(linesOf(await fromMinio().prepare(settingsBuckets))).not.toContain("set in this cluster");
    expect(await settingsOf("reports")).toEqual({ ...ofMinio, versioning: "enabled", tags: { team: "finance" } });
    expect(await settingsOf("sealed")).toEqual({ ...ofMinio, versioning: "enabled", objectLock: {} });
    expect(await settingsOf("paused")).toEqual({ ...ofMinio, versioning: "enabled" });
    expect(linesOf(await fromMinio().verify(settingsBuckets))).toContain("bucket reports: lifecycle missing here");

    await fromMinio().finish(settingsBuckets);
    expect(await settingsOf("reports")).toMatchObject({
      quotaBytes: 2 ** 30,
      lifecycle: [{ prefix: "old/", expireDays: 3000, expireOlderDays: 2000 }],
    });
    expect((await settingsOf("sealed")).objectLock).toEqual({ defaultRetention: { mode: "governance", days: 30 } });
    expect(await settingsOf("paused")).toEqual({ ...ofMinio, versioning: "suspended" });
    expect(await fromMinio().verify(settingsBuckets)).toEqual([]);
  });

  test("the same keys are allowed and refused the same requests", async () => {
    const expected = await allowedRequests(store.url);
    expect(expected).toMatchObject({
      alice: ["read", "readVersion", "list", "listVersions"],
      anonymous: ["readGuarded"],
      inDisabledGroup: [],
    });
    await waitUntil("the gateway has the last key", () => send(s3At(gatewayUrl, minioKeys.ofRoot), "ListBuckets", {}));
    expect(await allowedRequests(gatewayUrl)).toEqual(expected);
    expect(await isAllowed("anonymous", "GetObject", "site/public/a")).toBe(true);
    const reader = (await fs.keys.list()).find(({ name }) => name === minioKeys.reader.accessKey);
    expect(reader).toMatchObject({ parent: "alice", label: "reader", expiresAt: expect.anything() });
    expect((await fs.access.check({ who: "root", action: "quorumfs:Operate" })).allowed).toBe(false);
  });

  test("changes in the source are followed, and those made in the cluster stay and are reported", async () => {
    await fs.buckets.setSettings("reports", { tags: { team: "ours" } });
    await fs.keys.delete("alice-retired");
    await run("tag set m/reports team=theirs");
    await run("anonymous set none m/site/public/");
    await run("admin user remove m disabled");
    await addUser(store, { accessKey: "alice", secretKey: "another-secret" });
    await run("admin user svcacct disable m alice-reader");
    await setPolicy(store, "", { user: minioKeys.odd.accessKey });

    const lines = linesOf(await fromMinio().finish(settingsBuckets));
    expect(lines).toContain(
      "bucket reports: what was set in this cluster stays, and differs from the source: tags [tags]",
    );
    expect(lines).toMatch(/^service account alice-retired: what was set .* \[users]$/m);
    expect((await settingsOf("reports")).tags).toEqual({ team: "ours" });
    expect(await settingsOf("site")).toEqual(ofMinio);
    const keys = new Map((await fs.keys.export()).map((key) => [key.name, key]));
    expect(keys.get("alice").pairs).toMatchObject([{ secretKey: "another-secret" }]);
    expect(keys.get("alice-reader").enabled).toBe(false);
    expect(["disabled", "alice-retired"].filter((name) => keys.has(name))).toEqual([]);
    expect((await fs.access.policies()).map(({ name }) => name)).not.toContain("readonly");
  });

  test("what cannot be enforced takes rights away, and never adds any", async () => {
    const inLdap = { Condition: { StringEquals: { "ldap:username": ["guest"] } } };
    const everybody = { Principal: { AWS: ["*"] } };
    const [allow, deny] = ["Allow", "Deny"].map((effect) => statement(effect, "GetObject", "site/*", inLdap));
    const ifOpen = { Condition: { StringEquals: { "s3:ExistingObjectTag/level": ["open"] } } };
    const enforced = [statement("Allow", "PutObject", "site/*"), statement("Allow", "GetObject", "site/*", ifOpen)];
    await run("admin policy create m by-ldap", [allow, ...enforced]);
    await run("admin policy create m not-by-ldap", [deny]);
    await run("admin policy create m home", [statement("Allow", "GetObject", "site/${aws:username}/*")]);
    await addUser(store, { accessKey: "writer", secretKey: "writer-secret" }, "by-ldap");
    await addUser(store, { accessKey: "a/ö", secretKey: "slash-secret" });
    await setPolicy(store, "not-by-ldap", { user: "alice" });
    await setPolicy(store, "readwrite,home", { user: "admin" });
    await run(
      "anonymous set-json",
      [statement("Allow", "GetObject", "site/*", everybody), { ...deny, ...everybody }],
      "m/site",
    );

    const lines = linesOf(await fromMinio().finish(settingsBuckets));
    expect(lines).toMatch(/^policy by-ldap: the Allow of \["s3:GetObject"\] is left out.*ldap:username.* \[users]$/m);
    expect(lines).toMatch(/^policy not-by-ldap: whoever has this policy is refused everything.* \[users]$/m);
    expect(lines).toMatch(/^bucket site: it gets no policy.* \[settings]$/m);
    expect(lines).toMatch(/^user a\/ö: it is not carried over.* \[users]$/m);
    expect(lines).toContain("user admin: it is disabled, because its policies depend on its name [users]");
    expect(await isAllowed("writer", "PutObject", "site/a")).toBe(true);
    expect(await isAllowed("writer", "GetObject", "site/a")).toBe(false);
    expect(await isAllowed("writer", "GetObject", "site/a", { "s3:ExistingObjectTag/level": "open" })).toBe(true);
    expect(await isAllowed("alice", "GetObject", "reports/a")).toBe(false);
    expect(await isAllowed("anonymous", "GetObject", "site/a")).toBe(false);
  });

  test("a key that may not export the accounts removes none", async () => {
    const before = await fs.keys.export();
    const findings = await importFrom(store.url, minioKeys.admin).finish(["reports"]);
    expect(findings).toContainEqual(expect.objectContaining({ part: "users", right: "admin:ExportIAM" }));
    expect(await fs.keys.export()).toEqual(before);
    expect((await settingsOf("reports")).quotaBytes).toBe(2 ** 30);
  });
});

describe("from another S3 store", () => {
  let source: QuorumFs;
  let fromStore: () => SettingsImport;
  const everybody = { Principal: "*" };

  beforeAll(async () => {
    const cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
    started.push(cluster);
    source = await cluster.client();
    const pair = await source.keys.create("owner", { allow: ["all:*"] });
    const gateway = await startInProcessGateway(source);
    started.push({ [Symbol.asyncDispose]: () => gateway.close() });
    fromStore = () => importFrom(gateway.url, pair);
  });

  test("every setting arrives, and a bucket with a Deny is closed until the end", async () => {
    await source.buckets.create("assets");
    await source.notificationTargets.add("hook");
    await source.buckets.setSettings("assets", {
      policy: policyOf(
        statement("Allow", "GetObject", "assets/*", everybody),
        statement("Deny", "PutObject", "assets/*", everybody),
      ),
      acl: "public-read",
      cors: [{ origins: ["https://example.com"], methods: ["GET"] }],
      website: { index: "index.html", redirects: [{ prefix: "old/", toPrefix: "" }] },
      lifecycle: [{ id: "a&b", prefix: "<tmp>/", expireDays: 1 }],
      notifications: [{ id: "new", target: "hook", events: ["s3:ObjectCreated:*"], suffix: ".jpg" }],
    });
    const block = { ...publicAccessBlock(true), restrictPublicBuckets: false };
    const { settings } = await source.buckets.setSettings("assets", { publicAccessBlock: block });

    await waitUntil(
      "the gateway has the settings",
      async () => (await fromStore().plan(["assets"])).buckets[0]?.settings.length === 7,
    );
    expect(linesOf(await fromStore().prepare(["assets"]))).toContain("quorumfs notify serve hook");
    await fs.put("assets/a", "copied");
    expect(await isAllowed("anonymous", "GetObject", "assets/a")).toBe(false);
    expect(Object.keys(await settingsOf("assets")).sort()).toEqual([
      "acl",
      "cors",
      "policy",
      "publicAccessBlock",
      "website",
    ]);
    await fromStore().finish(["assets"]);
    expect(await settingsOf("assets")).toEqual(settings);
    expect(await fromStore().verify(["assets"])).toEqual([]);
  });

  test.each([
    ["open", { acl: "public-read" }, "its ACL is public"],
    ["expiring", { lifecycle: [{ id: "all", expireDays: 1 }] }, "its lifecycle rules could delete"],
    ["shared", { policy: policyOf(statement("Allow", "GetObject", "shared/*", everybody)) }, "may allow more"],
  ] as const)("the cluster's own bucket %s is refused before anything is created", async (name, settings, reason) => {
    await Promise.all([source.buckets.create(name), source.buckets.create(`${name}-2`), fs.buckets.create(name)]);
    await fs.buckets.setSettings(name, settings);
    await expect(fromStore().prepare([`${name}-2`, name])).rejects.toThrow(reason);
    await expect(fs.buckets.info(`${name}-2`)).rejects.toMatchObject({ code: "not_found" });
  });

  test("imports of different buckets can run at once", async () => {
    const names = ["left", "middle", "right"];
    const lifecycle = [{ id: "old", expireDays: 100 }];
    for (const name of names) {
      await source.buckets.create(name);
      await source.buckets.setSettings(name, { lifecycle });
    }
    await waitUntil(
      "the gateway has the settings",
      async () =>
        (await fromStore().plan(names)).buckets.filter(({ settings }) => settings.length > 0).length === names.length,
    );
    await Promise.all(names.map((name) => fromStore().prepare([name])));
    for (const name of names) await fs.put(`${name}/a`, "copied");
    await Promise.all(names.map((name) => fromStore().finish([name])));
    for (const name of names) expect(await settingsOf(name)).toMatchObject({ lifecycle });
  });

  async function createInSource(names, settings) {
    for (const name of names) {
      await source.buckets.create(name);
      await source.buckets.setSettings(name, settings);
    }
    const isKnown = async () => (await fromStore().plan(names.slice(-1))).buckets[0]?.settings.length > 0;
    await waitUntil("the gateway has the settings", isKnown);
  }

  test("a bucket is left out once the cluster's people have removed the Deny that protects its files", async () => {
    await createInSource(["opened"], { policy: policyOf(statement("Deny", "GetObject", "opened/a", everybody)) });
    await fromStore().finish(["opened"]);
    await fs.buckets.setSettings("opened", { policy: null });
    const { buckets, findings } = await fromStore().plan(["opened"]);
    expect(buckets).toEqual([]);
    expect(linesOf(findings)).toMatch(/^bucket opened: what was set .*: policy \[denials]$/m);
  });

  test("a bucket that refuses its settings is named, and the next one gets its own", async () => {
    const tags = { team: "finance" };
    await createInSource(["refusing", "willing"], { tags });
    jest.spyOn(fs.buckets, "setSettings").mockRejectedValueOnce(new Error("too large"));
    await expect(fromStore().finish(["refusing", "willing"])).rejects.toThrow(/bucket refusing: .*too large$/);
    expect(await settingsOf("willing")).toEqual({ tags });
  });

  test("a dry run finds a setting that the cluster's bucket would refuse", async () => {
    await createInSource(["blocked"], { acl: "public-read" });
    await fs.buckets.create("blocked");
    await fs.buckets.setSettings("blocked", { publicAccessBlock: publicAccessBlock(true) });
    await expect(fromStore().check(["blocked"])).rejects.toThrow(/^bucket blocked .* forbids a public ACL/);
  });

  test("a dry run finds that the cluster has no room for a further bucket", async () => {
    jest.spyOn(fs.buckets, "list").mockResolvedValueOnce(Array.from({ length: 10_000 }, (_, name) => ({ name })));
    await expect(fromStore().check(["files"])).rejects.toThrow("would have 10001 buckets");
  });

  test("the files that a bucket has already do not become public", async () => {
    await Promise.all([source.buckets.create("mixed"), fs.buckets.create("mixed")]);
    await source.buckets.setSettings("mixed", { acl: "public-read" });
    await fs.put("mixed/ours", "private");
    await expect(fromStore().prepare(["mixed"])).rejects.toThrow("would open the files that it has");
  });
});

// Last, since an import of accounts looks into every bucket.
test("a bucket can begin to drop leading slashes in the same change that denies to list it", async () => {
  await fs.buckets.create("unlisted");
  const policy = policyOf({ Effect: "Deny", Principal: "*", Action: "s3:List*", Resource: "arn:aws:s3:::unlisted" });
  await fs.buckets.setSettings("unlisted", { ...ofMinio, policy });
  expect(await settingsOf("unlisted")).toEqual({ ...ofMinio, policy });
});
