/** A change with a revision is made only if nobody else has changed the same thing. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { askJson } from "@quorumfs/test-support/console-requests";
import { allow, textOf } from "@quorumfs/test-support/policies";

let cluster: Cluster;
let fs: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, console: true });
  fs = await cluster.client();
  await fs.buckets.create("history", { versioning: "enabled" });
  await fs.put("history/a", "a");
});

afterAll(() => cluster.close());

function send(line: string, body?: object) {
  const [method, path] = line.split(" ");
  return askJson(cluster.consoleUrl, `/api/${path}`, method, body);
}

const get = async (path: string) => (await send(`GET ${path}`)).json;
const named = (list, name: string) => list.find((one) => one.name === name);
const policyOn = (bucket: string) => textOf(allow("s3:GetObject", `arn:aws:s3:::${bucket}/*`));
const rules = [{ rights: ["write"], bucket: "files", prefix: "" }];
const trust = { issuer: "https://127.0.0.1:1", audience: "app", subjects: ["a"], groupByClaim: {} };

/** Each has `change`, which somebody else makes, with the round as its argument; and `shown`, which has `revision`. */
const key = (name: string, options = {}) => ({
  change: (round) =>
    round === 0
      ? fs.keys.create(name, { allow: ["read,list:files"], expiresAt: new Date(Date.now() + 1e9), ...options })
      : fs.keys.set(name, "trust" in options ? { trust: { ...trust, subjects: ["b"] } } : { allow: ["read:files"] }),
  shown: async () => named((await get("keys")).keys, name),
});
const group = (name: string) => ({
  change: (round) => fs.access.setGroup(name, { allow: [`read:bucket-${round}`] }),
  shown: async () => named((await get("access")).groups, name),
});
const policy = (name: string) => ({
  change: (round) => fs.access.setPolicy(name, policyOn(`bucket-${round}`)),
  shown: async () => named((await get("access")).policies, name),
});
const bucket = (part: "audit" | "store", change) => ({
  change,
  shown: async () => {
    const details = await get("bucket?bucket=files");
    return { value: details.bucket[part], revision: details[`${part}Revision`] };
  },
});
const rate = {
  change: (round) => fs.jobs.setRate(round ? 2 ** 21 : "auto"),
  shown: async () => ({ revision: (await get("jobs")).revision }),
};
const tags = {
  change: (round) => fs.setAttributes("history/a", { "s3:tags": `round=${round}` }, { inPlace: true }),
  shown: async () => {
    const { revision, attributes, file } = await get("files/stat?bucket=history&path=a");
    return { revision, attributes, body: { version: file.version } };
  },
};

test.each([
  ["POST keys/change?", { name: "edited", rules }, key("edited")],
  ["POST keys/change?", { name: "role", rules }, key("role", { trust })],
  ["POST keys/enabled?", { name: "disabled", enabled: false }, key("disabled")],
  ["POST keys/rotate?", { name: "rotated", graceMs: 60_000 }, key("rotated")],
  ["DELETE keys?name=deleted&", undefined, key("deleted")],
  ["PUT access/group?", { name: "edited", rules }, group("edited")],
  ["POST access/group/enabled?", { name: "disabled", enabled: false }, group("disabled")],
  ["DELETE access/group?name=deleted&", undefined, group("deleted")],
  ["PUT access/policy?", { name: "edited", policy: policyOn("mine") }, policy("edited")],
  ["DELETE access/policy?name=deleted&", undefined, policy("deleted")],
  [
    "POST bucket/audit?bucket=files&",
    { audit: "writes" },
    bucket("audit", (round) => fs.buckets.setAudit("files", round ? "all" : "off")),
  ],
  [
    "POST bucket/store?bucket=files&",
    { afterMs: 5 },
    bucket("store", (round) => round && fs.buckets.setStore("files", { afterMs: 1000 })),
  ],
  ["PUT jobs/rate?", { bytesPerSecond: 2 ** 22 }, rate],
  ["POST files/metadata?bucket=history&path=a&", { tags: [] }, tags],
])("%s %j is refused with an earlier revision, and made with the current one", async (line, body, thing) => {
  const save = async (seen) =>
    (await send(`${line}revision=${seen.revision}`, body && { ...body, ...seen.body })).status;
  await thing.change(0);
  const earlier = await thing.shown();
  await thing.change(1);
  const current = await thing.shown();
  expect(await save(earlier)).toBe(412);
  expect(await thing.shown()).toEqual(current);
  expect(await save(current)).toBeLessThan(300);
  expect((await thing.shown())?.revision).not.toBe(current.revision);
});

