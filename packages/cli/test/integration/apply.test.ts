/** `quorumfs apply` and `export`, and the commands for keys, against a cluster in this process. */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { CliBench } from "@quorumfs/test-support/cli";

const [, example] = /```yaml\n(.*?)```/s.exec(readFileSync("docs/guides/APPLY.md", "utf8"));
let cluster, fs, bench;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 16 } });
  fs = await cluster.client();
  bench = new CliBench(fs);
  await bench.write({ "secrets/backup": "secret of backup\n" });
});

afterAll(async () => {
  bench.close();
  await cluster.close();
});

function run(args, environment = { APP_SECRET: "secret of app" }) {
  const clock = Object.assign(new VirtualClock({ wallMs: 0 }), { wallMs: () => Date.now() });
  return bench.run(args, { clock, environment, connectTo: () => cluster.client() });
}

async function apply(text, flags = [], environment = undefined) {
  await bench.write({
    "a.yaml": /^(keys|notificationTargets):/m.test(text) && !/^name:/m.test(text) ? `${text}\nname: other` : text,
  });
  const { code, out, err } = await run(["apply", bench.path("a.yaml"), ...flags], environment);
  return code === 0 ? out.trimEnd() : `exit ${code}: ${err.replace(`quorumfs: ${bench.directory}/`, "").trimEnd()}`;
}

async function forget(name) {
  const replaces = [...(await fs.access.appliedFiles())].flatMap(([id, file]) => (file.name === name ? id : []));
  await fs.access.setAppliedFile(undefined, { replaces });
}

const secrets = async () => (await fs.keys.export()).flatMap(({ pairs }) => pairs.map(({ secretKey }) => secretKey));

test("the manual's example can be previewed and applied, and applying it again changes nothing", async () => {
  const preview = await apply(example, ["--dry-run"]);
  expect((await fs.buckets.list()).map(({ name }) => name)).toEqual(["files"]);
  expect(await apply(example)).toBe(preview.replaceAll("would create", "created"));
  expect((await fs.buckets.settings("uploads")).settings).toMatchObject({
    versioning: "enabled",
    quotaBytes: 500 * 2 ** 30,
    lifecycle: [{ expireOlderDays: 30 }],
  });
  expect(await secrets()).toEqual(["secret of app", "secret of backup"]);
  expect(await apply(example)).toBe("nothing to change");
});

test("a new secret in the environment replaces the old one", async () => {
  expect(await apply(example, [], { APP_SECRET: "another secret" })).toBe("changed key app: secretKey");
  expect(await secrets()).toEqual(["another secret", "secret of backup"]);
});

test("the plan says whether a change of a bucket's store fits", async () => {
  await bench.write({ "a.yaml": "buckets: [{name: files, store: {after: 3h}}]" });
  const { err } = await run(["apply", bench.path("a.yaml"), "--dry-run"]);
  expect(err).toMatch(/bucket files: afterwards, room for [\d.]+ \w+ more/);
});

test("applying an export restores every setting of a deleted bucket", async () => {
  const all = `
notificationTargets: [hook]
buckets:
  - name: all
    audit: writes
    feed: 90min
    lock: governance:3d
    quota: 1234567
    store: {scheme: default, after: 2h}
    acl: public-read
    public: list
    tags: {team: "yes"}
    cors: [{origins: ["*"], methods: [GET]}]
    website: {index: index.html, redirects: [{prefix: old/, toPrefix: new/}]}
    notifications: [{id: n, target: hook, events: ["s3:ObjectCreated:*"]}]`;
  expect(await apply(all)).toMatch(/^created notification target hook\ncreated bucket all/);
  const { settings } = await fs.buckets.settings("all");
  const { out: exported } = await run(["export"]);
  expect(exported).not.toContain("another secret");
  expect(await apply(exported, ["--prune"])).toBe("nothing to change");
  await fs.buckets.delete("all");
  await apply(exported);
  for (const name of ["exported", "other"]) await forget(name);
  expect((await fs.buckets.settings("all")).settings).toEqual(settings);
  expect(await fs.buckets.info("all")).toMatchObject({
    audit: "writes",
    feedKeepMs: 5_400_000,
    store: { afterMs: 7_200_000 },
  });
});

