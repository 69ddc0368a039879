import { type ChildProcess, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { resolve as resolvePath } from "node:path";
import { createInterface } from "node:readline";
import { commandScript, serverRuntime, threadPool } from "@quorumfs/platform";

/** Enough to count a million chunks. */
const startTimeoutMs = 120_000;
/** A server that has not shut down after this long is killed. */
const stopTimeoutMs = 10_000;

/** Node options that write a CPU profile to a directory on exit. */
export function profileOptions(name: string, directory: string | undefined): readonly string[] {
  return directory === undefined
    ? []
    : ["--cpu-prof", `--cpu-prof-dir=${directory}`, `--cpu-prof-name=${name}.cpuprofile`];
}

export interface ServerOptions {
  /** Where the server writes a CPU profile when it ends. */
  readonly profile?: string | undefined;
  /** The built clone whose server runs. Default: this one. */
  readonly clone?: string | undefined;
}

/** One of our servers, run by its own binary as users run it. */
export class ServerProcess {
  readonly name: string;
  /** Where it listens. */
  readonly address: string;
  /** Its output up to the point where it was ready. */
  readonly lines: readonly string[];
  /** Starts another process with the same arguments. */
  readonly startAgain: () => Promise<ServerProcess>;
  readonly #child: ChildProcess;

  private constructor(
    name: string,
    lines: readonly string[],
    child: ChildProcess,
    startAgain: () => Promise<ServerProcess>,
  ) {
    this.startAgain = startAgain;
    this.name = name;
    this.lines = lines;
    this.address = (lines.at(-1) ?? "").slice("ready ".length).trim();
    this.#child = child;
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Resolves when the server is ready. */
  static async start(
    name: string,
    binary: "supernode" | "datanode" | "s3" | "server",
    args: readonly string[],
    { profile, clone }: ServerOptions = {},
  ): Promise<ServerProcess> {
    const command = `quorumfs-${binary}` as const;
    const script = clone === undefined ? commandScript(command) : scriptIn(clone, command);
    const nodeOptions = [...serverRuntime.nodeOptions, ...profileOptions(name, profile)];
    const child = spawn(process.execPath, [...nodeOptions, script, ...args], {
      stdio: ["pipe", "pipe", "pipe"],
      env: {
        ...serverRuntime.environment,
        ...threadPool.environmentOf(commandScript(command)),
        ...process.env,
        QUORUMFS_EXIT_WITH_PARENT: "1",
        ...(binary !== "server" && { QUORUMFS_CONSOLE_PORT: "off" }),
      },
    });
    let said = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => (said = (said + text).slice(-2_000)));
    const lines: string[] = [];
    await new Promise<void>((resolve, reject) => {
      const fail = (why: string): void => {
        child.kill("SIGKILL");
        reject(new Error(`${name} did not start: ${why}\n${said}`));
      };
      const timer = setTimeout(() => fail("it took too long"), startTimeoutMs);
      child.once("error", (error) => fail(error.message));
      child.once("exit", (code, signal) => fail(`it ended with ${signal ?? `code ${code}`}`));
      createInterface({ input: child.stdout }).on("line", (line) => {
        lines.push(line);
        if (!line.startsWith("ready ")) return;
        clearTimeout(timer);
        child.removeAllListeners("exit");
        resolve();
      });
    });
    return new ServerProcess(name, lines, child, () => ServerProcess.start(name, binary, args, { profile, clone }));
  }

  async stop(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = new Promise<void>((resolve) => this.#child.once("exit", () => resolve()));
    this.#child.kill("SIGTERM");
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), stopTimeoutMs);
    await ended;
    clearTimeout(timer);
  }
}

/** The command's script in another clone, whose packages may be laid out differently. */
function scriptIn(clone: string, command: string): string {
  const { bin } = JSON.parse(readFileSync(resolvePath(clone, "package.json"), "utf8")) as {
    bin: Record<string, string>;
  };
  const script = bin[command];
  if (script === undefined) throw new Error(`the clone ${clone} has no command ${command}`);
  return resolvePath(clone, script);
}
