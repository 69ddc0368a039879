/**
 * Restores machines, removes directories and moves clocks under an archive with locks and lifecycle rules. The operator
 * does only what the manual says: reseed a SuperNode that reports an old store, found the next generation if an
 * error asks for it, give up node ids that are gone, and set the clock right.
 */
import type { QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { Archive } from "../../archive.js";
import { Coverage } from "../../simulation/coverage.js";
import { BallotWatch } from "../check/ballot-watch.js";
import { DeletionWatch } from "../check/deletion-watch.js";
import { untilInSync } from "../check/in-sync.js";
import { SimulatedCluster, superNodeAddress } from "../cluster/simulated-cluster.js";
import type { SimulatedServer } from "../cluster/simulated-server.js";
import { playToEnd, type RunOptions, type SystemResult } from "../run-system.js";
import type { Volume } from "../storage/volume.js";
import type { World } from "../world/world.js";
import type { Accident, AccidentPlan } from "./accident-plan.js";

type Server = SimulatedServer<{ close(): Promise<void> }>;

/** A pass runs every five seconds, and 30 days outlast any run. */
const lifecycleDayMs = 120_000;
const leaderWaitMs = 10_000;
const healTimeoutMs = 180_000;
/** Long enough for peers to note how far a node has voted; RELIABILITY.md names this limit. */
const witnessedAfterMs = 2_000;
/** Long enough for a node that has started to find files without a record, and for retired chunks to go. */
const cleanUpMs = 15_000;

export function runAccidents(plan: AccidentPlan, options: RunOptions = {}): Promise<SystemResult> {
  return playToEnd(plan.seed, (world) => new AccidentRun(plan, world), options);
}

class AccidentRun {
  readonly coverage = new Coverage();
  readonly cluster: SimulatedCluster;
  readonly #plan: AccidentPlan;
  readonly #world: World;
  readonly #archive: Archive;
  readonly #deletions: DeletionWatch;
  /** The servers of one machine share its power and its clock. */
  readonly #machineOf = new Map<Server, number>();

  constructor(plan: AccidentPlan, world: World) {
    this.#plan = plan;
    this.#world = world;
    const cluster = (this.cluster = new SimulatedCluster({
      world,
      nodes: 0,
      superNode: { partitions: 16, initialNodes: plan.machines.length, lifecycleDayMs },
      dataNode: { compareEveryMs: 10_000, uploadLeaseMs: 30_000, retireAfterMs: 3_000, tombstoneGraceMs: 4_000 },
    }));
    const join = [superNodeAddress(cluster.superNode)];
    while (cluster.superNodes.length < plan.superNodes) cluster.flags.set(cluster.addSuperNode().machine, { join });
    for (const [machine, server] of cluster.superNodes.entries()) this.#machineOf.set(server, machine);
    for (const [machine, nodes] of plan.machines.entries()) {
      for (let count = 0; count < nodes; count += 1) {
        this.#machineOf.set(cluster.addDataNode({ machine: `machine${machine}` }), machine);
      }
    }
    this.#archive = new Archive(world.random.fork());
    this.#deletions = new DeletionWatch(cluster, this.#archive);
    const ballots = new BallotWatch();
    cluster.network.observe = (path, message) => {
      ballots.observe(path, message);
      this.#deletions.observe(path, message);
    };
  }

  async play(): Promise<void> {
    const { cluster } = this;
    // One by one, so that the first layout has all DataNodes of a machine.
    for (const server of this.#machineOf.keys()) {
      await server.start();
      void server.supervise();
    }
    const { client } = await cluster.connect();
    await this.#archive.create(client);
    await this.#archive.work(client);
    for (const accident of this.#plan.accidents) await this.#suffer(accident, client);
    const hasExpired = await this.#archive.addExpiredFile(client);
    await this.#world.sleep(cleanUpMs);
    for (const endMs = this.#world.nowMs + healTimeoutMs; !(await hasExpired()); await this.#world.sleep(2_000)) {
      if (this.#world.nowMs > endMs) throw new Error("lifecycle rules no longer run");
    }
    await this.#archive.audit(client);
  }

  check(): undefined {
    this.coverage.count("accidents: runs");
    this.coverage.count("accidents: deletions checked", this.#deletions.deletions);
    this.coverage.count("accidents: files kept", this.#archive.wanted.size);
  }

  /** @param client an application that stays connected throughout */
  async #suffer(accident: Accident, client: QuorumFs): Promise<void> {
    const { absent, boots, clock } = accident;
    const world = this.#world;
    const archive = this.#archive;
    if (clock?.from === "start") this.#moveClock(clock.machine, clock.byMs);
    const loseData = await archive.withPassingRule(client, () => this.#prepareLoss(accident, client));
    if (absent !== undefined) this.#powerOff(absent);
    await archive.addLockedBucket(client);
    await archive.work(client);
    await world.sleep(witnessedAfterMs);

    for (const { machine } of boots) this.#powerOff(machine);
    loseData();
    if (clock?.from === "boot") this.#moveClock(clock.machine, clock.byMs);
    // A new client knows only what the restored SuperNode tells it.
    const newcomer = this.#asNewClient((fresh) => archive.addLockedBucket(fresh).then(() => archive.work(fresh)));
    for (const { machine, afterMs } of boots) {
      await Promise.all([world.sleep(afterMs), afterMs > witnessedAfterMs && archive.work(client)]);
      for (const server of this.#serversOn(machine)) server.release();
    }
    await Promise.all([newcomer, this.#regainLeader(client)]);
    // The operator is not always quick.
    await world.sleep(world.random.pick([0, cleanUpMs]));
    await this.#asNewClient(async (admin) => {
      const idsInUse = () => this.cluster.dataNodes.flatMap(({ latest }) => (latest ? [latest.nodeId] : []));
      await untilInSync({ world, admin, withinMs: healTimeoutMs, idsInUse, mend: () => this.#reseed(admin) });
      await archive.work(admin);
    });
    if (clock) this.#moveClock(clock.machine, -clock.byMs);
  }

  /** Takes the snapshots. @returns a function that does the damage */
  async #prepareLoss(accident: Accident, client: QuorumFs): Promise<() => void> {
    const { victim, loss, restoredSuperNodes, earlySnapshots } = accident;
    const { superNodes, dataNodes } = this.cluster;
    const early = new Map<Volume, ReturnType<Volume["snapshot"]>>();
    for (const { volume } of earlySnapshots.flatMap((machine) => superNodes[machine] ?? [])) {
      early.set(volume, volume.snapshot());
      await this.#archive.addLockedBucket(client);
    }
    const victims = dataNodes.filter((server) => this.#machineOf.get(server) === victim);
    const restored = [
      ...superNodes.filter((_, machine) => restoredSuperNodes.includes(machine)),
      ...(loss === "snapshot" ? victims : []),
    ].map(({ volume }) => ({ volume, snapshot: early.get(volume) ?? volume.snapshot() }));
    return () => {
      this.#world.log(() => `machine ${victim} loses: ${loss}; SuperNodes restored: ${restoredSuperNodes.join()}`);
      this.coverage.count(`accidents: DataNodes: ${loss}`);
      this.coverage.count(`accidents: ${restoredSuperNodes.length} of ${superNodes.length} SuperNodes restored`);
      for (const { volume, snapshot } of restored) volume.restore(snapshot);
      for (const { volume } of victims) {
        if (loss === "records") volume.loseRecords();
        else if (loss === "chunks") volume.loseChunks();
        else if (loss === "disk") volume.lose();
      }
    };
  }

  /** @returns what is still wrong, apart from the DataNodes' data */
  async #reseed(admin: QuorumFs): Promise<string | undefined> {
    try {
      if (!(await admin.status()).outdated) {
        const stopped = this.cluster.dataNodes.find(({ running }) => !running);
        return stopped && `${stopped.machine.name} does not run: ${stopped.ended.at(-1)?.message}`;
      }
      await admin.superNodes.reseed();
      this.coverage.count("accidents: reseeds");
      return "the SuperNode needed another reseed";
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (error.code === "internal") throw error;
      await this.#followAdvice(error.message);
      return error.message;
    }
  }

  /** A new client cannot connect without a leader. */
  async #regainLeader(client: QuorumFs): Promise<void> {
    for (const endMs = this.#world.nowMs + healTimeoutMs; ; await this.#world.sleep(1_000)) {
      try {
        await client.superNodes.list({ timeoutMs: leaderWaitMs });
        return;
      } catch (thrown) {
        if (this.#world.nowMs > endMs) throw thrown;
        await this.#followAdvice(QuorumError.from(thrown).message);
      }
    }
  }

  /** Reads the error as an operator does, so the run fails unless it names the mend. The flags stay set. */
  async #followAdvice(message: string): Promise<void> {
    const { superNodes, dataNodes, flags } = this.cluster;
    const [, voteless, generation] = /those at (.*) were restored.* --generation (\d+)/.exec(message) ?? [];
    const survivor = superNodes.find((server) => voteless?.includes(superNodeAddress(server)) === false);
    if (!survivor) return;
    const reseedFrom = dataNodes.flatMap(({ running }) => running?.address ?? []);
    flags.set(survivor.machine, { reseedFrom, generation: Number(generation) });
    await survivor.stop();
    this.coverage.count("accidents: new generations");
  }

  async #asNewClient(work: (client: QuorumFs) => Promise<void>): Promise<void> {
    const { client } = await this.cluster.connect();
    await work(client);
    await client.close();
  }

  #powerOff(machine: number): void {
    for (const server of this.#serversOn(machine)) {
      server.hold(Infinity);
      server.kill("power");
    }
  }

  #moveClock(machine: number, byMs: number): void {
    this.#world.log(() => `the clock of machine ${machine} jumps by ${byMs} ms`);
    this.coverage.count("accidents: clocks moved");
    for (const server of this.#serversOn(machine)) server.machine.jump(byMs);
  }

  #serversOn(machine: number): readonly Server[] {
    return [...this.#machineOf.keys()].filter((server) => this.#machineOf.get(server) === machine);
  }
}
