import { afterEach, describe, expect, test } from "@jest/globals";
import {
  type Channel,
  type ConnectOptions,
  type Listener,
  type ListenOptions,
  type Network,
  QuorumError,
} from "@quorumfs/core";
import { FileServiceService, MaintenanceServiceService } from "@quorumfs/proto";
import { MemoryDisk, settle } from "@quorumfs/test-support/fakes";
import { SmallCluster } from "./support/small-cluster.js";

let cluster: SmallCluster;
afterEach(() => cluster.close());

/** One node's network, which records when the node starts and stops using it. */
class RecordedNetwork implements Network {
  readonly steps: string[] = [];
  readonly #network: Network;
  readonly #disk: MemoryDisk;
  readonly #commitsAtStart: number;
  #commitsBefore: number | undefined;

  constructor(network: Network, disk: MemoryDisk) {
    this.#network = network;
    this.#disk = disk;
    this.#commitsAtStart = disk.commits;
  }

  /** Number of commits before the first of these steps. */
  get commitsBefore(): number | undefined {
    return this.#commitsBefore;
  }

  connect(options: ConnectOptions): Channel {
    const channel = this.#network.connect(options);
    this.#step(`connect ${options.purpose}`);
    return new Proxy(channel, {
      get: (target, name) => {
        if (name === "close") return () => this.#step(`end ${options.purpose}`);
        const member: unknown = Reflect.get(target, name);
        return typeof member === "function" ? (member.bind(target) as unknown) : member;
      },
    });
  }

  async listen(options: ListenOptions): Promise<Listener> {
    this.#step("listen");
    const listener = await this.#network.listen(options);
    return {
      address: listener.address,
      close: (graceMs) => {
        this.#step("refuse callers");
        return listener.close(graceMs);
      },
    };
  }

  #step(step: string): void {
    this.steps.push(step);
    this.#commitsBefore ??= this.#disk.commits - this.#commitsAtStart;
  }
}

/** Ends node 1 and starts it again on its disk. */
async function restart(): Promise<RecordedNetwork> {
  cluster = await SmallCluster.start();
  await cluster.nodes[0]?.close();
  const disk = (cluster.disks[0] ?? new MemoryDisk()).crash();
  const network = new RecordedNetwork(cluster.network, disk);
  await cluster.startNode(0, disk, { network });
  return network;
}

describe("a DataNode", () => {
  test("on start, commits its incarnation, connects to peers, listens and joins, in that order", async () => {
    const { steps, commitsBefore } = await restart();
    expect(commitsBefore).toBe(1);
    expect(steps.slice(0, 4)).toEqual(["connect votes", "connect votes", "listen", "connect control"]);
  });

  test("on close, leaves the SuperNode, stops listening and disconnects from peers, in that order", async () => {
    const { steps } = await restart();
    steps.length = 0;
    await cluster.nodes[0]?.close();
    await cluster.nodes[0]?.close();
    expect(steps.filter((step) => !step.endsWith("bulk"))).toEqual([
      "end control",
      "refuse callers",
      "end votes",
      "end votes",
    ]);
  });

  test("answers only GetMemory until the cluster has accepted it", async () => {
    cluster = await SmallCluster.start();
    cluster.superNode.refusal = new QuorumError({ code: "unavailable", message: "not now" });
    const starting = cluster.startNode(3, new MemoryDisk());
    await settle();
    const channel = cluster.network.connect({ address: "node:20004", purpose: "files", identity: new Map() });
    const call = { timeoutMs: 1000 };
    const stat = { bucket: "files", path: "a", consistency: 0 };
    await expect(channel.unary(FileServiceService.stat, stat, call)).rejects.toThrow("has not joined its cluster yet");
    await expect(channel.unary(MaintenanceServiceService.getMemory, {}, call)).rejects.toThrow(
      "has never joined a cluster",
    );
    cluster.superNode.refusal = undefined;
    await cluster.clock.advance(1000);
    await starting;
    await cluster.clock.advance(1000);
    await expect(channel.unary(FileServiceService.stat, stat, call)).rejects.toMatchObject({ code: "not_found" });
  });

  test("leaves nothing running if its port is in use", async () => {
    cluster = await SmallCluster.start();
    await cluster.nodes[0]?.close();
    await settle();
    const timers = cluster.clock.timers;
    const disk = (cluster.disks[0] ?? new MemoryDisk()).crash();
    const network = new RecordedNetwork(cluster.network, disk);
    network.listen = () => Promise.reject(new QuorumError({ code: "unavailable", message: "the port is in use" }));
    await expect(cluster.startNode(0, disk, { network })).rejects.toThrow("the port is in use");
    await settle();
    const count = (step: string) => network.steps.filter((each) => each.endsWith(step)).length;
    expect(count("end votes")).toBe(count("connect votes"));
    expect(cluster.clock.timers).toBeLessThanOrEqual(timers);
  });
});
