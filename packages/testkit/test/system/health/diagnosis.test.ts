/** Compares the diagnosis with what requests really meet, and then follows its advice as an operator would. */
import assert from "node:assert/strict";
import { test } from "@jest/globals";
import { diagnose } from "@quorumfs/core";
import { isSoak } from "@quorumfs/test-support/suite";
import { Prng } from "../../../src/simulation/prng.js";
import { large, play } from "../recovery/disaster.js";

const partitions = 4;
const coded = "coded/file";
const failures = ["unavailable", "quorum_unavailable"];

/** The files of one cluster, with the contents that a read may return. */
class Files {
  /** One name for each partition. */
  readonly names: string[] = [];
  readonly #allowed = new Map<string, string[]>();
  readonly #it;
  #count = 0;

  constructor(it) {
    this.#it = it;
  }

  async create(): Promise<void> {
    const { fs, world } = this.#it;
    for (let index = 0; Object.keys(this.names).length < partitions; index += 1)
      this.names[(await fs.explain(`files/${index}`)).partition] ??= `files/${index}`;
    await fs.buckets.create("coded", { store: { scheme: "2+1", afterMs: 0 } });
    await fs.put(coded, large("coded"));
    this.#allowed.set(coded, [large("coded").toString()]);
    await this.write();
    await world.sleep(10_000);
  }

  /** @returns how many writes were acknowledged */
  async write(): Promise<number> {
    const writes = this.names.map(async (name) => {
      const content = `content ${(this.#count += 1)}`;
      this.#allowed.getOrInsert(name, []).push(content);
      await this.#it.fs.put(name, content, { timeoutMs: 3000 });
      this.#allowed.set(name, [content]);
    });
    return (await Promise.allSettled(writes)).filter(({ status }) => status === "fulfilled").length;
  }

  /** @returns how many of them can be read */
  async read(names = this.names): Promise<number> {
    const contents = await Promise.all(names.map((name) => this.#it.read(name)));
    for (const [index, content] of contents.entries()) {
      const isAllowed = failures.includes(content) || this.#allowed.get(names[index]).includes(content);
      assert(isAllowed, `${names[index]} has lost a write: ${content.slice(0, 40)}`);
    }
    return contents.filter((content) => !failures.includes(content)).length;
  }
}

async function diagnosisOf({ fs }) {
  const [status, placement] = await Promise.all([fs.status(), fs.layout.placement()]);
  const diagnosis = diagnose(placement, status.nodes);
  assert.equal(status.ready, diagnosis.outages.length === 0, "the SuperNode and the client disagree");
  return { ...diagnosis, nodes: status.nodes, layout: status.layout };
}

async function causeTrouble(it, files: Files, prng: Prng): Promise<void> {
  const { cluster, world, fs } = it;
  const pick = (servers) => servers[prng.below(servers.length)];
  const running = () => cluster.dataNodes.filter((server) => server.running);
  const stopped = () => cluster.dataNodes.filter((server) => !server.running);
  const restartSuperNode = () => (cluster.superNode.kill("power"), cluster.superNode.start());
  const events = [
    () => pick(running())?.kill("power"),
    () => pick(running())?.stop(),
    () => void pick(stopped())?.start(),
    restartSuperNode,
    async function grow() {
      await it.add(1);
      await fs.layout.apply().catch(() => undefined);
    },
    async function powerCut() {
      for (const server of running()) server.kill("power");
      await restartSuperNode();
      for (const server of stopped()) if (prng.below(3) > 0) void server.start();
    },
    async function shutDownInTurn() {
      const servers = running();
      for (const server of servers) await server.stop().then(() => files.write());
      await restartSuperNode();
      for (const server of servers.slice(0, -1)) void server.start();
    },
  ];
  for (let count = 1 + prng.below(4); count > 0; count -= 1) {
    await pick(events)();
    await world.sleep(prng.below(3000));
    await files.write();
  }
  await world.sleep(8000);
}

async function compareWithTruth(it, files: Files): Promise<void> {
  const before = await diagnosisOf(it);
  const [read, written, readCoded] = [await files.read(), await files.write(), await files.read([coded])];
  const after = await diagnosisOf(it);
  // A wait or a move may have ended meanwhile.
  if (after.layout !== before.layout || JSON.stringify(after.outages) !== JSON.stringify(before.outages)) return;
  const outage = before.outages.find(({ kind, buckets }) => kind === "quorum" && buckets.includes("files"));
  assert.equal(partitions - read, outage?.unreadable ?? 0, "the diagnosis is wrong about reads");
  assert.equal(partitions - written, outage?.partitions ?? 0, "the diagnosis is wrong about writes");
  if (before.outages.length === 0) assert.equal(readCoded, 1, "the diagnosis is wrong about shards");
}

/** @returns false if the diagnosis says that files have to be given up */
async function followAdvice(it, files: Files, isDead: (id: number) => boolean): Promise<boolean> {
  const { fs, world } = it;
  for (let steps = 0; steps < 20; steps += 1) {
    await compareWithTruth(it, files);
    const { nextStep, endsInMs, nodes } = await diagnosisOf(it);
    for (const { id } of nodes.filter(({ wait }) => wait)) {
      await assert.rejects(fs.recovery.plan([id]), /runs, so it cannot be declared lost|is up/);
      await assert.rejects(fs.layout.plan([{ node: id, role: "lost" }]), /cannot be declared lost/);
    }
    if (!nextStep) return true;
    const ids = nextStep.nodes.map(({ id }) => id);
    if (nextStep.kind === "wait") {
      await world.sleep(nextStep.forMs + 2000);
      const after = await diagnosisOf(it);
      assert(!after.nodes.some(({ id, state }) => ids.includes(id) && state !== "up"), "the wait has not ended");
      assert(endsInMs === undefined || after.outages.length === 0, "the outage has not ended");
      continue;
    }
    const { otherwise } = nextStep;
    const repairable = ids.filter((id) => !isDead(id));
    if (repairable.length > 0) await it.restart(...repairable.filter((id) => !it.node(id).running));
    else if (otherwise.kind === "trust") for (const { id } of otherwise.nodes) await fs.recovery.trustStore(id);
    else if (otherwise.kind === "recover" || otherwise.losesShards) return false;
    else await giveUp(it, ids, otherwise.kind);
    await world.sleep(8000);
  }
  assert.fail("the advice does not lead to a healthy cluster");
}

async function giveUp(it, ids: readonly number[], how: string): Promise<void> {
  const changes = [];
  for (const node of ids) {
    if (how === "replace") await it.add(1);
    changes.push({ node, role: "lost", ...(how === "replace" && { replacedBy: it.cluster.dataNodes.length }) });
  }
  await it.fs.layout.apply(changes);
  await it.untilLayoutSettled();
}

const first = isSoak ? Number(process.env["SEED"] ?? 100) : 1;
test.each(Array.from({ length: isSoak ? 300 : 8 }, (_, index) => first + index))(
  "seed %i: the diagnosis is true, and its advice loses no write",
  (seed) => {
    const prng = new Prng(seed);
    return play({ seed, nodes: 3 + prng.below(3), replicas: 3, partitions }, async (it) => {
      const files = new Files(it);
      await files.create();
      await causeTrouble(it, files, prng);
      const dead = it.cluster.dataNodes.flatMap((server, index) => (!server.running && prng.below(3) ? index + 1 : []));
      if (!(await followAdvice(it, files, (id) => dead.includes(id)))) return;
      assert.equal(await files.read([...files.names, coded]), partitions + 1, "the advice has not mended the cluster");
    });
  },
);
