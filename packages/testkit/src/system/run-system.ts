import type { QuorumFs } from "@quorumfs/client";
import { noop } from "@quorumfs/core";
import { checkLinearizable, formatTimeline } from "@quorumfs/workload-generator";
import { Coverage } from "../simulation/coverage.js";
import { BallotWatch } from "./check/ballot-watch.js";
import { untilOnlyReferencedChunks } from "./check/chunks.js";
import { LayoutWatch } from "./check/layout-watch.js";
import { resumeStoppedResize, untilInSync } from "./check/in-sync.js";
import { RedundancyWatch } from "./check/redundancy-watch.js";
import { SimulatedCluster } from "./cluster/simulated-cluster.js";
import { FaultRunner } from "./faults/fault-runner.js";
import type { SystemPlan } from "./plan/system-plan.js";
import { SnapshotLoad } from "./snapshots/snapshot-load.js";
import { Contents } from "./workload/contents.js";
import { History } from "./workload/history.js";
import { type Caller, SimulatedUser } from "./workload/simulated-user.js";
import { VersionedBucket } from "./workload/versioned-bucket.js";
import type { Machine } from "./world/machine.js";
import type { SimulatedProcess } from "./world/simulated-process.js";
import { World } from "./world/world.js";

export interface SystemResult {
  /** The violation that was found, if any. */
  readonly violation: string | undefined;
  /** Identical for two runs of the same plan. */
  readonly checksum: string;
  readonly events: number;
  readonly virtualMs: number;
  readonly coverage: Coverage;
  /** Empty unless the run was traced. */
  readonly trace: readonly string[];
}

/** Shortens leases and other periods of hours or days to seconds, so that they expire within a run. */
const shortenedTimes = { uploadLeaseMs: 12_000, retireAfterMs: 3_000, tombstoneGraceMs: 4_000 };

/** Only runs that flip bits scrub, since nothing else can see that damage. All others have to heal without. */
const scrubPeriodMs = 15_000;

/** A DataNode that is down this long is replaced, if enough others are up. */
const deadAfterMs = 20_000;

/** Two minutes of virtual time after the last fault: far longer than any automatic recovery takes. */
const healTimeoutMs = 120_000;

/** With default settings, an unreferenced chunk stays until it has not been read for ten minutes. */
const unreferencedChunkLifetimeMs = 600_000;

/** With `shortenedTimes`, long enough for the collectors of tombstones and chunks to make a pass. */
const collectionPassMs = 20_000;

export interface RunOptions {
  /** Whether the result has a readable trace. */
  readonly traced?: boolean;
  /** Receives the cluster before it starts. */
  readonly prepare?: (cluster: SimulatedCluster) => void;
}

/** Runs a plan to its end and checks the result. */
export function runSystem(plan: SystemPlan, options: RunOptions = {}): Promise<SystemResult> {
  return playToEnd(plan.seed, (world) => new SystemRun(plan, world), options);
}

function flipsBits({ faults }: SystemPlan): boolean {
  return faults.some(({ kind }) => kind === "bit flips");
}

/** A rise of N that is stopped leaves files with fewer copies, and rightly so, until the operator lets it go on. */
function mayStopResize({ faults }: SystemPlan): boolean {
  return faults.some(({ kind }) => kind === "resize") && faults.some(({ kind }) => kind === "stop change");
}

/** Plays a run in a world of its own, and turns whatever it throws into a violation. */
export async function playToEnd(
  seed: number,
  runIn: (world: World) => Pick<SystemRun, "cluster" | "coverage" | "play" | "check">,
  options: RunOptions,
): Promise<SystemResult> {
  const world = new World({ seed, readable: options.traced ?? false });
  const run = runIn(world);
  options.prepare?.(run.cluster);
  let violation: string | undefined;
  try {
    await world.run(run.play());
  } catch (thrown) {
    violation = thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown);
  }
  // A violation in the history is often the cause of a failed recovery, and is the more useful report.
  const historyViolation = run.check();
  if (historyViolation !== undefined)
    violation = violation === undefined ? historyViolation : `${historyViolation}\nthen: ${violation}`;
  const { coverage } = run;
  coverage.count("runs");
  for (const [event, count] of run.cluster.logs.counts) coverage.count(`log: ${event}`, count);
  coverage.count("events", world.events);
  coverage.count("virtual seconds", Math.round(world.nowMs / 1000));
  const { checksum, lines } = world.trace;
  return { violation, checksum, events: world.events, virtualMs: world.nowMs, coverage, trace: lines };
}

