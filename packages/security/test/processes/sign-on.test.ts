/** Logins through a real provider, on real processes with TLS. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { connect, formatLogin, loginUpdateAt, RenewedLogin, signOn } from "@quorumfs/client";
import { silentLog } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { startCluster, waitUntil } from "@quorumfs/test-support";
import { client, startProvider } from "@quorumfs/test-support/identity-provider";
import { startProxiedProvider } from "../support/proxied-provider.js";

let cluster, provider, proxied, sso;
const denied = { code: "permission_denied" };
const fails = (promise) =>
  promise.then(
    () => false,
    ({ code }) => code === "permission_denied",
  );
const open = (login) => connect({ endpoints: [cluster.endpoint], login, timeoutMs: 30_000 });
/** For this clock, every session is about to end. */
const late = {
  clock: { ...systemClock(), wallMs: () => Date.now() + 16 * 60_000, after: () => () => undefined },
  log: silentLog,
};

beforeAll(async () => {
  [provider, proxied] = await Promise.all([startProvider(), startProxiedProvider()]);
  cluster = await startCluster({ kind: "secure", nodes: 1, console: true, environment: proxied.environment });
  const { admin, endpoint, authority } = cluster;
  sso = signOn({ endpoints: [endpoint], authority });
  await admin.buckets.create("home", { audit: "all" });
  const Statement = { Effect: "Allow", Action: "s3:*", Resource: "arn:aws:s3:::home/${jwt:sub}/*" };
  await admin.access.setPolicy("own-folder", JSON.stringify({ Statement }));
  await admin.access.setGroup("staff", { policies: ["own-folder"] });
  const trust = { issuer: provider.issuer, ...client, login: true, groupByClaim: { "/employees": "staff" } };
  await admin.keys.create("sso", { trust });
}, 120_000);

afterAll(async () => {
  await provider?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
  await proxied?.close();
});

async function logIn(subject, groups = ["/employees"]) {
  provider.people.set(subject, { email: `${subject}@example.com`, groups });
  const begun = await sso.begin("sso", "http://127.0.0.1/callback");
  return sso.finish(begun, (await provider.logIn(begun.url, subject)).search);
}

test("a person gets the rights of the groups in the token, and the audit log names the person", async () => {
  expect(await sso.roles()).toEqual(["sso"]);
  const login = await logIn("u1");
  expect(login.session.expiresAtMs - Date.now()).toBeLessThanOrEqual(15 * 60_000);
  await using fs = await open(login);
  await fs.put("home/u1/large", Buffer.alloc(300_000, 1));
  expect((await fs.get("home/u1/large")).content).toHaveLength(300_000);
  await expect(fs.put("home/u2/a", "x")).rejects.toMatchObject(denied);
  await expect(fs.keys.list()).rejects.toMatchObject(denied);
  const entry = { key: "sso", person: "u1@example.com", session: login.key.accessKey };
  await waitUntil("the log has the write and the refusal", async () => {
    const entries = [];
    for await (const one of cluster.admin.audit.entries({ bucket: "home" }))
      if (one.operation === "put") entries.push(one);
    for (const one of entries) expect(one).toMatchObject(entry);
    return entries.length === 2;
  });
});

test("the device flow waits until the person has confirmed it", async () => {
  provider.people.set("u3", { groups: ["/employees"] });
  const begun = await sso.begin("sso");
  expect(await sso.finish(begun)).toBe("pending");
  await provider.logIn(begun.url, "u3");
  expect((await sso.finish(begun)).session).toMatchObject({ role: "sso", person: "u3" });
});

test("a person whose groups stand for nothing cannot log in", async () => {
  await expect(logIn("u4", ["staff"])).rejects.toThrow("u4@example.com is in no group that has access");
});

test("a role with neither rights nor a map admits nobody", async () => {
  await cluster.admin.keys.create("empty", { trust: { issuer: provider.issuer, ...client, login: true } });
  provider.people.set("u8", {});
  const begun = await sso.begin("empty", "http://127.0.0.1/callback");
  const { search } = await provider.logIn(begun.url, "u8");
  await expect(sso.finish(begun, search)).rejects.toThrow("is in no group that has access");
});

/** Creates a role for another provider, and logs in there with the device flow. */
async function logInAt(other, role) {
  await cluster.admin.keys.create(role, { trust: { issuer: other.issuer, ...client, login: true }, groups: ["staff"] });
  other.people.set("u9", {});
  const begun = await sso.begin(role);
  await other.logIn(begun.url, "u9");
  expect((await sso.finish(begun)).session).toMatchObject({ role, person: "u9" });
}

test("an issuer that ends in a slash, as Authentik's does, is found without it", async () => {
  const middleware = async (context, next) => {
    context.path = context.path.replace(/^\/app/, "");
    await next();
  };
  await using other = await startProvider([], { issuerEnd: "/app/", middleware });
  await logInAt({ ...other, issuer: `${other.issuer}/app` }, "slash");
  expect((await sso.exchange("slash", await other.token({ sub: "u9" }))).session.person).toBe("u9");
});

