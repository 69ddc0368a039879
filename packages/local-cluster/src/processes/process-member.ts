import type { Clock } from "@quorumfs/core";
import { type Child, type Exit, startChild } from "@quorumfs/service/process";
import type { Party } from "../faults/party.js";

export interface ProcessMemberOptions {
  readonly party: Party;
  readonly address: string;
  readonly directory: string;
  readonly logFile: string;
  /** The binary's script. */
  readonly script: string;
  readonly args: readonly string[];
  readonly environment?: Readonly<Record<string, string>> | undefined;
  readonly clock: Clock;
  /** Called when the process exits without being asked to. `wasReady` is false if it was still starting. */
  readonly onUnexpectedExit: (member: ProcessMember, exit: Exit, wasReady: boolean) => void;
}

/** A cluster member that runs as a child process. Each restart creates a new process. */
export class ProcessMember {
  readonly party: Party;
  /** `host:port`. */
  readonly address: string;
  readonly directory: string;
  readonly logFile: string;
  readonly #options: ProcessMemberOptions;
  #child: Child | undefined;
  #stopping = false;
  #paused = false;

  constructor(options: ProcessMemberOptions) {
    this.#options = options;
    this.party = options.party;
    this.address = options.address;
    this.directory = options.directory;
    this.logFile = options.logFile;
  }

  /** The command line for starting it by hand. */
  get command(): string {
    return [this.#options.script, ...this.#options.args]
      .map((word) => (/^[\w@+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
      .join(" ");
  }

  get running(): boolean {
    return this.#child?.running === true;
  }

  /** Undefined while the member is not running. */
  get pid(): number | undefined {
    return this.#child?.running ? this.#child.pid : undefined;
  }

  /** Set for a SuperNode that serves the console. */
  get consoleUrl(): string | undefined {
    return this.#child?.consoleUrl;
  }

  /** Resolves when the process is ready, or rejects with the reason it failed to start. */
  async start(environment = this.#options.environment ?? {}): Promise<void> {
    if (this.running) return;
    const { script, args, onUnexpectedExit } = this.#options;
    this.#stopping = false;
    this.#paused = false;
    const child = startChild(script, args, { environment });
    this.#child = child;
    let wasReady = false;
    void child.exited.then((exit) => {
      if (!this.#stopping && this.#child === child) onUnexpectedExit(this, exit, wasReady);
    });
    await child.ready;
    wasReady = true;
  }

  get paused(): boolean {
    return this.#paused && this.running;
  }

  /** Sends SIGSTOP. The process freezes, but its connections stay open and the kernel still accepts data for it. */
  pause(): void {
    this.#paused = true;
    this.#child?.kill("SIGSTOP");
  }

  /** Sends SIGCONT. The process continues where it was paused. */
  resume(): void {
    this.#paused = false;
    this.#child?.kill("SIGCONT");
  }

  /** Stops the process gracefully, or kills it after the grace period. Resolves when it has exited. */
  async stop(): Promise<void> {
    this.#stopping = true;
    const child = this.#child;
    if (!child?.running) return;
    // Resume first, because a paused process cannot handle SIGTERM.
    this.resume();
    await child.stop();
  }

  /** Sends SIGKILL. The process is not restarted automatically. */
  async kill(): Promise<void> {
    this.#stopping = true;
    this.#child?.kill("SIGKILL");
    await this.#child?.exited;
  }
}
