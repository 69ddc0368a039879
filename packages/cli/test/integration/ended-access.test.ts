/** `quorumfs apply` ends the access that has left a file, and no other. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";
import { findRecord } from "../../src/declare/applied-file.js";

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
async function apply(path, declaration, ...flags) {
  await bench.write({ [path]: JSON.stringify(declaration) });
  const { code, out, err } = await bench.run(["apply", bench.path(path), ...flags], {
    connectTo: () => cluster.client(),
  });
  return [...`${out}${err}`.split("\n").filter((line) => /^\S/.test(line)), ...(code === 0 ? [] : [`exit ${code}`])];
}

const key = (name, more = {}) => ({ name, allow: ["read:files"], ...more });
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
  await apply("all.yaml", {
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
  const rest = { buckets: [{ name: "site" }, { name: "shared" }], keys: [key("app")] };
  const plan = await apply("all.yaml", rest, "--dry-run");
  expect(plan).toEqual([
    "would change bucket gone: acl",
    "would change bucket site: policy",
    "would change bucket shared: policy",
    "would change key app: groups",
    "would delete key laptop",
    "would delete key former",
    "would delete key operator",
    "would delete role runner",
    "would delete group staff",
    "would delete policy reading",
  ]);
  expect(await apply("all.yaml", rest)).toEqual(plan.map((line) => line.replace(/would (\w+)/, "$1d")));
  expect((await fs.keys.list()).map(({ name }) => name)).toEqual(["app", "by-hand"]);
  expect(await settingsOf("site")).toEqual({ quotaBytes: 2 ** 30 });
  expect(JSON.parse((await settingsOf("shared")).policy).Statement).toEqual([denial]);
  expect(await fs.stat("gone/a")).toBeDefined();
  expect(await apply("all.yaml", rest)).toEqual(["nothing to change"]);
});

test("what others have given stays", async () => {
  await fs.keys.create("boss", { allow: ["operate:*"] });
  await fs.access.setGroup("theirs", { allow: ["read:files"] });
  await apply("own.yaml", {
    buckets: [{ name: "docs", public: "read" }],
    groups: [{ name: "ours", allow: ["read:docs"] }],
    keys: [
      key("anonymous"),
      key("boss", { allow: ["operate:*"] }),
      key("both"),
      key("remade"),
      key("member", { groups: ["ours"] }),
    ],
  });
  await apply("other.yaml", { keys: [key("both"), key("only-there")] });
  await fs.keys.delete("remade");
  await fs.keys.create("remade", { groups: ["ours"] });
  await fs.keys.set("member", { groups: { add: ["theirs"] } });
  await fs.keys.set("anonymous", { allow: ["read:files", "read:docs/open/"] });
  await bench.run(["bucket", "set", "docs", "--add-public", "read", "--prefix", "logos/"], {
    connectTo: () => cluster.client(),
  });
  const rest = { keys: [key("member")] };
  expect((await apply("own.yaml", rest)).filter((line) => line.includes("keeps"))).toEqual([
    expect.stringMatching(/key boss .* can operate/),
    expect.stringMatching(/key both .* other.yaml declares it too/),
    expect.stringMatching(/group ours .* remade still has it/),
  ]);
  expect(await keyNamed("member")).toMatchObject({ groups: ["theirs"] });
  expect(await keyNamed("anonymous")).toMatchObject({ allow: ["read:docs/open/"] });
  expect(JSON.parse((await settingsOf("docs")).policy).Statement).toMatchObject([
    { Resource: ["arn:aws:s3:::docs/logos/*"] },
  ]);

  await fs.keys.delete("remade");
  expect(await apply("own.yaml", rest)).toEqual(["deleted group ours"]);
  expect(await apply("other.yaml", {})).toEqual(["deleted key both", "deleted key only-there"]);
});

test("what exists already becomes the file's when it is applied, as after an upgrade", async () => {
  await fs.keys.create("earlier", { allow: ["read:files"] });
  expect(await apply("earlier.yaml", { keys: [key("earlier")] })).toEqual(["nothing to change"]);
  expect(await apply("earlier.yaml", {})).toEqual(["deleted key earlier"]);
});

test("a run that fails records what it has done, and still owes what it has not ended", async () => {
  await apply("half.yaml", { name: "half", keys: [key("first")] });
  const keys = [key("second"), key("late", { expires: "2001-01-01T00:00:00Z" })];
  const failed = await apply("half.yaml", { name: "half", keys });
  expect(failed).toEqual(expect.arrayContaining(["created key second", "exit 2"]));
  expect(await apply("half.yaml", { name: "half" })).toEqual(["deleted key first", "deleted key second"]);
});

test("a file is known in another checkout, after a rename and by its name, but is not mistaken for a namesake", async () => {
  await apply("one/team.yaml", { keys: ["a1", "a2", "a3", "a4"].map((name) => key(name)) });
  expect(await apply("namesake/team.yaml", { keys: [key("b1")] })).toEqual(["created key b1"]);
  const three = ["a1", "a2", "a3"].map((name) => key(name));
  expect(await apply("two/team.yaml", { keys: three })).toEqual(["deleted key a4"]);
  expect(await apply("renamed.yaml", { name: "team a", keys: three })).toEqual(["nothing to change"]);
  expect(await apply("any.yaml", { name: "team a", keys: [key("a1")] })).toEqual(["deleted key a2", "deleted key a3"]);
});

const file = (place, buckets, keys, name = place ? "a.yaml" : "standard input") => ({
  ...{ name, isNamed: false, place, buckets, kinds: keys.length > 0 ? ["key"] : [] },
  grants: keys.map((one) => ({ kind: "key", name: one })),
});

const withPolicy = (one) => ({ ...one, grants: [...one.grants, { kind: "policy", name: "p" }] });

test.each([
  ["a namesake that shares only a bucket", file("x", ["b"], ["k"]), file("y", ["b"], ["l"]), "refused"],
  [
    "that namesake, once it claims the name",
    file("x", ["b"], ["k"]),
    { ...file("y", ["b"], []), isNamed: true },
    "same",
  ],
  [
    "that namesake with another name",
    file("x", ["b"], ["k"]),
    { ...file("y", ["b"], [], "z"), isNamed: true },
    "other",
  ],
  [
    "a namesake that shares only `anonymous`",
    file("x", [], ["anonymous", "k"]),
    file("y", [], ["anonymous"]),
    "refused",
  ],
  [
    "a namesake that shares only a policy",
    withPolicy(file("x", [], ["k"])),
    withPolicy(file("y", [], ["l"])),
    "refused",
  ],
  ["unrelated text at the same path", file("x", ["a"], ["k"]), file("x", ["b"], ["l"]), "refused"],
  ["that text, once it claims the name", file("x", [], ["k"]), { ...file("x", [], ["l"]), isNamed: true }, "same"],
  ["that text with another name", file("x", [], ["k"]), { ...file("x", [], ["l"], "z"), isNamed: true }, "other"],
  ["another key for the same bucket at the same path", file("x", ["b"], ["k"]), file("x", ["b"], ["l"]), "same"],
  ["a namesake by which nothing would end", file("x", ["b"], []), file("y", ["b"], ["k"]), "same"],
  ["piped text that lacks a key", file("", [], ["k", "l"]), file("", [], ["k"]), "refused"],
  ["piped text about the bucket alone", file("", ["b"], ["k"]), file("", ["b"], []), "other"],
  ["piped text with another key for a bucket", file("", ["b"], ["k"]), file("", ["b"], ["l"]), "other"],
])("%s", (_, record, now, outcome) => {
  const find = () => findRecord(now, new Map([["id", record]])).own;
  if (outcome === "refused") expect(find).toThrow(`add \`name: ${record.name}\``);
  else expect(find()).toBe(outcome === "same" ? "id" : undefined);
});
