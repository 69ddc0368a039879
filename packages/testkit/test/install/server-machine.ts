import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ownEnvironment } from "@quorumfs/test-support";
import { Job, withoutRegistry } from "./shell.js";

/** A `quorumfs-server` on a loopback address of its own, with a clock that can be wrong. */
export class ServerMachine {
  /** It uses this many consecutive ports. The last is for S3. */
  static readonly ports = 182;
  readonly s3Address: string;
  readonly #folder: string;
  readonly #clockFile: string;
  readonly #args: readonly string[];
  #job: Job | undefined;

  /** @param folder has the files `secret` and `wrong-clock.cjs` */
  constructor({ folder, host, peers, port }) {
    const s3Port = port + ServerMachine.ports - 1;
    this.s3Address = `${host}:${s3Port}`;
    this.#folder = folder;
    this.#clockFile = join(folder, `${host}.clock`);
    const flags = { peers, host, port, machine: host, "s3-port": s3Port, "data-dir": host, "secret-file": "secret" };
    // Without a grace period, chunks that were wrongly retired are gone before the test ends.
    this.#args = [...Object.entries(flags).map(([name, value]) => `--${name}=${value}`), "--retire-after=0s"];
    this.setClockOffset(0);
  }

  /** @param root an installed package, or a built clone */
  start(root: string, ...flags: readonly string[]): Job {
    const clock = {
      NODE_OPTIONS: "--require ./wrong-clock.cjs",
      CLOCK_OFFSET_FILE: this.#clockFile,
    };
    const env = {
      ...ownEnvironment(),
      ...withoutRegistry,
      ...clock,
      QUORUMFS_EXIT_WITH_PARENT: "1",
      XDG_CONFIG_HOME: this.#folder,
    };
    this.#job = new Job(join(root, "packages/server/bin/quorumfs-server.js"), [...this.#args, ...flags], {
      cwd: this.#folder,
      env,
    });
    return this.#job;
  }

  /** Signals only the main process, as the systemd unit does. */
  async stop(): Promise<void> {
    await this.#job?.stopLeader();
  }

  setClockOffset(offsetMs: number): void {
    writeFileSync(this.#clockFile, String(offsetMs));
  }
}
