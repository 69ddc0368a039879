/** `quorumfs apply` ends the access that has left a file, and no other. */
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";

let cluster, fs, bench;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 16 } });
  fs = await cluster.client();
  bench = new CliBench(fs);
});

afterAll(async () => {
  bench.close();
  await cluster.close();
});

/** @returns its lines, without generated secrets */
async function apply(name, declaration, ...flags) {
  const { code, out, err } = await bench.run(["apply", "-", ...flags], {
    input: [JSON.stringify({ name, ...declaration })],
    connectTo: () => cluster.client(),
  });
  return [...`${out}${err}`.split("\n").filter((line) => /^\S/.test(line)), ...(code === 0 ? [] : [`exit ${code}`])];
}

const key = (name, more = {}) => ({ name, allow: ["read:files"], ...more });
const off = { enabled: false };
const keyNamed = async (name) => (await fs.keys.list()).find((one) => one.name === name);
const settingsOf = async (name) => (await fs.buckets.settings(name)).settings;
const statement = (Effect, Principal, path) => ({
  Effect,
  Principal,
  Action: "s3:GetObject",
  Resource: `arn:aws:s3:::${path}`,
});

test("all that leaves the file ends, the plan shows it first, and buckets and files stay", async () => {
  const trust = { issuer: "https://id.example.com", audience: "quorumfs", subjects: ["ci"] };
  const denial = statement("Deny", "*", "shared/hidden");
  await fs.keys.create("by-hand", { allow: ["read:files"] });
  await apply("all", {
    buckets: [
      { name: "site", public: "read", quota: "1GiB" },
      { name: "gone", acl: "public-read" },
      {
        name: "shared",
        policy: { Statement: [statement("Allow", { AWS: "arn:aws:iam:::user/by-hand" }, "shared/*"), denial] },
      },
    ],
    policies: [{ name: "reading", policy: { Statement: [statement("Allow", undefined, "site/*")] } }],
    groups: [{ name: "staff", policies: ["reading"] }],
    keys: [
      key("former", { groups: ["staff"] }),
      key("operator", { allow: ["operate:*"] }),
      key("app", { groups: ["staff"] }),
    ],
    roles: [key("runner", trust)],
  });
  await fs.keys.create("laptop", { parent: "former" });
  await fs.put("gone/a", "x");
  const rest = {
    buckets: [{ name: "site" }, { name: "shared" }],
    keys: [key("app")],
    roles: [],
    groups: [],
    policies: [],
  };
  const plan = await apply("all", rest, "--dry-run");
  expect(plan).toEqual([
    "would change bucket gone: acl",
    "would change bucket site: policy",
    "would change bucket shared: policy",
    "would change key app: groups",
    "would disable key former",
    "would disable key operator",
    "would disable role runner",
    "would change group staff: policies",
  ]);
  expect(await apply("all", rest)).toEqual(plan.map((line) => line.replace(/would (\w+)/, "$1d")));
  const enabled = (await fs.keys.list()).filter((one) => one.enabled);
  expect(enabled.map(({ name }) => name)).toEqual(["app", "by-hand", "laptop"]);
  expect(await settingsOf("site")).toEqual({ quotaBytes: 2 ** 30 });
  expect(JSON.parse((await settingsOf("shared")).policy).Statement).toEqual([denial]);
  expect(await fs.stat("gone/a")).toBeDefined();
  expect(await apply("all", rest)).toEqual(["nothing to change"]);
});

const refusal = (text) => [expect.stringContaining(text), "exit 4"];

test("a key that returns to any file works with its old secret and its new rules, unless a person disabled it", async () => {
  await apply("here", { keys: [key("mover"), key("leaked")] });
  const before = await fs.keys.export();
  await fs.keys.disable("leaked");
  expect(await apply("here", {})).toEqual(refusal("write `keys: []`"));
  expect(await apply("here", { keys: [] })).toEqual(["disabled key mover"]);
  const moved = { keys: [key("mover", { allow: ["list:files"] }), key("leaked")] };
  expect(await apply("there", moved)).toEqual([
    "changed key mover: allow, enabled",
    expect.stringMatching(/leaked stays/),
  ]);
  expect(await keyNamed("mover")).toMatchObject({ enabled: true, allow: ["list:files"] });
  expect((await fs.keys.export()).map(({ pairs }) => pairs)).toEqual(before.map(({ pairs }) => pairs));
  await fs.keys.disable("mover");
  await apply("there", moved);
  expect(await keyNamed("mover")).toMatchObject({ enabled: false });
});

