/** A simulated cluster with a locked bucket and one with a lifecycle rule, whose clocks a story can move. */
import assert from "node:assert/strict";
import { FileServiceService, PutRequest } from "@quorumfs/proto";
import { SimulatedCluster } from "../../../src/system/cluster/simulated-cluster.js";
import { World } from "../../../src/system/world/world.js";

export const dayMs = 86_400_000;
export const yearsMs = 730 * dayMs;
/** Enough that every node coordinates some. */
const paths = Array.from({ length: 12 }, (_, index) => `f${index}`);

export class Bed {
  readonly world = new World({ seed: 1 });
  readonly cluster: SimulatedCluster;
  readonly #machines: string[];
  readonly #config = { tombstoneGraceMs: 2000, retireAfterMs: 1000 };
  readonly #locked = [];
  #network;
  fs;
  /** The client's machine, whose clock is always right. */
  reference;

  /** @param machines a letter for each DataNode, which names its machine */
  constructor(machines: string) {
    this.#machines = machines.split("");
    const replicas = new Set(machines).size;
    const superNode = { replicas, partitions: 16, initialNodes: replicas };
    this.cluster = new SimulatedCluster({
      world: this.world,
      nodes: machines.length,
      superNode,
      dataNode: this.#config,
    });
  }

  async start(): Promise<void> {
    await this.cluster.superNode.start();
    await this.boot(this.#machines.join(""));
    const { client, process } = await this.cluster.connect();
    [this.fs, this.reference] = [client, process.machine];
    this.#network = this.cluster.network.of(process);
    const objectLock = { defaultRetention: { mode: "compliance", days: 30 } };
    await client.buckets.create("locked");
    await client.buckets.setSettings("locked", { versioning: "enabled", objectLock });
    await client.buckets.setSettings("files", { lifecycle: [{ id: "old", expireDays: 30 }] });
  }

  nodesOn(machines: string) {
    return this.cluster.dataNodes.filter((_, index) => machines.includes(this.#machines[index]));
  }

  async boot(machines: string): Promise<void> {
    const starts = this.nodesOn(machines).map((node) =>
      this.startOn(node, this.#machines[this.cluster.dataNodes.indexOf(node)]),
    );
    await Promise.all(starts);
    await this.world.sleep(3000);
  }

  startOn(node, machine: string): Promise<void> {
    this.#config.machine = machine;
    return node.start();
  }

  async addNode(machine: string): Promise<void> {
    const node = this.cluster.addDataNode();
    node.machine.jump(this.nodesOn(machine)[0].machine.wallMs() - node.machine.wallMs());
    this.#machines.push((this.#config.machine = machine));
    await node.start();
  }

  kill(machines: string): void {
    for (const node of this.nodesOn(machines)) node.kill("killed");
  }

  jump(machines: string, byMs: number): void {
    for (const { machine } of this.nodesOn(machines)) machine.jump(byMs);
  }

  /** Lets time really pass, by moving all clocks. */
  async pass(ms: number): Promise<void> {
    for (const machine of [...this.cluster.machines, this.reference]) machine.jump(ms);
    await this.settle();
  }

  settle(): Promise<void> {
    return this.world.sleep(7000);
  }

  /** Writes to both buckets, and checks the stamps. */
  async write(): Promise<void> {
    for (const path of paths) {
      const { file: plain } = await this.fs.put(`files/${path}`, "x");
      const { file } = await this.fs.put(`locked/${path}`, "x");
      this.#locked.push([`locked/${path}`, file.versionId]);
      for (const stampMs of [plain.modifiedAt, file.modifiedAt, file.lock.retention.until - 30 * dayMs]) {
        assert(Math.abs(stampMs - this.reference.wallMs()) < 60_000, `${path} has the wrong time`);
      }
    }
  }

  /** Has this node coordinate one write, without a retry, and checks the stamp. */
  async writeThrough({ machine }): Promise<void> {
    const request = PutRequest.fromPartial({ bucket: "locked", path: "direct", content: Buffer.from("x") });
    const channel = this.#network.connect({ address: `${machine.name}:7001`, purpose: "files", identity: new Map() });
    await channel.unary(FileServiceService.put, request, { timeoutMs: 10_000 });
    const { file } = await this.fs.stat("locked/direct");
    assert(Math.abs(file.lock.retention.until - 30 * dayMs - this.reference.wallMs()) < 60_000, "it is backdated");
  }

  /** Tries to purge the locked versions. @returns the distinct outcomes */
  async purge(): Promise<string> {
    const attempts = this.#locked.map(([name, versionId]) =>
      this.fs.delete(name, { versionId, timeoutMs: 1000 }).then(
        () => "purged",
        ({ code }) => code,
      ),
    );
    return [...new Set(await Promise.all(attempts))].join();
  }

  async expect(expiry: "nothing is due" | "paused" | "all is due"): Promise<void> {
    const expired = await this.fs.lifecycle.run("files").then(
      ({ files }) => files,
      ({ code }) => code,
    );
    const outcomes = {
      "nothing is due": [0, "permission_denied"],
      paused: ["unavailable", "unavailable"],
      "all is due": [paths.length, "purged"],
    };
    assert.deepEqual([expired, await this.purge()], outcomes[expiry]);
  }

  async events(): Promise<string> {
    const { events } = await this.fs.events({ kinds: ["clock", "expiry"] });
    return events
      .map(({ kind }) => kind)
      .reverse()
      .join();
  }
}
