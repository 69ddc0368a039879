import { join } from "node:path";
import { connect, logIn, type QuorumFs } from "@quorumfs/client";
import { Program } from "../processes/program.js";

/** The processes of a cluster that a test starts one by one. Each has a name, which is that of its data directory. */
export class Servers {
  readonly #directory: string;
  readonly #programs = new Map<string, Program>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  get(name: string): Program | undefined {
    return this.#programs.get(name);
  }

  /** Resolves when it serves. @throws Error with its output, if it fails to start */
  async start(script: string, name: string, args: readonly string[], environment = {}): Promise<Program> {
    const places = ["--data-dir", join(this.#directory, name), "--log-dir", join(this.#directory, "logs")];
    const program = new Program(script, [...places, ...args], environment);
    this.#programs.set(name, program);
    await program.said(/^ready .*\n/m);
    return program;
  }

  /** The SuperNodes stop last, since the others say goodbye to them. */
  async close(): Promise<void> {
    for (const isSuperNode of [false, true]) {
      const programs = [...this.#programs].filter(([name]) => name.startsWith("supernode") === isSuperNode);
      await Promise.all(programs.map(([, program]) => program.stop()));
    }
  }
}

/** Logs in to a cluster with TLS. The caller closes the client. */
export async function connectAs(endpoint: string, key: Parameters<typeof logIn>[1]): Promise<QuorumFs> {
  const login = await logIn(endpoint, key);
  return connect({ endpoints: login.endpoints, login });
}
