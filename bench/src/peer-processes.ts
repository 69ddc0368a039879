/** Runs the servers of the other systems that the benchmarks compare QuorumFS with. */
import { type ChildProcess, execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { sleep } from "./load.js";
import { treeOf } from "./proc.js";

const readyTimeoutMs = 60_000;
const retryMs = 100;

export interface Servers extends AsyncDisposable {
  readonly pids: readonly number[];
}

/** The processes of one program, and the temporary directory in which they run. */
export class PeerProcesses {
  readonly directory: string;
  readonly #program: string;
  readonly #children: ChildProcess[] = [];
  readonly #exits: Promise<unknown>[] = [];
  #output = "";

  private constructor(program: string, directory: string) {
    this.#program = program;
    this.directory = directory;
  }

  /** Lets `setUp` spawn the servers. Disposing of the result kills them and removes their directory. */
  static async start<T>(
    program: string,
    parent: string,
    setUp: (processes: PeerProcesses) => Promise<T>,
  ): Promise<T & Servers> {
    const processes = new PeerProcesses(program, await mkdtemp(join(parent, "quorumfs-bench-")));
    const kill = (): void => {
      const running = processes.#children.filter((child) => child.exitCode === null && child.signalCode === null);
      // `quorumfs-server` has children, which would go on writing to the directory for a while.
      for (const pid of running.flatMap((child) => (child.pid === undefined ? [] : treeOf(child.pid))))
        process.kill(pid, "SIGKILL");
    };
    process.once("exit", kill);
    const stop = async (): Promise<void> => {
      process.off("exit", kill);
      kill();
      await Promise.all(processes.#exits);
      await rm(processes.directory, { recursive: true, force: true, maxRetries: 5 });
    };
    try {
      const result = await setUp(processes);
      return { ...result, pids: processes.#children.map(({ pid }) => pid ?? 0), [Symbol.asyncDispose]: stop };
    } catch (cause) {
      await stop();
      throw new Error(`${program} did not start:\n${processes.#output}`, { cause });
    }
  }

  /** Starts a server. @param launcher the words before its command @returns its process id */
  spawn(args: readonly string[], environment: NodeJS.ProcessEnv = {}, launcher: readonly string[] = []): number {
    const [program = "", ...words] = [...launcher, this.#program, ...args];
    const env = { ...process.env, ...environment };
    const child = spawn(program, words, { cwd: this.directory, env, stdio: ["ignore", "ignore", "pipe"] });
    child.stderr.setEncoding("utf8").on("data", (text: string) => (this.#output = (this.#output + text).slice(-2_000)));
    this.#children.push(child);
    this.#exits.push(once(child, "exit"));
    return child.pid ?? 0;
  }

  /** Runs the program as a command, and returns what it prints. */
  async run(args: readonly string[], input?: string): Promise<string> {
    const running = promisify(execFile)(this.#program, args, { cwd: this.directory, timeout: readyTimeoutMs });
    running.child.stdin?.end(input);
    return (await running).stdout.trim();
  }
}

/** Repeats an attempt until the servers are ready for it. */
export async function retry<T>(attempt: () => Promise<T>, everyMs = retryMs, timeoutMs = readyTimeoutMs): Promise<T> {
  for (const deadline = Date.now() + timeoutMs; ; await sleep(everyMs)) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

/** Returns undefined if the program is not on the PATH. */
export function versionOf(program: string, argument = "--version"): string | undefined {
  try {
    const output = execFileSync(program, [argument], { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] });
    return /RELEASE\.[\d-]+|git:\w+|\d+(\.\d+)+/.exec(output)?.[0] ?? "unknown";
  } catch {
    return undefined;
  }
}
