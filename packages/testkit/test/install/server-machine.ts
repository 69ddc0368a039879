import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ownEnvironment } from "@quorumfs/test-support";
import { Job, withoutRegistry } from "./shell.js";

/** A `quorumfs-server` on a loopback address of its own, with a disk that has snapshots and a clock that can be wrong. */
export class ServerMachine {
  /** It uses this many consecutive ports. The last is for S3. */
  static readonly ports = 182;
  readonly s3Address: string;
  readonly #folder: string;
  readonly #data: string;
  readonly #args: readonly string[];
  readonly #variables: { readonly NODE_OPTIONS: string };
  #job: Job | undefined;

  /** @param folder has the files `secret` and `wrong-clock.cjs` */
  constructor({ folder, host, peers, port, variables }) {
    const s3Port = port + ServerMachine.ports - 1;
    this.s3Address = `${host}:${s3Port}`;
    this.#folder = folder;
    this.#variables = variables;
    this.#data = join(folder, host);
    const flags = { peers, host, port, machine: host, "s3-port": s3Port, "data-dir": host, "secret-file": "secret" };
    // Without a grace period, chunks that were wrongly retired are gone before the test ends.
    this.#args = [...Object.entries(flags).map(([name, value]) => `--${name}=${value}`), "--retire-after=0s"];
    this.setClockOffset(0);
  }

  /** @param bin the directory with the commands of an installation */
  start(bin: string, ...flags: string[]): Job {
    const clock = {
      NODE_OPTIONS: `${this.#variables.NODE_OPTIONS} --require ./wrong-clock.cjs`,
      CLOCK_OFFSET_FILE: `${this.#data}.clock`,
    };
    const env = {
      ...ownEnvironment(),
      ...withoutRegistry,
      ...this.#variables,
      ...clock,
      QUORUMFS_EXIT_WITH_PARENT: "1",
      XDG_CONFIG_HOME: this.#folder,
    };
    this.#job = new Job(join(bin, "quorumfs-server"), [...this.#args, ...flags], { cwd: this.#folder, env });
    return this.#job;
  }

  /** Signals only the main process, as the systemd unit does. */
  async stop(): Promise<void> {
    await this.#job?.stopLeader();
  }

  setClockOffset(offsetMs: number): void {
    writeFileSync(`${this.#data}.clock`, String(offsetMs));
  }

  takeSnapshot(): void {
    rmSync(`${this.#data}.snapshot`, { recursive: true, force: true });
    execFileSync("cp", ["-a", this.#data, `${this.#data}.snapshot`]);
  }

  /** Restores one directory, or everything. */
  restore(directory = ""): void {
    rmSync(join(this.#data, directory), { recursive: true });
    execFileSync("cp", ["-a", join(`${this.#data}.snapshot`, directory), join(this.#data, directory)]);
  }
}
