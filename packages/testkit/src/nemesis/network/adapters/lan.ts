/**
 * The README's machines, each with its own network stack and host name, on one bridge. This process is on the bridge too,
 * and reaches them all, like a load balancer. No flag here may change a timer or a limit.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { S3 } from "@aws-sdk/client-s3";
import { assert, QuorumError } from "@quorumfs/core";
import { commandScript } from "@quorumfs/platform";
import { writeSecret } from "../../adapters/node-files.js";
import { signalTree } from "../../adapters/process-tree.js";
import { expectThat, failureText } from "../../daily/expect.js";
import type { NetworkConfig } from "../run.js";

export const bucket = "app";
/** That of this process. */
export const ownAddress = "10.0.0.1";
export const appKey = { accessKey: "app", secretKey: "secret-of-the-network-run" };
/** Far more than a healthy request takes, but a client that waits for a dead peer runs into it. */
const requestTimeoutMs = 10_000;
/** Only ends a start or a command that hangs. */
const hangMs = 300_000;

export interface Key {
  readonly accessKey: string;
  readonly secretKey: string;
}

export class Host {
  readonly name: string;
  address: string;
  readonly s3: S3;
  readonly #home: string;
  readonly #serverCommand: readonly string[];
  #server: ReturnType<typeof spawn> | undefined;

  constructor(number: number, directory: string, serverCommand: readonly string[]) {
    this.name = nameOf(number);
    this.address = `10.0.0.${10 + number}`;
    this.#home = join(directory, this.name);
    this.#serverCommand = serverCommand;
    this.s3 = this.s3With(appKey);
  }

  get isOn(): boolean {
    return this.#server !== undefined;
  }

  s3With({ accessKey, secretKey }: Key): S3 {
    return new S3({
      endpoint: `https://${this.name}:9000`,
      region: "us-east-1",
      forcePathStyle: true,
      credentials: { accessKeyId: accessKey, secretAccessKey: secretKey },
      defaultsMode: "legacy",
      // A retry would hide a failure.
      maxAttempts: 1,
      requestHandler: {
        httpsAgent: { keepAlive: false, rejectUnauthorized: false, timeout: requestTimeoutMs },
        socketTimeout: requestTimeoutMs,
        requestTimeout: requestTimeoutMs,
        throwOnRequestTimeout: true,
      },
    });
  }

  /** What the checks of its gateway and of the whole machine say: `ready`, or why not. */
  readiness(): Promise<readonly string[]> {
    const checks = ["9000/minio/health/ready", "7090/readyz"];
    return Promise.all(checks.map((check) => verdictAt(`http://${this.address}:${check}`).catch(failureText)));
  }