test("of several changes with the same revision, only one is made", async () => {
  const raced = key("raced");
  await raced.change(0);
  const { revision } = await raced.shown();
  const saves = ["a/", "b/", "c/", "d/"].map((prefix) =>
    send(`POST keys/change?revision=${revision}`, { name: "raced", rules: [{ ...rules[0], prefix }] }),
  );
  expect((await Promise.all(saves)).map(({ status }) => status).sort()).toEqual([204, 412, 412, 412]);
});

test("of several changes to the tags of one version, only one is made", async () => {
  const { revision, body } = await tags.shown();
  const saves = ["a", "b", "c", "d"].map((name) =>
    send(`POST files/metadata?bucket=history&path=a&revision=${revision}`, { ...body, tags: [{ name, value: "" }] }),
  );
  expect((await Promise.all(saves)).map(({ status }) => status).sort()).toEqual([204, 412, 412, 412]);
});

test("creating a group does not replace one, and changing its policies keeps its rules", async () => {
  expect((await send("PUT access/group?revision=none", { name: "new", rules })).status).toBe(204);
  expect((await send("PUT access/group?revision=none", { name: "new" })).json.message).toBe("group new exists already");
  const { revision } = await group("new").shown();
  await send(`PUT access/group?revision=${revision}`, { name: "new", policies: ["readonly"] });
  expect(await group("new").shown()).toMatchObject({ rules, policies: ["readonly"] });
});

test("a ready-made policy can be edited, but creating one of its name is refused", async () => {
  const save = (revision: string) =>
    send(`PUT access/policy?revision=${revision}`, { name: "writeonly", policy: policyOn("mine") });
  expect((await save("none")).json.message).toContain("policy writeonly is ready-made");
  const { revision } = named((await get("access")).readyMade, "writeonly");
  expect([(await save(revision)).status, (await save(revision)).status]).toEqual([204, 412]);
});

test.each([
  ["PUT access/group?revision=stale", { name: "new" }],
  ["POST keys/change?revision=stale", { name: "raced" }],
  ["POST keys", { name: "raced" }],
])("%s stores no ready-made policy if it is refused", async (line, body) => {
  const before = await fs.access.policies();
  expect((await send(line, { ...body, policies: ["readonly", "diagnostics"] })).status).toBe(412);
  expect(await fs.access.policies()).toEqual(before);
});

test("a user is not rotated, since it would lose its name and its password", async () => {
  await send("POST keys", { name: "anna", password: "a password", rules });
  expect((await send("POST keys/rotate", { name: "anna", graceMs: 0 })).json.message).toContain("a new password");
  expect(named((await get("keys")).keys, "anna")).toMatchObject({ isUser: true, pairs: [{ accessKey: "anna" }] });
});

test.each([
  ["POST files/share?bucket=history&path=a", { validMs: 1e30 }, "a link can be valid for at most 100 years"],
  ["POST bucket/settings?bucket=files", { revision: 0, change: { quotaBytes: 1e30 } }, "less than 8 PiB"],
  ["PUT jobs/rate", { bytesPerSecond: 0 }, "the rate must be above 0"],
])("%s refuses %j in the words of its form", async (line, body, message) => {
  expect((await send(line, body)).json.message).toContain(message);
});
