import { beforeEach, expect, test } from "@jest/globals";
import { AccessKeys, decide, parseAccessRule } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { dayKeyOf, dayOf, issueSession, Sessions } from "../src/index.js";

const hourMs = 3_600_000;
const nowMs = Date.parse("2030-06-01T23:30:00Z");
const keyOf = (name, more = {}) => ({
  ...{ name, accessKey: `KEY-${name}`, secretKey: `secret of ${name}`, rules: [], isEnabled: true },
  ...{ createdAtMs: 1, keyCreatedAtMs: 1, revokedAtMs: 0, expiresAtMs: undefined, ...more },
});
const app = keyOf("app", { rules: [parseAccessRule("all:box")] });
const identity = (more) => ({ identity: { groups: [], policies: [], ...more } });
const account = keyOf("job", identity({ parent: { name: "app", createdAtMs: 1 } }));
const trust = { issuer: "https://issuer", audience: "us", subjects: ["ci:*"], groupByClaim: { admins: "all" } };
const role = keyOf("role", identity({ trust }));
const claims = { "jwt:iss": trust.issuer, "jwt:aud": "us", "jwt:sub": "ci:1" };
const documents = [{ kind: "group", name: "all", text: '{"rules":["all:*"],"policies":[]}' }];
let keys, sessions;

const install = (...credentials) => keys.install({ credentials, anonymousRules: [], documents });
const issue = (issuer, terms = {}, wallMs = nowMs) =>
  issueSession(issuer, { person: "p", expiresAtMs: wallMs + hourMs, ...terms }, { wallMs, random: systemRandom() });
const find = (session, wallMs = nowMs) => sessions.find(keys, session, wallMs);
const mayRead = (session, bucket) =>
  decide({ identity: find(session).sessionIdentity, request: { action: "s3:GetObject", bucket, path: "a" } }, [])
    .outcome === "allowed";

beforeEach(() => {
  [keys, sessions] = [new AccessKeys(), new Sessions()];
  install(app, account, role);
});

test("a DataNode, which has only day keys, finds the session's secret, also after midnight", () => {
  const session = issue(app);
  install({ ...app, secretKey: "", dayKeys: new Map([[dayOf(nowMs), dayKeyOf(app.secretKey, dayOf(nowMs))]]) });
  expect(find(session, nowMs + hourMs - 1).secretKey).toBe(session.secretKey);
  expect(find(session, nowMs + hourMs)).toBe("expired");
});

test("a token counts only unchanged, and with its own access key", () => {
  const [wide, narrow] = [issue(app), issue(app, { policy: "{}" })];
  expect(find(narrow)).toBeDefined();
  expect(find({ ...narrow, sessionToken: wide.sessionToken })).toBeUndefined();
  for (let index = 0; index < narrow.sessionToken.length; index += 1) {
    const letters = [...narrow.sessionToken];
    letters[index] = letters[index] === "1" ? "2" : "1";
    expect(find({ ...narrow, sessionToken: letters.join("") })).toBeUndefined();
  }
});

test("a user who writes a token with its own secret gains no group, no claim and no time", () => {
  const forged = issue(app, { groups: ["admins"], claims, first: { id: "other", issuedAtMs: nowMs } });
  expect(find(forged).sessionIdentity.session).toEqual({ id: forged.accessKey, person: "p" });
  expect([mayRead(forged, "box"), mayRead(forged, "cup")]).toEqual([true, false]);
  expect(find(issue(app, {}, nowMs + hourMs))).toBeUndefined();
  expect(issue(app, { expiresAtMs: Infinity }).expiresAtMs).toBe(nowMs + 24 * hourMs);
});

test.each([
  ["disabled", { isEnabled: false }],
  ["revoked", { revokedAtMs: 5 }],
  ["expired", { expiresAtMs: nowMs }],
  ["created again with the same secret", { createdAtMs: 2, keyCreatedAtMs: 2 }],
])("when a user is %s, its sessions end, and so do its service accounts and theirs", (_, change) => {
  const both = [issue(app), issue(account)];
  expect(both.map((session) => mayRead(session, "box"))).toEqual([true, true]);
  install({ ...app, ...change }, account);
  expect([...both.map((session) => find(session)), keys.find(account.accessKey, nowMs)]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

test("a role's session has the groups that the role maps now, and ends when the role no longer trusts its subject", () => {
  const session = issue(role, { claims, groups: ["admins", "constructor"] });
  expect(mayRead(session, "cup")).toBe(true);
  install({ ...role, ...identity({ trust: { ...trust, groupByClaim: {} } }) });
  expect(mayRead(session, "cup")).toBe(false);
  install({ ...role, ...identity({ trust: { ...trust, subjects: ["ci:2"] } }) });
  expect(find(session)).toBeUndefined();
});

test.each([
  ["has another audience", { audience: "them" }],
  ["gives everybody's account nothing", { subjects: ["*"], groupByClaim: {} }],
  ["maps only other groups", { groupByClaim: { others: "all" } }],
])("a session ends when its role %s", (_, change) => {
  const session = issue(role, { claims, groups: ["admins"] });
  expect(find(session)).toBeDefined();
  install({ ...role, ...identity({ trust: { ...trust, ...change } }) });
  expect(find(session)).toBeUndefined();
});

test("a role has neither a secret that signs, nor certificates", () => {
  expect([keys.find(role.accessKey, nowMs), keys.named("role", nowMs, nowMs)]).toEqual([undefined, undefined]);
});

test.each([[{ groups: ["lost"] }], [{ policies: ["lost"] }]])(
  "a user that lacks a document of %j is refused",
  (lost) => {
    install({ ...app, ...identity(lost) });
    expect(mayRead(issue(app), "box")).toBe(false);
  },
);

test("the policy of a session of MinIO's root user allows only what it allows in MinIO too", () => {
  const root = keyOf("root", { rules: app.rules });
  install(app, root);
  const policy = JSON.stringify({ Statement: { Effect: "Allow", Action: "s3:*", NotResource: "arn:aws:s3:::box/*" } });
  const outcomeFor = (user) => {
    const { sessionIdentity } = find(issue(user, { policy }));
    return decide({ identity: sessionIdentity, request: { action: "s3:ListBucket", bucket: "box", path: "" } }, [])
      .outcome;
  };
  expect([app, root].map(outcomeFor)).toEqual(["allowed", "limited"]);
});