test.each([
  ["disabled too", (name) => fs.keys.disable(name)],
  ["enabled and disabled", (name) => fs.keys.enable(name).then(() => fs.keys.disable(name))],
  ["revoked", (name) => fs.keys.revoke(name)],
  ["deleted and replaced", (name) => fs.keys.delete(name).then(() => apply("new", { keys: [key(name, off)] }))],
])("a key that has left its file, and that a person has then %s, stays disabled", async (what, change) => {
  const name = what.replaceAll(" ", "-");
  const keys = [key(name), key(`${name}-untouched`)];
  await apply(name, { keys });
  await apply(name, { keys: [] });
  await change(name);
  expect(await apply(name, { keys })).toEqual([
    `changed key ${name}-untouched: enabled`,
    expect.stringContaining(`${name} stays disabled`),
  ]);
});

test("a key that a person disables after a run has failed to do so stays disabled", async () => {
  await apply("stopped", { keys: [key("stopped")] });
  expect(await apply("stopped", { keys: [key("past", { expires: "2001-01-01T00:00:00Z" })] })).toContain("exit 2");
  await fs.keys.disable("stopped");
  expect(await apply("stopped", { keys: [key("stopped")] })).toContainEqual(expect.stringMatching(/stays disabled/));
});

test("a rule ends in the form in which the cluster stores it", async () => {
  const allow = ["purge,write,read:files/a", "all:files/b*", "all,bypass:other", "operate,observe:*"];
  await apply("forms", { keys: [key("forms", { allow })] });
  expect(await apply("forms", { keys: [key("forms", { allow })] })).toEqual(["nothing to change"]);
  expect(await apply("forms", { keys: [key("forms")] })).toEqual(["changed key forms: allow"]);
  expect((await keyNamed("forms")).allow).toEqual(["read:files"]);
});

test("rights that may stem from an unrecorded state of the file are neither kept nor ended silently", async () => {
  await fs.keys.create("earlier", { allow: ["read:files", "write:files"] });
  expect(await apply("earlier", { keys: [key("earlier")] })).toEqual(refusal("earlier also has write:files"));
  await fs.keys.set("earlier", { allow: ["read:files"] });
  expect(await apply("earlier", { keys: [key("earlier")] })).toEqual(["nothing to change"]);
  await fs.keys.set("earlier", { allow: ["read:files", "write:files"] });
  expect(await apply("earlier", { keys: [key("earlier")] })).toContainEqual(expect.stringMatching(/also has write/));
  expect(await apply("earlier", { keys: [] })).toEqual(["disabled key earlier"]);
});

test("a group that is in use, and a user whose service account is declared, cannot leave the file", async () => {
  const file = { groups: [{ name: "ours", allow: ["read:docs"] }], keys: [key("owner")] };
  await apply("needed", file);
  await apply("account", { keys: [{ name: "account", parent: "owner" }] });
  await fs.keys.create("member", { groups: ["ours"] });
  expect(await apply("needed", { ...file, groups: [] })).toEqual(refusal("member still needs it"));
  expect(await apply("needed", { ...file, keys: [] })).toEqual(refusal("account still needs it"));
});

test("a file cannot close what another one declares", async () => {
  const policies = [{ name: "common", policy: { Statement: [statement("Allow", undefined, "open/*")] } }];
  const buckets = [{ name: "open", public: "read", acl: "public-read" }, { name: "ajar" }];
  await apply("opener", { buckets, policies, keys: [key("wanted"), key("anonymous", { allow: ["read:ajar"] })] });
  for (const file of [
    { buckets: [{ name: "open", public: "none" }] },
    { buckets: [{ name: "open", policy: "none" }] },
    { buckets: [{ name: "open", acl: "none" }] },
    { buckets: [{ name: "ajar", public: "none" }] },
    { keys: [key("wanted", { enabled: false })] },
    { policies: [{ name: "common", policy: { Statement: [statement("Allow", undefined, "open/a")] } }] },
  ])
    expect(await apply("closer", file)).toEqual(refusal("the file opener declares"));
});