test.each([
  ["buckets:\n- name: new\n- name: x\n", /^exit 2: a.yaml:3: bucket name/],
  ["buckets:\n- name: new\n  qota: 1GiB\n", /^exit 2: a.yaml:3: unknown field "qota"/],
  ["buckets:\n- name: new\n- name: new\n", /^exit 2: a.yaml:3: new is declared twice/],
  ["buckets:\n- name: new\n  name: other\n", /^exit 2: a.yaml:3: /],
  ["buckets:\n- name: new\n  lifecycle:\n  - {id: a, expireDays: 1}\n  - {id: b}\n", /^exit 2: a.yaml:5: /],
  ["buckets:\n- name: new\n- name: files\n  durability: memory\n", /^exit 4: a.yaml:4: .*cannot be changed/],
  ["buckets:\n- name: new\n- name: vault\n  versioning: suspended\n", /^exit 4: a.yaml:3: /],
  ["buckets:\n- name: new\n- name: wide\n  store: 4+2\n", /^exit 4: a.yaml:3: /],
  ["buckets: [{name: new}]\nkeys:\n- name: k\n  allow: [read,write:new]\n", /^exit 2: a.yaml:4: rule "read"/],
  ["keys:\n- name: key\n  allow: [read:new]\n  secretKey: {env: UNSET}\n", /^exit 2: a.yaml:4: .*UNSET is not set/],
  ["keys:\n- name: key\n  allow: [read:new]\n  secretKey: in the file\n", /^exit 2: a.yaml:4: keep the secret out/],
  ["buckets:\n- name: new\n  public: read\n", /^exit 2: a.yaml:2: .*needs a name.*`name: a-[\da-f]{6}`/],
  ["buckets: [{name: new}]\nroles: []\n", /^exit 2: a.yaml:2: .*needs a name/],
  ...["policy", "encryption", "publicAccessBlock", "acl", "tags", "lifecycle", "quota"].flatMap((field) =>
    ["", "~", '""', '" "'].map((blank) => [
      `buckets:\n- name: new\n  ${field}: ${blank}\n`,
      /^exit 2: a.yaml:3: \w+ is blank/,
    ]),
  ),
  ...["policy: {}", "policy: []", "publicAccessBlock: {}", "encryption: []"].map((field) => [
    `buckets:\n- name: new\n  ${field}\n`,
    /^exit 2: a.yaml:3: /,
  ]),
  ['buckets:\n- name: new\n  lifecycle: [{id: a, expireDays: 1, prefix: ""}]\n', /^exit 2: a.yaml:3: prefix is blank/],
  ["buckets:\n- name: new\n  lifecycle:\n  - id: a\n    tags:\n", /^exit 2: a.yaml:5: tags is blank/],
  ["buckets: [{name: new}]\nkeys:\n", /^exit 2: a.yaml:2: keys is blank/],
  ["buckets: &a [*a]\n", /^exit 2: a.yaml/],
  ["", /^exit 2: a.yaml:1: the file must be a map/],
])("a mistake is reported with its line, and nothing is changed: %j", async (text, expected) => {
  expect(await apply(text)).toMatch(expected);
  await expect(fs.buckets.info("new")).rejects.toMatchObject({ code: "not_found" });
});

test("only --prune deletes, but not buckets with files, administrators' keys or sections the YAML omits", async () => {
  await fs.keys.create("root", { allow: ["operate:*"] });
  await fs.put("vault/a", "kept");
  await forget("shop");
  const keys = 'keys: [{name: app, allow: ["read,write,delete,list:uploads", "write:site"]}]';
  expect(await apply(keys)).toBe("nothing to change");
  expect(await apply(keys, ["--prune"])).toBe("deleted key backup");
  const buckets = "buckets: [{name: uploads}]";
  expect(await apply(buckets)).toBe("nothing to change");
  expect(await apply(buckets, ["--prune"])).toMatch(/^exit 4: .*vault/);
  expect((await fs.buckets.list()).map(({ name }) => name)).toEqual(["uploads", "vault"]);
  expect((await fs.buckets.settings("uploads")).settings).toEqual({ versioning: "enabled" });
});

test("key create and key set accept an expiry, and a backup without secrets keeps it", async () => {
  const key = async (line) => JSON.parse((await run(["key", ...line.split(" "), "-o", "json"])).out);
  const { expiresAt } = await key("create guest --allow read:uploads --expires 1h");
  expect((Date.parse(expiresAt) - Date.now()) / 3_600_000).toBeCloseTo(1, 1);
  expect(await run(["backup", "create", bench.path("backup"), "uploads", "--keys", "--allow-loss=users"])).toEqual(
    expect.objectContaining({ code: 0 }),
  );
  await fs.keys.delete("guest");
  expect(await run(["backup", "restore", bench.path("backup"), "--keys", "--allow-loss=users"])).toEqual(
    expect.objectContaining({ code: 0 }),
  );
  expect(await key("set guest --allow list:uploads")).toMatchObject({ allow: ["list:uploads"], expiresAt });
  expect(await key("set guest --expires never")).not.toHaveProperty("expiresAt");
});

test("an export leaves out a bucket that is deleted meanwhile", async () => {
  await fs.buckets.create("fleeting");
  const client = await cluster.client();
  jest.spyOn(client.buckets, "list").mockResolvedValue(await fs.buckets.list());
  await fs.buckets.delete("fleeting");
  const ended = await bench.run(["export"], { connectTo: async () => client });
  expect(ended).toMatchObject({ code: 0, out: expect.not.stringContaining("fleeting") });
});
