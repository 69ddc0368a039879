/** What `cp`, `mv`, `sync`, `diff`, `replicate` and our `mc` do with tags, ACLs, locks and encryption, under keys that lack rights. */
import { writeFile } from "node:fs/promises";
import { afterAll, beforeAll, beforeEach, expect, jest, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { hasEnvelope, ignore } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";
import { runMc } from "@quorumfs/test-support/connectors-internals";
import { startProxy } from "@quorumfs/test-support/s3";

const tagged = { "s3:tags": "level=top+secret" };
const basics = ["s3:GetObject", "s3:PutObject", "s3:ListBucket"];
const actionsOf = {
  full: ["s3:*"],
  blind: basics,
  uploader: ["s3:PutObject", "s3:ListBucket"],
  renamer: [...basics, "s3:DeleteObject", "s3:GetObjectVersion"],
  looker: [...basics, "s3:DeleteObject", "s3:GetObjectTagging", "s3:GetObjectAcl"],
};
const pairs = {};
let cluster: Cluster<"secure">;
let gateway, bench, from, to;
let count = 0;

beforeAll(async () => {
  cluster = await startCluster({ kind: "secure", nodes: 1 });
  const { admin } = cluster;
  bench = new CliBench(admin);
  for (const [name, Action] of Object.entries(actionsOf)) {
    const Statement = [{ Effect: "Allow", Action, Resource: "*" }];
    await admin.access.setPolicy(name, JSON.stringify({ Version: "2012-10-17", Statement }));
    const { accessKey, secretKey } = await admin.keys.create(name, { policies: [name] });
    pairs[name] = { accessKey, secretKey };
  }
  await writeFile(bench.path("kms.keys"), `first:${"1f".repeat(32)}`, { mode: 0o600 });
  const flags = ["--port", "0", "--metrics-port", "off", "--kms-key-file", bench.path("kms.keys")];
  gateway = { url: `http://${(await cluster.launch("gateway", ["--join", cluster.joinToken, ...flags])).address}` };
});

afterAll(async () => {
  bench?.close();
  await cluster?.[Symbol.asyncDispose]();
});

beforeEach(async () => {
  [from, to] = ["from", "to"].map((side) => `files/${side}-${(count += 1)}`);
  await cluster.admin.put(`${from}/open`, "x");
  await cluster.admin.put(`${from}/secret`, "x", { attributes: tagged });
});

async function run(user: string, line: string, environment = {}) {
  const { endpoint, authority } = cluster;
  const { clusterId } = await cluster.admin.status();
  const login = { endpoints: [endpoint], clusterId, authority, key: pairs[user] };
  const connectTo = () => connect({ endpoints: [endpoint], login, timeoutMs: 60_000 });
  const outcome = await bench.run(line.split(" "), { connectTo, environment, clock: systemClock() });
  // On a busy machine, the client sends a write twice, and then cannot take a refusal for final.
  return outcome.err.includes("cannot tell whether") ? run(user, line, environment) : outcome;
}

/** The alias `s` is the gateway, and so is `t` unless it is given. */
async function mc(user: string, line: string, target = gateway.url) {
  let err = "";
  const spies = [process.stdout, process.stderr].map((stream) =>
    jest.spyOn(stream, "write").mockImplementation((text, done) => {
      if (stream === process.stderr) err += String(text);
      done();
      return true;
    }),
  );
  const { accessKey, secretKey } = pairs[user];
  const withKey = (url) => url.replace("//", `//${accessKey}:${encodeURIComponent(secretKey)}@`);
  const environment = { HOME: bench.directory, MC_HOST_s: withKey(gateway.url), MC_HOST_t: withKey(target) };
  const code = await runMc(line.split(" "), environment);
  for (const spy of spies) spy.mockRestore();
  return { code, err };
}

/** The tags of each file. */
async function tagsIn(place: string) {
  const [bucket, prefix] = place.split("/");
  const files = await Array.fromAsync(cluster.admin.list(bucket, { prefix: `${prefix}/` }));
  return Object.fromEntries(files.map(({ path, attributes }) => [path.split("/")[1], attributes["s3:tags"] ?? ""]));
}

/** Sets some attributes, as S3's requests for tags and ACLs do. An empty value removes one. */
async function change(name: string, some) {
  const all = Object.entries({ ...(await cluster.admin.stat(name)).file.attributes, ...some });
  await cluster.admin.setAttributes(name, Object.fromEntries(all.filter(([, value]) => value)), { inPlace: true });
}

const whole = { open: "", secret: tagged["s3:tags"] };
const listed = (text: string) => ({ code: 9, err: expect.stringContaining(text) });
const copies = {
  cp: (user, flags) => run(user, `cp -r ${from} ${to}${flags}`),
  sync: (user, flags) => run(user, `sync ${from} ${to}${flags}`),
  "mc cp": (user, flags) => mc(user, `cp -r s/${from}/ t/${to}${flags}`),
  "mc mirror": (user, flags) => mc(user, `mirror --overwrite s/${from} t/${to}${flags}`),
};

test.each(Object.keys(copies))("%s carries tags, or leaves the file out until their loss is accepted", async (name) => {
  const copy = (user, flags = "") => copies[name](user, flags);
  for (const user of ["blind", "looker"].slice(0, name.startsWith("mc") ? 2 : 1)) {
    expect(await copy(user)).toMatchObject(listed("is left out"));
    expect(await tagsIn(to)).toEqual({ open: "" });
  }
  expect(await copy("blind", " --allow-exposure")).toMatchObject({ code: 0 });
  expect(await tagsIn(to)).toEqual({ open: "", secret: "" });
  // A copy of the same content is not taken for whole.
  expect(await copy("blind")).toMatchObject(listed("--allow-exposure"));
  expect(await copy("full")).toMatchObject({ code: 0, err: "" });
  expect(await tagsIn(to)).toEqual(whole);
});

test.each(["sync", "mc mirror"])(
  "%s follows the tags of the source, except those that the target has changed",
  async (name) => {
    const copy = (user = "full", flags = "") => copies[name](user, flags);
    const tagsAfterCopy = async (outcome = { code: 0, err: "" }, flags = "") => {
      expect(await copy("full", flags)).toMatchObject(outcome);
      return (await tagsIn(to)).open;
    };
    await copy();
    for (const tags of ["level=open&public=yes", "level=secret&public=yes", "level=secret", ""]) {
      await change(`${from}/open`, { "s3:tags": tags });
      expect(await tagsAfterCopy()).toBe(tags);
    }
    await change(`${to}/open`, { "s3:tags": "withdrawn=yes" });
    expect(await tagsAfterCopy()).toBe("withdrawn=yes");
    // New metadata and tags arrive beside it, but not by a key that cannot see it or set it again.
    await change(`${from}/open`, { owner: "zoe", "s3:tags": "team=a" });
    for (const user of ["blind", "looker"].slice(0, name === "sync" ? 1 : 2)) {
      expect((await copy(user, " --allow-exposure")).code).not.toBe(0);
      expect(await tagsIn(to)).toMatchObject({ open: "withdrawn=yes" });
    }
    expect(await tagsAfterCopy()).toBe("team=a&withdrawn=yes");
    await change(`${from}/open`, { "s3:tags": "team=b" });
    expect(await tagsAfterCopy()).toBe("team=b&withdrawn=yes");
    // The owner changes a value, or removes a tag that an Allow may test.
    for (const [index, tags] of ["team=c", ""].entries()) {
      await change(`${to}/open`, { "s3:tags": tags });
      await change(`${from}/open`, { owner: `owner ${index}` });
      expect(await tagsAfterCopy(listed("keeps its own tags"))).toBe(tags);
      expect(await tagsAfterCopy({ code: 0 }, " --allow-loss tags")).toBe(tags);
    }
    await cluster.admin.put(`${from}/open`, "new content", { attributes: tagged });
    expect(await tagsAfterCopy()).toBe(whole.secret);
  },
);

test("sync follows the ACL of the source, unless the target's owner has narrowed it", async () => {
  const sync = async (flags = "") => [
    await copies.sync("full", flags),
    (await cluster.admin.stat(`${to}/open`)).file.attributes["s3:acl"] ?? "",
  ];
  await cluster.admin.put(`${to}/open`, "x", { attributes: { "s3:acl": "public-read" } });
  expect(await sync()).toMatchObject([{ code: 0 }, ""]);
  await change(`${from}/open`, { "s3:acl": "public-read" });
  expect(await sync()).toMatchObject([listed("--allow-loss acl"), ""]);
  await run("full", `cp ${from}/open ${to}/open`);
  for (const acl of ["public-read", "", "public-read"]) {
    await change(`${from}/open`, { "s3:acl": acl });
    expect(await sync()).toMatchObject([{ code: 0, err: "" }, acl]);
  }
  await change(`${to}/open`, { "s3:acl": "" });
  expect(await sync()).toMatchObject([listed("--allow-loss acl"), ""]);
  expect(await sync(" --allow-loss acl")).toMatchObject([{ code: 0 }, ""]);
});

test("mc mirror needs no flag for a key that may only write and list at the target", async () => {
  await cluster.admin.delete(`${from}/secret`);
  await using unreadable = await startProxy(gateway.url, {
    refuse: ({ method, url }) => (["GET", "HEAD"].includes(method) && url.endsWith("/open") ? 403 : undefined),
  });
  const mirror = () => mc("full", `mirror s/${from} t/${to}`, unreadable.url);
  for (const _ of [1, 2]) expect(await mirror()).toEqual({ code: 0, err: "" });
  await change(`${from}/open`, tagged);
  expect(await mirror()).toMatchObject(listed("--allow-exposure"));
});

test("mc leaves the old object in a store that ignores encryption", async () => {
  await mc("full", `cp s/${from}/open s/${from}/sealed --attr x-amz-server-side-encryption=aws:kms`);
  await cluster.admin.put(`${to}/sealed`, "old");
  await using ignoring = await startProxy(gateway.url, { omit: "x-amz-server-side-encryption" });
  expect(await mc("full", `cp s/${from}/sealed t/${to}/`, ignoring.url)).toMatchObject(listed("--allow-plaintext"));
  expect(await tagsIn(to)).toEqual({ sealed: "" });
  expect((await cluster.admin.stat(`${to}/sealed`)).file.size).toBe(3);
});

test("prune counts the backups whose loss was accepted, and says that it keeps the others", async () => {
  const place = bench.path("backup");
  await cluster.admin.buckets.create("saved");
  await cluster.admin.put("saved/a", "x", { attributes: tagged });
  const create = (flags = "") => run("blind", `backup create ${place} saved --live${flags}`);
  const prune = (flags = "--keep-last 1") => run("blind", `backup prune ${place} ${flags}`);
  for (const _ of [1, 2]) expect(await create()).toMatchObject({ code: 9 });
  expect(await prune()).toMatchObject({ code: 0, err: expect.stringContaining("kept 2 snapshots of runs") });
  for (const _ of [1, 2]) expect(await create(" --allow-loss tags")).toMatchObject({ code: 0 });
  expect(await prune("--keep-within 1m")).toMatchObject({ code: 2, err: expect.stringContaining("1min, or 30d") });
  expect(await prune()).toMatchObject({ code: 0, out: expect.stringContaining("1 snapshot kept") });
});

test("a key that may delete the source copies and moves the tags that it cannot see", async () => {
  for (const line of [`sync ${from} ${to}`, `mv -r ${from} ${to}`])
    expect(await run("renamer", line)).toMatchObject({ code: 0, err: "" });
  expect([await tagsIn(from), await tagsIn(to)]).toEqual([{}, whole]);
});

test("mv keeps a source whose copy is not whole, and sync then deletes nothing", async () => {
  await cluster.admin.put(`${from}/secret`, "x", { attributes: { ...tagged, "s3:acl": "public-read" } });
  await cluster.admin.put(`${to}/extra`, "x");
  expect(await run("blind", `mv ${from}/secret ${to}/`)).toMatchObject(listed("is left out"));
  expect(await tagsIn(to)).toEqual({ extra: "" });
  // A key that could have chosen the tags and the ACL needs the right to set them at the target.
  const Statement = [{ Effect: "Deny", Principal: "*", Action: "s3:PutObjectAcl", Resource: `arn:aws:s3:::${to}/*` }];
  await cluster.admin.buckets.setSettings("files", { policy: JSON.stringify({ Version: "2012-10-17", Statement }) });
  expect(await run("full", `sync ${from} ${to} --delete`)).toMatchObject(listed("--allow-loss acl"));
  expect(await run("full", `mv ${from}/secret ${to}/`)).toMatchObject(listed("--allow-loss acl"));
  expect([await tagsIn(from), await tagsIn(to)]).toEqual([whole, { ...whole, extra: "" }]);
  expect(await run("full", `mv ${from}/secret ${to}/ --allow-loss acl`)).toMatchObject({ code: 0 });
  expect(await tagsIn(from)).toEqual({ open: "" });
  await cluster.admin.buckets.setSettings("files", { policy: null });
});

test("a copy out of a snapshot does not drop hidden tags either", async () => {
  await cluster.admin.snapshots.create("files", { name: "before" });
  const source = `${from.replace("files", "files--before")}/secret`;
  expect(await run("renamer", `cp ${source} ${to}/`)).toMatchObject(listed("is left out"));
  expect(await tagsIn(to)).toEqual({});
});

test("diff and sync see metadata and tags, and diff says if it cannot", async () => {
  await cluster.admin.put(`${to}/open`, "x", { attributes: { owner: "zoe" } });
  await cluster.admin.put(`${to}/secret`, "x");
  const diff = (user, flags = "") => run(user, `diff ${from} ${to}${flags}`);
  expect(await diff("full")).toMatchObject({
    code: 1,
    out: expect.stringContaining("! open  (metadata)\n! secret  (tags)"),
  });
  expect(await diff("full", " --allow-loss metadata,tags")).toMatchObject({ code: 0 });
  const sync = async (flags = "") => (await run("full", `sync ${from} ${to}${flags}`)).out;
  expect(await sync(" --allow-loss metadata,tags --allow-exposure")).toContain("skip 2");
  expect(await sync(" --allow-exposure")).toContain("copy 2");
  expect(await sync()).toContain("skip 2");
  expect(await diff("full")).toMatchObject({ code: 0 });
  expect(await diff("blind")).toMatchObject(listed("not compared"));
});

test("mc mirror lists a file that differs and is kept, and then removes nothing", async () => {
  for (const path of ["open", "extra"]) await cluster.admin.put(`${to}/${path}`, "other");
  expect(await mc("full", `mirror --remove s/${from} t/${to}`)).toMatchObject(listed("--overwrite"));
  expect(await tagsIn(to)).toEqual({ ...whole, extra: "" });
  for (const place of [to, from]) await cluster.admin.put(`${place}/open`, "same, but newer at the source");
  expect(await mc("full", `mirror --remove s/${from} t/${to}`)).toEqual({ code: 0, err: "" });
  expect(await tagsIn(to)).toEqual(whole);
});

test("mc mirror replaces a newer file of the same size, and one with other metadata", async () => {
  await cluster.admin.put(`${to}/open`, "y");
  await cluster.admin.put(`${to}/secret`, "x", { attributes: { ...tagged, owner: "zoe" } });
  await bench.write({ "newer/open": "y" });
  for (const target of [`t/${to}`, bench.path("newer")]) {
    expect(await mc("full", `mirror s/${from} ${target}`)).toMatchObject(listed("--overwrite"));
    for (const flag of [" --overwrite", ""])
      expect(await mc("full", `mirror s/${from} ${target}${flag}`)).toEqual({ code: 0, err: "" });
  }
  expect(await bench.read("newer")).toEqual({ open: "x", secret: "x" });
  expect(await run("full", `diff ${from}/open ${to}/open --allow-loss metadata`)).toMatchObject({ code: 0 });
  expect((await cluster.admin.stat(`${to}/secret`)).file.attributes).not.toHaveProperty("owner");
});

test("mc mirror compares a file that it has uploaded in parts without a download", async () => {
  const mirror = () => mc("uploader", `mirror ${bench.path("large")} t/${to}`);
  const content = Buffer.alloc(9 * 1024 * 1024, "large");
  await bench.write({ "large/a": content });
  expect([await mirror(), await mirror()]).toEqual([0, 0].map((code) => ({ code, err: "" })));
  await bench.write({ "large/a": content.fill("x", content.length - 1) });
  expect(await mirror()).toMatchObject(listed("--overwrite"));
});

test("mc copies a name that ends with a slash to a bucket, and lists one with content that no directory takes", async () => {
  await cluster.admin.put(`${from}/empty/`, "");
  await cluster.admin.put(`${from}/odd/`, "x");
  expect(await mc("full", `mirror s/${from} t/${to}`)).toEqual({ code: 0, err: "" });
  expect(await tagsIn(to)).toEqual({ ...whole, empty: "", odd: "" });
  expect(await mc("full", `cp -r s/${from}/ ${bench.path("out")}`)).toMatchObject(listed("odd/"));
  expect(await bench.read("out")).toEqual({ open: "x", secret: "x" });
});

test("an encrypted file stays so in mc's copy, or is left out, and a plain copy of it is no copy", async () => {
  const sealing = "--attr x-amz-server-side-encryption=aws:kms";
  expect(await mc("full", `cp s/${from}/open s/${from}/sealed ${sealing}`)).toMatchObject({ code: 0 });
  const isEncrypted = async () => hasEnvelope((await cluster.admin.stat(`${to}/sealed`)).file);
  await using withoutKeys = await startProxy(gateway.url, {
    refuse: ({ headers }) => headers["x-amz-server-side-encryption"] && 501,
  });
  const mirror = `mirror --overwrite s/${from} t/${to}`;
  expect(await mc("full", mirror, withoutKeys.url)).toMatchObject(listed("--allow-plaintext"));
  expect(await tagsIn(to)).toEqual(whole);
  // Only what the target refuses is dropped.
  await mc("full", `cp s/${from}/secret s/${from}/both ${sealing}`);
  for (const user of ["looker", "full"]) {
    const line = `cp s/${from}/both t/${to}/ --allow-exposure --allow-plaintext`;
    expect(await mc(user, line, user === "full" ? withoutKeys.url : gateway.url)).toMatchObject({ code: 0 });
    const { file } = await cluster.admin.stat(`${to}/both`);
    expect([hasEnvelope(file), "s3:tags" in file.attributes]).toEqual([user === "looker", user === "full"]);
  }
  for (const mend of [() => mc("full", mirror), () => run("full", `sync ${from} ${to}`)]) {
    await cluster.admin.delete(`${to}/sealed`).catch(ignore("not_found"));
    expect(await mc("full", `${mirror} --allow-plaintext`, withoutKeys.url)).toMatchObject({ code: 0 });
    expect(await isEncrypted()).toBe(false);
    expect(await mend()).toMatchObject({ code: 0, err: "" });
    expect(await isEncrypted()).toBe(true);
  }
  // Its owner's tag survives a new copy of an encrypted file, which stays readable.
  const { attributes } = (await cluster.admin.stat(`${from}/sealed`)).file;
  await cluster.admin.setAttributes(`${to}/sealed`, { ...attributes, "s3:tags": "withdrawn=yes" });
  await cluster.admin.setAttributes(`${from}/sealed`, { ...attributes, owner: "zoe" });
  expect(await run("full", `sync ${from} ${to}`)).toMatchObject({ code: 0, out: expect.stringContaining("copy 1") });
  expect([await isEncrypted(), await tagsIn(to)]).toMatchObject([true, { sealed: "withdrawn=yes" }]);
  expect(await mc("full", `cp t/${to}/sealed ${bench.path("opened")}`)).toEqual({ code: 0, err: "" });
});

test("replicate leaves out a file whose tags a store refuses, until both flags accept that", async () => {
  await cluster.admin.buckets.create("replica");
  const redirect = { "s3:redirect": "/moved" };
  await cluster.admin.put(`${from}/open`, "x", { attributes: redirect });
  const { accessKey: AWS_ACCESS_KEY_ID, secretKey: AWS_SECRET_ACCESS_KEY } = pairs["looker"];
  const line = `replicate ${from} s3://replica/x --once --s3-endpoint ${gateway.url} --state-file ${bench.path("state.json")}`;
  const replicate = (flags) => run("full", line + flags, { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY });
  expect(await replicate(" --allow-loss tags")).toMatchObject(listed("--allow-exposure"));
  expect(await replicate(" --allow-exposure")).toMatchObject(listed("--allow-loss tags"));
  expect(await tagsIn("replica/x")).toEqual({ open: "" });
  expect(await replicate(" --allow-exposure --allow-loss tags")).toMatchObject({ code: 0 });
  expect(await tagsIn("replica/x")).toEqual({ open: "", secret: "" });
  expect((await cluster.admin.stat("replica/x/open")).file.attributes).toMatchObject(redirect);
});

const retention = { mode: "governance", until: new Date("2090-01-01") };
const lockOf = async (name: string) => (await cluster.admin.stat(name)).file.lock;
const pathsIn = async (bucket: string) => (await Array.fromAsync(cluster.admin.list(bucket))).map(({ path }) => path);
const withLocks = { versioning: "enabled", objectLock: {} };

test("mv gives a copy the lock of its source, or keeps the source; cp makes a new file without it", async () => {
  const { admin } = cluster;
  const lock = { retention, legalHold: true };
  await admin.buckets.create("vault", withLocks);
  await admin.put("vault/a", "x", { lock });
  expect(await run("full", "cp vault/a vault/new")).toMatchObject({ code: 0, err: "" });
  expect(await lockOf("vault/new")).toBeUndefined();
  for (const flag of [" --dry-run", ""])
    expect(await run("full", `mv vault/a ${to}/${flag}`)).toMatchObject(listed("has no Object Lock"));
  expect(await tagsIn(to)).toEqual({});
  expect(await run("looker", "mv vault/a vault/b")).toMatchObject(listed("--allow-loss copy-locks"));
  expect(await run("full", "mv vault/a vault/b")).toMatchObject({ code: 0, err: "" });
  expect([await pathsIn("vault"), await lockOf("vault/b")]).toEqual([["b", "new"], lock]);
  expect(await run("full", `mv vault/b ${to}/ --allow-loss copy-locks`)).toMatchObject({ code: 0 });
  expect([await pathsIn("vault"), await tagsIn(to)]).toEqual([["new"], { b: "" }]);
});

test("mv does not shorten the default retention of the target", async () => {
  const defaultRetention = { mode: "governance", years: 99 };
  await cluster.admin.buckets.create("archive", { ...withLocks, objectLock: { defaultRetention } });
  await cluster.admin.put("archive/a", "x", { lock: { retention } });
  expect(await run("renamer", "mv archive/a archive/b")).toMatchObject({ code: 0, err: "" });
  expect((await lockOf("archive/b")).retention.until.getTime()).toBeGreaterThan(retention.until.getTime());
});

function replicateOnce(source: string, target: string, flags = "") {
  const { accessKey: AWS_ACCESS_KEY_ID, secretKey: AWS_SECRET_ACCESS_KEY } = pairs["full"];
  const store = target.startsWith("s3:") ? ` --s3-endpoint ${gateway.url}` : "";
  const line = `replicate ${source} ${target} --once --state-file ${bench.path(`${count}.json`)}${store}${flags}`;
  return run("full", line, { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY });
}

test.each(["", "s3://"])("replicate to %sBUCKET adds locks, also later ones, and lifts none", async (scheme) => {
  const { admin } = cluster;
  const [source, standby] = [`locked-${count}`, `standby-${count}`];
  const replicate = (flags = "") => replicateOnce(source, scheme + standby, flags);
  await admin.buckets.create(source, withLocks);
  await admin.buckets.create(standby);
  await admin.put(`${source}/a`, "x", { lock: { retention } });
  expect(await replicate()).toMatchObject(listed("--allow-loss copy-locks"));
  expect(await pathsIn(standby)).toEqual(["a"]);
  await admin.buckets.setSettings(standby, withLocks);
  expect(await replicate()).toMatchObject({ code: 0 });
  expect(await lockOf(`${standby}/a`)).toEqual({ retention, legalHold: false });
  for (const legalHold of [true, false]) {
    await admin.lock(`${source}/a`, { legalHold });
    expect(await replicate()).toMatchObject({ code: 0 });
    expect(await lockOf(`${standby}/a`)).toEqual({ retention, legalHold: true });
  }
  await admin.put(`${source}/b`, "x", { lock: { retention } });
  expect(await replicate(" --allow-loss copy-locks")).toMatchObject({ code: 0 });
  expect(await lockOf(`${standby}/b`)).toBeUndefined();
  // The feed has passed that file, but the run without the flag compares all copies again.
  expect(await replicate()).toMatchObject({ code: 0 });
  expect(await lockOf(`${standby}/b`)).toEqual({ retention, legalHold: false });
});

test("replicate removes the probes of a process that was killed, and nothing else", async () => {
  const replicate = () => replicateOnce(from, "s3://probed", " --no-delete");
  await cluster.admin.buckets.create("probed");
  expect(await replicate()).toMatchObject({ code: 0 });
  for (const name of ["0123abcd-1/a", "mine"]) await cluster.admin.put(`probed/.quorumfs-probe-${name}`, "");
  expect(await replicate()).toMatchObject({ code: 0 });
  expect(await pathsIn("probed")).toEqual([".quorumfs-probe-mine", "open", "secret"]);
});
