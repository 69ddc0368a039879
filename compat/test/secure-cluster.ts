import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { connect, type Login, parseLogin, type QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { background, binaryScript } from "./clone.js";
import { redirectingEnvironment, redirectPorts } from "./redirect-ports.cjs";
import { hostRole, type Server } from "./role-host.js";
import { until, untilInSync } from "./until.js";

const ids = [1, 2, 3];
/** Recorded ports: SuperNode n has port n, its console 5 + n, and DataNode n has port 10 + n. */
const dataNodePort = 10;
const consolePort = 5;
const metricsPort = { datanode: 4, s3: 5 };
const century = "36500d";

/**
 * Today's servers as a cluster with TLS: three SuperNodes, three DataNodes that encrypt with `node.key`, and an S3 gateway.
 * A new cluster's members join with tokens. Those of a stored cluster get none, so they depend on their stored certificates.
 */
export class SecureCluster {
  readonly endpoints = ids.map((id) => `127.0.0.1:${id}`);
  /** By the name of their data directory. */
  readonly servers = new Map<string, Server>();
  login: Login;
  /** With the administrator's key. */
  client: QuorumFs;
  readonly #directory: string;
  readonly #basePort: number;
  readonly #isHosted: boolean;
  #processes: Cluster<"manual"> | undefined;
  #endRedirection = () => undefined;

  /** @param options.isHosted the servers run in this process. Otherwise each has its own, which can be killed */
  constructor(
    directory: string,
    { basePort, isHosted = false }: { readonly basePort: number; readonly isHosted?: boolean },
  ) {
    this.#directory = directory;
    this.#basePort = basePort;
    this.#isHosted = isHosted;
  }

  /** Resolves when every node is up and in sync. Call `close` even if it fails. */
  async start(): Promise<void> {
    if (!this.#isHosted) this.#processes = await startCluster({ kind: "manual", directory: this.#directory });
    this.#endRedirection = redirectPorts(this.#basePort);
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
      await this.servers.get("supernode-1").stop();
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

  async leader(): Promise<{ readonly server: Server; readonly consoleUrl: string }> {
    const { address } = (await this.client.superNodes.list()).find(({ leader }) => leader);
    const id = this.endpoints.indexOf(address) + 1;
    return {
      server: this.servers.get(`supernode-${id}`),
      consoleUrl: `http://127.0.0.1:${this.#port(consolePort + id)}`,
    };
  }

  get s3Address(): string {
    return this.servers.get("s3").address;
  }

  metricsUrl(of: keyof typeof metricsPort): string {
    return `http://127.0.0.1:${this.#port(metricsPort[of])}`;
  }

  async close(): Promise<void> {
    await this.client?.close();
    // The SuperNodes stop last, since the others say goodbye to them.
    for (const isSuperNode of [false, true]) {
      const servers = [...this.servers].filter(([name]) => name.startsWith("supernode") === isSuperNode);
      await Promise.all(servers.map(([, server]) => server.stop()));
    }
    this.#endRedirection();
  }

  async #join(tokens: Pick<QuorumFs["security"], "createJoinToken">): Promise<readonly string[]> {
    return ["--join", `${(await tokens.createJoinToken()).token}@${this.endpoints[0]}`];
  }

  #startGateway(joining: readonly string[]): Promise<void> {
    return this.#start("s3", [
      ...["--endpoint", this.endpoints.join(), "--port", "0", "--metrics-port", this.#port(metricsPort.s3)],
      ...["--abandon-uploads", century, ...joining],
    ]);
  }

  #startSuperNode(id: number, joining: readonly string[]): Promise<void> {
    return this.#start(`supernode-${id}`, [
      ...["--port", this.#port(id), "--advertise", `127.0.0.1:${id}`, "--tls", "required"],
      ...["--console-port", this.#port(consolePort + id), ...joining],
    ]);
  }

  #startDataNode(id: number, more: readonly string[]): Promise<void> {
    return this.#start(`datanode-${id}`, [
      ...["--supernode", this.endpoints.join(), "--node-id", String(id), "--zone", `rack-${id}`, "--capacity", "1GiB"],
      ...["--port", this.#port(dataNodePort + id), "--advertise", `127.0.0.1:${dataNodePort + id}`],
      ...["--metrics-port", id === 1 ? this.#port(metricsPort.datanode) : "off"],
      ...["--encrypt-with", join(this.#directory, "node.key"), "--audit-keep", "3660d"],
      ...more,
    ]);
  }

  async #start(name: string, flags: readonly string[]): Promise<void> {
    const script = binaryScript(`quorumfs-${name.split("-")[0]}`);
    const environment = { ...background, ...redirectingEnvironment(this.#basePort) };
    const starting = this.#isHosted
      ? hostRole(this.#directory, name, flags)
      : this.#processes.run(script, name, flags, environment);
    this.servers.set(name, await starting);
  }

  #port(recorded: number): string {
    return String(this.#basePort + recorded);
  }
}
