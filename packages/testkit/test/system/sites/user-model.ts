/**
 * Plays random histories of users at two sites against a model of the three rules in SITES.md. `box` carries the users,
 * `docs` is replicated and switched by itself, and each site has its own `logs`. The model knows nothing of policies:
 * only which buckets each key may read at each site, and whether it works.
 */
import assert from "node:assert/strict";
import { allowing, reads, withUsers } from "./protection-stories.js";
import { story } from "./site.js";

const buckets = ["box", "docs", "logs"];
const confinement = "from-site-other";
const reading = (names) =>
  allowing(
    "s3:GetObject",
    ["none", ...names].map((name) => `arn:aws:s3:::${name}/*`),
  );

class Play {
  /** By name: `{ home, state, reads }`, where `reads` has a list of buckets for each site. */
  readonly #keys = new Map();
  readonly #sites;
  readonly #sources;
  readonly #random;

  constructor(a, b, random) {
    this.#sites = [a, b];
    this.#sources = { box: a, docs: a };
    this.#random = random;
  }

  get #source() {
    return this.#sources.box;
  }

  get #copy() {
    return this.#other(this.#source);
  }

  #other(site) {
    return this.#sites.find((one) => one !== site);
  }

  #pick(list) {
    return this.#random.pick(list);
  }

  #names(state) {
    return [...this.#keys].filter(([, key]) => key.state === state).map(([name]) => name);
  }

  async #workingKey() {
    if (this.#names("working").length < 2) await this.create();
    await this.settle();
    return this.#pick(this.#names("working"));
  }

  async create() {
    const name = `key${this.#keys.size}`;
    await this.#source.fs.keys.create(name, { allow: ["list:box"] });
    this.#keys.set(name, { home: this.#source, state: "working", reads: new Map() });
    await this.#grant(name);
    return name;
  }

  /** Replaces all rights of a key at the source, in one of the ways to write them. */
  async #grant(name, readable = buckets.filter(() => this.#pick([true, true, false]))) {
    const { keys, access } = this.#source.fs;
    const key = this.#keys.get(name);
    const names = readable.length === buckets.length ? ["*"] : readable;
    const rules = names.map((bucket) => `read:${bucket}`);
    const withPolicy = (policy, text) => access.setPolicy(policy, text).then(() => ({ policies: [policy] }));
    const {
      allow = [],
      policies = [],
      groups = [],
    } = await this.#pick([
      () => ({ allow: rules }),
      () => withPolicy(name, reading(names)),
      () => withPolicy(`${name}-${readable.join("-")}`, reading(names)),
      () => access.setGroup(name, { allow: rules, policies: [] }).then(() => ({ groups: [name] })),
    ])();
    if (key.home !== this.#source) policies.push(confinement);
    await keys.set(name, { allow: ["list:box", ...allow], policies, groups });
    key.reads.set(this.#source, readable);
  }

  async #widen(name, site) {
    const [bucket, { reads: bySite }] = [this.#pick(buckets), this.#keys.get(name)];
    const { allow } = (await site.fs.keys.list()).find((key) => key.name === name);
    await site.fs.keys.set(name, { allow: [...allow, `read:${bucket}`] });
    bySite.set(site, [...bySite.get(site), bucket]);
  }

  async #revoke(name, site) {
    await site.fs.keys[this.#pick(["delete", "disable", "revoke"])](name);
    this.#keys.get(name).state = "revoked";
  }

  async edit() {
    for (const name of this.#names("working")) await this.#grant(name);
  }

  async revokeAtEitherSite() {
    await this.#revoke(await this.#workingKey(), this.#pick(this.#sites));
  }

  async switchBox(bucket = "box") {
    await this.#sources[bucket].fs.sites.demote(bucket);
    this.#sources[bucket] = this.#other(this.#sources[bucket]);
    await this.#sources[bucket].fs.sites.promote(bucket);
  }

  switchDocs() {
    return this.switchBox("docs");
  }

  async #takeOver(bucket = "box") {
    this.#sources[bucket] = this.#other(this.#sources[bucket]);
    await this.#sources[bucket].fs.sites.promote(bucket, { force: true });
  }

  /** Rule 3: no key stops working at the serving site unless the preview has named it. */
  async #follow(expected) {
    await this.#copy.until(({ site }) => site.role === "demoted");
    assert.deepEqual((await this.#copy.fs.sites.previewFollow("box")).disabled, expected);
    await this.#copy.fs.sites.follow("box");
  }

  async missAddedRight() {
    const name = await this.#workingKey();
    const heal = this.#source.cutFrom(this.#copy);
    await this.#widen(name, this.#source);
    await this.#takeOver();
    await this.#widen(name, this.#source);
    heal();
    await this.#follow([]);
  }

  async missRevocation() {
    const name = await this.#workingKey();
    const key = this.#keys.get(name);
    const heal = this.#source.cutFrom(this.#copy);
    if (key.reads.get(this.#source).includes("box") && this.#pick([true, false])) {
      await this.#grant(name, ["logs"]);
      key.state = "disabled";
    } else await this.#revoke(name, this.#source);
    await this.#takeOver();
    heal();
    await this.#follow([name]);
  }

  async restoreUsers() {
    const copy = this.#copy;
    const { name: snapshot } = await copy.fs.snapshots.create("box");
    const saved = [...this.#keys.values()].map((key) => [key, key.reads.get(copy)]);
    await this.edit();
    const newer = await this.create();
    await this.settle();
    await this.#takeOver();
    const preview = await copy.fs.sites.restoreUsers("box", snapshot, { dryRun: true });
    assert.deepEqual(preview.disabled, [`key ${newer}`]);
    assert.deepEqual(await copy.fs.sites.restoreUsers("box", snapshot), preview);
    for (const [key, readable] of saved) key.reads.set(copy, readable);
    this.#keys.get(newer).state = "disabled";
    await this.#follow([]);
  }

  async restoreSourceFromImage() {
    const name = await this.#workingKey();
    const source = this.#source;
    const restore = source.image();
    await this.#revoke(name, source);
    await this.settle();
    const heal = source.cutFrom(this.#copy);
    await restore();
    await this.#takeOver();
    heal();
    await this.#follow([]);
    if (this.#sources.docs === source) await this.#source.fs.sites.follow("docs");
  }

  /** Waits for the copy, and compares both sites with the model. */
  async settle() {
    const [source, copy] = [this.#source, this.#copy];
    await copy.until(
      ({ site, isComplete, lagMs, problem }, waitedMs) =>
        site.role === "copy" && isComplete && lagMs < waitedMs - 2000 && /^$|was deleted at the copy/.test(problem),
    );
    for (const key of this.#keys.values()) {
      // Rule 1.
      const deciding = (bucket) => (key.home === copy && this.#sources[bucket] !== source ? copy : source);
      key.reads.set(
        copy,
        buckets.filter((bucket) => key.reads.get(deciding(bucket)).includes(bucket)),
      );
    }
    for (const site of this.#sites) await this.#check(site);
  }

  async #check(site) {
    const listed = await site.fs.keys.list();
    for (const [name, { home, state, reads: bySite }] of this.#keys) {
      const found = listed.find((key) => key.name === name);
      const who = `${name} (${state}) at the ${site === this.#source ? "source" : "copy"}: ${JSON.stringify(found)}`;
      // Rules 2 and 3.
      assert.equal(Boolean(found?.enabled && found.pairs.length > 0), state === "working", who);
      assert(found ?? state === "revoked", who);
      if (state !== "working") continue;
      assert.equal(found.policies?.includes(confinement) ?? false, home !== site, who);
      for (const bucket of buckets) {
        const [may, expected] = [await reads(site, name, bucket), bySite.get(site).includes(bucket)];
        if (home === site || bucket === "box") assert.equal(may, expected, `${bucket} for ${who}`);
        else assert(!may || (expected && (site === this.#source || bucket === "docs")), `${bucket} for ${who}`);
      }
    }
  }
}

const steps = [
  ...["create", "edit", "edit", "edit", "revokeAtEitherSite", "switchBox", "switchBox", "switchDocs"],
  ...["missAddedRight", "missRevocation", "restoreUsers", "restoreSourceFromImage"],
];

export const userModel = story(withUsers, async (a, b, world) => {
  const random = world.random.fork();
  for (const { fs } of [a, b]) await fs.buckets.create("logs");
  await a.fs.buckets.create("docs");
  await a.fs.sites.replicate("docs", { withSettings: true });
  const play = new Play(a, b, random);
  const left = [...steps];
  const shuffled = left.slice().flatMap(() => left.splice(random.pick([...left.keys()]), 1));
  for (const step of ["create", "create", "create", ...shuffled]) {
    await play[step]();
    await play.settle();
  }
});
