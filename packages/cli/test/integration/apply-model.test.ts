/**
 * Plays seeded histories of several files, changes by hand, exports and a restore. The cluster's own decisions judge
 * each `apply`: it ends only access that this file has declared and no other declares, and ends all of that.
 */
import { expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { startCluster } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";
import { isSoak } from "@quorumfs/test-support/suite";

const buckets = ["one", "two"];
/** Who may read which folder, and the way in which that is granted. */
const grants = buckets.flatMap((bucket) => [
  ...["ann", "bob", "anonymous"].map((who) => ({ way: "rule", who, bucket, path: `${bucket}/${who}/` })),
  { way: "statement", who: "anonymous", bucket, path: `${bucket}/open/` },
]);
const ruleOf = ({ path }) => `read:${path}`;
const statementOf = ({ path }) => ({
  Effect: "Allow",
  Principal: "*",
  Action: "s3:GetObject",
  Resource: `arn:aws:s3:::${path}*`,
});

function fileOf(name, declared, lacksKeys) {
  const rules = Object.groupBy(
    declared.filter(({ way }) => way === "rule"),
    ({ who }) => who,
  );
  const opened = declared.filter(({ way }) => way === "statement");
  return {
    name,
    buckets: opened.map((grant) => ({ name: grant.bucket, policy: { Statement: [statementOf(grant)] } })),
    keys: lacksKeys ? undefined : Object.entries(rules).map(([who, some]) => ({ name: who, allow: some.map(ruleOf) })),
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

  const apply = async (name, text, declared) => {
    const [before, secretsBefore] = [await working(), await secrets()];
    const { code, err } = await run(["apply", "-"], text);
    const after = await working();
    expect(await secrets()).toEqual(expect.arrayContaining(secretsBefore));
    if (code !== 0) {
      expect(err).toMatch(/write `keys: \[\]`|which no file declares|declares \w+ too/);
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
    expect({ name, ended }).toEqual({
      name,
      ended: before.filter((grant) => left.includes(grant) || isKeyGone(grant)),
    });
    expect(after).toEqual(expect.arrayContaining(declared));
    expect(after.filter((grant) => left.includes(grant))).toEqual([]);
    if (ended.length > 0) seen.add("ended");
    if (earlier.some((grant) => !declared.includes(grant) && after.includes(grant))) seen.add("held");
  };

  const actions = {
    apply: ({ name, declared, lacksKeys }) =>
      apply(
        name,
        JSON.stringify(fileOf(name, declared, lacksKeys)),
        declared.filter(({ way }) => !lacksKeys || way !== "rule"),
      ),
    async grant({ grant }) {
      if (grant.way === "statement")
        return fs.buckets.setSettings(grant.bucket, { policy: JSON.stringify({ Statement: [statementOf(grant)] }) });
      const key = await keyNamed(grant.who);
      await fs.keys[key ? "set" : "create"](grant.who, { allow: [...(key?.allow ?? []), ruleOf(grant)] });
    },
    delete: async ({ grant: { who } }) => (await keyNamed(who)) && fs.keys.delete(who),
    async export({ then }) {
      // An exported key that is disabled declares no access, but would keep its rules for its return.
      for (const { name, enabled } of await fs.keys.list()) if (!enabled) await fs.keys.delete(name);
      const declared = await working();
      await apply("exported", (await run(["export"])).out, declared);
      const ofBuckets = declared.filter(({ way }) => way !== "rule");
      if (then === "no keys") await apply("exported", (await run(["export", "--no-keys"])).out, ofBuckets);
      if (then === "empty") await apply("exported", JSON.stringify(fileOf("exported", [])), []);
    },
    async restore() {
      const [place, before] = [bench.path("backup"), await working()];
      expect(await run(["backup", "create", place, "--plain-secrets"])).toMatchObject({ code: 0 });
      await start();
      expect(await run(["backup", "restore", place])).toMatchObject({ code: 0 });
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
  expect(seen).toEqual(new Set(["refused", "ended", "held"]));
}, 1_800_000);
