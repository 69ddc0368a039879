import { connect, type QuorumFs } from "@quorumfs/client";
import { type Cluster, localPorts, startCluster } from "@quorumfs/test-support";
import { until, untilInSync } from "./until.js";
import { background, binaryScript } from "./clone.js";

/**
 * Runs the current binaries on the subdirectories `supernode`, `datanode-1` and so on, whether new or existing. A
 * DataNode takes any free port, since its store identifies it. It keeps that for restarts, because a move takes 30 s.
 */
export class ServerCluster {
  readonly client: QuorumFs;
  /** The SuperNode's `host:port`. */
  readonly endpoint: string;
  readonly consoleUrl: string;
  readonly #servers: Cluster<"manual">;

  private constructor(client: QuorumFs, servers: Cluster<"manual">) {
    const { address, consoleUrl } = servers.programs.get("supernode");
    this.client = client;
    this.endpoint = address;
    this.consoleUrl = consoleUrl;
    this.#servers = servers;
  }

  /** Resolves when every node is up and lacks nothing. */
  static async start(options: {
    readonly directory: string;
    readonly nodes: readonly number[];
  }): Promise<ServerCluster> {
    const { directory, nodes } = options;
    const servers = await startCluster({ kind: "manual", directory });
    const args = ["--port", "0", "--console-port", "0", "--initial-nodes", String(nodes.length)];
    const superNode = await servers.run(binaryScript("quorumfs-supernode"), "supernode", args, background);
    const cluster = new ServerCluster(await connect({ endpoints: [superNode.address] }), servers);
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
    const port = this.#servers.programs.get(`datanode-${id}`)?.address.split(":")[1] ?? String(await localPorts(1));
    const args = [
      ...["--supernode", this.endpoint, "--node-id", String(id), "--port", port, "--metrics-port", "0"],
      ...["--zone", `rack-${id}`, "--capacity", capacity],
    ];
    await this.#servers.run(binaryScript("quorumfs-datanode"), `datanode-${id}`, args, background);
  }

  /** Resolves when the other nodes have noticed. */
  async stopNode(id: number): Promise<void> {
    await this.#servers.programs.get(`datanode-${id}`)?.stop();
    await until(`DataNode ${id} is down`, async () =>
      (await this.client.nodes()).some((node) => node.id === id && node.state === "down"),
    );
  }

  async close(): Promise<void> {
    await this.client.close();
    await this.#servers.close();
  }
}