class SystemRun {
  readonly coverage = new Coverage();
  readonly #plan: SystemPlan;
  readonly #world: World;
  readonly #cluster: SimulatedCluster;
  readonly #history: History;
  readonly #versioned: VersionedBucket | undefined;
  readonly #snapshots: SnapshotLoad | undefined;
  readonly #contents = new Contents();
  readonly #ballots = new BallotWatch();
  readonly #layouts = new LayoutWatch();
  /** Indexed by slot. A client that dies is replaced in its slot. */
  readonly #clients: { process: SimulatedProcess; machine: Machine }[] = [];
  #clientsConnected = 0;
  /** Clients that have not finished their operations. */
  readonly #pendingWork = new Set<Promise<void>>();

  constructor(plan: SystemPlan, world: World) {
    this.#plan = plan;
    this.#world = world;
    this.#history = new History(world, this.#contents);
    const { nodes, partitions, buckets, hasShortLeases, versions } = plan;
    this.#versioned = versions && new VersionedBucket(world, plan, versions);
    const replicas = buckets[0]?.replicas ?? 3;
    const scrubs = { scrubPeriodMs: hasShortLeases && flipsBits(plan) ? scrubPeriodMs : 0 };
    const timeSettings = { compareEveryMs: 10_000, ...scrubs, ...(hasShortLeases ? shortenedTimes : {}) };
    this.#cluster = new SimulatedCluster({
      world,
      nodes,
      superNode: { replicas, partitions, initialNodes: nodes, deadAfterMs },
      dataNode: timeSettings,
    });
    this.#snapshots = plan.snapshots ? new SnapshotLoad(this, plan) : undefined;
    const redundancy = plan.largeBytes === undefined ? undefined : new RedundancyWatch(this, plan, this.#layouts);
    this.#cluster.network.observe = (path, message) => {
      redundancy?.observe(path, message);
      this.#ballots.observe(path, message);
      this.#layouts.observe(path, message);
    };
  }

  get cluster(): SimulatedCluster {
    return this.#cluster;
  }

  async play(): Promise<void> {
    const { buckets, clients, operations, faults, faultPhaseMs } = this.#plan;
    const cluster = this.#cluster;
    await cluster.start();
    for (const server of [cluster.superNode, ...cluster.dataNodes]) void server.supervise();
    const { client } = await cluster.connect();
    for (const { name, read, write, durability } of buckets) {
      await client.buckets.create(name, { readQuorum: read, writeQuorum: write, durability });
      this.coverage.count(`buckets: ${durability}`);
    }
    if (this.#versioned) {
      await this.#versioned.create(client);
      this.#track(this.#versioned.switchAsPlanned(client));
    }
    if (this.#snapshots) {
      await this.#snapshots.create(client);
      this.#track(this.#snapshots.work(client));
    }

    const runner = new FaultRunner({
      cluster,
      admin: client,
      coverage: this.coverage,
      seed: this.#plan.seed,
      clients: () => this.#clients.map(({ machine }) => machine),
      killClient: (index) => this.#killClient(index),
    });
    const slots = Array.from({ length: clients }, (_, slot) => slot);
    const faultPhase = runner.run(faults);
    for (const slot of slots) this.#startClient(slot, operations);
    const work = Promise.all(this.#pendingWork);
    await Promise.all([faultPhase, Promise.race([work, this.#world.sleep(faultPhaseMs)])]);
    this.#world.log(() => "all faults are healed");
    runner.heal();
    // Add a spare machine if the plan removes one, since a cluster of three cannot shrink.
    if (faults.some(({ kind }) => kind === "remove" || kind === "lost disk" || kind === "old disk")) {
      void cluster.addDataNode().supervise();
    }
    await Promise.race([work, this.#world.sleep(60_000)]);
    await this.#checkRecovery(client);
  }

  /** After healing, everything must work and every acknowledged write must be present. */
  async #checkRecovery(admin: QuorumFs): Promise<void> {
    const idsInUse = () => this.#cluster.dataNodes.flatMap(({ latest }) => (latest ? [latest.nodeId] : []));
    const mend = mayStopResize(this.#plan) && { mend: () => resumeStoppedResize(admin) };
    const inSync = untilInSync({ world: this.#world, admin, withinMs: healTimeoutMs, idsInUse, ...mend });
    const auditor = await this.#connect(this.#plan.clients);
    const user = this.#userOf(auditor);
    const names = this.#files;
    const reads = Promise.all(names.map((name) => user.readWithRetries(name, healTimeoutMs)));
    const writes = Promise.all(names.slice(0, 2).map((name) => user.writeWithRetries(name, healTimeoutMs)));
    await Promise.all([inSync, reads, writes]);
    while (this.#pendingWork.size > 0) await Promise.all(this.#pendingWork);
    await untilInSync({ world: this.#world, admin, withinMs: healTimeoutMs, idsInUse });
    await Promise.all(names.map((name) => user.readWithRetries(name, healTimeoutMs)));
    // Long enough for tombstones and retired chunks to be collected.
    const idleMs = this.#plan.hasShortLeases ? collectionPassMs : 0;
    if (this.#snapshots) await this.#snapshots.audit(admin, { idleMs, withinMs: healTimeoutMs });
    const inventory = await this.#versioned?.audit(auditor, healTimeoutMs);
    await untilOnlyReferencedChunks({
      cluster: this.#cluster,
      admin,
      coverage: this.coverage,
      files: names,
      published: () => this.#layouts.cluster,
      versionChunks: inventory?.chunks,
      // Without short leases, the check moves the clocks forward by whole days, so that leases expire.
      skipsDays: !this.#plan.hasShortLeases,
      mayScrub: !this.#plan.hasShortLeases && flipsBits(this.#plan),
      withinMs: healTimeoutMs + (this.#plan.hasShortLeases ? 0 : unreferencedChunkLifetimeMs),
    });
    if (!this.#versioned) return;
    await this.#world.sleep(idleMs);
    await this.#versioned.audit(auditor, healTimeoutMs);
  }

  get #files(): readonly string[] {
    const { buckets, filesPerBucket } = this.#plan;
    return buckets.flatMap(({ name }) => Array.from({ length: filesPerBucket }, (_, index) => `${name}/file${index}`));
  }

  /** Checks that the clients' history is linearizable, and that it keeps the guarantees for versions. */
  check(): string | undefined {
    const verdict = checkLinearizable(this.#history.operations);
    this.coverage.count("operations", this.#history.operations.length);
    this.coverage.count("votes seen", this.#ballots.votes);
    this.coverage.count("layouts published", this.#layouts.published);
    if (verdict.ok) return this.#versioned?.check(this.coverage) ?? this.#snapshots?.check();
    return `${verdict.file} is not linearizable:\n${formatTimeline(verdict.minimal)}`;
  }

  #startClient(slot: number, operations: number): void {
    this.#track(this.#runClient(slot, operations));
  }

  #track(task: Promise<void>): void {
    const work = task.finally(() => this.#pendingWork.delete(work));
    this.#pendingWork.add(work);
    work.catch((thrown: unknown) => this.#world.fail(thrown));
  }

  /** Resolves when the work is done or the client dies, even while it is still connecting. */
  async #runClient(slot: number, operations: number): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#connect(slot, (process) => process.onDeath(() => resolve()))
        .then((caller) => this.#versioned?.work(caller, operations) ?? this.#userOf(caller).work(operations))
        .then(resolve, reject);
    });
  }

  async #connect(slot: number, onProcess: (process: SimulatedProcess) => void = noop): Promise<Caller> {
    this.#clientsConnected += 1;
    const name = `c${this.#clientsConnected}`;
    // All clients but the second write as a gateway does.
    const { client, process } = await this.#cluster.connect(
      (process) => {
        this.#clients[slot] = { process, machine: process.machine };
        onProcess(process);
      },
      { writeShards: slot !== 1 },
    );
    return { name, client, random: process.world.random.fork() };
  }

  #userOf(caller: Caller): SimulatedUser {
    const { buckets, filesPerBucket, largeShare, largeBytes, thinkMs } = this.#plan;
    return new SimulatedUser({
      ...caller,
      world: this.#world,
      history: this.#history,
      contents: this.#contents,
      coverage: this.coverage,
      buckets: buckets.map((bucket) => bucket.name),
      filesPerBucket,
      largeShare,
      largeBytes,
      thinkMs,
    });
  }

  #killClient(index: number): void {
    const slot = index % this.#plan.clients;
    const client = this.#clients[slot];
    if (!client || client.process.isDead) return;
    this.#world.log(() => `${client.machine.name} dies`);
    client.process.kill("killed");
    this.#startClient(slot, this.#plan.operations >> 1);
  }
}
