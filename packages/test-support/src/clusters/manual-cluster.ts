/** Clusters whose processes start one by one, and stay down until the test starts them again. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect, type Login, parseLogin, type QuorumFs } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";
import { binaryScript, temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { binary } from "../processes/built.js";
import { Program } from "../processes/program.js";
import { patienceMs, waitUntil } from "../wait-until.js";

type Member = number | "supernode" | "gateway";

const nameOf = (member: Member) => (typeof member === "number" ? `node-${member}` : member);

/** Starts nothing yet. `ready` waits for `nodes` DataNodes. A given `directory` is kept. */
export async function startManual({ nodes = 3, directory = "" }) {
  const kept = { path: directory, remove: async () => {} };
  return new ManualCluster(directory ? kept : await temporaryDirectory("quorumfs-test-"), nodes);
}

/**
 * TLS from the beginning; each DataNode holds every file. `superNodeArgs` and `environment` go to the SuperNode.
 * `console` also turns on metrics and full logs, and `disks` names those of a single DataNode.
 */
export async function startSecure({
  console = false,
  nodes = 3,
  disks = [] as string[],
  superNodeArgs = [] as readonly string[],
  environment = {},
}) {
  const cluster = await startManual({ nodes: disks.length || nodes });
  try {
    const flags = ["--tls", "required", "--replicas", String(nodes), ...superNodeArgs];
    if (!flags.includes("--port")) flags.push("--port", "0", "--console-port", console ? "0" : "off");
    if (!console) flags.push("--log-level", "warn");
    const { consoleUrl } = await cluster.launch("supernode", flags, environment);
    const paths = disks.map((name) => join(cluster.directory, name));
    // The file `join` lets a DataNode use a directory that is not a mount point.
    await Promise.all(paths.map((path) => mkdir(path).then(() => writeFile(join(path, "join"), ""))));
    const args = ["--join", cluster.joinToken];
    if (paths.length > 0) args.push("--disks", paths.join(), "--machine", "rack-1");
    if (console) args.push("--supernode", cluster.endpoint, "--port", "0", "--metrics-port", "0");
    const start = (id: number) => (console ? cluster.launch(id, args) : cluster.startNode(id, ...args));
    await Promise.all(Array.from({ length: nodes }, (_, at) => start(at + 1)));
    await cluster.ready();
    const login = await cluster.login();
    const admin = await cluster.client(login, { timeoutMs: 60_000 });
    const pairOf = ({ accessKey = "", secretKey = "" } = {}): KeyPair => ({ accessKey, secretKey });
    return Object.assign(cluster, {
      admin,
      adminKey: pairOf(login.key),
      authority: login.authority,
      consoleUrl: consoleUrl.trim(),
      metricsUrl: /url=(\S+)\/metrics/.exec(cluster.program(1).stderr)?.[1] ?? "",
      keyFor: async (name: string, ...allow: string[]) => pairOf(await admin.keys.create(name, { allow })),
    });
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

class ManualCluster implements AsyncDisposable {
  readonly directory: string;
  /** By the name of their data directory. */
  readonly programs = new Map<string, Program>();
  readonly #ports = new Map<Member, number>();
  readonly #clients: QuorumFs[] = [];
  readonly #nodes: number;
  readonly #remove: () => Promise<void>;

  constructor(directory: Omit<TemporaryDirectory, "keep">, nodes: number) {
    this.directory = directory.path;
    this.#remove = () => directory.remove();
    this.#nodes = nodes;
  }

  get endpoints(): readonly string[] {
    return [this.endpoint];
  }

  get endpoint(): string {
    return this.addressOf("supernode");
  }

  addressOf(member: Member): string {
    return `127.0.0.1:${this.#ports.get(member) ?? 0}`;
  }

  program(member: Member): Program {
    const program = this.programs.get(nameOf(member));
    if (program) return program;
    throw new Error(`${member} was not started`);
  }

  /** The token that the SuperNode printed for new nodes. */
  get joinToken(): string {
    const [, token = ""] = /^join (\S+)$/m.exec(this.program("supernode").stdout) ?? [];
    return token.replace(/@.*/, `@${this.endpoint}`);
  }

  async login(): Promise<Login> {
    const path = join(this.directory, "supernode/admin-login.json");
    return { ...parseLogin(await readFile(path, "utf8"), path), endpoints: [this.endpoint] };
  }

  async startSuperNode(...args: readonly string[]): Promise<void> {
    await this.#start("supernode", ["--console-port", "off", ...args]);
  }

  async startNode(node: number, ...args: readonly string[]): Promise<void> {
    const superNode = args.includes("--join") ? [] : ["--supernode", this.endpoint];
    const own = ["--node-id", String(node), "--metrics-port", "off"];
    await this.#start(node, [...superNode, ...own, ...args]);
  }

  /** A second one finds what the first has kept. */
  async startGateway(joinToken = this.joinToken) {
    const program = await this.launch("gateway", ["--join", joinToken, "--port", "0", "--metrics-port", "off"]);
    return { url: `http://${program.address}`, program };
  }

  async stop(member: Member, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const program = this.program(member);
    program.signal(signal);
    await program.ended;
  }

  /** Connects a client that is closed with the cluster. */
  async client(login?: Login | false, options: { timeoutMs?: number } = {}): Promise<QuorumFs> {
    const client = await connect({ endpoints: this.endpoints, login: login ?? (await this.login()), ...options });
    this.#clients.push(client);
    return client;
  }

  async ready(login?: Login | false): Promise<void> {
    await using client = await this.client(login, { timeoutMs: patienceMs });
    const isReady = async () => {
      const { ready, nodes } = await client.status();
      return ready && nodes.filter(({ state }) => state === "up").length === this.#nodes;
    };
    await waitUntil("the cluster is ready", isReady, 300_000);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    // The SuperNodes stop last, since the others say goodbye to them.
    for (const isSuperNode of [false, true]) {
      const programs = [...this.programs].filter(([name]) => name.startsWith("supernode") === isSuperNode);
      await Promise.all(programs.map(([, program]) => program.stop()));
    }
    await this.#remove();
  }

  /** Runs any release's server, and resolves when it serves. @throws Error with its output, if it fails to start */
  async run(script: string, name: string, args: readonly string[], environment = {}): Promise<Program> {
    const places = ["--data-dir", join(this.directory, name), "--log-dir", join(this.directory, "logs")];
    const program = new Program(script, [...places, ...args], environment);
    this.programs.set(name, program);
    await program.said(/^ready .*\n/m);
    return program;
  }

  /** Starts a member with no flags but its directories and these, and waits until it serves. */
  async launch(member: Member, args: readonly string[], variables = {}): Promise<Program> {
    const isNode = typeof member === "number";
    const script = member === "gateway" ? binaryScript("s3") : binary(isNode ? "datanode" : "supernode");
    const program = await this.run(script, nameOf(member), args, variables);
    this.#ports.set(member, Number(/^ready \S+:(\d+)$/m.exec(program.stdout)?.[1]));
    return program;
  }

  /** A member keeps its port across restarts. */
  async #start(member: Member, args: readonly string[]): Promise<void> {
    await this.launch(member, ["--port", String(this.#ports.get(member) ?? 0), "--log-level", "warn", ...args]);
  }
}