test("a provider with Google's habits gets the secret in the body, and is asked for offline access", async () => {
  const middleware = async (context, next) => {
    if (context.get("authorization").startsWith("Basic")) {
      return void Object.assign(context, { status: 401, body: { error: "invalid_client" } });
    }
    await next();
    const { verification_uri: url, verification_uri_complete: complete, ...rest } = context.body ?? {};
    if (url) context.body = { ...rest, verification_url: complete };
    if (context.body?.scopes_supported) context.body.scopes_supported = ["openid", "email", "profile"];
  };
  await using other = await startProvider([], { middleware });
  await logInAt(other, "google");
  const { url } = await sso.begin("google", "http://127.0.0.1/callback");
  expect(new URL(url).searchParams.get("access_type")).toBe("offline");
});

test("a provider's configuration, keys and endpoints are reached through HTTPS_PROXY", async () => {
  const trust = { issuer: proxied.issuer, ...client, login: true };
  await cluster.admin.keys.create("proxied", { trust, allow: ["read:files"] });
  expect(await sso.finish(await sso.begin("proxied"))).toBe("pending");
  expect((await sso.exchange("proxied", await proxied.token({ sub: "u1" }))).session.person).toBe("u1");
  expect([...proxied.tunnels]).toEqual([`${new URL(proxied.issuer).host}:443`]);
});

test("a callback counts only for the login that it belongs to, and a changed ticket for nothing", async () => {
  provider.people.set("u5", { groups: ["/employees"] });
  const [own, other] = await Promise.all([1, 2].map(() => sso.begin("sso", "http://127.0.0.1/callback")));
  const { search } = await provider.logIn(other.url, "u5");
  await expect(sso.finish(own, search)).rejects.toMatchObject(denied);
  await expect(sso.finish({ ...other, ticket: `${other.ticket.slice(0, -8)}AAAAAAAA` }, search)).rejects.toMatchObject(
    denied,
  );
  expect((await sso.finish(other, search)).session.person).toBe("u5");
});

test("programs that share a login file renew it one after the other, until the provider removes the person", async () => {
  const login = await logIn("u6");
  const path = join(cluster.directory, "login.json");
  await writeFile(path, formatLogin(login), { mode: 0o600 });
  // The provider ends a login whose refresh token is used twice.
  const programs = [1, 2, 3].map(() => new RenewedLogin(login, { ...late, update: loginUpdateAt(path) }));
  await Promise.all(programs.map((program) => program.ensureFresh()));
  await using fs = await open(programs[0].current);
  expect(programs[0].current.key).not.toEqual(login.key);
  expect((await fs.status()).key.session).toEqual({ id: login.key.accessKey, person: "u6@example.com" });
  provider.people.delete("u6");
  await expect(programs[0].ensureFresh()).rejects.toMatchObject(denied);
});

test.each([
  ["the session", (login) => ({ session: login.key.accessKey })],
  ["the person", () => ({ role: "sso", person: "u7@example.com" })],
  ["the subject", () => ({ role: "sso", person: "u7" })],
])("revoking %s ends its renewals too, but the person can log in again", async (_, targetOf) => {
  const first = await logIn("u7");
  const login = new RenewedLogin(first, late);
  await login.ensureFresh();
  await using fs = await open(login.current);
  await fs.put("home/u7/a", "x");
  await cluster.admin.access.revokeSessions(targetOf(first));
  await waitUntil("the session is refused", () => fails(fs.get("home/u7/a")));
  await expect(login.ensureFresh()).rejects.toThrow("was logged out by an operator");
  await using again = await open(await logIn("u7"));
  await again.get("home/u7/a");
});

test("a role's pair signs nothing, and its client secret is only in an export", async () => {
  const { admin } = cluster;
  const [exported] = (await admin.keys.export()).filter(({ name }) => name === "sso");
  expect(exported.trust.clientSecret).toBe(client.clientSecret);
  expect(JSON.stringify([await admin.keys.list(), await admin.keys.set("sso", { groups: [] })])).not.toContain(
    client.clientSecret,
  );
  const login = await logIn("u1");
  await expect(open({ ...login, session: undefined, key: exported.pairs[0] })).rejects.toMatchObject(denied);
});

test("while the provider is down, sessions and keys work, and a login says why it cannot", async () => {
  const login = await logIn("u1");
  provider.setDown(true);
  try {
    await using fs = await open(login);
    await fs.stat("home/u1/large");
    await cluster.admin.keys.create("spare", { allow: ["operate:*"] });
    await expect(sso.begin("sso")).rejects.toThrow("the identity provider does not answer");
  } finally {
    provider.setDown(false);
  }
});
