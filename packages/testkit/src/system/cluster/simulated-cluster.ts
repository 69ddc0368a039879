import { connect, type ConnectOptions, type QuorumFs } from "@quorumfs/client";
import { type Clock, Pace } from "@quorumfs/core";
import { type DataNode, type DataNodeConfig, dataNodeConfig, isStoreUseless, startDataNode } from "@quorumfs/datanode";
import { Metrics } from "@quorumfs/service/metrics";
import { startSuperNode, type SuperNode, type SuperNodeConfig, superNodeConfig } from "@quorumfs/supernode";
import type { Prng } from "../../simulation/prng.js";
import { SimulatedNetwork } from "../network/simulated-network.js";
import { SimulatedContentFiles } from "../storage/simulated-content-files.js";
import { SimulatedDisk } from "../storage/simulated-disk.js";
import { Machine } from "../world/machine.js";
import { SimulatedLogs } from "../world/simulated-log.js";
import { SimulatedProcess } from "../world/simulated-process.js";
import type { World } from "../world/world.js";
import { SimulatedServer } from "./simulated-server.js";

const superNodePort = 7000;
const dataNodePort = 7001;

export interface ClusterOptions {
  readonly world: World;
  readonly nodes: number;
  readonly superNode: Partial<SuperNodeConfig>;
  readonly dataNode: Partial<DataNodeConfig>;
  /** Gives each server a pace and aligned timers, as its real process has. */
  readonly mayRest?: boolean;
  /** For several clusters on one network: the prefix of this one's machines, and its replicator. */
  readonly site?: {
    readonly name: string;
    readonly network: SimulatedNetwork;
    readonly runnerFor: (process: SimulatedProcess) => NonNullable<Parameters<typeof startSuperNode>[0]["runSite"]>;
  };
}

export function superNodeAddress({ machine }: { readonly machine: Machine }): string {
  return `${machine.name}:${superNodePort}`;
}

/** A whole cluster on virtual time: the production SuperNode and DataNodes on separate machines, and clients. */
export class SimulatedCluster {
  readonly world: World;
  readonly network: SimulatedNetwork;
  readonly logs = new SimulatedLogs();
  /** The first of {@link superNodes}. */
  readonly superNode: SimulatedServer<SuperNode>;
  /** The named keys of the SuperNodes, from their next start on. */
  keyHolder: Parameters<typeof startSuperNode>[0]["keyHolder"];
  readonly superNodes: SimulatedServer<SuperNode>[] = [];
  /** Extra configuration for a SuperNode's next start. */
  readonly flags = new Map<Machine, Partial<SuperNodeConfig>>();
  readonly dataNodes: SimulatedServer<DataNode>[] = [];
  /** Gives a DataNode spare records from its next start on. */
  readonly spares = new Map<Machine, Pick<Parameters<typeof startDataNode>[0], "spareDirectory">>();
  /** Another origin makes a DataNode take its files for a copy. */
  readonly origins = new Map<Machine, string>();
  /** Makes the DataNodes say that they share a volume, from their next start on. */
  volumeId: string | undefined;
  /** Of the SuperNode that has started last. */
  superNodeMetrics = new Metrics();
  readonly #options: ClusterOptions;
  readonly #random: Prng;
  #clients = 0;

  constructor(options: ClusterOptions) {
    this.#options = options;
    this.world = options.world;
    this.#random = options.world.random.fork();
    this.network = options.site?.network ?? new SimulatedNetwork(options.world);
    this.superNode = this.addSuperNode();
    for (let index = 0; index < options.nodes; index += 1) this.addDataNode();
  }

  get machines(): readonly Machine[] {
    return [...this.superNodes, ...this.dataNodes].map(({ machine }) => machine);
  }

  get endpoints(): readonly string[] {
    return this.superNodes.map(superNodeAddress);
  }

  /** Starts all servers and resolves when they are ready. */
  async start(): Promise<void> {
    await this.superNode.start();
    await Promise.all(this.dataNodes.map((node) => node.start()));
  }

