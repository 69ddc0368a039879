import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Login, parseLogin, type QuorumFs } from "@quorumfs/client";
import { binary } from "../processes/built.js";
import { Program } from "../processes/program.js";

/** A cluster of real processes on its own ports, for tests of TLS and access keys. */
export class SecureCluster implements AsyncDisposable {
  readonly directory: string;
  readonly #programs = new Map<number | "supernode", Program>();
  readonly #ports = new Map<number | "supernode", number>();
  readonly #clients: QuorumFs[] = [];
  readonly #nodes: number;

  private constructor(directory: string, nodes: number) {
    this.directory = directory;
    this.#nodes = nodes;
  }

  /** @param nodes how many DataNodes {@link ready} waits for */
  static async create({ nodes = 3 } = {}): Promise<SecureCluster> {
    return new SecureCluster(await mkdtemp(join(tmpdir(), "quorumfs-secure-")), nodes);
  }

  /** Starts a cluster with TLS from the beginning. Each DataNode holds every file. */
  static async start({ nodes = 3 } = {}): Promise<SecureCluster> {
    const cluster = await SecureCluster.create({ nodes });
    try {
      await cluster.startSuperNode("--tls", "required", "--replicas", String(nodes));
      const token = cluster.joinToken;
      await Promise.all(Array.from({ length: nodes }, (_, at) => cluster.startNode(at + 1, "--join", token)));
      await cluster.ready();
      return cluster;
    } catch (thrown) {
      await cluster[Symbol.asyncDispose]();
      throw thrown;
    }
  }

  get endpoint(): string {
    return this.addressOf("supernode");
  }

  addressOf(member: number | "supernode"): string {
    return `127.0.0.1:${this.#ports.get(member) ?? 0}`;
  }

  program(member: number | "supernode"): Program {
    const program = this.#programs.get(member);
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
    const directory = join(this.directory, "supernode");
    await this.#start("supernode", ["--console-port", "off", "--data-dir", directory, ...args]);
  }

  async startNode(node: number, ...args: readonly string[]): Promise<void> {
    const directory = join(this.directory, `node-${node}`);
    const superNode = args.includes("--join") ? [] : ["--supernode", this.endpoint];
    const own = ["--node-id", String(node), "--metrics-port", "off", "--data-dir", directory];
    await this.#start(node, [...superNode, ...own, ...args]);
  }

  async stop(member: number | "supernode", signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const program = this.program(member);
    program.signal(signal);
    await program.ended;
  }

  /** Connects a client that is closed with the cluster. */
  async client(login: Login | false): Promise<QuorumFs> {
    const client = await connect({ endpoints: [this.endpoint], login });
    this.#clients.push(client);
    return client;
  }

  async ready(login?: Login | false): Promise<void> {
    const client = await this.client(login ?? (await this.login()));
    for (;;) {
      const { ready, nodes } = await client.status();
      if (ready && nodes.filter(({ state }) => state === "up").length === this.#nodes) return;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await Promise.all([...this.#programs.values()].map((program) => program[Symbol.asyncDispose]()));
    await rm(this.directory, { recursive: true, force: true });
  }

  async #start(member: number | "supernode", args: readonly string[]): Promise<void> {
    const port = this.#ports.get(member) ?? 0;
    const script = binary(member === "supernode" ? "supernode" : "datanode");
    const logs = ["--log-dir", join(this.directory, "logs"), "--log-level", "warn"];
    const program = new Program(script, ["--port", String(port), ...logs, ...args]);
    this.#programs.set(member, program);
    await program.said(/^ready \S+/m);
    this.#ports.set(member, Number(/^ready \S+:(\d+)$/m.exec(program.stdout)?.[1]));
  }
}
