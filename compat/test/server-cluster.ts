import { connect, type QuorumFs } from "@quorumfs/client";
import { localPorts } from "@quorumfs/test-support";
import { hostRole, type Server } from "./role-host.js";
import { until, untilInSync } from "./until.js";

/**
 * Runs today's servers on the subdirectories `supernode`, `datanode-1` and so on, whether new or existing. A DataNode
 * takes any free port, since its store identifies it. It keeps that for restarts, because a move takes 30 s.
 */
export class ServerCluster {
  client: QuorumFs;
  /** The SuperNode's `host:port`. */
  endpoint: string;
  consoleUrl: string;
  readonly #directory: string;
  readonly #ports = new Map<number, number>();
  readonly #running = new Map<number, Server>();
  #superNode: Server | undefined;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  /** Resolves when every node is up and lacks nothing. */
  static async start(options: {
    readonly directory: string;
    readonly nodes: readonly number[];
  }): Promise<ServerCluster> {
    const cluster = new ServerCluster(options.directory);
    try {
      await cluster.#startSuperNode(options.nodes.length);
      await Promise.all(options.nodes.map((id) => cluster.startNode(id)));
      await untilInSync(cluster.client);
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  async #startSuperNode(nodeCount: number): Promise<void> {
    const consolePort = await localPorts(1);
    const args = ["--port", "0", "--console-port", String(consolePort), "--initial-nodes", String(nodeCount)];
    this.#superNode = await hostRole(this.#directory, "supernode", args);
    this.endpoint = this.#superNode.address;
    this.consoleUrl = `http://127.0.0.1:${consolePort}`;
    this.client = await connect({ endpoints: [this.endpoint] });
  }

  async startNode(id: number, capacity = "1GiB"): Promise<void> {
    const port = this.#ports.get(id) ?? (await localPorts(1));
    this.#ports.set(id, port);
    const args = [
      ...["--supernode", this.endpoint, "--node-id", String(id), "--port", String(port), "--metrics-port", "0"],
      ...["--zone", `rack-${id}`, "--capacity", capacity],
    ];
    this.#running.set(id, await hostRole(this.#directory, `datanode-${id}`, args));
  }

  /** Resolves when the other nodes have noticed. */
  async stopNode(id: number): Promise<void> {
    await this.#running.get(id)?.stop();
    this.#running.delete(id);
    await until(`DataNode ${id} is down`, async () =>
      (await this.client.nodes()).some((node) => node.id === id && node.state === "down"),
    );
  }

  async close(): Promise<void> {
    await this.client?.close();
    await Promise.all([...this.#running.values()].map((server) => server.stop()));
    // It stops last, since the others say goodbye to it.
    await this.#superNode?.stop();
  }
}