  /** Adds a machine with an empty disk, without starting it. */
  addDataNode(flags: Partial<DataNodeConfig> = {}): SimulatedServer<DataNode> {
    const { world, network, logs } = this;
    const machine = this.#machine(`node${this.dataNodes.length + 1}`);
    const supernode = this.endpoints.join(",");
    const server = new SimulatedServer<DataNode>({
      deps: { world, network, logs },
      machine,
      isStoreUseless,
      program: ({ process, volume, onFatal, onLeft }) =>
        startDataNode({
          config: dataNodeConfig({
            host: machine.name,
            port: dataNodePort,
            supernode,
            capacityBytes: 2 ** 30,
            ...this.#options.dataNode,
            ...flags,
          }),
          network: network.of(process),
          disk: new SimulatedDisk({ volume, process }),
          storeOrigin: this.origins.get(machine) ?? "",
          ...this.spares.get(machine),
          ...(this.volumeId !== undefined && { volumeId: this.volumeId }),
          content: new SimulatedContentFiles({ volume, process }),
          clock: this.#clockOf(process),
          random: process.random,
          probe: { sample: () => ({ eventLoopDelayMs: 1, cpuFraction: 0.1, residentBytes: 2 ** 26 }) },
          log: logs.of(process),
          version: "simulated",
          onFatal,
          onLeft,
        }),
    });
    this.dataNodes.push(server);
    return server;
  }

  /** Connects a client on its own machine. @param onProcess receives its process before it connects */
  async connect(
    onProcess: (process: SimulatedProcess) => void = () => undefined,
    { writeShards = false } = {},
  ): Promise<{ readonly client: QuorumFs; readonly process: SimulatedProcess }> {
    this.#clients += 1;
    const machine = this.#machine(`client${this.#clients}`);
    this.network.addMachine(machine);
    const process = new SimulatedProcess({ name: machine.name, machine, world: this.world });
    onProcess(process);
    const client = await this.#connectFrom(process, this.endpoints, { writeShards });
    return { client, process };
  }

  /** Adds a machine with an empty disk, without starting it. */
  addSuperNode(): SimulatedServer<SuperNode> {
    const { world, network, logs } = this;
    const machine = this.#machine(this.superNodes.length === 0 ? "super" : `super${this.superNodes.length + 1}`);
    const server = new SimulatedServer<SuperNode>({
      deps: { world, network, logs },
      machine,
      program: ({ process, volume, onFatal, onLeft }) =>
        startSuperNode({
          config: superNodeConfig({
            host: machine.name,
            port: superNodePort,
            ...this.#options.superNode,
            ...this.flags.get(machine),
          }),
          network: network.of(process),
          disk: new SimulatedDisk({ volume, process }),
          clock: this.#clockOf(process),
          random: process.random,
          log: logs.of(process),
          metrics: (this.superNodeMetrics = new Metrics()),
          ...(this.#options.site && { runSite: this.#options.site.runnerFor(process) }),
          keyHolder: this.keyHolder,
          runLifecycle: async ({ address }, bucket, pass) => {
            const client = await this.#connectFrom(process, [address], { signal: pass.signal });
            try {
              await client.lifecycle.run(bucket, pass);
            } finally {
              await client.close();
            }
          },
          version: "simulated",
          onFatal,
          onLeft,
        }),
    });
    this.superNodes.push(server);
    return server;
  }

  #connectFrom(
    process: SimulatedProcess,
    endpoints: readonly string[],
    { writeShards = false, signal }: Pick<ConnectOptions, "writeShards" | "signal">,
  ): Promise<QuorumFs> {
    const { clock, random } = process;
    return connect({
      endpoints,
      network: this.network.of(process),
      clock,
      random,
      log: this.logs.of(process),
      timeoutMs: 60_000,
      writeShards,
      signal,
    });
  }

  #clockOf({ clock }: SimulatedProcess): Clock {
    return this.#options.mayRest ? Object.assign(clock, { pace: new Pace(clock), alignsTimers: true }) : clock;
  }

  #machine(name: string): Machine {
    return new Machine({
      name: (this.#options.site?.name ?? "") + name,
      world: this.world,
      turnMs: this.#random.pick([0, 0.01, 0.05]),
    });
  }
}
