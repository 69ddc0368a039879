/** Stories for PROTOCOL.md, "Named keys". Each fails with an assertion. */
import assert from "node:assert/strict";
import { attributeOfEnvelope, envelopeOf, keyRecordFile, keyVersionOf, noop, withAddedWrapping } from "@quorumfs/core";
import { keepKey } from "@quorumfs/test-support/connectors-internals";
import { KeyFence } from "@quorumfs/test-support/datanode-internals";
import { play } from "../recovery/disaster.js";
import { story as siteStory } from "../sites/site.js";
import { halfWay } from "../sites/snapshot-stories.js";
import { keyBed, next, old, versionOf, wrong } from "./bed.js";

const isRefused = ({ code, details }) => code === "permission_denied" && details.keyUnneeded === true;
const contradicts = { code: "precondition_failed" };
const oldVersion = { key: "main", version: old.version };

function story(tell, { nodes = 1, versioning = undefined } = {}) {
  return () =>
    play({ nodes, replicas: nodes }, async (site) => {
      await site.fs.buckets.create("box", { versioning });
      await tell(await keyBed(site));
    });
}

const versioned = (tell) => story(tell, { versioning: "enabled" });

/** Holds the calls of a method back. It restarts the SuperNode, whose channels may be open already. */
async function delayCalls({ cluster, world }, method: string, delayMs: number): Promise<void> {
  const networkOf = cluster.network.of.bind(cluster.network);
  cluster.network.of = (process) => ({
    ...networkOf(process),
    connect(options) {
      const channel = networkOf(process).connect(options);
      const unary = channel.unary.bind(channel);
      channel.unary = (...call) =>
        call[0].path.endsWith(method) ? world.sleep(delayMs).then(() => unary(...call)) : unary(...call);
      return channel;
    },
  });
  await cluster.superNode.stop();
  await cluster.superNode.start();
  await world.sleep(15_000);
}

const writers = {
  "a wrong key wraps nothing": story(({ encrypt, writerWith }) =>
    assert.rejects(encrypt(writerWith(wrong)), contradicts),
  ),

  "nor does it in a store without a record": story(async ({ fs, underOld, encrypt, writerWith }) => {
    await underOld.put("box/a");
    await fs.delete(keyRecordFile.name);
    await assert.rejects(encrypt(writerWith(wrong)), contradicts);
  }),

  "a gateway with an old file follows a rotation": story(async ({ gateway, underOld, encrypt, rewrap }) => {
    await encrypt();
    await rewrap();
    assert.equal(versionOf(await encrypt()), next.version);
    const { wrapped } = await gateway.renew(envelopeOf(underOld), new Uint8Array(32));
    assert.equal(keyVersionOf(wrapped), next.version);
  }),

  "a second site follows a rotation that an object has brought first": siteStory({}, async (a, b) => {
    const [source, copy] = [await keyBed(a), await keyBed(b)];
    await (await source.encrypt(source.writerWith(next, old))).put("box/a");
    await b.caughtUp();
    assert.equal(versionOf(await copy.encrypt()), old.version);
    assert.equal(versionOf(await copy.encrypt(copy.writerWith(next, old))), next.version);
    assert.equal(versionOf(await copy.encrypt(copy.writerWith(old, next))), next.version);
  }),

  "a rebuilt record calls no old version new": story(async ({ fs, underOld, encrypt, writerWith }) => {
    await underOld.put("box/a");
    await (await encrypt(writerWith(next, old))).put("box/b");
    await fs.delete(keyRecordFile.name);
    await encrypt(writerWith(next, old));
    assert.equal(versionOf(await encrypt(writerWith(old, next))), next.version);
  }),

  "nor is a version new that was unneeded, and is kept": story(async ({ newRecord, encrypt, writerWith, ...bed }) => {
    await newRecord().note({ kind: "kms", key: "main", wrapped: `local:${next.version}:AAAA` });
    assert.deepEqual(await bed.rewrap({ lines: [old, next] }), [next.version]);
    await keepKey(newRecord(), { key: "main", version: next.version });
    assert.equal(versionOf(await encrypt(writerWith(next, old))), old.version);
  }),

  "nothing moves to a version that a gateway lacks": story(async ({ report, encrypt, writerWith, rewrap }) => {
    await report("behind:9000", [old]);
    assert.equal(versionOf(await encrypt(writerWith(next, old))), old.version);
    await assert.rejects(rewrap(), contradicts);
  }),

  "a rewrap with a wrong or old file is refused": story(async ({ rewrap }) => {
    await assert.rejects(rewrap({ lines: [next] }), contradicts);
    await rewrap();
    await assert.rejects(rewrap({ lines: [old, next] }), contradicts);
  }),

  "a rewrap does not undo a change of the null version's key": versioned(async ({ fs, underOld, rewrap }) => {
    await fs.buckets.setSettings("box", { versioning: "suspended" });
    await underOld.put("box/a");
    const attributes = { ...underOld.attributes, "s3:envelope": '{"kind":"customer","wrapped":"AAAA"}' };
    await rewrap({ beforeRewrap: () => underOld.put("box/a", { attributes }) });
    assert.equal(envelopeOf((await fs.stat("box/a")).file).kind, "customer");
  }),
};

