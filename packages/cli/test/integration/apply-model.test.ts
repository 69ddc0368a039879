/**
 * Plays seeded histories of several files, changes by hand, exports and a restore. The cluster's own decisions judge
 * each `apply`: it ends only access that this file has declared and no other declares, and ends all of that.
 */
import { readdir, readFile, writeFile } from "node:fs/promises";
import { expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { startCluster } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";
import { isSoak } from "@quorumfs/test-support/suite";

const buckets = ["one", "two"];
/** The readers of each folder, and how their access is granted. */
const grants = buckets.flatMap((bucket) => [
  ...["ann", "bob", "anonymous"].map((who) => ({ way: "rule", who, bucket, path: `${bucket}/${who}/` })),
  { way: "rule", who: "robot", bucket, path: `${bucket}/robot/` },
  { way: "group", who: "member", bucket, path: `${bucket}/staff/` },
  { way: "statement", who: "anonymous", bucket, path: `${bucket}/open/` },
]);
/** `robot` is a role. `member` is a key in the group `staff`, which a file declares together with that group. */
const trust = { issuer: "https://id.example.com", audience: "quorumfs", subjects: ["ci"] };
const ruleOf = ({ path }) => `read:${path}`;
const statementOf = ({ path }) => ({
  Effect: "Allow",
  Principal: "*",
  Action: "s3:GetObject",
  Resource: `arn:aws:s3:::${path}*`,
});

function fileOf(name, declared, lacksKeys) {
  const { robot, member, ...rules } = Object.groupBy(
    declared.filter(({ way }) => way !== "statement"),
    ({ who }) => who,
  );
  const keys = Object.entries(rules).map(([who, some]) => ({ name: who, allow: some.map(ruleOf) }));
  const opened = declared.filter(({ way }) => way === "statement");
  return {
    name,
    buckets: opened.map((grant) => ({ name: grant.bucket, policy: { Statement: [statementOf(grant)] } })),
    keys: lacksKeys ? undefined : [...keys, ...(member ? [{ name: "member", groups: ["staff"] }] : [])],
    groups: member ? [{ name: "staff", allow: member.map(ruleOf) }] : [],
    roles: robot ? [{ name: "robot", ...trust, allow: robot.map(ruleOf) }] : [],
  };
}

const event = fc.oneof(
  {
    weight: 7,
    arbitrary: fc.record({
      kind: fc.constant("apply"),
      name: fc.constantFrom("a", "b", "c"),
      declared: fc.subarray(grants, { maxLength: 4 }),
      lacksKeys: fc.nat(7).map((n) => n === 3),
      prune: fc.nat(5).map((n) => n === 3),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constantFrom("grant", "grant", "delete"), grant: fc.constantFrom(...grants) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant("export"), then: fc.constantFrom("keep", "no keys", "empty") }),
  },
);
const events = fc.noBias(fc.array(event, { minLength: 10, maxLength: 14 }));

async function play(history, seen) {
  await using stack = new AsyncDisposableStack();
  let cluster, fs;
  const start = async () => {
    cluster = stack.use(await startCluster({ nodes: 1, superNode: { partitions: 16 } }));
    fs = await cluster.client();
  };
  await start();
  for (const name of buckets) await fs.buckets.create(name);
  const bench = stack.adopt(new CliBench(fs), (one) => one.close());
  const run = (args, text = "") => bench.run(args, { input: [text], connectTo: () => cluster.client() });
  const keyNamed = async (name) => (await fs.keys.list()).find((key) => key.name === name);
  const working = async () => {
    const names = ["anonymous", ...(await fs.keys.list()).map(({ name }) => name)];
    const works = async ({ who, path }) =>
      names.includes(who) && (await fs.access.check({ who, action: "GetObject", resource: `${path}x` })).allowed;
    const answers = await Promise.all(grants.map(works));
    return grants.filter((_, index) => answers[index]);
  };
  const secrets = async () => (await fs.keys.export()).flatMap(({ pairs }) => pairs.map(({ secretKey }) => secretKey));
  /** What each file declared when it was last applied. */
  const files = new Map();

  const apply = async (name, text, declared, prune = false) => {
    const [before, secretsBefore] = [await working(), await secrets()];
    const { code, err } = await run(["apply", "-", ...(prune ? ["--prune"] : [])], text);
    const after = await working();
    if (!prune) expect(await secrets()).toEqual(expect.arrayContaining(secretsBefore));
    if (code !== 0) {
      expect(err).toMatch(/write `\w+: \[\]`|which no file declares|declares \w+ too|member still needs/);
      expect(after).toEqual(before);
      return void seen.add("refused");
    }
    const earlier = files.get(name) ?? [];
    files.set(name, declared);
    const all = [...files.values()].flat();
    const left = earlier.filter((grant) => !all.includes(grant));
    // A key that leaves its last file is disabled, with all its rules.
    const isKeyGone = ({ who }) =>
      who !== "anonymous" && earlier.some((one) => one.who === who) && !all.some((one) => one.who === who);
    const ended = before.filter((grant) => !after.includes(grant));
    const isPruned = (grant) => prune && !all.includes(grant);
    expect({ name, ended }).toEqual({
      name,
      ended: before.filter((grant) => left.includes(grant) || isKeyGone(grant) || isPruned(grant)),
    });
    if (ended.some((grant) => isPruned(grant) && !earlier.includes(grant))) seen.add("pruned");
    expect(after).toEqual(expect.arrayContaining(declared));
    expect(after.filter((grant) => left.includes(grant))).toEqual([]);
    if (ended.length > 0) seen.add("ended");
    if (earlier.some((grant) => !declared.includes(grant) && after.includes(grant))) seen.add("held");
  };

  const actions = {
    apply({ name, declared: wanted, lacksKeys, prune }) {
      const declared = wanted.filter((grant) => !lacksKeys || grant.way === "statement" || grant.who === "robot");
      const file = fileOf(name, declared, lacksKeys);
      if (!prune || lacksKeys) return apply(name, JSON.stringify(file), declared);
      // A bucket that it left out would be deleted.
      const others = buckets.filter((one) => !file.buckets.some((bucket) => bucket.name === one));
      file.buckets.push(...others.map((one) => ({ name: one })));
      return apply(name, JSON.stringify(file), declared, true);
    },
    async grant({ grant }) {
      if (grant.way === "statement")
        return fs.buckets.setSettings(grant.bucket, { policy: JSON.stringify({ Statement: [statementOf(grant)] }) });
      const holder = grant.way === "group" ? (await fs.access.groups())[0] : await keyNamed(grant.who);
      const allow = [...(holder?.allow ?? []), ruleOf(grant)];
      if (grant.way === "group") await fs.access.setGroup("staff", { allow });
      else if (holder) await fs.keys.set(grant.who, { allow });
      else if (grant.who !== "robot") await fs.keys.create(grant.who, { allow });
    },
    delete: async ({ grant: { who } }) => (await keyNamed(who)) && fs.keys.delete(who),
    async export({ then }) {
      // An exported key that is disabled declares no access, but would keep its rules for its return.
      for (const { name, enabled } of await fs.keys.list()) if (!enabled) await fs.keys.delete(name);
      const declared = await working();
      await apply("exported", (await run(["export"])).out, declared);
      const ofBuckets = declared.filter(({ way }) => way === "statement");
      if (then === "no keys") await apply("exported", (await run(["export", "--no-keys"])).out, ofBuckets);
      if (then === "empty") await apply("exported", JSON.stringify(fileOf("exported", [])), []);
    },
    async restore() {
      const [place, before] = [bench.path("backup"), await working()];
      await writeFile(bench.path("key"), "0123456789abcdef".repeat(4), { mode: 0o600 });
      const key = ["--secrets-key", bench.path("key")];
      expect(await run(["backup", "create", place, ...key])).toMatchObject({ code: 0 });
      for (const file of await readdir(`${place}/snapshots`))
        expect(await readFile(`${place}/snapshots/${file}`, "utf8")).not.toMatch(/\b(ann|bob|robot|member)\b/);
      await start();
      expect(await run(["backup", "restore", place, ...key])).toMatchObject({ code: 0 });
      expect(await working()).toEqual(before);
    },
  };
  for (const one of history) await actions[one.kind](one);
}

test("a restore keeps a file's claim to a key that had been deleted by hand", () => {
  const grant = grants.find(({ way, who }) => way === "rule" && who === "anonymous");
  const apply = (name, declared) => ({ kind: "apply", name, declared });
  const history = [
    apply("a", [grant]),
    { kind: "delete", grant },
    { kind: "restore" },
    apply("b", [grant]),
    apply("b", []),
  ];
  return play(history, new Set());
}, 120_000);

test("apply ends the access that has left its last file, and no other", async () => {
  const seen = new Set();
  const property = fc.property(events, events, (first, second) =>
    play([...first, { kind: "restore" }, ...second], seen),
  );
  await fc.assert(property, { numRuns: isSoak ? 150 : 6 });
  expect(seen).toEqual(new Set(["refused", "ended", "held", "pruned"]));
}, 1_800_000);