test("public access ends also after a tool has merged it with a folder, which stays public", async () => {
  await apply("merged", { buckets: [{ name: "docs", public: "read" }] });
  const Resource = ["arn:aws:s3:::docs/*", "arn:aws:s3:::docs/logos/*"];
  const [given] = JSON.parse((await settingsOf("docs")).policy).Statement;
  await fs.buckets.setSettings("docs", { policy: JSON.stringify({ Statement: [{ ...given, Resource }] }) });
  await apply("merged", { buckets: [] });
  expect(JSON.parse((await settingsOf("docs")).policy).Statement).toMatchObject([{ Resource: [Resource[1]] }]);
});

test("a Deny goes when it leaves the policy that gave it, and no other Deny does", async () => {
  const [own, other] = ["own", "other"].map((path) => statement("Deny", "*", `hiding/${path}`));
  const allowed = statement("Allow", "*", "hiding/*");
  const declaring = (...Statement) => ({ buckets: [{ name: "hiding", policy: { Statement } }] });
  await apply("hider", declaring(allowed, own));
  await apply("other hider", declaring(other));
  expect(await apply("hider", declaring(allowed, own))).toEqual(["nothing to change"]);
  await apply("hider", declaring(allowed));
  expect(JSON.parse((await settingsOf("hiding")).policy).Statement).toEqual([allowed, other]);
});

test("a run that fails still owes what it has not ended, and what it has granted", async () => {
  await apply("half", { keys: [key("first")] });
  const keys = [key("second"), key("late", { expires: "2001-01-01T00:00:00Z" })];
  expect(await apply("half", { keys })).toEqual(expect.arrayContaining(["created key second", "exit 2"]));
  expect(await apply("half", { keys: [] })).toEqual(["disabled key first", "disabled key second"]);
});

test("records of 0.9.0 count if they have a name, and its command line cannot take over another file's", async () => {
  await fs.buckets.create("old");
  await bench.run(["bucket", "set", "old", "--public", "read"], { connectTo: () => cluster.client() });
  for (const name of ["old-named", "old-unnamed"]) await fs.keys.create(name, { allow: ["read:files"] });
  const grant = (kind, name, given) => ({ kind, name, text: JSON.stringify({ ...given, isCreator: true }) });
  const record = (name, isNamed, grants) => ({ name, isNamed, place: "host:/old", buckets: ["old"], grants });
  const keyGrant = (name) => grant("key", name, { allow: ["read:files"] });
  const named = record("old", true, [grant("bucket", "old", { isPublic: true }), keyGrant("old-named")]);
  await fs.access.setAppliedFile(named, { replaces: [] });
  const replaces = [...(await fs.access.appliedFiles()).keys()];
  await fs.access.setAppliedFile(record("old", false, [keyGrant("old-unnamed")]), { replaces });
  expect(await apply("old", { buckets: [], keys: [] })).toEqual([
    "changed bucket old: policy",
    "disabled key old-named",
  ]);
  expect(await settingsOf("old")).toEqual({});
});

test("the caller's key cannot leave the file, and the root user outlasts it", async () => {
  await fs.keys.create("root", { allow: ["all,operate:*"] });
  await apply("bosses", { keys: [key("root", { allow: ["all,operate:*"] }), key("caller")] });
  const client = await cluster.client();
  jest.spyOn(client, "status").mockResolvedValue({ key: { name: "caller" } });
  const input = ["{name: bosses, keys: []}"];
  expect(await bench.run(["apply", "-"], { input, connectTo: async () => client })).toMatchObject({
    code: 4,
    err: expect.stringContaining("you are logged in with it"),
  });
  expect(await apply("bosses", { keys: [] })).toEqual(["disabled key caller"]);
});
