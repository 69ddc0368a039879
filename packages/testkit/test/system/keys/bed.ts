/** A simulated cluster with a gateway's keys and the real rewrap. Objects have real envelopes, in the bucket `box`. */
import assert from "node:assert/strict";
import { AcceptedKeys, encryptContent, KeyRecord } from "@quorumfs/client/keys";
import { envelopeOf, keyVersionOf, noop } from "@quorumfs/core";
import { parseLocalKeys } from "@quorumfs/security";
import { rewrapObjects } from "@quorumfs/test-support/connectors-internals";
import { localKeys } from "@quorumfs/test-support/security-internals";
import { all, type Disaster } from "../recovery/disaster.js";

export const [old, next, wrong] = parseLocalKeys(
  ["1", "2", "3"].map((digit) => `main:${digit.repeat(64)}`).join("\n"),
  "the test",
);

export const versionOf = (file) => keyVersionOf(envelopeOf(file)?.wrapped ?? "");

/** The gateway holds `old` and `next`, prefers `old`, and has made it current. */
export async function keyBed(site: Disaster) {
  const { client: fs, process } = await site.cluster.connect();
  const { clock, random } = process;
  const newRecord = (cluster = fs) => new KeyRecord({ cluster, clock });
  const serviceWith = (lines) => localKeys({ keys: async () => lines, defaultKeyName: "main", random });
  const writerWith = (...lines) => new AcceptedKeys(serviceWith(lines), newRecord());
  const gateway = writerWith(old, next);

  async function encrypt(keys = gateway) {
    const content = await encryptContent({ bytes: Buffer.from("secret") }, { kind: "kms" }, { keys, random });
    const attributes = content.attributes();
    const put = (name: string, more = {}) => fs.put(name, content.bytes, { ciphertext: true, attributes, ...more });
    return { attributes, put };
  }

  async function report(address: string, lines): Promise<void> {
    const versions = lines.map(({ name, version }) => ({ key: name, version, isHeld: true, isNeeded: false }));
    const about = { address, url: `http://${address}`, version: "0.9.0", usedKeys: [], stopping: false };
    const heldKeys = { round: 0, source: "file", versions };
    const send = () => fs.gateways.report({ ...about, heldKeys }, { onKeysRound: (round) => (heldKeys.round = round) });
    const repeat = () => clock.after(200, () => void send().then(repeat, repeat));
    await send().then(repeat);
  }

  /**
   * @param steps what happens meanwhile, once each: before the first object is rewrapped, before the versions are
   *   marked, and right before and after `box` is counted
   * @returns the versions that it calls unneeded
   */
  async function rewrap({ lines = [next, old], ...steps } = {}): Promise<string[]> {
    const due = new Map(Object.entries(steps));
    const take = async (name: string) => {
      const step = due.get(name);
      if (due.delete(name)) await step();
    };
    let listings = 0;
    const overrides = {
      async *versions(bucket, options) {
        const isCount = bucket === "box" && ++listings === 2;
        if (isCount) await take("beforeCount");
        yield* fs.versions(bucket, options);
        if (bucket === "box") await take(isCount ? "afterCount" : "beforeMark");
      },
      setAttributes: (...args) => take("beforeRewrap").then(() => fs.setAttributes(...args)),
    };
    const cluster = new Proxy(fs, { get: (_, name) => overrides[name] ?? fs[name].bind?.(fs) ?? fs[name] });
    const { unneeded } = await rewrapObjects({
      record: newRecord(cluster),
      kms: serviceWith(lines),
      buckets: [],
      dryRun: false,
      parallel: 1,
      call: { timeoutMs: 10_000, signal: new AbortController().signal },
      random,
      onFailure: noop,
      progress: { listed: 0, rewrapped: 0, failed: 0 },
    });
    return unneeded.map(({ version }) => version);
  }

  async function assertNothingNeeds(unneeded: readonly string[]): Promise<void> {
    for (const bucket of ["box", ...(await fs.snapshots.list("box")).map(({ readAs }) => readAs)]) {
      for (const file of await all(fs.versions(bucket)))
        assert(file.kind !== "version" || !unneeded.includes(versionOf(file)), `${file.name} is lost`);
    }
  }

  function changeOld(change) {
    const changed = (one) => (one.version === old.version ? { ...one, ...change } : one);
    return newRecord().update((keys) => ({ ...keys, versions: keys.versions.map(changed) }));
  }

  await report("gateway:9000", [old, next]);
  const underOld = await encrypt();
  const { world } = site;
  return {
    site,
    world,
    fs,
    gateway,
    underOld,
    newRecord,
    writerWith,
    encrypt,
    report,
    rewrap,
    changeOld,
    assertNothingNeeds,
  };
}
