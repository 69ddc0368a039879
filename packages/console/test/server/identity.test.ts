/** Logins, the browser's address, and the API for policies, users and links, on real processes with a real provider. */
import { readdir, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { connect, logIn as logInToCluster } from "@quorumfs/client";
import { type KeyPair, publicAccessBlock } from "@quorumfs/core";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { buildOnce, buildTimeoutMs, waitUntil } from "@quorumfs/test-support";
import { ask, askJson, askRaw } from "@quorumfs/test-support/console-requests";
import type { BucketList } from "../../src/api/index.js";
import { EventStream } from "../support/event-stream.js";
import { startSignOnCluster } from "../support/sign-on-cluster.js";

let cluster: Awaited<ReturnType<typeof startSignOnCluster>>;
let home: TemporaryDirectory;
let ci: KeyPair;
let operator: ReturnType<typeof browser>;

const elsewhere = "127.0.0.2";
const policyOf = (...Statement: object[]) => JSON.stringify({ Statement });

/** Sends requests, and keeps the cookies of their answers. */
function browser(url = cluster.consoleUrl) {
  const cookies = new Map<string, string>();
  const cookieHeader = () => ({ Cookie: [...cookies.values()].join("; ") });
  const send = async (line: string, body?: unknown, localAddress = "127.0.0.1") => {
    const [method = "", path = ""] = line.split(" ");
    const headers = { ...cookieHeader(), "Content-Type": "application/json" };
    const answer = await ask(url, path, {
      method,
      headers,
      body: JSON.stringify(body),
      localAddress,
      ca: cluster.authority,
    });
    for (const cookie of answer.headers["set-cookie"] ?? []) cookies.set(cookie.split("=")[0], cookie.split(";")[0]);
    return answer as typeof answer & { json };
  };
  return Object.assign(send, { cookieHeader });
}

async function withKey({ accessKey, secretKey }) {
  const send = browser();
  expect((await send("POST /api/login", { accessKey, secretKey })).status).toBe(204);
  return send;
}

/** @returns the request with which the provider sends the browser back */
async function visitProvider(send, subject: string, { role = "company", groups = ["/employees"], page = "" } = {}) {
  cluster.provider.people.set(subject, { email: `${subject}@example.com`, groups });
  const { pathname, search } = await cluster.provider.logIn(
    (await send("POST /api/login/begin", { role, page })).json.url,
    subject,
  );
  return `GET ${pathname}${search}`;
}

async function signedOn(subject: string, options = {}) {
  const send = browser();
  await send(await visitProvider(send, subject, options));
  return send;
}

beforeAll(async () => {
  buildOnce();
  home = await temporaryDirectory("quorumfs-home-");
  await writeFile(join(home.path, "secret"), "0123456789abcdef".repeat(4), { mode: 0o600 });
  cluster = await startSignOnCluster(["--secret-file", join(home.path, "secret"), "--trusted-proxy", "127.0.0.9"]);
  operator = await withKey(cluster.adminKey);
}, buildTimeoutMs + 120_000);

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  await home?.remove();
});

