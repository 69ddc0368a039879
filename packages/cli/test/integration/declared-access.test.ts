/** Policies, groups, service accounts and roles in `apply`, `export`, `backup` and the settings of buckets. */
import { readdirSync, readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { CliBench } from "@quorumfs/test-support/cli";
import { plan } from "../../src/declare/declaration.js";

const example =
  /## Policies, groups and roles.*?```yaml\n(.*?)```/s.exec(readFileSync("docs/guides/APPLY.md", "utf8"))?.[1] ?? "";
const denial = { Effect: "Deny", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::docs/secret/*" };
let clusters: Cluster[];
let fs: QuorumFs;
let other: QuorumFs;
let bench: CliBench;

beforeAll(async () => {
  clusters = await Promise.all([1, 2].map(() => startCluster({ nodes: 1, superNode: { partitions: 16 } })));
  [fs, other] = await Promise.all(clusters.map((cluster) => cluster.client()));
  bench = new CliBench(fs);
});

afterAll(async () => {
  bench.close();
  await Promise.all(clusters.map((cluster) => cluster.close()));
});

async function run(line: string, { input = "", on = 0, CLIENT_SECRET = "first secret" } = {}): Promise<string> {
  const clock = Object.assign(new VirtualClock({ wallMs: 0 }), { wallMs: () => Date.now() });
  const options = { clock, input: [input], environment: { CLIENT_SECRET }, connectTo: () => clusters[on].client() };
  const { code, out, err } = await bench.run(line.split(" "), options);
  return `${code === 0 ? "" : `exit ${code}: `}${out}${err}`.trimEnd();
}

/** Each text is applied as the only file; ended-access.test.ts has those that change. */
async function apply(text: string, flags = "") {
  await fs.access.setAppliedFile(undefined, { replaces: [...(await fs.access.appliedFiles()).keys()] });
  const named = /^\s*\{/.test(text) ? text.replace("{", "{name: file, ") : `${text}\nname: file`;
  return run(`apply -${flags}`, { input: /^(name|  "name"):/m.test(text) ? text : named });
}
const steps = (text: string) => text.split("\n").filter((line) => !line.startsWith(" "));
const keyNamed = async (name: string, client = fs) => (await client.keys.export()).find((key) => key.name === name);

test("the manual's example is applied in a working order, and its export changes nothing", async () => {
  const created = ["policy own-folder", "group staff", "key alice", "key alice-laptop", "role sso"];
  expect(steps(await apply(example, " --dry-run"))).toEqual(created.map((step) => `would create ${step}`));
  expect(await fs.access.policies()).toEqual([]);
  expect(steps(await apply(example))).toEqual(created.map((step) => `created ${step}`));
  expect(await apply(example, " --prune")).toBe("nothing to change");
  await fs.keys.create("idle", { groups: [] });
  const exported = await run("export");
  expect(exported).not.toContain("first secret");
  expect(await apply(exported, " --prune")).toBe("nothing to change");
  expect(await run("apply -", { input: example, CLIENT_SECRET: "second secret" })).toBe(
    "changed role sso: clientSecret",
  );
  expect(await apply(exported.replace("employees:", "people:"))).toBe("changed role sso: map");
  expect((await keyNamed("sso"))?.trust).toMatchObject({
    clientSecret: "second secret",
    groupByClaim: { people: "staff" },
  });
});

test("a file's paths are folders, stored prefixes are exported with a *, and neither changes on the way back", async () => {
  const rules = "allow: ['read,list,purge:paths/team', 'write:paths/ci-*']";
  const lifecycle = "lifecycle: [{id: a, prefix: team, expireDays: 9}, {id: b, prefix: tmp*, expireDays: 9}]";
  await apply(
    `{buckets: [{name: paths, ${lifecycle}}], groups: [{name: paths, ${rules}}], keys: [{name: paths, ${rules}}]}`,
  );
  const { settings } = await fs.buckets.settings("paths");
  expect(settings.lifecycle?.map(({ prefix }) => prefix)).toEqual(["team/", "team/<file>", "tmp"]);
  expect((await keyNamed("paths"))?.allow).toContain("write:paths/ci-");
  const exported = await run("export");
  expect(
    exported
      .match(/paths\/\S+|prefix: \S+/g)
      ?.sort()
      .join(" "),
  ).toBe("paths/ci-* paths/ci-* paths/team paths/team paths/team prefix: team prefix: tmp*");
  expect(await apply(exported)).toBe("nothing to change");
  await fs.keys.delete("paths");
  await fs.access.deleteGroup("paths");
  await fs.buckets.delete("paths");
});

test("a disabled group is exported as such, and only a file that says so enables it", async () => {
  expect(await run("group set staff --disabled")).toMatch(/status +disabled/);
  expect(await run("group set staff")).toMatch(/status +disabled/);
  const exported = await run("export");
  expect(await apply(exported, " --prune")).toBe("nothing to change");
  expect(await apply("groups: [{name: staff}]")).toBe("nothing to change");
  expect(await apply(exported.replace("disabled: true", "disabled: false"))).toBe("changed group staff: disabled");
  expect(await run("export")).not.toContain("disabled");
});

test.each([
  [
    "groups: [{name: new}]\nkeys:\n- {name: alice, groups: [staff, typo]}",
    "",
    /^exit 3: .*:3: alice needs the group typo/,
  ],
  ["groups: [{name: new}]\nkeys:\n- {name: alice, parent: idle}", "", /^exit [34]: .*alice/],
  ["groups: [{name: new}]\nkeys:\n- {name: sso, groups: []}", "", /^exit 4: .*:3: sso is a role/],
  ["groups: [{name: new}]\npolicies:\n- {name: p, policy: {Statement: {Effect: Alow}}}", "", /^exit 2: .*:3: .*Effect/],
  ["groups: [{name: new}]\nroles:\n- {name: r, issuer: 'https://id.example.com'}", "", /^exit 2: .*:3: a role needs/],
  ["groups: [{name: new}]", " --prune", /^exit 4: .*would delete the group staff, which alice still needs/],
])("a mistake is found before the first change: %j%s", async (text, flags, expected) => {
  expect(await apply(text, flags)).toMatch(expected);
  expect((await fs.access.groups()).map(({ name }) => name)).toEqual(["staff"]);
});

test("a policy with a Deny is shown, and public access keeps the Deny", async () => {
  await fs.buckets.create("docs");
  const statements = async () =>
    JSON.parse((await fs.buckets.settings("docs")).settings.policy?.trim() ?? "").Statement;
  const shown = await run("bucket set docs --policy -", { input: `\uFEFF${JSON.stringify({ Statement: [denial] })}` });
  expect(shown).toMatch(/allows +nothing\n +denies +\{"Effect":"Deny".*\n +ACLs/);
  expect(await apply(await run("export"))).toBe("nothing to change");
  expect(await run("bucket set docs --public read")).toMatch(/allows +\{"Effect":"Allow"/);
  expect(await statements()).toMatchObject([denial, { Effect: "Allow" }]);
  await apply("buckets: [{name: docs, public: none}]");
  expect(await statements()).toEqual([denial]);
});

test("a backup without secrets keeps all rights, and a key whose policy differs comes back disabled", async () => {
  const place = bench.path("backup");
  await fs.keys.create("zoe", { allow: ["read:docs"] });
  await fs.keys.create("a-service", { parent: "zoe", limit: (await keyNamed("alice-laptop"))?.limit });
  await run(`backup create ${place} --allow-loss users`);
  const name = readdirSync(`${place}/snapshots`).find((file) => file.endsWith(".json"));
  expect(JSON.parse(readFileSync(`${place}/snapshots/${name}`, "utf8")).requires).toEqual(["policies"]);
  await other.access.setPolicy("own-folder", '{"Statement":{"Effect":"Allow","Action":"s3:*","Resource":"*"}}');
  const report = await run(`backup restore ${place}`, { on: 1 });
  expect(report).toContain("access key alice: it is disabled, because group staff is not as in the backup");
  expect(await other.access.groups()).toEqual(await fs.access.groups());
  expect(await keyNamed("alice", other)).toMatchObject({ groups: ["staff"], enabled: false });
  expect(await keyNamed("sso", other)).toMatchObject({ trust: { login: true }, enabled: false });
  expect(await keyNamed("a-service", other)).toEqual({ ...(await keyNamed("a-service")), pairs: [] });
});

test("a backup with secrets brings back policies, groups, service accounts and roles as they were", async () => {
  const place = bench.path("with-secrets");
  const state = async () => [await fs.access.policies(), await fs.access.groups(), await fs.keys.export()];
  const before = await state();
  await run(`backup create ${place} --plain-secrets`);
  expect(steps(await apply("{policies: [], groups: [], keys: [], roles: []}", " --prune"))).toEqual(
    [
      "key a-service",
      "key alice-laptop",
      "key alice",
      "key idle",
      "key zoe",
      "role sso",
      "group staff",
      "policy own-folder",
    ].map((step) => `deleted ${step}`),
  );
  expect(await run(`backup restore ${place} --keys`)).toMatch(/^restored policy own-folder\nrestored group staff\n/);
  const after = await state();
  // The role's sessions derive from its pair, and some of them may have been revoked.
  const [[pair], [newPair]] = [before, after].map(([, , keys]) => keys.find(({ trust }) => trust).pairs);
  expect(newPair.secretKey).not.toBe(pair.secretKey);
  Object.assign(newPair, { accessKey: pair.accessKey, secretKey: pair.secretKey });
  expect(after).toEqual(before);
});

test("--prune takes from a key what the file does not give it, and spares those who operate through a group", async () => {
  const Condition = { IpAddress: { "aws:SourceIp": "10.0.0.0/8" } };
  const Statement = { Effect: "Allow", Action: "quorumfs:Operate", Resource: "*", Condition };
  await fs.access.setPolicy("operate", JSON.stringify({ Statement }));
  await fs.access.setGroup("operators", { policies: ["operate"] });
  await fs.keys.set("idle", { groups: ["operators"] });
  const file = "keys: [{name: zoe, groups: [staff]}, {name: a-service, parent: zoe}]";
  expect(await apply(file)).toBe("changed key zoe: groups");
  expect(steps(await apply(file, " --prune"))).toEqual([
    "changed key zoe: allow",
    "changed key a-service: limit",
    "deleted key alice-laptop",
    "deleted key alice",
  ]);
});

test("at a copy, neither --prune nor an ending touches what came from the source", async () => {
  await using cluster = await startCluster({ nodes: 1, superNode: { partitions: 16 } });
  const { keys, access } = await cluster.client();
  const text = JSON.stringify({ Statement: { Effect: "Allow", Action: "s3:GetObject", Resource: "*" } });
  for (const name of ["from-site-main", "reading", "unused"]) await access.setPolicy(name, text);
  await access.setGroup("apps", { policies: ["reading"] });
  await keys.create("copied", { groups: ["apps"], policies: ["from-site-main"] });
  await keys.create("account", { parent: "copied" });
  for (const name of ["local", "site-0123456789abcdef"]) await keys.create(name, { allow: ["read:docs"] });
  const buckets = { known: () => [{ site: { role: "copy", peer: "main", withUsers: true } }] };
  const nothing = { items: [] };
  const planned = await plan(
    { keys: nothing, groups: nothing, policies: nothing },
    { fs: { keys, access, buckets }, options: {}, prune: true, claims: { own: [], others: [], ended: [] } },
  );
  expect(planned.map(({ name }) => name)).toEqual(["local", "unused"]);

  const notes = [];
  const own = ["copied", "local"].map((name) => ({ kind: "key", name, given: {} }));
  const planning = { options: {}, claims: { own, others: [], ended: [] }, note: (note) => notes.push(note) };
  const ending = await plan({ keys: nothing }, { ...planning, fs: { keys, access, buckets, status: () => ({}) } });
  expect(ending.map(({ name }) => name)).toEqual(["local"]);
  expect(notes).toEqual([expect.stringMatching(/key copied .* another site/)]);
});

test("a Deny on a folder with an invisible character survives export, policy show and apply", async () => {
  const Resource = "arn:aws:s3:::docs/\u0646\u0627\u0645\u0647\u200c\u0647\u0627/*";
  const policy = { Version: "2012-10-17", Statement: [{ Effect: "Deny", Action: "s3:GetObject", Resource }] };
  await fs.access.setPolicy("letters", JSON.stringify(policy));
  for (const line of ["export", "export -o json"]) expect(await apply(await run(line))).toBe("nothing to change");
  expect(JSON.parse(await run("policy show letters"))).toEqual(policy);
});
