/**
 * Takes, reads and deletes snapshots of all buckets of a run, and checks that none ever changes. In a bucket of its own,
 * it also writes, restores, purges and expires files, and checks that each snapshot is one moment.
 */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import type { FileInfo, QuorumFs } from "@quorumfs/client";
import { dayMs, inlineBytesMax, QuorumError } from "@quorumfs/core";
import type { Coverage } from "../../simulation/coverage.js";
import type { Prng } from "../../simulation/prng.js";
import type { SimulatedCluster } from "../cluster/simulated-cluster.js";
import type { SystemPlan } from "../plan/system-plan.js";
import { absent, findPointInTimeViolation, type Write } from "./point-in-time.js";

const ownBucket = "moments";
const restoredFolder = "restored/";
const expiredFolder = "expired/";
const purgedPath = "purged";
const paths = ["a", "b", "c/d", "c/e", `${restoredFolder}f`, `${expiredFolder}g`, purgedPath];
const writerCount = 2;
const timeoutsMs = [300, 3000, 10_000];
const patient = { timeoutMs: 10_000 };
const retryMs = 2000;

interface Taken {
  readonly bucket: string;
  readonly name: string;
  readonly readAs: string;
  readonly startedAt: number;
  readonly endedAt: number;
  isDoomed: boolean;
  /** The first answer to each question. */
  readonly answers: Map<string, string>;
  states?: ReadonlyMap<string, string>;
}

export class SnapshotLoad {
  readonly #cluster: SimulatedCluster;
  readonly #plan: SystemPlan;
  readonly #coverage: Coverage;
  readonly #random: Prng;
  readonly #writes: Write[] = [];
  readonly #taken: Taken[] = [];
  readonly #buckets: readonly string[];
  #clients: QuorumFs[] = [];
  #count = 0;