const fence = {
  "a late write replaces nothing, until an operator keeps its key": story(
    async ({ fs, underOld, rewrap, newRecord }) => {
      await underOld.put("box/a");
      assert.deepEqual(await rewrap(), [old.version]);
      await assert.rejects(underOld.put("box/a"), isRefused);
      assert.equal(versionOf((await fs.stat("box/a")).file), next.version);
      await keepKey(newRecord(), oldVersion);
      await assert.doesNotReject(underOld.put("box/a"));
    },
    { nodes: 3 },
  ),

  "the replicas refuse an ACCEPT that has passed its coordinator's fence": story(
    async ({ fs, underOld, rewrap }) => {
      await underOld.put("box/a");
      await rewrap();
      // To a replica, this is the same as an ACCEPT that was checked before the rewrap, and then delayed.
      const guard = Object.getOwnPropertyDescriptor(KeyFence.prototype, "guard");
      KeyFence.prototype.guard = (_attributes, vote) => vote();
      await underOld.put("box/a").catch(noop);
      Object.defineProperty(KeyFence.prototype, "guard", guard);
      assert.equal(versionOf((await fs.stat("box/a")).file), next.version);
    },
    { nodes: 3 },
  ),

  "the fence outlasts a restart, also if the record is a large file": story(
    async ({ site, underOld, rewrap, newRecord }) => {
      const earlier = Array.from({ length: 4000 }, (_, index) => ({
        key: "gone",
        version: `v${index}`,
        state: "lost",
      }));
      await rewrap();
      await newRecord().update((keys) => ({ ...keys, versions: [...earlier, ...keys.versions] }));
      await site.kill(1);
      await site.restart(1);
      await assert.rejects(underOld.put("box/a"), isRefused);
    },
  ),

  "a late change of the envelope is refused": versioned(async ({ fs, underOld, rewrap }) => {
    const { versionId } = (await underOld.put("box/a")).file;
    await rewrap();
    await assert.rejects(fs.setAttributes("box/a", underOld.attributes, { versionId, rewrap: true }), isRefused);
  }),

  "a write behind the count is not lost": story(async ({ underOld, rewrap, assertNothingNeeds }) => {
    await underOld.put("box/a");
    await assertNothingNeeds(await rewrap({ afterCount: () => underOld.put("box/a").catch(noop) }));
  }),

  "nor is a restore from a snapshot that the count never sees": story(
    async ({ fs, underOld, rewrap, assertNothingNeeds }) => {
      const unneeded = await rewrap({
        beforeMark: () => underOld.put("box/a"),
        beforeCount: () => fs.snapshots.create("box", { name: "then" }).then(() => fs.delete("box/a")),
        async afterCount() {
          await fs.restore("box/a", { snapshot: "then" }).catch(noop);
          await fs.snapshots.delete("box", "then");
        },
      });
      await assertNothingNeeds(unneeded);
    },
  ),

  "a rewrap that fails lifts its fence": story(async ({ underOld, rewrap }) => {
    await assert.rejects(rewrap({ afterCount: () => Promise.reject(new Error("interrupted")) }), /interrupted/);
    await assert.doesNotReject(underOld.put("box/a"));
  }),

  "the next rewrap lifts the fence of one that was killed": story(async ({ fs, underOld, rewrap, changeOld }) => {
    await underOld.put("box/a");
    await fs.snapshots.create("box", { name: "then" });
    await rewrap();
    await changeOld({ retiringBy: "killed" });
    await fs.recovery.settleEncryptedWrites();
    await assert.rejects(fs.restore("box/a", { snapshot: "then" }), /kms keep/);
    assert.deepEqual(await rewrap(), []);
    await assert.doesNotReject(fs.restore("box/a", { snapshot: "then" }));
  }),

  "and finds a write that has escaped the fence": story(async ({ fs, underOld, rewrap, changeOld }) => {
    await rewrap({ beforeMark: () => underOld.put("box/a") });
    await changeOld({ state: "unneeded" });
    assert.deepEqual(await rewrap(), [old.version]);
    assert.equal(versionOf((await fs.stat("box/a")).file), next.version);
  }),

  "a second site brings nothing under an unneeded version, and says so": siteStory({}, async (a, b) => {
    const [source, copy] = [await keyBed(a), await keyBed(b)];
    assert.deepEqual(await copy.rewrap(), [old.version]);
    await source.underOld.put("box/a");
    await b.until(({ problem }) => problem?.includes("kms keep"));
    await copy.assertNothingNeeds([old.version]);
    await source.rewrap();
    await b.caughtUp();
    assert.equal(versionOf((await b.fs.stat("box/a")).file), next.version);
  }),
};