describe("a login with a key", () => {
  let url: string;

  beforeAll(async () => {
    ({ consoleUrl: url } = cluster);
    for (const bucket of ["builds", "secrets"]) {
      await cluster.admin.buckets.create(bucket);
      await cluster.admin.put(`${bucket}/a`, bucket);
    }
    ci = await cluster.keyFor("ci", "read,write,list:builds");
  });

  const logIn = async (key: KeyPair) => (await withKey(key)).cookieHeader();

  test("is required even on loopback", async () => {
    const about = {
      version: null,
      clusterId: null,
      tokenNeeded: false,
      keyNeeded: true,
      authorised: false,
      hasSecret: true,
    };
    expect((await ask(url, "/api/about")).json).toEqual(about);
    for (const path of ["/api/cluster", "/api/buckets", "/api/files/content?bucket=builds&path=a", "/api/workload"]) {
      expect([path, (await ask(url, path)).status]).toEqual([path, 401]);
    }
    const wrong = { ...ci, secretKey: `${ci.secretKey}x` };
    const refused = await askJson(url, "/api/login", "POST", wrong);
    expect([refused.status, refused.headers["set-cookie"]]).toEqual([403, undefined]);
  });

  test("gives concurrent keys only their own rights", async () => {
    const [limited, all] = [await logIn(ci), await logIn(cluster.adminKey)];
    const statusOf = async (path: string, headers: Readonly<Record<string, string>>, method = "GET") =>
      (await ask(url, path, { headers, method })).status;
    const buckets = async (headers: Readonly<Record<string, string>>) =>
      ((await ask(url, "/api/buckets", { headers })).json as BucketList).buckets.map(({ name }) => name);
    expect(await buckets(limited)).toEqual(["builds"]);
    expect(await buckets(all)).toEqual(expect.arrayContaining(["builds", "secrets"]));
    const file = (bucket: string) => `/api/files/content?bucket=${bucket}&path=a`;
    expect((await ask(url, file("builds"), { headers: limited })).text).toBe("builds");
    expect((await ask(url, file("secrets"), { headers: all })).text).toBe("secrets");
    expect(await statusOf(file("secrets"), limited)).toBe(403);
    expect(await statusOf(file("builds"), limited, "DELETE")).toBe(403);
    expect([await statusOf("/api/events", limited), await statusOf("/api/events", all)]).toEqual([403, 200]);
    await using own = await EventStream.open(url, limited);
    await using others = await EventStream.open(url, all);
    await waitUntil("the smaller key was told what is hidden", () => own.last("hidden")?.length === 3);
    await waitUntil("the other one was told everything", () => (others.last("layout")?.number ?? 0) > 0);
    expect([own.all("layout"), own.all("events"), others.last("hidden")]).toEqual([[], [], []]);
    expect(own.last("nodes")).toMatchObject({ connected: true });
  });

  test("lets a key that may only write upload a large file, but not replace it unasked", async () => {
    const headers = { ...(await logIn(await cluster.keyFor("dropper", "write:builds"))), "If-None-Match": "*" };
    const request = { method: "PUT", headers, body: "x".repeat(2_000_000) };
    const upload = async () => (await ask(url, "/api/files/content?bucket=builds&path=dropped", request)).status;
    expect([await upload(), await upload()]).toEqual([201, 412]);
  });

  test("does not end a session by rotating its own key", async () => {
    const headers = { ...(await logIn(cluster.adminKey)), "Content-Type": "application/json" };
    const body = JSON.stringify({ name: "admin", graceMs: 0 });
    expect((await ask(url, "/api/keys/rotate", { method: "POST", headers, body })).text).toContain("would log you out");
  });

  test("closes open streams on logout and when the key is revoked", async () => {
    const key = await cluster.keyFor("leaver", "read:builds");
    const [first, second] = [await logIn(key), await logIn(key)];
    await using leaving = await EventStream.open(url, first);
    await using staying = await EventStream.open(url, second);
    expect((await ask(url, "/api/logout", { method: "POST", headers: first })).status).toBe(204);
    await waitUntil("the stream of the browser that logged out ended", () => leaving.ended);
    expect((await ask(url, "/api/cluster", { headers: first })).status).toBe(401);
    expect([staying.ended, (await ask(url, "/api/cluster", { headers: second })).status]).toEqual([false, 200]);
    await cluster.admin.keys.revoke("leaver");
    await waitUntil("the stream of the revoked key ended", () => staying.ended);
    expect((await ask(url, "/api/cluster", { headers: second })).status).toBe(401);
  });

  test("serves the page, a Secure cookie and metrics over TLS", async () => {
    const ca = cluster.authority;
    const secure = url.replace("http:", "https:");
    expect((await ask(secure, "/", { ca })).text).toContain("<!doctype html>");
    const headers = { "Content-Type": "application/json" };
    const login = await ask(secure, "/api/login", { method: "POST", headers, body: JSON.stringify(ci), ca });
    expect(login.headers["set-cookie"]?.[0]).toMatch(/^__Host-quorumfs-console=.*; Secure/);
    for (const from of [secure, cluster.metricsUrl.replace("http:", "https:")]) {
      expect((await ask(from, "/metrics", { ca })).text).toMatch(/^quorumfs_build_info\{/m);
    }
  });
});

test("a condition on the address must hold for the browser, for its cookie elsewhere, and for its workload", async () => {
  await cluster.admin.buckets.create("office");
  const Condition = { IpAddress: { "aws:SourceIp": "127.0.0.1/32" } };
  const policy = policyOf({ Effect: "Allow", Action: "s3:*", Resource: "arn:aws:s3:::office*", Condition });
  await cluster.admin.access.setPolicy("office-only", policy);
  const send = await withKey(await cluster.admin.keys.create("clerk", { policies: ["office-only"] }));
  const upload = async (from?: string) => (await send("PUT /api/files/content?bucket=office&path=a", "x", from)).status;
  await waitUntil("the DataNode knows the key", async () => (await upload()) === 200);
  expect(await upload(elsewhere)).toBe(403);
  expect(await upload()).toBe(200);
  const uploadFor = async (client: string) => {
    const headers = { ...send.cookieHeader(), "Content-Type": "application/json", "X-Forwarded-For": client };
    return (
      await ask(cluster.consoleUrl, "/api/files/content?bucket=office&path=a", { method: "PUT", headers, body: "x" })
    ).status;
  };
  expect([await uploadFor("127.0.0.1"), await uploadFor("192.0.2.1")]).toEqual([200, 403]);

  const logins = async () => (await readdir(tmpdir())).filter((name) => name.startsWith("quorumfs-login-"));
  const before = await logins();
  const workload = async (from?: string) => {
    await send("POST /api/workload", { mode: "balanced", operations: 20, files: 2, bucket: "office" }, from);
    const view = async () => (await send("GET /api/workload", undefined, from)).json;
    await waitUntil("it has ended", async () => (await view()).current === null);
    return (await view()).finished[0].state;
  };
  expect([await workload(), await workload(elsewhere)]).toEqual(["done", "failed"]);
  expect(await logins()).toEqual(before);
});

test("a person logs in at the provider, returns to the same view, and is led to their own folder", async () => {
  const send = browser();
  expect((await send("GET /api/login/roles")).json).toEqual({ roles: ["company"] });
  const begun = await send("POST /api/login/begin", { role: "company" });
  expect(begun.headers["set-cookie"]?.[0]).toMatch(/; HttpOnly; SameSite=Lax; Path=\/; Max-Age=600$/);
  expect(new URL(begun.json.url).searchParams.get("redirect_uri")).toBe(`${cluster.consoleUrl}/login/callback`);
  const { status, headers } = await send(await visitProvider(send, "u1", { page: "#/files/home/" }));
  expect([status, headers.location]).toEqual([303, "/#/files/home/"]);
  expect(headers["set-cookie"]?.[0]).toMatch(/^quorumfs-console=.*; HttpOnly; SameSite=Strict/);
  const { key } = (await send("GET /api/about")).json;
  expect(key).toMatchObject({ name: "company", person: "u1@example.com", rules: [{ bucket: "home", prefix: "u1/" }] });
  await cluster.admin.put("home/u2/private", "x");
  expect((await send("GET /api/files?bucket=home")).json.entries).toEqual([{ kind: "directory", path: "u1/" }]);
  expect((await send("GET /api/files?bucket=home&prefix=u1/")).status).toBe(200);
  for (const path of ["files?bucket=home&prefix=u2/", "access", "access/reach?bucket=home"]) {
    expect([path, (await send(`GET /api/${path}`)).status]).toEqual([path, 403]);
  }
});

test("over HTTPS, a person returns to that address, with cookies that count only there", async () => {
  const send = browser(cluster.secureUrl);
  const begun = await send("POST /api/login/begin", { role: "company" });
  expect(begun.headers["set-cookie"][0]).toMatch(/^__Host-quorumfs-sign-on=.*; SameSite=Lax; Path=\/; Secure/);
  expect(new URL(begun.json.url).searchParams.get("redirect_uri")).toBe(`${cluster.secureUrl}/login/callback`);
  const { headers } = await send(await visitProvider(send, "careful"));
  expect(headers["set-cookie"][0]).toMatch(/^__Host-quorumfs-console=.*; SameSite=Strict; Path=\/; Secure/);
  expect((await send("PUT /api/files/content?bucket=home&path=careful/a", "x")).status).toBe(200);
  expect((await ask(cluster.consoleUrl, "/api/buckets", { headers: send.cookieHeader() })).status).toBe(401);
  await send("POST /api/logout");
  expect((await send("GET /api/buckets")).status).toBe(401);
});

test("a refused folder shows what may be listed in it, although the key may write to more", async () => {
  await cluster.admin.buckets.create("desk");
  for (const path of ["draft.txt", "note-1", "other"]) await cluster.admin.put(`desk/${path}`, "x");
  const Condition = { StringNotEquals: { "s3:prefix": ["", "draft", "in/", "in/box"] } };
  const Resource = ["draft*", "home/*", "in/box*", "note-*"].map((pattern) => `arn:aws:s3:::desk/${pattern}`);
  const policy = policyOf(
    { Effect: "Allow", Action: "s3:ListBucket", Resource: "arn:aws:s3:::desk", Condition },
    { Effect: "Allow", Action: "s3:PutObject", Resource },
  );
  await cluster.admin.access.setPolicy("desk", policy);
  const send = await withKey(await cluster.admin.keys.create("typist", { policies: ["desk"] }));
  const list = (prefix: string) => send(`GET /api/files?bucket=desk&prefix=${prefix}`);
  await waitUntil("the DataNode knows the key", async () => (await list("home/")).status === 200);
  expect((await list("")).json.entries?.map(({ path }) => path)).toEqual(["home/", "in/", "note-1"]);
  expect([(await list("")).json.isPartial, (await list("home/")).json.isPartial]).toEqual([true, false]);
  expect((await list("&delimiter=")).json).toMatchObject({ isPartial: true });
  expect((await list("in/")).status).toBe(403);
});

test("a failed login says why once, and a callback counts only in the browser that began it", async () => {
  const failureOf = async (send) => {
    const { authorised, signOnFailure } = (await send("GET /api/about")).json;
    expect(authorised).toBe(false);
    return signOnFailure;
  };
  const outsider = await signedOn("u3", { groups: ["/guests"] });
  expect(await failureOf(outsider)).toContain("u3@example.com is in no group that has access");
  expect(await failureOf(outsider)).toBeUndefined();

  const [own, other] = [browser(), browser()];
  const callback = await visitProvider(own, "u1", { page: "/127.0.0.1:1/" });
  await other(callback);
  expect(await failureOf(other)).toContain("has begun in another browser");
  await other("POST /api/login/begin", { role: "company" });
  await other(callback);
  expect(await failureOf(other)).toContain("the login at the identity provider has failed");
  expect((await own(callback)).headers.location).toBe("/");
  expect((await own("GET /api/about")).json.authorised).toBe(true);
});

test("a session that is revoked with its id from the audit log ends, and the person's others with the person", async () => {
  const [first, second] = [await signedOn("u4"), await signedOn("u4")];
  await using firstStream = await EventStream.open(cluster.consoleUrl, first.cookieHeader());
  await using secondStream = await EventStream.open(cluster.consoleUrl, second.cookieHeader());
  expect((await first("PUT /api/files/content?bucket=home&path=u4/a", "x")).status).toBe(200);
  const entry = async () => (await operator("GET /api/audit?bucket=home&person=u4@example.com")).json.entries[0];
  await waitUntil("the log has the upload", async () => (await entry()) !== undefined);
  const { key, person, session } = await entry();
  expect((await operator("POST /api/access/revoke", { session })).json).toEqual({ unreached: [] });
  await waitUntil("the first stream has ended", () => firstStream.ended);
  expect([(await first("GET /api/cluster")).status, (await second("GET /api/cluster")).status]).toEqual([401, 200]);
  await operator("POST /api/access/revoke", { role: key, person });
  await waitUntil("the second stream has ended", () => secondStream.ended);
});

test("the audit log has the browser's address, which only the console and its trusted proxies can name", async () => {
  const key = await cluster.keyFor("visitor", "write:home/seen/");
  const send = await withKey(key);
  const upload = (name: string, localAddress: string) => {
    const headers = { ...send.cookieHeader(), "X-Forwarded-For": "198.51.100.1, 192.0.2.7" };
    const path = `/api/files/content?bucket=home&path=seen/${name}`;
    return ask(cluster.consoleUrl, path, { method: "PUT", headers, body: "x", localAddress });
  };
  await upload("direct", elsewhere);
  await upload("proxied", "127.0.0.9");
  const login = await logInToCluster(cluster.endpoint, key);
  const claims = { forwardedFor: "192.0.2.8", addressVoucher: "a.b.c", actsFor: () => ({ address: "192.0.2.8" }) };
  await using client = await connect({ endpoints: login.endpoints, login, ...claims });
  await client.put("home/seen/claimed", "x");
  const { entries } = (await operator("GET /api/audit?prefix=seen/&outcome=ok")).json;
  const puts = entries.filter(({ operation }) => operation === "put");
  expect(Object.fromEntries(puts.map(({ path, by, address }) => [path, `${by} ${address}`]))).toEqual({
    "seen/direct": `console ${elsewhere}`,
    "seen/proxied": "console 192.0.2.7",
    "seen/claimed": expect.stringMatching(/^null (?!192)/),
  });
});

test("the audit log and Check access know a user by their access key, and the log also their deleted service accounts", async () => {
  const { keys } = cluster.admin;
  await keys.create("k7", { allow: ["write:home/k7/"], pair: { accessKey: "ada", secretKey: "ada-secret" } });
  const account = await keys.create("k8", { parent: "k7" });
  await keys.confirm();
  await (
    await withKey(account)
  )("PUT /api/files/content?bucket=home&path=k7/a", "x");
  const found = async (who: string) =>
    (await operator(`GET /api/audit?who=${who}`)).json.entries.find(({ operation }) => operation === "put");
  expect(await found(account.accessKey)).toMatchObject({ key: "k8", user: "ada" });
  await keys.delete("k8");
  expect(await found("ada")).toMatchObject({ key: "k8", user: "ada", path: "k7/a" });
  const question = { who: "ada", action: "PutObject", resource: "home/k7/b" };
  expect((await operator("POST /api/access/check", question)).json).toMatchObject({ allowed: true });
});

test("addresses share a session's renewals, and a refused renewal ends the session", async () => {
  // A session does not outlive its role, so each new connection finds this one due for renewal.
  await cluster.admin.keys.create("brief", { trust: cluster.trust, expiresAt: new Date(Date.now() + 4 * 60_000) });
  const send = await signedOn("u5", { role: "brief" });
  const statusFrom = async (address: string) => (await send("GET /api/buckets", undefined, address)).status;
  expect([await statusFrom("127.0.0.1"), await statusFrom(elsewhere)]).toEqual([200, 200]);
  cluster.provider.people.delete("u5");
  await statusFrom("127.0.0.3").catch(() => "cut off");
  expect(await statusFrom("127.0.0.1")).toBe(401);
  await cluster.admin.keys.delete("brief");
});

test("creates, changes and deletes policies, groups, users, service accounts and roles", async () => {
  const allow = { Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::home/*" };
  const wrong = await operator("PUT /api/access/policy", {
    name: "p",
    policy: policyOf(allow, { ...allow, Action: "s3:Get" }),
  });
  expect([wrong.status, wrong.json.message]).toEqual([400, expect.stringContaining("Statement[1].Action")]);
  const rules = [{ rights: ["list"], bucket: "home", prefix: "" }];
  const trust = { issuer: cluster.provider.issuer, audience: "ci", subjects: ["repo:*"] };
  for (const [line, body] of [
    ["PUT /api/access/policy", { name: "p", policy: policyOf(allow) }],
    ["PUT /api/access/group", { name: "g", rules, policies: ["p"] }],
    ["POST /api/keys", { name: "user", rules }],
    ["POST /api/keys/change", { name: "user", rules: [], groups: ["g"] }],
    ["POST /api/keys", { name: "account", parent: "user", limit: policyOf(allow) }],
    ["POST /api/keys", { name: "role", trust, rules }],
    ["POST /api/keys/change", { name: "role", policies: ["p"] }],
  ] as const) {
    const { status, text } = await operator(line, body);
    expect([line, status < 300 || text]).toEqual([line, true]);
  }
  await waitUntil("all servers have confirmed", async () => {
    const { nodes, gateways } = (await operator("GET /api/access/unconfirmed")).json;
    return nodes.length + gateways.length === 0;
  });
  const listed = await operator("GET /api/keys");
  expect(listed.text).not.toContain(cluster.trust.clientSecret);
  expect(Object.fromEntries(listed.json.keys.map((key) => [key.name, key]))).toMatchObject({
    user: { rules: [], groups: ["g"] },
    account: { parent: "user", limit: policyOf(allow) },
    role: { rules, policies: ["p"], trust },
  });
  expect((await operator("GET /api/access")).json.groups).toContainEqual({
    name: "g",
    rules,
    policies: ["p"],
    revision: expect.any(String),
  });
  const check = async (who: string, action: string) =>
    (
      await operator("POST /api/access/check", {
        who,
        action,
        resource: "home/a",
        context: { "aws:SourceIp": elsewhere },
      })
    ).json;
  expect(await check("user", "GetObject")).toMatchObject({ allowed: true, statement: JSON.stringify(allow) });
  expect(await check("account", "ListBucket")).toMatchObject({ allowed: false, statement: null });

  const statuses = [];
  for (const path of [
    "access/policy?name=p",
    "keys?name=role",
    "keys?name=user",
    "access/group?name=g",
    "access/policy?name=p",
  ]) {
    statuses.push((await operator(`DELETE /api/${path}`)).status);
  }
  expect(statuses).toEqual([412, 204, 204, 204, 204]);
});

test.each([
  { groups: [1] },
  { groups: "g" },
  { trust: null },
  { trust: { issuer: "a", audience: "b", groupByClaim: "g" } },
])("refuses a key with %j", async (fields) =>
  expect((await operator("POST /api/keys", { name: "odd", ...fields })).status).toBe(400),
);

test("a bucket's page and the list of buckets understand a policy with patterns and a Deny", async () => {
  await cluster.admin.buckets.create("site");
  const read = { Principal: "*", Action: "s3:Get*", Resource: "arn:aws:s3:::site/www/*/public/*" };
  const policy = policyOf(
    { Effect: "Allow", ...read },
    { Effect: "Deny", ...read, Resource: "arn:aws:s3:::site/*.key" },
  );
  await cluster.admin.buckets.setSettings("site", { policy });
  expect((await operator("GET /api/bucket?bucket=site")).json.grants).toEqual([
    { to: "everybody", isPublic: true, rights: ["read"], paths: ["www/*"], source: "policy or ACL" },
  ]);
  expect((await operator("GET /api/buckets/summaries?buckets=site")).json).toMatchObject([{ isPublic: true }]);
  expect((await operator("GET /api/access/reach?bucket=site")).json[0]).toMatchObject({
    who: "anonymous",
    rules: [{ rights: ["read"], prefix: "www/" }],
    restricted: true,
  });
});

test("a folder's name opens only that folder, and a rule for every bucket cannot have one", async () => {
  await cluster.admin.buckets.create("shared");
  await operator("POST /api/bucket/settings?bucket=shared", { revision: 0, publicFolders: { one: "read" } });
  const create = (bucket) =>
    operator("POST /api/keys", { name: "team", rules: [{ rights: ["read"], bucket, prefix: "team" }] });
  expect((await create("*")).json.message).toContain("a rule for every bucket cannot name a folder");
  await create("shared");
  for (const [who, folder] of Object.entries({ anonymous: "one", team: "team" })) {
    const mayRead = async (path) =>
      (await cluster.admin.access.check({ who, action: "GetObject", resource: `shared/${path}` })).allowed;
    expect([await mayRead(`${folder}/a`), await mayRead(`${folder}-secret/a`)]).toEqual([true, false]);
  }
});

test("a public folder with a condition cannot be edited, which would lift that", async () => {
  const Condition = { StringLike: { "aws:Referer": "https://example.com/*" } };
  const policy = policyOf({
    Effect: "Allow",
    Principal: "*",
    Action: "s3:GetObject",
    Resource: "arn:aws:s3:::shared/a/*",
    Condition,
  });
  const { revision } = await cluster.admin.buckets.setSettings("shared", { policy });
  const save = (access) =>
    operator("POST /api/bucket/settings?bucket=shared", { revision, publicFolders: { "a/": access } });
  expect([(await save("list")).status, (await save("none")).status]).toEqual([400, 204]);
});

test("a key that its group or its user shuts out is shown as refused", async () => {
  const { keys, access } = cluster.admin;
  await access.setGroup("paused", { allow: ["read:shared"], disabled: true });
  await keys.create("member", { groups: ["paused"] });
  await keys.create("of-member", { parent: "member" });
  await keys.create("of-team", { parent: "team" });
  await keys.disable("team");
  const listed = (await operator("GET /api/keys")).json.keys.filter(({ state }) => state === "refused");
  expect(Object.fromEntries(listed.map(({ name, refusal }) => [name, refusal]))).toEqual({
    member: "the group paused is disabled",
    "of-member": "the group paused is disabled",
    "of-team": "its user is disabled",
  });
});

test("the key anonymous names the buckets that block it, and is shown as refused if all do", async () => {
  const { keys, buckets } = cluster.admin;
  await buckets.create("blocked");
  await keys.create("anonymous", { allow: ["read:blocked", "read:later"] });
  const shown = async () => (await operator("GET /api/keys")).json.keys.find(({ name }) => name === "anonymous");
  expect(await shown()).not.toHaveProperty("refusal");
  await buckets.setSettings("blocked", { publicAccessBlock: publicAccessBlock(true) });
  expect(await shown()).toMatchObject({ state: "active", refusal: "public access is blocked in blocked" });
  await keys.set("anonymous", { allow: ["read:blocked"] });
  expect(await shown()).toMatchObject({ state: "refused" });
  await keys.delete("anonymous");
});

test("a revision gives no right to make a change", async () => {
  const reader = await withKey(await cluster.keyFor("onlooker", "read:shared"));
  const { revision } = (await operator("GET /api/keys")).json.keys.find(({ name }) => name === "onlooker");
  const rules = [{ rights: ["write"], bucket: "shared" }];
  expect((await reader(`POST /api/keys/change?revision=${revision}`, { name: "onlooker", rules })).status).toBe(403);
});

test("a Deny on aws:SecureTransport goes by the browser's connection", async () => {
  await cluster.admin.buckets.create("sealed");
  const all = { Action: "s3:*", Resource: "arn:aws:s3:::sealed*" };
  const Condition = { Bool: { "aws:SecureTransport": "false" } };
  await cluster.admin.access.setPolicy(
    "tls",
    policyOf({ Effect: "Allow", ...all }, { Effect: "Deny", ...all, Condition }),
  );
  const { accessKey, secretKey } = await cluster.admin.keys.create("careful", { policies: ["tls"] });
  const upload = async (url: string) => {
    const options = { ca: cluster.authority, headers: { "Content-Type": "application/json" } };
    const login = await ask(url, "/api/login", {
      ...options,
      method: "POST",
      body: JSON.stringify({ accessKey, secretKey }),
    });
    const headers = { Cookie: login.headers["set-cookie"][0].split(";")[0] };
    return (
      await ask(url, "/api/files/content?bucket=sealed&path=a", { ...options, method: "PUT", headers, body: "x" })
    ).status;
  };
  await waitUntil(
    "an upload with TLS succeeds",
    async () => (await upload(cluster.consoleUrl.replace("http:", "https:"))) === 200,
  );
  expect(await upload(cluster.consoleUrl)).toBe(403);
});

async function newUser(name: string, grants: object) {
  const password = `${name}'s password`;
  const { status, text } = await operator("POST /api/keys", { name, password, ...grants });
  expect(status < 300 || text).toBe(true);
  return withKey({ accessKey: name, secretKey: password });
}

test("a user with a password and a ready-made policy looks after itself", async () => {
  const readyMade = async () => (await operator("GET /api/access")).json.readyMade.map(({ name }) => name);
  expect(await readyMade()).toEqual(["consoleAdmin", "diagnostics", "readonly", "readwrite", "writeonly"]);
  expect(
    (await operator("POST /api/keys", { name: "anna", password: "ends with a blank ", policies: [] })).status,
  ).toBe(400);
  const anna = await newUser("anna", { policies: ["readwrite"] });
  expect(await readyMade()).not.toContain("readwrite");
  const limit = policyOf({ Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::home/*" });
  const { json: secret } = await anna("POST /api/account/keys", { label: "backup", limit, validMs: 3_600_000 });
  expect((await anna("GET /api/account")).json).toMatchObject({
    hasPassword: true,
    serviceAccounts: [{ label: "backup", parent: "anna", limit, expiresAtMs: expect.any(Number) }],
  });
  const account = await withKey(secret);
  await cluster.admin.put("home/common", "x");
  const file = "/api/files/content?bucket=home&path=common";
  await waitUntil("the DataNode knows the key", async () => (await account(`GET ${file}`)).status === 200);
  expect([(await account(`PUT ${file}`, "y")).status, (await anna(`PUT ${file}`, "y")).status]).toEqual([403, 200]);

  const change = (current: string) => anna("POST /api/account/password", { current, password: "a better one" });
  expect([(await change("a guess")).status, (await change("anna's password")).status]).toEqual([400, 204]);
  const logIn = async (secretKey: string) =>
    (await browser()("POST /api/login", { accessKey: "anna", secretKey })).status;
  expect([await logIn("anna's password"), await logIn("a better one")]).toEqual([403, 204]);
  expect((await change("anna's password")).status).toBe(401);
  await operator("POST /api/keys/change", { name: "anna", password: "from the operator" });
  const again = await withKey({ accessKey: "anna", secretKey: "from the operator" });
  expect((await again(`DELETE /api/account/keys?accessKey=${secret.accessKey}`)).status).toBe(204);
  expect((await again("GET /api/account")).json.serviceAccounts).toEqual([]);
});

test("a user with a rule for a folder changes its password, and gets no other right", async () => {
  const olga = await newUser("olga", { rules: [{ rights: ["read"], bucket: "home", prefix: "olga" }] });
  expect((await olga("GET /api/account")).json).toMatchObject({ hasPassword: true, managesAccounts: false });
  expect((await olga("POST /api/account/keys", { label: "job" })).status).toBe(403);
  const change = { current: "olga's password", password: "a better one" };
  expect((await olga("POST /api/account/password", change)).status).toBe(204);
  await withKey({ accessKey: "olga", secretKey: "a better one" });
  const program = await cluster.keyFor("program", "read:home");
  const ofProgram = { ...change, current: program.secretKey };
  expect((await (await withKey(program))("POST /api/account/password", ofProgram)).status).toBe(403);
});

test("a user with a rule and a policy is not offered service accounts, which the cluster refuses", async () => {
  const rules = [{ rights: ["read"], bucket: "home", prefix: "rita" }];
  const rita = await newUser("rita", { rules, policies: ["readonly"] });
  expect((await rita("GET /api/account")).json.managesAccounts).toBe(false);
  expect((await rita("POST /api/account/keys", { label: "job" })).status).toBe(403);
});

test("while versioning is suspended, a user who may not read versions edits metadata, and loses none unasked", async () => {
  const { admin } = cluster;
  await admin.buckets.create("paused");
  for (const path of ["plain", "replaced", "deleted"]) await admin.put(`paused/${path}`, "old");
  await admin.buckets.setSettings("paused", { versioning: "enabled" });
  await admin.put("paused/replaced", "newer");
  await admin.delete("paused/deleted");
  await admin.buckets.setSettings("paused", { versioning: "suspended" });
  const Action = ["s3:GetObject", "s3:PutObject", "s3:ListBucket"];
  await admin.access.setPolicy("basic", policyOf({ Effect: "Allow", Action, Resource: "arn:aws:s3:::paused*" }));
  const { accessKey, secretKey } = await admin.keys.create("basic", { allow: [], policies: ["basic"] });
  const user = await withKey({ accessKey, secretKey });
  const stat = (path: string) => user(`GET /api/files/stat?bucket=paused&path=${path}`);
  await waitUntil("the DataNode knows the key", async () => (await stat("plain")).status === 200);

  const paths = ["new", "plain", "replaced", "deleted"];
  const { json } = await user("POST /api/files/null-versions", { bucket: "paused", paths });
  expect(json.versions).toMatchObject([{ path: "plain", isLatest: true }]);
  expect(json.failures.map(({ path }) => path).sort()).toEqual(["deleted", "replaced"]);

  const edit = async (path: string, acceptsLoss = false) => {
    const { version } = (await admin.stat(`paused/${path}`)).file;
    const body = { version, metadata: [{ name: "owner", value: "anna" }], acceptsLoss };
    return (await user(`POST /api/files/metadata?bucket=paused&path=${path}`, body)).status;
  };
  expect([await edit("plain"), await edit("replaced")]).toEqual([204, 403]);
  expect((await admin.stat("paused/replaced", { versionId: "null" })).file.size).toBe(3);
  expect(await edit("replaced", true)).toBe(204);
});

test("a user that changes its password can end its service accounts with that", async () => {
  const ines = await newUser("ines", { policies: ["readonly"] });
  await ines("POST /api/account/keys", { label: "made by a thief" });
  const accounts = async () => (await cluster.admin.keys.list()).filter(({ parent }) => parent === "ines");
  expect(await accounts()).toHaveLength(1);
  const change = { current: "ines's password", password: "a better one", endsAccounts: true };
  expect((await ines("POST /api/account/password", change)).status).toBe(204);
  expect(await accounts()).toEqual([]);
});

test("during a rotation's grace period, the old secret gets no new password and no service account", async () => {
  const rolf = await newUser("rolf", { policies: ["readonly"] });
  const { accessKey } = await cluster.admin.keys.rotate("rolf");
  const change = { current: "rolf's password", password: "here to stay" };
  expect((await rolf("POST /api/account/password", change)).status).toBe(403);
  expect((await rolf("POST /api/account/keys", { label: "here to stay" })).status).toBe(403);
  const { pairs } = (await cluster.admin.keys.list()).find(({ name }) => name === "rolf");
  expect(pairs.map((pair) => pair.accessKey)).toEqual([accessKey, "rolf"]);
});

test("nobody gains rights through service accounts or groups", async () => {
  const deny = policyOf({ Effect: "Deny", Action: "admin:CreateServiceAccount" });
  await operator("PUT /api/access/policy", { name: "no-accounts", policy: deny });
  await operator("PUT /api/access/group", { name: "crew", rules: [], policies: ["writeonly"] });
  const [bert, dora] = [await newUser("bert", { groups: ["crew"] }), await newUser("dora", { groups: ["crew"] })];
  const { json: secret } = await bert("POST /api/account/keys", { label: "job" });
  const account = await withKey(secret);
  const others = {
    account,
    denied: await newUser("carl", { policies: ["no-accounts"] }),
    withRules: await newUser("emil", { rules: [{ rights: ["read"], bucket: "home" }] }),
    person: await signedOn("u6"),
  };
  for (const [who, send] of Object.entries(others)) {
    expect([who, (await send("POST /api/account/keys", { label: "more" })).status]).toEqual([who, 403]);
  }
  const change = { current: secret.secretKey, password: "a password" };
  expect((await account("POST /api/account/password", change)).status).toBe(403);
  expect((await dora(`DELETE /api/account/keys?accessKey=${secret.accessKey}`)).status).toBe(403);
  expect((await dora("GET /api/account")).json.serviceAccounts).toEqual([]);
  for (const [line, body] of [
    ["POST /api/keys/change", { name: "bert", policies: ["consoleAdmin"] }],
    ["PUT /api/access/group", { name: "crew", rules: [], policies: ["consoleAdmin"] }],
    ["POST /api/access/group/enabled", { name: "crew", enabled: true }],
  ] as const) {
    expect([line, (await bert(line, body)).status]).toEqual([line, 403]);
  }
  // Only a gateway may name the caller.
  const asked = cluster.admin.gateways.administer({ accessKey: "bert", isEncrypted: true }, { task: "list-accounts" });
  await expect(asked).rejects.toThrow("to do what nodes do");

  const uploads = async () =>
    (await Promise.all([bert, account].map((send) => send("PUT /api/files/content?bucket=home&path=crew", "x"))))
      .map(({ status }) => status)
      .join();
  await waitUntil("both may upload", async () => (await uploads()) === "200,200");
  await operator("POST /api/access/group/enabled", { name: "crew", enabled: false });
  await waitUntil("both are refused", async () => (await uploads()) === "403,403");
  expect((await bert("POST /api/account/keys", { label: "more" })).status).toBe(403);
  await operator("POST /api/access/group/enabled", { name: "crew", enabled: true });
  await waitUntil("both may upload again", async () => (await uploads()) === "200,200");
});

test("a Deny on the browser's address also holds for what a user does for itself", async () => {
  const Condition = { IpAddress: { "aws:SourceIp": elsewhere } };
  const policy = policyOf({ Effect: "Deny", Action: ["admin:CreateServiceAccount", "admin:CreateUser"], Condition });
  await operator("PUT /api/access/policy", { name: "not-elsewhere", policy });
  const fred = await newUser("fred", { policies: ["not-elsewhere"] });
  const create = async (from?: string) => (await fred("POST /api/account/keys", { label: "job" }, from)).status;
  expect([await create(elsewhere), await create()]).toEqual([403, 201]);
  const change = { current: "fred's password", password: "another one" };
  expect((await fred("POST /api/account/password", change, elsewhere)).status).toBe(403);
});

test("a version goes only with the right to purge, without a hold, and with bypass if it is retained", async () => {
  await cluster.admin.buckets.create("vault", { versioning: "enabled" });
  await cluster.admin.buckets.setSettings("vault", {
    objectLock: { defaultRetention: { mode: "governance", days: 1 } },
  });
  const writer = await withKey(await cluster.keyFor("writer", "read,write,delete,list:vault"));
  const officer = await withKey(await cluster.keyFor("officer", "all,bypass:vault"));
  const owner = await withKey(await cluster.keyFor("owner", "all:vault"));
  const query = "?bucket=vault&path=a";
  await waitUntil(
    "the DataNode knows the keys",
    async () => (await owner(`PUT /api/files/content${query}`, "x")).status === 200,
  );
  const stat = async () => (await owner(`GET /api/files/stat${query}`)).json;
  const { versionId } = await stat();
  const hold = async (send, legalHold: boolean) =>
    (await send(`POST /api/files/legal-hold${query}`, { versionId, legalHold })).status;
  const purge = async (send, bypass = false) => {
    const files = [{ path: "a", versionId, currentVersion: (await stat()).file.version }];
    return (await send(`POST /api/files/purge?bypassGovernance=${bypass}`, { bucket: "vault", files })).json.failures;
  };
  expect([await hold(writer, true), await hold(writer, false)]).toEqual([204, 403]);
  expect((await owner(`GET /api/files/versions${query}`)).json.versions).toMatchObject([{ legalHold: true }]);
  expect(await purge(officer, true)).toMatchObject([
    { code: "precondition_failed", message: expect.stringContaining("hold") },
  ]);
  expect(await hold(owner, false)).toBe(204);
  expect(await purge(writer)).toMatchObject([{ code: "permission_denied" }]);
  expect(await purge(owner)).toMatchObject([{ code: "precondition_failed" }]);
  expect(await purge(owner, true)).toHaveLength(1);
  expect(await purge(officer, true)).toEqual([]);
});

test("the console serves links of any lifetime, under its published port, and only while their key may", async () => {
  await cluster.admin.buckets.create("shelf");
  await cluster.admin.put("shelf/page.html", "<p>shared");
  const all = { Action: "s3:*", Resource: "arn:aws:s3:::shelf/*" };
  const setPolicy = (...denied: object[]) =>
    cluster.admin.access.setPolicy(
      "shelf",
      policyOf({ Effect: "Allow", ...all }, ...denied.map((Condition) => ({ Effect: "Deny", ...all, Condition }))),
    );
  await setPolicy({ IpAddress: { "aws:SourceIp": elsewhere } });
  const key = await cluster.admin.keys.create("librarian", { policies: ["shelf"] });
  const send = await withKey(key);
  const share = (request: object, file = "shelf&path=page.html", by = send) => {
    const headers = { ...by.cookieHeader(), "Content-Type": "application/json", Host: "localhost:19001" };
    return ask(cluster.consoleUrl, `/api/files/share?bucket=${file}`, {
      method: "POST",
      headers,
      body: JSON.stringify(request),
    });
  };
  const linkOf = async (...args: Parameters<typeof share>) => {
    const { url } = (await share(...args)).json as { url: string };
    expect(url).toMatch(/^http:\/\/localhost:19001\/shared\?link=[\w-]+$/);
    return url.slice(url.indexOf("/shared"));
  };
  const status = async (link: string, options = {}) => (await askRaw(cluster.consoleUrl, link, options)).status;
  const validMs = 400 * 86_400_000;
  const [brief, link] = [await linkOf({ validMs: 1000 }), await linkOf({ validMs })];
  expect(Buffer.from(link.slice(link.indexOf("=") + 1), "base64url").toString()).not.toContain(key.secretKey);
  await waitUntil("the DataNode knows the key", async () => (await status(link)) === 200);
  expect(await askRaw(cluster.consoleUrl, `${link}&path=other`)).toMatchObject({
    text: "<p>shared",
    headers: {
      "content-type": "application/octet-stream",
      "content-security-policy": expect.stringMatching(/^sandbox/),
    },
  });
  const put = { method: "PUT", body: "an answer" };
  const upload = await linkOf({ validMs, upload: true }, "shelf&path=answer.txt");
  expect([await status(upload, put), await status(upload), await status(link, put)]).toEqual([200, 403, 403]);
  expect((await cluster.admin.stat("shelf/answer.txt")).file).toMatchObject({
    size: 9,
    attributes: { "content-type": "text/plain" },
  });
  expect([
    await status(link.slice(0, -2)),
    await status("/shared"),
    await status(link, { localAddress: elsewhere }),
  ]).toEqual([403, 403, 403]);
  await waitUntil("the brief link has expired", async () =>
    (await askRaw(cluster.consoleUrl, brief)).text.includes("has expired"),
  );
  expect(await askRaw(cluster.consoleUrl, brief, { headers: { Accept: "text/html,*/*" } })).toMatchObject({
    status: 403,
    text: "This link has expired; ask for a new one.\n",
  });

  expect((await share({ validMs }, "home&path=common")).status).toBe(403);
  expect((await share({ validMs, through: "gateway" })).status).toBe(400);
  expect((await share({ validMs, through: "console" }, "home&path=u7/a", await signedOn("u7"))).status).toBe(400);
  const isLink = { StringEquals: { "s3:authType": "REST-QUERY-STRING" } };
  await setPolicy(isLink);
  expect(await status(link)).toBe(403);
  await setPolicy(
    { ...isLink, NotIpAddress: { "aws:SourceIp": "127.0.0.0/8" } },
    { StringLike: { "aws:Referer": "*.example/*" } },
    { StringEquals: { "aws:UserAgent": "crawler" } },
  );
  await waitUntil("the link works again", async () => (await status(link)) === 200);
  const visitors = [
    { "X-Forwarded-For": "127.0.0.3" },
    { "X-Forwarded-For": "203.0.113.7" },
    { Via: "a proxy that names nobody" },
    { Referer: "https://forum.example/a" },
    { "User-Agent": "crawler" },
  ];
  expect(await Promise.all(visitors.map((headers) => status(link, { headers })))).toEqual([200, 403, 403, 403, 403]);
  await cluster.admin.keys.disable("librarian");
  expect([await status(link), await status(upload, put)]).toEqual([403, 403]);
  await cluster.admin.keys.enable("librarian");
  await waitUntil("the key works again", async () => (await status(link)) === 200);
  await cluster.admin.keys.rotate("librarian", { graceMs: 0 });
  expect(await status(link)).toBe(403);
  await cluster.admin.keys.delete("librarian");
  expect(await status(upload, put)).toBe(403);
});

test("keeps secrets out of the logs", async () => {
  const logs = join(cluster.directory, "logs");
  const names = (await readdir(logs, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile());
  const texts = await Promise.all(names.map(({ parentPath, name }) => readFile(join(parentPath, name), "utf8")));
  const all = [...texts, cluster.program("supernode").stdout, cluster.program("supernode").stderr].join("\n");
  expect(all).toContain("console.login");
  for (const { secretKey } of [ci, cluster.adminKey]) expect(all).not.toContain(secretKey);
});
