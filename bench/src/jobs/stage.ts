/** Where one round of jobs runs: a directory, single servers of both stores, and a shell that knows them by name. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { commandScript } from "@quorumfs/platform";
import { PeerProcesses, retry, type Servers } from "../peer-processes.js";

/** The S3 ports. The network namespace has no other users. */
export const ports = { ours: 9000, minio: 9100, ours2: 9200, minio2: 9300 } as const;
export type Server = keyof typeof ports;

export const rootUser = { name: "bench", password: "only-in-this-namespace" } as const;
const jobMsMax = 900_000;

export interface Job {
  readonly name: string;
  /** Shell commands: `ours`, and one for each peer. The fastest peer counts. */
  readonly commands: { readonly ours: string } & Readonly<Record<string, string>>;
  /** Fails unless our command has done its job. */
  readonly check?: string;
}

export interface Timing {
  readonly name: string;
  readonly seconds: Readonly<Record<string, number>>;
}

export class Stage implements AsyncDisposable {
  readonly timings: Timing[] = [];
  readonly #directory: string;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #running = new Map<string, Servers>();

  /** @param directory has the trees, and a `bin` with `quorumfs` */
  constructor(directory: string) {
    const { name, password } = rootUser;
    this.#directory = directory;
    this.#environment = {
      PATH: `${directory}/bin:${process.env["PATH"]}`,
      HOME: directory,
      MINIO_ROOT_USER: name,
      MINIO_ROOT_PASSWORD: password,
      MINIO_KMS_SECRET_KEY: `bench:${Buffer.alloc(32, 1).toString("base64")}`,
      MINIO_UPDATE: "off",
      MINIO_BROWSER: "off",
      AWS_ACCESS_KEY_ID: name,
      AWS_SECRET_ACCESS_KEY: password,
      AWS_REGION: "us-east-1",
      AWS_EC2_METADATA_DISABLED: "true",
      S3_ENDPOINT_URL: urlOf("minio"),
      RCLONE_LOG_LEVEL: "ERROR",
    };
    for (const [server, port] of Object.entries(ports)) {
      const remote = `RCLONE_CONFIG_${server.toUpperCase()}`;
      Object.assign(this.#environment, {
        [`MC_HOST_${server}`]: `http://${name}:${password}@127.0.0.1:${port}`,
        [`${remote}_TYPE`]: "s3",
        [`${remote}_PROVIDER`]: "Minio",
        [`${remote}_ENV_AUTH`]: "true",
        [`${remote}_ENDPOINT`]: `http://127.0.0.1:${port}`,
      });
    }
  }

  async sh(...commands: readonly string[]): Promise<void> {
    const options = { cwd: this.#directory, env: this.#environment, timeout: jobMsMax };
    await promisify(execFile)("bash", ["-ec", `exec </dev/null >/dev/null\n${commands.join("\n")}`], options);
  }

  /** Does nothing if it runs already. */
  async start(server: Server, flags: readonly string[] = []): Promise<void> {
    const program = server.startsWith("ours") ? commandScript("quorumfs-server") : "minio";
    const args = ["server", "data", "--address", `127.0.0.1:${ports[server]}`, ...flags];
    await this.keep(server, [program, ...args], `mc mb ${server}/first`);
  }

  /** Runs a program until the end of the round. @param ready is repeated until it succeeds */
  async keep(name: string, [program = "", ...args]: readonly string[], ready: string): Promise<void> {
    if (this.#running.has(name)) return;
    const running = await PeerProcesses.start(program, this.#directory, async (processes) => {
      processes.spawn(args, this.#environment);
      await retry(() => this.sh(ready));
      return {};
    });
    this.#running.set(name, running);
  }

  async time({ name, commands, check }: Job): Promise<void> {
    const seconds: Record<string, number> = {};
    for (const [who, command] of Object.entries(commands)) {
      // Nobody pays for what the previous program has left unwritten.
      await this.sh("sync", "sleep 0.2");
      const startedAtMs = performance.now();
      await this.sh(command);
      seconds[who] = Math.round(performance.now() - startedAtMs) / 1000;
    }
    if (check) await this.sh(check);
    this.timings.push({ name, seconds });
    process.stderr.write(`${name}: ${JSON.stringify(seconds)}\n`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.sh("umount --lazy mounted-* 2>/dev/null || true");
    for (const running of [...this.#running.values()].reverse()) await running[Symbol.asyncDispose]();
  }
}

export function urlOf(server: Server): string {
  return `http://127.0.0.1:${ports[server]}`;
}