const objectLock = { defaultRetention: { mode: "compliance", days: 1 } };

const lockedStory = (tell) =>
  siteStory({ bucket: { versioning: "enabled", objectLock } }, async (a, b) => {
    const [source, copy] = [await keyBed(a), await keyBed(b)];
    await source.underOld.put("box/a");
    await b.caughtUp();
    await tell(source, copy);
  });

const locks = {
  "a second site retires the old key of a locked object": lockedStory(async (source, copy) => {
    assert.deepEqual(await copy.rewrap(), []);
    await source.rewrap();
    await copy.site.caughtUp();
    assert.deepEqual(await copy.rewrap(), [old.version]);
  }),

  "but not if its new wrapping opens nothing": lockedStory(async ({ fs }, copy) => {
    const { file } = await fs.stat("box/a");
    const forged = attributeOfEnvelope(withAddedWrapping(envelopeOf(file), `local:${next.version}:AAAA`));
    await fs.setAttributes("box/a", { ...file.attributes, ...forged }, { rewrap: true, inPlace: true });
    await copy.site.caughtUp();
    assert.deepEqual(await copy.rewrap(), []);
  }),

  "a locked copy catches up with two rewraps at once": lockedStory(async (source, copy) => {
    const heal = source.site.cutFrom(copy.site);
    await source.rewrap();
    await keepKey(source.newRecord(), oldVersion);
    await source.rewrap({ lines: [old, next] });
    assert.equal(envelopeOf((await source.fs.stat("box/a")).file).former.length, 2);
    heal();
    await copy.site.equals(source.site);
  }),
};

