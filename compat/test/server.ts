import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { type BinaryName, binaryScript, ownEnvironment } from "./clone.js";

// Longer than any server's own shutdown grace period.
const stopTimeoutMs = 20_000;

/** One of our servers, as a process of its own that ends with this one. */
export class Server {
  /** The `host:port` that it prints after `ready`. */
  readonly address: string;
  /** The URL of a SuperNode's console. */
  readonly consoleUrl: string;
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess, said: string) {
    this.#child = child;
    this.consoleUrl = /^console (.*)$/m.exec(said)?.[1] ?? "";
    this.address = /^ready (.*)$/m.exec(said)?.[1] ?? "";
  }

  /** Resolves when it serves. @throws Error with its output, if it fails to start */
  static async start(binary: BinaryName, args: readonly string[], environment = {}, root?: string): Promise<Server> {
    const child = spawn(process.execPath, [binaryScript(binary, root), ...args], {
      env: { ...ownEnvironment(), QUORUMFS_EXIT_WITH_PARENT: "1", ...environment },
      stdio: ["pipe", "pipe", "pipe"],
    });
    let [stdout, stderr] = ["", ""];
    child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
    child.stdout.setEncoding("utf8");
    await new Promise<void>((resolve, reject) => {
      child.stdout.on("data", (text: string) => {
        stdout += text;
        if (/^ready .*\n/m.test(stdout)) resolve();
      });
      child.once("close", (code) => reject(new Error(`${binary} ended with code ${code}: ${stdout}${stderr}`)));
    });
    return new Server(child, stdout);
  }

  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = once(this.#child, "close");
    this.#child.kill(signal);
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), stopTimeoutMs);
    await ended;
    clearTimeout(timer);
  }
}
