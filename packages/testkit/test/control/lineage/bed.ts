import assert from "node:assert/strict";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, MaintenanceServiceService } from "@quorumfs/proto";
import { SimulatedCluster } from "../../../src/system/cluster/simulated-cluster.js";
import type { SimulatedProcess } from "../../../src/system/world/simulated-process.js";
import type { World } from "../../../src/system/world/world.js";

type Server = SimulatedCluster["superNode"] | SimulatedCluster["dataNodes"][number];

/** A simulated cluster whose machines an operator takes back to snapshots. */
export class Bed {
  readonly world: World;
  cluster: SimulatedCluster;
  /** Stays connected through all restores, as a gateway does. */
  client: QuorumFs;
  #process: SimulatedProcess;

  constructor(world: World) {
    this.world = world;
  }

  /** @returns the first SuperNode, then the DataNodes by id */
  async start({ nodes = 3, superNodes = 1, deadAfterMs = 0, witnessWaitMs = 0 } = {}): Promise<readonly Server[]> {
    const superNode = { partitions: 8, initialNodes: nodes, lifecycleDayMs: 1000, deadAfterMs };
    const cluster = new SimulatedCluster({
      world: this.world,
      nodes,
      superNode,
      dataNode: { retireAfterMs: 0, witnessWaitMs },
    });
    this.cluster = cluster;
    for (const server of [cluster.superNode, ...cluster.dataNodes]) await server.start();
    while (cluster.superNodes.length < superNodes) {
      const join = cluster.endpoints;
      const server = cluster.addSuperNode();
      cluster.flags.set(server.machine, { join });
      await server.start();
    }
    ({ client: this.client, process: this.#process } = await cluster.connect());
    await this.world.sleep(1000);
    return [cluster.superNode, ...cluster.dataNodes];
  }

  /** @returns a function that stops the whole cluster, restores these machines, and boots only them */
  snapshot(...servers: readonly Server[]): () => Promise<void> {
    const snapshots = servers.map(({ volume }) => volume.snapshot());
    return async () => {
      await this.world.sleep(1000);
      for (const server of [...this.cluster.superNodes, ...this.cluster.dataNodes]) server.kill("killed");
      await this.world.sleep(100);
      for (const [index, { volume }] of servers.entries()) volume.restore(snapshots[index]);
      await this.boot(...servers);
    };
  }

  /** Like {@link snapshot}, but the DataNodes stay down until the restore. They lose no vote, so no peer exposes them. */
  snapshotWhileDown(...nodes: readonly Server[]): () => Promise<void> {
    for (const node of nodes) node.kill("killed");
    return this.snapshot(this.cluster.superNode, ...nodes);
  }

  /** Does not wait for a DataNode to serve, since that may take one that is still down. */
  async boot(...servers: readonly Server[]): Promise<void> {
    for (const server of servers) void server.start();
    await this.world.sleep(4000);
  }

  /** Each start raises the revision, so that a restored store overtakes the true one. */
  async restartSuperNode(times: number): Promise<void> {
    for (let start = 0; start < times; start += 1) {
      await this.cluster.superNode.stop();
      await this.cluster.superNode.start();
    }
    await this.world.sleep(3000);
  }

  async operator(): Promise<QuorumFs> {
    return (await this.cluster.connect()).client;
  }

  /** Runs the command that the status names. @returns its warnings */
  async mend(): Promise<string> {
    const operator = await this.operator();
    const { outdated, condition } = await operator.status();
    assert(outdated, "the fork went unnoticed");
    assert.match(condition, /quorumfs supernode reseed$/);
    const { warnings } = await operator.superNodes.reseed();
    await this.world.sleep(6000);
    return warnings.join("\n");
  }

  async viewOf({ machine }: Server): Promise<Cluster> {
    const network = this.cluster.network.of(this.#process);
    const channel = network.connect({ address: `${machine.name}:7001`, purpose: "control", identity: new Map() });
    const memory = channel.unary(MaintenanceServiceService.getMemory, {}, { timeoutMs: 1000 });
    return (await memory.finally(() => channel.close())).cluster;
  }

  async bucketNames(): Promise<string> {
    return (await this.client.buckets.list()).map(({ name }) => name).join();
  }

  async expectHealthy(): Promise<void> {
    const { ready, condition } = await this.client.status();
    assert(ready, condition);
    await this.client.buckets.create("afterwards");
    await this.client.put("afterwards/a", "works");
    assert.equal((await this.client.superNodes.reseed()).rebuilt, false);
  }
}