  constructor({ cluster, coverage }: { cluster: SimulatedCluster; coverage: Coverage }, plan: SystemPlan) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#coverage = coverage;
    this.#random = cluster.world.random.fork();
    const durable = plan.buckets.filter(({ durability }) => durability === "fsync").map(({ name }) => name);
    this.#buckets = [ownBucket, ...(plan.versions ? ["versioned"] : durable)];
  }

  async create(admin: QuorumFs): Promise<void> {
    const { read: readQuorum = 2, write: writeQuorum = 2 } = this.#plan.buckets[0] ?? {};
    await admin.buckets.create(ownBucket, { readQuorum, writeQuorum });
    const lifecycle = [
      { id: "expire", prefix: expiredFolder, expireAtMs: dayMs },
      { id: "purge", keepOlder: 1 },
    ];
    await admin.buckets.setSettings(ownBucket, {
      lifecycle,
      ...(this.#random.chance(0.4) && { versioning: "enabled" }),
    });
    const connections = await Promise.all(Array.from({ length: writerCount }, () => this.#cluster.connect()));
    this.#clients = connections.map(({ client }) => client);
  }

  /** Each round crowds its writes around a snapshot, where they matter. */
  async work(admin: QuorumFs): Promise<void> {
    const { world } = this.#cluster;
    const { snapshots: roundCount = 0, faultPhaseMs } = this.#plan;
    const random = this.#random;
    const rounds = Array.from({ length: roundCount }, async () => {
      await world.sleep(random.between(0, faultPhaseMs));
      const writers = this.#clients.map(async (client) => {
        for (let left = 2 + random.below(4); left > 0; left -= 1) await this.#tolerate(this.#change(client));
      });
      await world.sleep(random.between(0, 15));
      await this.#tolerate(this.#take(admin));
      await Promise.all(writers);
      if (this.#taken.length === 0) return;
      const taken = random.pick(this.#taken);
      const reading = this.#tolerate(this.#read(taken));
      if (random.chance(0.25)) await this.#tolerate(this.#delete(admin, taken));
      await reading;
    });
    await Promise.all(rounds);
  }

  /** After healing: reads what is left, once only snapshots hold it, and then deletes it all. */
  async audit(admin: QuorumFs, { idleMs, withinMs }: { idleMs: number; withinMs: number }): Promise<void> {
    const insist = (step: () => Promise<unknown>) => this.#insist(step, withinMs);
    await insist(() => this.#take(admin));
    await insist(async () => {
      for await (const entry of admin.versions(ownBucket, patient))
        if (entry.kind === "version") await admin.delete(entry.name, { ...patient, versionId: entry.versionId });
    });
    await this.#cluster.world.sleep(idleMs);
    for (const taken of this.#taken) if (!taken.isDoomed) await insist(() => this.#read(taken));
    for (const bucket of this.#buckets) {
      await insist(async () => {
        for (const { name } of await admin.snapshots.list(bucket)) await admin.snapshots.delete(bucket, name);
      });
    }
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  check(): string | undefined {
    for (const { states, ...taken } of this.#taken) {
      const violation = states && findPointInTimeViolation({ ...taken, states }, this.#writes);
      if (violation) return `${taken.readAs}, taken from ${taken.startedAt} to ${taken.endedAt} ms: ${violation}`;
      if (states) this.#coverage.count("snapshots: checked to be one moment");
    }
    return undefined;
  }

  async #change(client: QuorumFs): Promise<void> {
    const { largeShare, largeBytes = inlineBytesMax } = this.#plan;
    const random = this.#random;
    const call = { timeoutMs: random.pick(timeoutsMs) };
    const kind = random.weighted({ put: 16, delete: 4, restore: 1, purge: 1, expire: 1 });
    const path = random.pick(paths);
    const source = this.#taken.findLast(({ bucket, isDoomed }) => bucket === ownBucket && !isDoomed);
    if (kind === "put") {
      const line = `${(this.#count += 1)}|`;
      const content = Buffer.alloc((random.chance(largeShare) ? largeBytes : 0) + line.length, line);
      const put = client.put(`${ownBucket}/${path}`, content, { ...call, attributes: { line } });
      await this.#note({ path, state: hash("sha256", content) }, put);
    } else if (kind === "delete")
      await this.#note({ path, state: absent }, client.delete(`${ownBucket}/${path}`, call));
    else if (kind === "purge") await this.#note({ path: purgedPath, state: undefined }, purgeNewest(client));
    else if (kind === "expire") {
      // A pass goes on after a delete with an unknown outcome.
      this.#begin({ path: `${expiredFolder}g`, state: absent });
      await client.lifecycle.run(ownBucket, call);
    } else if (source) {
      const restore = client.snapshots.restore(`${ownBucket}/${restoredFolder}`, source.name, call);
      await this.#note({ path: `${restoredFolder}f`, state: undefined }, restore);
    } else return;
    this.#coverage.count(`snapshots: beside a ${kind}`);
  }

  #begin(change: Pick<Write, "path" | "state">): Write {
    const write = { ...change, startedAt: this.#cluster.world.nowMs, endedAt: Infinity };
    this.#writes.push(write);
    return write;
  }

  async #note(change: Pick<Write, "path" | "state">, running: Promise<unknown>): Promise<void> {
    const write = this.#begin(change);
    await running;
    write.endedAt = this.#cluster.world.nowMs;
  }

  async #take(admin: QuorumFs): Promise<void> {
    const { world } = this.#cluster;
    const bucket = this.#random.chance(0.5) ? ownBucket : this.#random.pick(this.#buckets);
    const startedAt = world.nowMs;
    const { name, readAs } = await admin.snapshots.create(bucket, { ...patient, name: `s${(this.#count += 1)}` });
    const taken = { bucket, name, readAs, startedAt, endedAt: world.nowMs, isDoomed: false, answers: new Map() };
    this.#taken.push(taken);
    const isAnyDown = this.#cluster.dataNodes.some(({ isAlive, hasLeft }) => !isAlive && !hasLeft);
    this.#coverage.count(isAnyDown ? "snapshots: taken while a DataNode was down" : "snapshots: taken");
    await this.#read(taken);
  }

  async #delete(admin: QuorumFs, taken: Taken): Promise<void> {
    taken.isDoomed = true;
    await admin.snapshots.delete(taken.bucket, taken.name, patient);
  }

  async #read(taken: Taken): Promise<void> {
    const { bucket, readAs, answers } = taken;
    const client = this.#random.pick(this.#clients);
    const expectSame = (question: string, answer: string): void => {
      const first = answers.get(question) ?? answer;
      if (first !== answer) throw new Error(`${readAs} has changed: ${question} was ${first}, and is ${answer}`);
      answers.set(question, answer);
    };
    const list = async (delimiter: string) => {
      const entries = [];
      const pageSize = this.#random.pick([2, 1000, 1000]);
      for await (const entry of client.list(readAs, { ...patient, delimiter, pageSize })) entries.push(entry);
      const names = entries.map(({ name }) => name.slice(readAs.length + 1).replace(/\/.*/, "/"));
      expectSame("its top folder", [...new Set(names)].sort().join());
      return entries.filter((entry) => entry.kind === "file");
    };
    const files = await list("");
    expectSame("its listing", files.map(({ path }) => path).join());
    for (const file of files) expectSame(file.path, fingerprintOf(file));
    const stateOf = (path: string) => files.find((file) => file.path === path)?.etag ?? absent;
    if (bucket === ownBucket) taken.states = new Map(paths.map((path) => [path, stateOf(path)]));
    if (this.#random.chance(0.3)) await list("/");
    for (const { name, path } of files) {
      const found = await client.get(name, patient).catch((thrown: unknown) => {
        // The chunks of a deleted snapshot can go in the middle of a download.
        if (QuorumError.from(thrown).code !== "not_found" || taken.isDoomed) throw thrown;
      });
      expectSame(path, found ? fingerprintOf({ ...found.file, etag: hash("sha256", found.content) }) : absent);
    }
    this.#coverage.count("snapshots: read in full");
  }

  async #tolerate(step: Promise<unknown>): Promise<QuorumError | undefined> {
    try {
      await step;
      return undefined;
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (["internal", "invalid_argument", "permission_denied"].includes(error.code)) throw thrown;
      this.#coverage.count(`snapshots: ${error.code}`);
      return error;
    }
  }

  async #insist(step: () => Promise<unknown>, withinMs: number): Promise<void> {
    const { world } = this.#cluster;
    for (const endMs = world.nowMs + withinMs; ; await world.sleep(retryMs)) {
      const cause = await this.#tolerate(step());
      if (!cause) return;
      if (world.nowMs > endMs) throw new Error(`after healing, ${cause.code}: ${cause.message}`, { cause });
    }
  }
}

async function purgeNewest(client: QuorumFs): Promise<void> {
  for await (const entry of client.versions(ownBucket, { ...patient, prefix: purgedPath })) {
    if (entry.kind === "version") await client.delete(entry.name, { ...patient, versionId: entry.versionId });
    return;
  }
}

function fingerprintOf({ etag, size, version, modifiedAt, attributes }: FileInfo): string {
  return JSON.stringify([etag, size, version, modifiedAt, attributes]);
}
