import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Login, parseLogin, type QuorumFs } from "@quorumfs/client";
import { type ServerOptions, ServerProcess } from "./server-process.js";

const readyTimeoutMs = 30_000;
const pollMs = 50;

export interface BenchClusterOptions extends ServerOptions {
  /** The parent of the temporary data directory. Default: the system's temporary directory. */
  readonly parent?: string | undefined;
  /** Extra command-line arguments for the DataNodes. */
  readonly dataNodeArgs?: readonly string[];
  /** N. Default: 3. */
  readonly replicas?: number;
  /** How many DataNode services run. Default: N. */
  readonly nodes?: number;
  /** Requires TLS on all connections. Default: false. */
  readonly tls?: boolean;
}

/**
 * One SuperNode and three DataNodes, N/R/W 3/2/2, on free ports of loopback, with their data in a temporary directory.
 */
export class BenchCluster implements AsyncDisposable {
  readonly directory: string;
  readonly superNode: ServerProcess;
  readonly dataNodes: ServerProcess[];
  readonly #login: Login | false;

  private constructor(
    directory: string,
    superNode: ServerProcess,
    nodes: readonly ServerProcess[],
    login: Login | false,
  ) {
    this.#login = login;
    this.directory = directory;
    this.superNode = superNode;
    this.dataNodes = [...nodes];
  }

  get servers(): readonly ServerProcess[] {
    return [this.superNode, ...this.dataNodes];
  }

  /** Resolves when the cluster accepts writes. */
  static async start({
    parent = tmpdir(),
    profile,
    clone,
    dataNodeArgs = [],
    replicas = 3,
    nodes: count = replicas,
    tls = false,
  }: BenchClusterOptions): Promise<BenchCluster> {
    const directory = await mkdtemp(join(parent, "quorumfs-bench-"));
    const started: ServerProcess[] = [];
    const start = async (name: string, binary: "supernode" | "datanode", args: readonly string[]) => {
      const own = ["--data-dir", join(directory, name), "--log-dir", join(directory, "logs"), "--log-format", "none"];
      const server = await ServerProcess.start(name, binary, ["--port", "0", ...args, ...own], { profile, clone });
      started.push(server);
      return server;
    };
    try {
      const superNode = await start("supernode", "supernode", [
        "--replicas",
        String(replicas),
        ...(count > replicas ? ["--initial-nodes", String(count)] : []),
        "--tls",
        tls ? "required" : "off",
      ]);
      const { address } = superNode;
      const token = wordAfter("join ", superNode.lines)?.split("@")[0];
      const joining = token === undefined ? ["--supernode", address] : ["--join", `${token}@${address}`];
      const names = Array.from({ length: count }, (_, index) => `datanode-${index + 1}`);
      const nodes = await Promise.all(names.map((name) => start(name, "datanode", [...joining, ...dataNodeArgs])));
      const loginFile = wordAfter("login ", superNode.lines);
      const login = loginFile !== undefined && parseLogin(await readFile(loginFile, "utf8"), loginFile);
      const cluster = new BenchCluster(directory, superNode, nodes, login);
      await cluster.#ready();
      return cluster;
    } catch (error) {
      await Promise.all(started.map((server) => server.stop()));
      await rm(directory, { recursive: true, force: true });
      throw error;
    }
  }

  /** @param meanwhile runs while the DataNode is down, and gets its data directory */
  async restart(index: number, meanwhile?: (directory: string) => Promise<void>): Promise<ServerProcess> {
    const node = this.dataNodes[index];
    if (!node) throw new RangeError(`there is no DataNode ${index}`);
    await node.stop();
    await meanwhile?.(join(this.directory, node.name));
    return (this.dataNodes[index] = await node.startAgain());
  }

  connect(): Promise<QuorumFs> {
    return connect({ endpoints: [this.superNode.address], login: this.#login });
  }

  async #ready(): Promise<void> {
    await using client = await this.connect();
    for (const deadline = Date.now() + readyTimeoutMs; ;) {
      const { ready, condition, nodes } = await client.status();
      if (ready && nodes.every(({ state }) => state === "up")) return;
      if (Date.now() > deadline) throw new Error(`the cluster is not ready: ${condition}`);
      await new Promise((resolve) => setTimeout(resolve, pollMs));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.dataNodes.map((node) => node.stop()));
    await this.superNode.stop();
    await rm(this.directory, { recursive: true, force: true });
  }
}

function wordAfter(start: string, lines: readonly string[]): string | undefined {
  return lines.find((line) => line.startsWith(start))?.slice(start.length);
}
