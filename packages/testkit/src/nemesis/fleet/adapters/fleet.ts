/**
 * Twelve machines in three racks and a new one, a load balancer, and the operator's shell. HAProxy's settings and the
 * operator's commands are read from the manual.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Duplex } from "node:stream";
import { assert, noop } from "@quorumfs/core";
import { commandScript } from "@quorumfs/platform";
import { writeSecret } from "../../adapters/node-files.js";
import { expectThat } from "../../daily/expect.js";
import type { S3Target } from "../../load/messages.js";
import { appKey, Host, Lan, nameOf, ownAddress, run } from "../../network/adapters/lan.js";

const zones = ["a", "b", "c"];
const rackSize = 4;
const guides = new URL("../../../../../../docs/guides/", import.meta.url);
/** Only ends commands that hang. */
const hangMs = 900_000;

/** `ssh` hands its arguments to this process, and waits for it. */
const shellFunctions = `
quorumfs() { node "$cli" "$@"; }
ssh() { echo "$*" >&3; read -r <&3; }`;

export class Fleet {
  readonly racks: readonly (readonly Host[])[];
  /** Belongs into the first rack, and has never run. */
  readonly newcomer: Host;
  readonly balancer: S3Target;
  readonly #directory: string;

  private constructor(options: Pick<Fleet, "racks" | "newcomer" | "balancer"> & { readonly directory: string }) {
    this.racks = options.racks;
    this.newcomer = options.newcomer;
    this.balancer = options.balancer;
    this.#directory = options.directory;
  }

  /** Founds the cluster. `--peers` lists it rack by rack, as people do. */
  static async start(directory: string): Promise<Fleet> {
    const secretFile = join(directory, "secret");
    await writeSecret(secretFile);
    const numbers = Array.from({ length: zones.length * rackSize }, (_, index) => index + 1);
    const flags = ["--peers", numbers.map(nameOf).join(","), "--secret-file", secretFile];
    const proxied = ["--allow-http", "--trusted-proxy", ownAddress];
    const hostOf = (number: number, own: readonly string[]): Host =>
      new Host(number, directory, ["sh", commandScript("quorumfs-server"), ...flags, ...proxied, ...own]);
    const racks = zones.map((zone, index) =>
      numbers.slice(index * rackSize, (index + 1) * rackSize).map((number) => hostOf(number, ["--zone", zone])),
    );
    const newcomer = hostOf(numbers.length + 1, ["--zone", "a", "--host", nameOf(numbers.length + 1)]);
    const { hosts } = await Lan.connect(directory, [...racks.flat(), newcomer]);
    await Promise.all(racks.flat().map((host) => host.powerOn()));
    const fleet = new Fleet({ racks, newcomer, balancer: await startBalancer(directory, hosts), directory });
    await fleet.type(`quorumfs login ${nameOf(1)} --secret-file secret --timeout 2m`);
    return fleet;
  }

  get hosts(): readonly Host[] {
    return [...this.racks.flat(), this.newcomer];
  }

  /** @param address a machine's name or address, with or without a port */
  hostAt(address: string): Host {
    const host = this.hosts.find((one) => [one.name, one.address].includes(address.replace(/:\d+$/, "")));
    expectThat(host !== undefined, `there is no machine ${address}`);
    return host;
  }

  /**
   * Runs commands in the operator's shell. `ssh MACHINE systemctl restart quorumfs-server` returns once the new server
   * has been started, as with the package's unit.
   *
   * @returns the output of both streams, when the commands have ended and all restarted servers are ready
   */
  async type(script: string, onRestart: (host: Host) => void = noop): Promise<string> {
    const shell = spawn("bash", ["-ec", `exec 2>&1${shellFunctions}\n${script}`], {
      cwd: this.#directory,
      env: { PATH: process.env["PATH"], HOME: this.#directory, cli: commandScript("quorumfs") },
      stdio: ["ignore", "pipe", "ignore", "pipe"],
      timeout: hangMs,
    });
    const closed = once(shell, "close");
    const [, stdout, , ssh] = shell.stdio;
    assert(stdout !== null && ssh instanceof Duplex, "the shell has its pipes");
    let output = "";
    stdout.setEncoding("utf8").on("data", (text: string) => (output += text));
    const starts: Promise<void>[] = [];
    for await (const line of createInterface({ input: ssh })) {
      const [, machine] = /^(\S+) systemctl restart quorumfs-server$/.exec(line) ?? [];
      expectThat(machine !== undefined, `the run does not know ssh ${line}`);
      const host = this.hostAt(machine);
      onRestart(host);
      await host.stop();
      const start = host.powerOn();
      start.catch(noop);
      starts.push(start);
      ssh.write("\n");
    }
    await closed;
    expectThat(shell.exitCode === 0, `${script}\nhas failed:\n${output}`);
    await Promise.all(starts);
    return output;
  }
}

/** The code block of the manual that contains `part`. */
export function documented(page: string, part: string): string {
  const blocks = [...readFileSync(new URL(page, guides), "utf8").matchAll(/^```\w*\n([^]*?)^```$/gm)];
  const block = blocks.map(([, body = ""]) => body).find((body) => body.includes(part));
  expectThat(block !== undefined, `${page} has no block with ${part}`);
  return block;
}

/** It ends with the namespaces. */
async function startBalancer(directory: string, hosts: readonly Host[]): Promise<S3Target> {
  const [pem, settings] = [join(directory, "s3.pem"), join(directory, "haproxy.cfg")];
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", `${pem}.key`];
  const names = ["-subj", "/CN=s3", "-addext", `subjectAltName=IP:${ownAddress}`];
  await run("openssl", ["req", "-x509", ...key, ...names, "-out", pem]);
  const text = documented("S3.md", "backend gateways")
    .replace("/etc/haproxy/s3.pem", pem)
    .replace(/^ +server \S+ \S+:9000(.*)\n( +server .*\n)*/m, (_, options: string) =>
      hosts.map(({ name, address }) => `  server ${name} ${address}:9000${options}\n`).join(""),
    );
  writeFileSync(settings, text);
  await run("ip", ["link", "set", "lo", "up"]);
  const log = openSync(join(directory, "haproxy.log"), "a");
  spawn("haproxy", ["-db", "-n", "1000", "-f", settings], { stdio: ["ignore", log, log] });
  return { api: "s3", gateways: [`${ownAddress}:443`], key: appKey, authority: readFileSync(pem, "utf8") };
}