  async plugIn(): Promise<void> {
    mkdirSync(this.#home);
    for (const kind of ["net", "uts"]) writeFileSync(join(this.#home, kind), "");
    await run("unshare", [...this.#namespaces, "hostname", this.name]);
    const cable = ["link", "add", this.name, "master", "lan", "type", "veth", "peer", "name", "eth0"];
    await run("ip", [...cable, "netns", join(this.#home, "net")]);
    await this.shell(`ip link set lo up; ip address add ${this.address}/24 dev eth0; ip link set eth0 up`);
  }

  /** Resolves when its server says that it is ready. */
  async powerOn(): Promise<void> {
    await run("ip", ["link", "set", this.name, "up"]);
    const settings = {
      QUORUMFS_ACCESS_KEY: appKey.accessKey,
      QUORUMFS_SECRET_KEY: appKey.secretKey,
      QUORUMFS_BUCKETS: bucket,
    };
    const server = (this.#server = spawn("nsenter", [...this.#namespaces, ...this.#serverCommand], {
      cwd: this.#home,
      // Linux shares the processors among sessions. In a common one, all servers would get as much as one detached child.
      detached: true,
      env: { ...this.#environment, ...settings },
    }));
    server.stderr.on("data", (bytes: Buffer) => appendFileSync(`${this.#home}.log`, bytes));
    const isReady = new Promise<boolean>((settle) => {
      let said = "";
      server.stdout.on("data", (bytes: Buffer) => /^ready /m.test((said += bytes.toString())) && settle(true));
      server.once("exit", () => settle(false));
      setTimeout(() => settle(false), hangMs).unref();
    });
    expectThat(await isReady, `${this.name} has not become ready`);
  }

  /** The cable goes first, since a machine without power closes no connection. */
  async powerOff(): Promise<void> {
    const server = this.#server;
    assert(server?.pid !== undefined && server.exitCode === null, "only a running machine loses power");
    this.#server = undefined;
    await run("ip", ["link", "set", this.name, "down"]);
    signalTree(server.pid, "SIGKILL");
    await once(server, "exit");
  }

  /** Stops its server as systemd does. */
  async stop(): Promise<void> {
    const server = this.#server;
    assert(server !== undefined, "only a running server is stopped");
    this.#server = undefined;
    expectThat(server.kill("SIGTERM"), `the server of ${this.name} has ended by itself`);
    await once(server, "exit");
    expectThat(server.exitCode === 0, `the server of ${this.name} has not stopped cleanly`);
  }

  shell(script: string): Promise<string> {
    return run("nsenter", [...this.#namespaces, "sh", "-ec", script]);
  }

  /** Replaces the nftables rules for the packets that arrive here. */
  async filter(rules: readonly string[]): Promise<void> {
    const chain = ["type filter hook input priority 0", ...rules.map((rule) => `iif eth0 ${rule}`)].join("; ");
    await this.shell(`nft 'flush ruleset; table ip fault { chain input { ${chain}; }; }'`);
  }

  /** Runs the command line on this machine. @returns its JSON output */
  async quorumfs<Result>(args: readonly string[], { mayFail = false } = {}): Promise<Result> {
    const command = [...this.#namespaces, process.execPath, commandScript("quorumfs"), ...args, "-o", "json"];
    return JSON.parse(await run("nsenter", command, { env: this.#environment, mayFail })) as Result;
  }

  get #namespaces(): readonly string[] {
    return ["net", "uts"].map((kind) => `--${kind}=${join(this.#home, kind)}`);
  }

  get #environment(): NodeJS.ProcessEnv {
    const { PATH, NODE_OPTIONS, NODE_COMPILE_CACHE } = process.env;
    return { HOME: this.#home, PATH, NODE_OPTIONS, NODE_COMPILE_CACHE };
  }
}

export class Lan {
  readonly hosts: readonly Host[];
  readonly #hostsFile: string;

  private constructor(hosts: readonly Host[], hostsFile: string) {
    this.hosts = hosts;
    this.#hostsFile = hostsFile;
    this.#writeNames();
  }

  /** Founds a cluster, and logs in on each machine. */
  static async start(directory: string, { servers, release }: NetworkConfig): Promise<Lan> {
    const secretFile = join(directory, "secret");
    await writeSecret(secretFile);
    const numbers = Array.from({ length: servers }, (_, index) => index + 1);
    const flags = ["--peers", numbers.map(nameOf).join(","), "--secret-file", secretFile];
    const scriptOf = (number: number): string =>
      release && number <= release.machines
        ? resolve(release.directory, "packages/server/bin/quorumfs-server.js")
        : commandScript("quorumfs-server");
    const hosts = numbers.map((number) => new Host(number, directory, [process.execPath, scriptOf(number), ...flags]));
    const lan = await Lan.connect(directory, hosts);
    await Promise.all(hosts.map((host) => host.powerOn()));
    const login = ["login", nameOf(1), "--secret-file", secretFile, "--timeout", "2m"];
    await Promise.all(hosts.map((host) => host.quorumfs(login)));
    return lan;
  }

  /** Plugs the machines in, and leaves them off. */
  static async connect(directory: string, hosts: readonly Host[]): Promise<Lan> {
    const lan = new Lan(hosts, join(directory, "hosts"));
    await run("mount", ["--bind", lan.#hostsFile, "/etc/hosts"]);
    // Without an address of its own, the bridge would change it whenever a cable is pulled.
    await run("ip", ["link", "add", "lan", "up", "address", "02:00:00:00:00:01", "type", "bridge"]);
    await run("ip", ["address", "add", `${ownAddress}/24`, "dev", "lan"]);
    for (const host of hosts) await host.plugIn();
    return lan;
  }

  /** Gives a running machine a new address under its name. Nothing answers at the old one. */
  async move(host: Host): Promise<void> {
    const last = Math.max(...this.hosts.map(({ address }) => Number(address.split(".").at(-1))));
    host.address = `10.0.0.${last + 1}`;
    await host.shell(`ip -4 address flush dev eth0; ip address add ${host.address}/24 dev eth0`);
    this.#writeNames();
  }

  async heal(): Promise<void> {
    await Promise.all(this.hosts.map((host) => (host.isOn ? host.filter([]) : host.powerOn())));
  }

  #writeNames(): void {
    const lines = ["127.0.0.1 localhost", ...this.hosts.map(({ address, name }) => `${address} ${name}`)];
    writeFileSync(this.#hostsFile, `${lines.join("\n")}\n`);
  }
}

async function verdictAt(url: string): Promise<string> {
  const response = await fetch(url, { signal: AbortSignal.timeout(requestTimeoutMs) });
  const body = await response.text();
  return response.status === 200 ? "ready" : `unready (${body.trim()})`;
}

export function nameOf(number: number): string {
  return `n${number}`;
}

/** @param options.mayFail accepts any exit code, if there is output */
export function run(
  program: string,
  args: readonly string[],
  { env = process.env, mayFail = false } = {},
): Promise<string> {
  return new Promise((succeed, fail) => {
    execFile(program, args, { env, timeout: hangMs }, (cause, stdout, stderr) => {
      if (!cause || (mayFail && stdout !== "")) succeed(stdout);
      else fail(new QuorumError({ code: "internal", message: `${stderr}${stdout}`.trim() || cause.message, cause }));
    });
  });
}