const count = {
  "a DataNode confirms the fence only after its running votes": story(async ({ world, underOld }) => {
    const keyFence = new KeyFence({ buckets: { lookUp: noop }, store: { view: { bucketNamed: noop } } });
    let hasEnded = false;
    const vote = () => world.sleep(60_000).then(() => (hasEnded = true));
    void keyFence.guard(new Map(Object.entries(underOld.attributes)), vote);
    await keyFence.follow();
    assert(hasEnded);
  }),

  "nothing is unneeded while a DataNode is down": story(async ({ site, rewrap }) => {
    await site.add(1);
    await site.kill(2);
    await assert.rejects(rewrap(), /keep the old keys.*DataNode 2/);
  }),

  "a vote that only one replica has cast is not lost": story(
    async ({ site, fs, world, underOld, rewrap, assertNothingNeeds }) => {
      await underOld.put("box/a");
      await fs.put("box/a", "plain", { keepEncryption: false });
      const { coordinator } = await fs.explain("box/a");
      const heals = site.cluster.dataNodes.map((other) => site.separate(site.node(coordinator), other));
      await assert.rejects(underOld.put("box/a", { timeoutMs: 20 }), { code: "unknown_outcome" });
      const unneeded = await rewrap().catch(() => []);
      for (const heal of heals) heal();
      await world.sleep(70_000);
      await assertNothingNeeds(unneeded);
    },
    { nodes: 3 },
  ),

  "a write right before the mark keeps its key": story(async ({ underOld, rewrap }) => {
    assert.deepEqual(await rewrap({ beforeMark: () => underOld.put("box/a") }), []);
  }),

  "so does a snapshot that is being taken during the count": story(
    async ({ site, fs, world, underOld, rewrap, assertNothingNeeds }) => {
      await delayCalls(site, "/SettleVotes", 3000);
      let taking: Promise<unknown> = Promise.resolve();
      const unneeded = await rewrap({
        beforeMark: () => underOld.put("box/a"),
        async beforeCount() {
          taking = fs.snapshots.create("box", { name: "then" });
          await world.sleep(500);
          await fs.delete("box/a");
        },
      });
      await taking;
      await assertNothingNeeds(unneeded);
    },
  ),

  "and one that is still arriving from the other site": siteStory({}, async (a, b) => {
    const copy = await keyBed(b);
    await halfWay(a, b);
    a.cutFrom(b);
    await assert.rejects(copy.rewrap(), /still arriving/);
  }),

  "a rewrap does not take another's mark for its own": story(async ({ underOld, newRecord, rewrap }) => {
    async function afterCount() {
      await keepKey(newRecord(), oldVersion);
      await underOld.put("box/a");
      const marked = (one) => (one.state === "needed" ? { ...one, retiringBy: "another" } : one);
      await newRecord().update((keys) => ({ ...keys, versions: keys.versions.map(marked) }));
    }
    assert.deepEqual(await rewrap({ afterCount }), []);
  }),

  "two changes of the record at once both count": story(async ({ newRecord }) => {
    const wrapped = `local:${wrong.version}:AAAA`;
    await Promise.all(["one", "two"].map((key) => newRecord().note({ kind: "kms", key, wrapped })));
    assert.equal((await newRecord().read()).versions.length, 3);
  }),
};

/** The simulated clients have no TLS, and so cannot encrypt. */
async function keepsKey({ fs, site, underOld }) {
  const needsKey = ({ code, details }) => code === "permission_denied" && details.neededEncryption === "aws:kms:main";
  const { client: other } = await site.cluster.connect();
  await underOld.put("box/a");
  const requestId = "1".repeat(32);
  for (const content of ["plain", ""]) await assert.rejects(other.put("box/a", content), needsKey);
  await assert.rejects(other.put("box/a", "plain", { requestId, mayHaveRun: true }), /is encrypted/);
  await assert.doesNotReject(underOld.put("box/a", { requestId, mayHaveRun: true }));

  await fs.put("box/a", "meant", { keepEncryption: false });
  async function* overtaken() {
    yield new Uint8Array(200_000);
    await underOld.put("box/a");
  }
  await assert.rejects(other.put("box/a", overtaken()), needsKey);
  assert.equal(versionOf((await fs.stat("box/a")).file), old.version);
}

async function turnOnAutoEncryption({ cluster, world }): Promise<void> {
  cluster.keyHolder = { encryptsByDefault: true };
  await cluster.superNode.stop();
  await cluster.superNode.start();
  await world.sleep(15_000);
}

const replacing = {
  "plain text replaces no encrypted file": story(keepsKey, { nodes: 3 }),
  "nor does it follow an encrypted version": versioned(keepsKey),

  "under auto-encryption, no plain text is stored": story(async ({ site, fs, underOld }) => {
    await turnOnAutoEncryption(site);
    const unchecked = { ciphertext: true, keepEncryption: false };
    await assert.rejects(fs.put("box/a", "plain", unchecked), /takes only encrypted content/);
    await assert.doesNotReject(underOld.put("box/a"));
  }),

  "a site with auto-encryption begins a copy only once its source encrypts": siteStory({}, async (a, b) => {
    await turnOnAutoEncryption(b);
    await a.fs.buckets.create("a-plain");
    await a.fs.put("a-plain/a", "older");
    await a.fs.sites.replicate("a-plain", {});
    await b.until(({ problem }) => problem?.includes("--encryption aws:kms"));
    assert.deepEqual(await b.files("a-plain"), {});
    await a.fs.buckets.setSettings("a-plain", { encryption: "aws:kms" });
    await b.caughtUp();
    assert.deepEqual(await b.files("a-plain"), { a: "older" });
  }),
};

export const stories = { ...writers, ...fence, ...locks, ...count, ...replacing };
