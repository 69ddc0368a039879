/** Single sign-on, the browser's address, and the API for policies, on real processes with a real provider. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { waitUntil } from "@quorumfs/local-cluster";
import { systemClock } from "@quorumfs/platform";
import { buildOnce, buildTimeoutMs } from "../../../local-cluster/test/support/built.js";
import { ask } from "../support/ask.js";
import { EventStream } from "../support/event-stream.js";
import { startSignOnCluster } from "../support/sign-on-cluster.js";

let cluster: Awaited<ReturnType<typeof startSignOnCluster>>;
let operator: ReturnType<typeof browser>;

const elsewhere = "127.0.0.2";
const until = (what: string, condition) => waitUntil({ what, condition, timeoutMs: 40_000, clock: systemClock() });
const policyOf = (...Statement: object[]) => JSON.stringify({ Statement });

/** Sends requests, and keeps the cookies of their answers. */
function browser() {
  const cookies = new Map<string, string>();
  const cookieHeader = () => ({ Cookie: [...cookies.values()].join("; ") });
  const send = async (line: string, body?: unknown, localAddress = "127.0.0.1") => {
    const [method = "", path = ""] = line.split(" ");
    const headers = { ...cookieHeader(), "Content-Type": "application/json" };
    const answer = await ask(cluster.url, path, { method, headers, body: JSON.stringify(body), localAddress });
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
  cluster = await startSignOnCluster();
  operator = await withKey(cluster.adminKey);
}, buildTimeoutMs + 120_000);

afterAll(() => cluster?.[Symbol.asyncDispose]());

test("a condition on the address must hold for the browser, for its cookie elsewhere, and for its workload", async () => {
  await cluster.admin.buckets.create("office");
  const Condition = { IpAddress: { "aws:SourceIp": "127.0.0.1/32" } };
  const policy = policyOf({ Effect: "Allow", Action: "s3:*", Resource: "arn:aws:s3:::office*", Condition });
  await cluster.admin.access.setPolicy("office-only", policy);
  const send = await withKey(await cluster.admin.keys.create("clerk", { policies: ["office-only"] }));
  const upload = async (from?: string) => (await send("PUT /api/files/content?bucket=office&path=a", "x", from)).status;
  await until("the DataNode knows the key", async () => (await upload()) === 200);
  expect(await upload(elsewhere)).toBe(403);
  expect(await upload()).toBe(200);
  const uploadFor = async (client: string) => {
    const headers = { ...send.cookieHeader(), "Content-Type": "application/json", "X-Forwarded-For": client };
    return (await ask(cluster.url, "/api/files/content?bucket=office&path=a", { method: "PUT", headers, body: "x" }))
      .status;
  };
  expect([await uploadFor("127.0.0.1"), await uploadFor("192.0.2.1")]).toEqual([200, 403]);

  const workload = async (from?: string) => {
    await send("POST /api/workload", { mode: "balanced", operations: 20, files: 2, bucket: "office" }, from);
    const view = async () => (await send("GET /api/workload", undefined, from)).json;
    await until("it has ended", async () => (await view()).current === null);
    return (await view()).finished[0].state;
  };
  expect([await workload(), await workload(elsewhere)]).toEqual(["done", "failed"]);
});

test("a person logs in at the provider, returns to the same view, and is led to their own folder", async () => {
  const send = browser();
  expect((await send("GET /api/login/roles")).json).toEqual({ roles: ["company"] });
  const begun = await send("POST /api/login/begin", { role: "company" });
  expect(begun.headers["set-cookie"]?.[0]).toMatch(/; HttpOnly; SameSite=Lax; Path=\/; Max-Age=600$/);
  expect(new URL(begun.json.url).searchParams.get("redirect_uri")).toBe(`${cluster.url}/login/callback`);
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
  await until("the DataNode knows the key", async () => (await list("home/")).status === 200);
  expect((await list("")).json.entries?.map(({ path }) => path)).toEqual(["home/", "in/", "note-1"]);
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
  await using firstStream = await EventStream.open(cluster.url, first.cookieHeader());
  await using secondStream = await EventStream.open(cluster.url, second.cookieHeader());
  expect((await first("PUT /api/files/content?bucket=home&path=u4/a", "x")).status).toBe(200);
  const entry = async () => (await operator("GET /api/audit?bucket=home&person=u4@example.com")).json.entries[0];
  await until("the log has the upload", async () => (await entry()) !== undefined);
  const { key, person, session } = await entry();
  expect((await operator("POST /api/access/revoke", { session })).json).toEqual({ unreached: [] });
  await until("the first stream has ended", () => firstStream.ended);
  expect([(await first("GET /api/cluster")).status, (await second("GET /api/cluster")).status]).toEqual([401, 200]);
  await operator("POST /api/access/revoke", { role: key, person });
  await until("the second stream has ended", () => secondStream.ended);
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
  const listed = await operator("GET /api/keys");
  expect(listed.text).not.toContain(cluster.trust.clientSecret);
  expect(Object.fromEntries(listed.json.keys.map((key) => [key.name, key]))).toMatchObject({
    user: { rules: [], groups: ["g"] },
    account: { parent: "user", limit: policyOf(allow) },
    role: { rules, policies: ["p"], trust },
  });
  expect((await operator("GET /api/access")).json.groups).toContainEqual({ name: "g", rules, policies: ["p"] });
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
  await until(
    "an upload with TLS succeeds",
    async () => (await upload(cluster.url.replace("http:", "https:"))) === 200,
  );
  expect(await upload(cluster.url)).toBe(403);
});
