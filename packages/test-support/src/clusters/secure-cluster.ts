import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Login, parseLogin, type QuorumFs } from "@quorumfs/client";
import { binaryScript } from "@quorumfs/local-cluster";
import { binary } from "../processes/built.js";
import type { Program } from "../processes/program.js";
import { waitUntil } from "../wait-until.js";
import { Servers } from "./servers.js";

type Member = number | "supernode" | "gateway";

const nameOf = (member: Member) => (typeof member === "number" ? `node-${member}` : member);

/** A cluster of real processes on its own ports, for tests of TLS and access keys. */
export class SecureCluster implements AsyncDisposable {
  readonly directory: string;
  readonly #servers: Servers;
  readonly #ports = new Map<Member, number>();
  readonly #clients: QuorumFs[] = [];
  readonly #nodes: number;

  private constructor(directory: string, nodes: number) {
    this.directory = directory;
    this.#servers = new Servers(directory);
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

  addressOf(member: Member): string {
    return `127.0.0.1:${this.#ports.get(member) ?? 0}`;
  }

  program(member: Member): Program {
    const program = this.#servers.get(nameOf(member));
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

  async stop(member: Member, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const program = this.program(member);
    program.signal(signal);
    await program.ended;
  }

  /** Connects a client that is closed with the cluster. */
  async client(login: Login | false, options: { timeoutMs?: number } = {}): Promise<QuorumFs> {
    const client = await connect({ endpoints: [this.endpoint], login, ...options });
    this.#clients.push(client);
    return client;
  }

  async ready(login?: Login | false): Promise<void> {
    const client = await this.client(login ?? (await this.login()));
    const isReady = async () => {
      const { ready, nodes } = await client.status();
      return ready && nodes.filter(({ state }) => state === "up").length === this.#nodes;
    };
    await waitUntil("the cluster is ready", isReady, 300_000);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await this.#servers.close();
    await rm(this.directory, { recursive: true, force: true });
  }

  /** Starts a member with no flags but its directories and these, and waits until it serves. */
  async launch(member: Member, args: readonly string[], variables = {}): Promise<Program> {
    const isNode = typeof member === "number";
    const script = member === "gateway" ? binaryScript("s3") : binary(isNode ? "datanode" : "supernode");
    const program = await this.#servers.start(script, nameOf(member), args, variables);
    this.#ports.set(member, Number(/^ready \S+:(\d+)$/m.exec(program.stdout)?.[1]));
    return program;
  }

  /** A member keeps its port across restarts. */
  async #start(member: Member, args: readonly string[]): Promise<void> {
    await this.launch(member, ["--port", String(this.#ports.get(member) ?? 0), "--log-level", "warn", ...args]);
  }
}
