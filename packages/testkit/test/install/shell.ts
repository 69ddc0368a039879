import { rm } from "node:fs/promises";
import { type ChildProcessWithoutNullStreams, spawn, type SpawnOptionsWithoutStdio } from "node:child_process";
import { EventEmitter, once } from "node:events";

/** Installing downloads from a registry, which may be slow. */
export const timeoutMs = 600_000;

/** Far more than any other command takes. A command that hangs is then reported with its output. */
export const commandTimeoutMs = 300_000;

export interface Ran {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A command in its own process group, like a shell job. */
export class Job {
  readonly ended: Promise<Ran>;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #news = new EventEmitter();
  readonly #title: string;
  #stdout = "";
  #stderr = "";
  #isOver = false;

  constructor(command: string, args: readonly string[], options: SpawnOptionsWithoutStdio = {}) {
    this.#title = args.at(-1) ?? command;
    const child = (this.#child = spawn(command, args, { ...options, detached: true }));
    child.stdout.setEncoding("utf8").on("data", (text: string) => this.#news.emit("news", (this.#stdout += text)));
    child.stderr.setEncoding("utf8").on("data", (text: string) => this.#news.emit("news", (this.#stderr += text)));
    child.on("error", (error) => (this.#stderr += error.message));
    child.stdin.on("error", () => undefined);
    this.ended = new Promise((resolve) => {
      child.on("close", (code) => {
        this.#isOver = true;
        this.#news.emit("news");
        resolve({ code, stdout: this.#stdout, stderr: this.#stderr });
      });
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /**
   * Waits until the command prints a match on either stream.
   * @returns the first group, or else the match
   */
  async said(pattern: RegExp): Promise<string> {
    const signal = AbortSignal.timeout(commandTimeoutMs);
    for (;;) {
      const match = pattern.exec(this.#stdout) ?? pattern.exec(this.#stderr);
      if (match) return match[1] ?? match[0];
      if (this.#isOver || signal.aborted) throw this.#failure(`did not print ${pattern.source}`);
      await once(this.#news, "news", { signal }).catch(() => undefined);
    }
  }

  type(line: string): void {
    this.#child.stdin.write(`${line}\r`);
  }

  /** Closes the command's input and waits for it to exit. Kills it after `limitMs`. */
  async finish(input = "", limitMs = timeoutMs): Promise<Ran> {
    this.#child.stdin.end(input);
    const timer = setTimeout(() => void this.stop("SIGKILL"), limitMs);
    return this.ended.finally(() => clearTimeout(timer));
  }

  /** Like {@link finish}, but throws unless the exit code is 0. @returns the standard output */
  async succeed(input?: string, limitMs?: number): Promise<string> {
    const { code, stdout } = await this.finish(input, limitMs);
    if (code !== 0) throw this.#failure(code === null ? "was killed" : `exited with ${code}`);
    return stdout;
  }

  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    try {
      if (!this.#isOver && this.pid !== undefined) process.kill(-this.pid, signal);
    } catch {
      // The process has already exited.
    }
    await this.ended;
  }

  /** Leaves it to the command to stop the processes that it has started. */
  async stopLeader(): Promise<void> {
    this.#child.kill();
    await this.ended;
  }

  #failure(what: string): Error {
    return new Error(`${this.#title}\n… ${what}:\n${this.#stdout.slice(-4000)}\n${this.#stderr.slice(-4000)}`);
  }
}

export const removeTree = (path: string) => rm(path, { recursive: true, force: true });

/** The shell for scripts, which stops at the first failing command. */
export const bash = ["bash", "-e", "-o", "pipefail", "-c"] as const;

/** Node.js spends 0.1 s on these certificates at each start, and only a download needs them. */
export const withoutRegistry = { NODE_EXTRA_CA_CERTS: undefined };

/** npm settings: skip requests that the tests do not need, and refuse git dependencies as npm 12 does by default. */
export const npmSettings = {
  npm_config_prefer_offline: "true",
  npm_config_audit: "false",
  npm_config_fund: "false",
  npm_config_update_notifier: "false",
  npm_config_allow_git: "none",
  // npm starts the builds, and esbuild spends much of its time collecting garbage.
  GOGC: "400",
};
