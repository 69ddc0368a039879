/** Machines as the manual sets them up, each on a small volume. No flag here may change a timer or a limit. */
import { execFile } from "node:child_process";
import { appendFileSync } from "node:fs";
import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { S3 } from "@aws-sdk/client-s3";
import { assert } from "@quorumfs/core";
import { commandScript, systemRandom } from "@quorumfs/platform";
import { type Child, describeExit, startChild } from "@quorumfs/service/process";
import { isGreen } from "../../adapters/health-check.js";
import { createVolume, unmountVolume } from "../../adapters/volumes.js";
import type { Watchdog } from "../../adapters/watchdog.js";
import { host, serverAddress, Servers } from "../../bed/servers.js";
import { expectThat } from "../expect.js";

export const volumeBytes = 256 * 2 ** 20;
/** The deadline of every request and wait. It is ample on a busy host, and far below `--retire-after` and the lease. */
export const patienceMs = 120_000;

const credentials = { accessKeyId: "daily", secretAccessKey: "secret-of-the-daily-run" };

interface Output {
  readonly succeeded: boolean;
  readonly stdout: string;
  readonly stderr: string;
}

export function s3ClientOf(address: string, { maxAttempts }: { readonly maxAttempts: number }): S3 {
  return new S3({
    endpoint: `http://${address}`,
    region: "us-east-1",
    forcePathStyle: true,
    credentials,
    defaultsMode: "legacy",
    maxAttempts,
    // No attempt is to spare for a connection that is reused while the server closes it.
    requestHandler: { httpAgent: { keepAlive: false }, socketTimeout: patienceMs },
  });
}

export class Server {
  readonly name: string;
  readonly volume: string;
  readonly keyFile: string;
  readonly port: number;
  readonly s3: S3;
  readonly #args: readonly string[];
  #child: Child | undefined;

  constructor({
    name,
    directory,
    port,
    args,
  }: {
    name: string;
    directory: string;
    port: number;
    args: readonly string[];
  }) {
    this.name = name;
    this.port = port;
    this.volume = join(directory, name);
    this.keyFile = `${this.volume}.keys`;
    this.#args = [
      ...["--host", host, "--port", String(port), "--machine", name, ...args],
      ...["--data-dir", join(this.volume, "data"), "--kms-key-file", this.keyFile],
    ];
    // A retry would hide a wrong answer.
    this.s3 = s3ClientOf(serverAddress(port, "s3"), { maxAttempts: 1 });
  }

  /** Stays true if it crashes, so that the next request fails. */
  get isStarted(): boolean {
    return this.#child !== undefined;
  }

  async start(): Promise<void> {
    this.#child = startChild(commandScript("quorumfs-server"), this.#args, {
      environment: { QUORUMFS_ACCESS_KEY: credentials.accessKeyId, QUORUMFS_SECRET_KEY: credentials.secretAccessKey },
      onLine: (line) => appendFileSync(`${this.volume}.log`, `${line}\n`),
    });
    await this.#child.ready;
  }

  isReady(): Promise<boolean> {
    return isGreen(`http://${serverAddress(this.port, "readyz")}/readyz`, patienceMs);
  }

  /** @throws QuorumError unless it stops cleanly */
  async stop(): Promise<void> {
    assert(this.#child !== undefined, "only a started server is stopped");
    await this.#child.stop(patienceMs);
    const exit = await this.#child.exited;
    this.#child = undefined;
    expectThat(exit.code === 0, `${this.name} did not stop cleanly: ${describeExit(exit)}`);
  }

  /** What `du` shows for a directory of its volume. */
  async diskUsage(directory: string): Promise<number> {
    // It fails if a file goes meanwhile, but still prints the sum.
    const { stdout } = await execute("du", ["-s", "--block-size=1", join(this.volume, directory)]);
    return Number.parseInt(stdout);
  }

  async close(): Promise<void> {
    this.s3.destroy();
    await this.#child?.stop(0);
  }
}

export class Cluster {
  /** That of its context. */
  readonly name: "main" | "backup";
  readonly servers: Server[] = [];
  readonly #directory: string;
  readonly #watchdog: Watchdog;

  constructor(name: Cluster["name"], directory: string, watchdog: Watchdog) {
    this.name = name;
    this.#directory = directory;
    this.#watchdog = watchdog;
  }

  /** Starts the machines with these named keys, and logs in. Call `close` also if it fails. */
  async start(count: number, keys: readonly string[]): Promise<void> {
    const directory = this.#directory;
    // The ports do not depend on the seed, so that runs can share a host.
    const plan = await Servers.plan(count, { dataDir: join(directory, this.name), random: systemRandom() });
    for (const [index, port] of plan.ports.entries()) {
      const server = new Server({ name: `${this.name}-${index + 1}`, directory, port, args: plan.argsFor(port) });
      this.#watchdog.add("mount", server.volume);
      await createVolume(server.volume, { kind: "tmpfs", bytes: volumeBytes });
      this.servers.push(server);
      await writeKeyFile(server.keyFile, keys);
    }
    await Promise.all(this.servers.map((server) => server.start()));
    const endpoints = plan.ports.map((port) => serverAddress(port, "supernode"));
    for (const args of [
      ["login", ...endpoints.slice(0, 1), "--secret-file", plan.secretFile],
      ["context", "add", this.name, ...endpoints],
    ]) {
      const { succeeded, stderr } = await this.#run(args);
      expectThat(succeeded, stderr);
    }
  }

  quorumfs(args: readonly string[]): Promise<Output> {
    return this.#run([...args, "--context", this.name]);
  }

  /** Runs the command line, which sees no login but those of this run. */
  #run(args: readonly string[]): Promise<Output> {
    const { NODE_OPTIONS, NODE_COMPILE_CACHE } = process.env;
    const variables = { HOME: this.#directory, NODE_OPTIONS, NODE_COMPILE_CACHE };
    return execute(process.execPath, [commandScript("quorumfs"), ...args], variables);
  }

  /** @param keepsData copies each volume's data to the directory first */
  async close(keepsData: boolean): Promise<void> {
    await Promise.all(this.servers.map((server) => server.close()));
    for (const { volume } of this.servers.splice(0)) {
      if (keepsData) await execute("cp", ["-a", join(volume, "data"), `${volume}.data`]);
      await unmountVolume(volume);
      this.#watchdog.remove("mount", volume);
    }
  }
}

export async function writeKeyFile(path: string, lines: readonly string[]): Promise<void> {
  await writeFile(`${path}.new`, `${lines.join("\n")}\n`, { mode: 0o600 });
  await rename(`${path}.new`, path);
}

function execute(program: string, args: readonly string[], variables: NodeJS.ProcessEnv = {}): Promise<Output> {
  const env = { PATH: process.env["PATH"], ...variables };
  return new Promise((resolve) => {
    execFile(program, args, { env, timeout: patienceMs }, (error, stdout, stderr) =>
      resolve({
        succeeded: error === null,
        stdout,
        stderr: stderr.trim() || `exit with ${error?.code ?? error?.signal ?? 0}`,
      }),
    );
  });
}
