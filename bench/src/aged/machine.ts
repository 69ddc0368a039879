/** What the jobs work with: a server that can be restarted, its command line, and further servers beside it. */
import { execFile } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { assert } from "@quorumfs/core";
import { commandScript } from "@quorumfs/platform";
import type { MemoryLimit } from "../memory-limit.js";
import { loginFlagsIn, type Server, startServer, type StoreName } from "./server.js";

export interface MachineOptions {
  readonly name: StoreName;
  readonly baseline: string | undefined;
  readonly volume: string;
  readonly objects: number;
  readonly limit: MemoryLimit;
}

/** A new lifecycle rule waits for an hour, which this makes a second. */
const shortDay = "--lifecycle-day=24s";
/** Enough for a rebuild. */
const startTimeoutMs = 12 * 3_600_000;

export class Machine implements AsyncDisposable {
  readonly options: MachineOptions;
  /** The commands that are running, and the further servers. */
  readonly otherPids = new Set<number>();
  readonly #others: Server[] = [];
  #server: Server | undefined;

  constructor(options: MachineOptions) {
    this.options = options;
  }

  get server(): Server {
    assert(this.#server !== undefined, "the server runs");
    return this.#server;
  }

  async start(flags: readonly string[] = []): Promise<void> {
    const { name, limit } = this.options;
    limit.evict();
    const options = { ...this.options, launcher: limit.launcher, flags: [shortDay, ...flags], startTimeoutMs };
    this.#server = await startServer(name, options);
  }

  async stop(): Promise<void> {
    await this.#server?.[Symbol.asyncDispose]();
    this.#server = undefined;
  }

  /** Starts an empty server on the same volume, outside the limit. @returns its directory */
  async startOther(address: string, flags: readonly string[]): Promise<string> {
    const volume = join(this.options.volume, address.replace(":", "-"));
    mkdirSync(volume);
    // It stands for another machine, and so must not take this one's processors.
    const other = await startServer("quorumfs", { volume, address, flags, launcher: ["nice"] });
    this.#others.push(other);
    for (const pid of other.pids) this.otherPids.add(pid);
    return volume;
  }

  async stopOthers(): Promise<void> {
    await Promise.all(this.#others.splice(0).map((other) => other[Symbol.asyncDispose]()));
    this.otherPids.clear();
  }

  logIn(endpoint: string): Promise<string> {
    return this.quorumfs(["login", endpoint, ...loginFlagsIn(this.options.volume), "--timeout=5m"]);
  }

  /** Runs a command in the volume's directory. @returns its output */
  async quorumfs(command: string | readonly string[], signal?: AbortSignal): Promise<string> {
    const { volume: cwd } = this.options;
    const args = typeof command === "string" ? command.split(" ") : command;
    // No variable may lead the command to the user's own cluster.
    const env = { PATH: process.env["PATH"], HOME: cwd };
    const running = promisify(execFile)(commandScript("quorumfs"), args, { cwd, env, signal });
    const { pid = 0 } = running.child;
    this.otherPids.add(pid);
    return (await running.finally(() => this.otherPids.delete(pid))).stdout;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.stop(), this.stopOthers()]);
  }
}
