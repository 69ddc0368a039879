import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { connect, type Login, parseLogin, type QuorumFs } from "@quorumfs/client";
import { type Cluster, localPorts, type Program, startCluster } from "@quorumfs/test-support";
import { background, type BinaryName, binaryScript } from "./clone.js";
import { recordedPorts, redirectingEnvironment, redirectPorts } from "./redirect-ports.cjs";
import { until, untilInSync } from "./until.js";

const ids = [1, 2, 3];
/** Recorded ports: SuperNode n has port n, and DataNode n has port 10 + n. */
const dataNodePort = 10;
const metricsPort = { datanode: 4, s3: 5 };
const century = "36500d";

/**
 * Today's processes as a cluster with TLS: three SuperNodes, three DataNodes that encrypt with `node.key`, and an S3 gateway.
 * A new cluster's members join with tokens. Those of a stored cluster get none, so they depend on their stored certificates.
 */
export class SecureCluster {
  readonly endpoints = ids.map((id) => `127.0.0.1:${id}`);
  servers: Cluster<"manual">;
  /** What other processes need to reach the recorded addresses. */
  environment: Readonly<Record<string, string>> = {};
  login: Login;
  /** With the administrator's key. */
  client: QuorumFs;
  readonly #directory: string;
  #basePort = 0;
  #endRedirection = () => undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Resolves when every node is up and in sync. Call `close` even if it fails. */
  async start(): Promise<void> {
    this.servers = await startCluster({ kind: "manual", directory: this.#directory });
    this.#basePort = await localPorts(recordedPorts);
    this.#endRedirection = redirectPorts(this.#basePort);
    this.environment = redirectingEnvironment(this.#basePort);
    const loginFile = join(this.#directory, "supernode-1/admin-login.json");
    const isNew = !existsSync(loginFile);
    // On a busy machine, the first layout takes longer than the last DataNode waits for its answer, and under TLS that
    // release then locks the node out. So a new cluster forms only at a restart, once all have joined.
    if (isNew) await this.#startSuperNode(1, ["--initial-nodes", "4"]);
    else await Promise.all(ids.map((id) => this.#startSuperNode(id, [])));
    this.login = parseLogin(readFileSync(loginFile, "utf8"), loginFile);
    const client = (this.client = await this.connect(this.login));
    if (isNew) {
      // Only the patched release takes such a lease; a stored one is never shortened.
      for (const id of ids)
        await this.#startDataNode(id, ["--upload-lease", century, ...(await this.#join(client.security))]);
      await this.servers.programs.get("supernode-1").stop();
      await this.#startSuperNode(1, []);
      await untilInSync(client);
      await this.#startGateway(await this.#join(client.security));
      for (const id of [2, 3]) await this.#startSuperNode(id, await this.#join(client.superNodes));
    } else {
      await Promise.all([...ids.map((id) => this.#startDataNode(id, [])), this.#startGateway([])]);
    }
    await untilInSync(client);
    await until("three SuperNodes vote", async () => {
      return (
        (await client.superNodes.list()).filter(({ role, state }) => role === "voter" && state === "up").length === 3
      );
    });
  }

  /** The caller closes the client. */
  connect(login: Login): Promise<QuorumFs> {
    return connect({ endpoints: this.endpoints, login, timeoutMs: 60_000 });
  }

  async leader(): Promise<Program> {
    const { address } = (await this.client.superNodes.list()).find(({ leader }) => leader);
    return this.servers.programs.get(`supernode-${this.endpoints.indexOf(address) + 1}`);
  }

  get s3Address(): string {
    return this.servers.programs.get("s3").address;
  }

  metricsUrl(of: keyof typeof metricsPort): string {
    return `http://127.0.0.1:${this.#port(metricsPort[of])}`;
  }

  async close(): Promise<void> {
    await this.client?.close();
    await this.servers?.close();
    this.#endRedirection();
  }

  async #join(tokens: Pick<QuorumFs["security"], "createJoinToken">): Promise<readonly string[]> {
    return ["--join", `${(await tokens.createJoinToken()).token}@${this.endpoints[0]}`];
  }

  #startGateway(joining: readonly string[]): Promise<void> {
    return this.#start("quorumfs-s3", "s3", [
      ...["--endpoint", this.endpoints.join(), "--port", "0", "--metrics-port", this.#port(metricsPort.s3)],
      ...["--abandon-uploads", century, ...joining],
    ]);
  }

  #startSuperNode(id: number, joining: readonly string[]): Promise<void> {
    return this.#start("quorumfs-supernode", `supernode-${id}`, [
      ...["--port", this.#port(id), "--advertise", `127.0.0.1:${id}`, "--tls", "required", "--console-port", "0"],
      ...joining,
    ]);
  }

  #startDataNode(id: number, more: readonly string[]): Promise<void> {
    return this.#start("quorumfs-datanode", `datanode-${id}`, [
      ...["--supernode", this.endpoints.join(), "--node-id", String(id), "--zone", `rack-${id}`, "--capacity", "1GiB"],
      ...["--port", this.#port(dataNodePort + id), "--advertise", `127.0.0.1:${dataNodePort + id}`],
      ...["--metrics-port", id === 1 ? this.#port(metricsPort.datanode) : "off"],
      ...["--encrypt-with", join(this.#directory, "node.key"), "--audit-keep", "3660d"],
      ...more,
    ]);
  }

  async #start(binary: BinaryName, name: string, args: readonly string[]): Promise<void> {
    await this.servers.run(binaryScript(binary), name, args, { ...background, ...this.environment });
  }

  #port(recorded: number): string {
    return String(this.#basePort + recorded);
  }
}
