import { type ChildProcess, spawn } from "node:child_process";
import { threadPool } from "@quorumfs/platform";

export interface Ending {
  readonly code: number | null;
  readonly signal: string | null;
}

/** Keeps the QuorumFS settings of the person who runs the tests away from the programs that they start. */
export function ownEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(QUORUMFS_|JEST)/.test(name)));
}

/** A program that runs alongside the test, with its output captured. */
export class Program implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly ended: Promise<Ending>;
  stdout = "";
  stderr = "";
  #running = true;
  readonly #waiting: (() => void)[] = [];

  constructor(
    script: string,
    args: readonly string[],
    environment: Readonly<Record<string, string>> = {},
    cwd?: string,
    /** A command that runs the rest of its line in its own place, such as `nsenter`. */
    enter: readonly string[] = [],
  ) {
    const [program, ...rest] = [...enter, process.execPath, script, ...args];
    this.#child = spawn(program, rest, {
      cwd,
      env: { ...ownEnvironment(), ...threadPool.environmentOf(script), ...environment },
      // Such a server stops when its input ends.
      stdio: [environment["QUORUMFS_EXIT_WITH_PARENT"] ? "pipe" : "ignore", "pipe", "pipe"],
    });
    this.#child.stdout?.setEncoding("utf8").on("data", (text: string) => {
      this.stdout += text;
      this.#wake();
    });
    this.#child.stderr?.setEncoding("utf8").on("data", (text: string) => {
      this.stderr += text;
      this.#wake();
    });
    this.ended = new Promise((resolve) => {
      this.#child.on("close", (code, signal) => {
        this.#running = false;
        resolve({ code, signal });
        this.#wake();
      });
    });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** The `host:port` that a server prints after `ready`. */
  get address(): string {
    return /^ready (\S+)/m.exec(this.stdout)?.[1] ?? "";
  }

  get consoleUrl(): string {
    return /^console (.*)$/m.exec(this.stdout)?.[1] ?? "";
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Resolves when the text appears on stdout or stderr; rejects if the program exits first. */
  async said(text: string | RegExp): Promise<void> {
    const matches = () => [this.stdout, this.stderr].some((said) => said.search(text) >= 0);
    while (!matches()) {
      if (!this.#running) throw new Error(`it ended without saying ${text}:\n${this.stdout}\n${this.stderr}`);
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
  }

  /** Resolves when the program's `progress <bytes>` line reaches this value, or when it exits. */
  async reached(bytes: number): Promise<void> {
    const farthest = () => Number(/progress (\d+)(?![^]*progress )/.exec(this.stdout)?.[1] ?? -1);
    while (this.#running && farthest() < bytes) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    if (!this.#running) return;
    this.signal(signal);
    // Longer than any server's own grace period.
    const timer = setTimeout(() => this.signal("SIGKILL"), 20_000);
    await this.ended;
    clearTimeout(timer);
  }

  #wake(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }
}

/** Whether a process with this id exists. Zombies do not count. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
