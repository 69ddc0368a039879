import { join } from "node:path";
import { connect, type QuorumFs } from "@quorumfs/client";
import { localPorts } from "@quorumfs/test-support";
import { Server } from "./server.js";
import { until, untilInSync } from "./until.js";

/**
 * Runs the current binaries on the subdirectories `supernode`, `datanode-1` and so on, whether new or existing. A
 * DataNode takes any free port, since its store identifies it. It keeps that for restarts, because a move takes 30 s.
 */
export class ServerCluster {
  readonly client: QuorumFs;
  /** The SuperNode's `host:port`. */
  readonly endpoint: string;
  readonly consoleUrl: string;
  readonly #directory: string;
  readonly #superNode: Server;
  readonly #dataNodes = new Map<number, Server>();

  private constructor(client: QuorumFs, directory: string, superNode: Server) {
    this.client = client;
    this.endpoint = superNode.address;
    this.consoleUrl = superNode.consoleUrl;
    this.#directory = directory;
    this.#superNode = superNode;
  }

  /** Resolves when every node is up and lacks nothing. */
  static async start(options: {
    readonly directory: string;
    readonly nodes: readonly number[];
  }): Promise<ServerCluster> {
    const { directory, nodes } = options;
    const superNode = await Server.start("quorumfs-supernode", [
      ...["--port", "0", "--console-port", "0", "--initial-nodes", String(nodes.length)],
      ...["--data-dir", join(directory, "supernode"), "--log-dir", join(directory, "logs"), "--log-format", "none"],
    ]);
    const cluster = new ServerCluster(await connect({ endpoints: [superNode.address] }), directory, superNode);
    try {
      await Promise.all(nodes.map((id) => cluster.startNode(id)));
      await untilInSync(cluster.client);
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  async startNode(id: number, capacity = "1GiB"): Promise<void> {
    const port = this.#dataNodes.get(id)?.address.split(":")[1] ?? String(await localPorts(1));
    const node = await Server.start("quorumfs-datanode", [
      ...["--supernode", this.endpoint, "--node-id", String(id), "--port", port, "--metrics-port", "0"],
      ...["--zone", `rack-${id}`, "--capacity", capacity, "--data-dir", join(this.#directory, `datanode-${id}`)],
      ...["--log-dir", join(this.#directory, "logs"), "--log-format", "none"],
    ]);
    this.#dataNodes.set(id, node);
  }

  /** Resolves when the other nodes have noticed. */
  async stopNode(id: number): Promise<void> {
    await this.#dataNodes.get(id)?.stop();
    await until(`DataNode ${id} is down`, async () =>
      (await this.client.nodes()).some((node) => node.id === id && node.state === "down"),
    );
  }

  async close(): Promise<void> {
    await this.client.close();
    await Promise.all([...this.#dataNodes.values()].map((node) => node.stop()));
    await this.#superNode.stop();
  }
}
