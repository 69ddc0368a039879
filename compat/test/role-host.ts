import { fork } from "node:child_process";
import { on, once } from "node:events";
import { join } from "node:path";
import { ownEnvironment } from "@quorumfs/test-support";
import { compatDirectory } from "./clone.js";

export interface Server {
  readonly address: string;
  stop(): Promise<void>;
}

/** One process for today's servers of one cluster at a time. With a process for each, most of the CPU time goes into starts. */
export class RoleHost {
  readonly #child;
  readonly #ended;

  constructor(environment = {}) {
    const env = { ...ownEnvironment(), UV_THREADPOOL_SIZE: "64", ...environment };
    this.#child = fork(join(compatDirectory, "test/host-roles.mjs"), { env, execArgv: [] }).setMaxListeners(0);
    this.#ended = once(this.#child, "exit");
  }

  /**
   * Resolves when the server is ready.
   *
   * @param name of its subdirectory, which begins with its role: `supernode`, `datanode-1` or `s3`
   */
  async start(directory: string, name: string, flags: readonly string[]): Promise<Server> {
    const args = ["--data-dir", join(directory, name), "--log-dir", join(directory, "logs"), ...flags];
    return { address: await this.#ask({ name, args }), stop: async () => void (await this.#ask({ name })) };
  }

  async close(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#ended;
  }

  async #ask(order: { readonly name: string; readonly args?: readonly string[] }): Promise<string> {
    this.#child.send(order);
    for await (const [{ name, address, failure }] of on(this.#child, "message", { close: ["exit"] })) {
      if (name !== order.name) continue;
      if (failure) throw new Error(`${name}: ${failure}`);
      return address;
    }
    throw new Error(`the process of ${order.name} has ended`);
  }
}
