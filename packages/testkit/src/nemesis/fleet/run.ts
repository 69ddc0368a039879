/**
 * Plays the faults one after another, each under a load of its own, and then audits all files. It waits for events and
 * counts requests, and checks no time limit of its own.
 */
import { connect, type QuorumFs } from "@quorumfs/client";
import { type Clock, pause } from "@quorumfs/core";
import { checkLinearizable, formatTimeline } from "@quorumfs/workload-generator";
import { Prng } from "../../simulation/prng.js";
import { S3Api } from "../adapters/s3-api.js";
import { compareReplicas, readAll } from "../audit/final-state.js";
import { findViolations } from "../audit/violations.js";
import { ClusterHealth } from "../bed/health.js";
import { expectEqual, expectThat, failureText } from "../daily/expect.js";
import { writeColdFiles } from "../load/cold-files.js";
import { History } from "../load/history.js";
import type { ClientSample } from "../load/messages.js";
import { bucket, type Host } from "../network/adapters/lan.js";
import { Progress } from "../progress.js";
import { documented, type Fleet } from "./adapters/fleet.js";
import { faults, page, type Site } from "./faults.js";
import { copiesBucket, coldFiles, files, Load } from "./load.js";

export interface FleetConfig {
  readonly faults: readonly string[];
  readonly seed: number;
}

interface RunOptions {
  readonly config: FleetConfig;
  readonly fleet: Fleet;
  readonly clock: Clock;
  readonly printLine: (line: string) => void;
}

interface FleetReport {
  /** How many requests were answered during each fault, and how many files the audit has read at the end. */
  readonly passed: Record<string, number>;
  readonly violations: string[];
}

interface Outage {
  readonly fromMs: number;
  toMs: number;
  readonly withoutQuorum: readonly string[];
}

/** Long enough for HAProxy and the cluster to give the machines up. */
const outageMsMin = 20_000;
const requestsPerOutageMin = 75;
/** Only ends a wait that hangs. */
const patienceMs = 300_000;
const screenLines = 50;

export async function runFleet(options: RunOptions): Promise<FleetReport> {
  const endpoints = options.fleet.hosts.slice(0, 1).map(({ name }) => `${name}:7000`);
  await using client = await connect({ endpoints, timeoutMs: patienceMs });
  return await new Run(options, client).play();
}

class Run {
  readonly #options: RunOptions;
  readonly #client: QuorumFs;
  readonly #health: ClusterHealth;
  readonly #random: Prng;
  readonly #startedMs: number;
  readonly #history = new History();
  readonly #report: FleetReport = { passed: {}, violations: [] };
  #phase = "start";

  constructor(options: RunOptions, client: QuorumFs) {
    const { config, clock } = options;
    this.#options = options;
    this.#client = client;
    this.#random = new Prng(config.seed);
    this.#startedMs = clock.nowMs();
    const progress = new Progress({ clock, printLine: (line) => this.#print(line) });
    this.#health = new ClusterHealth({ client, clock, bucket, signal: new AbortController().signal, progress });
  }

  async play(): Promise<FleetReport> {
    try {
      await this.#prepare();
      for (const { name, play } of faults) {
        if (this.#options.config.faults.includes(name)) await this.#underLoad(name, play);
      }
      await this.#audit();
    } catch (thrown) {
      this.#violate(failureText(thrown));
    }
    return this.#report;
  }

  async #prepare(): Promise<void> {
    const { fleet, clock } = this.#options;
    await this.#type(documented(page, "quorumfs doctor"));
    await this.#type(`quorumfs bucket create ${copiesBucket} --store 5x`);
    // The first requests open the connections between all servers. All at once, they would starve each other.
    this.#history.add(await writeColdFiles({ client: this.#client, files: coldFiles, clock, oneByOne: true }));
    await this.#untilInSync();
    const api = new S3Api(fleet.balancer, () => 0);
    await this.#until("HAProxy serves", async () => (await api.get(`${bucket}/none`, patienceMs)) === undefined);
    await api.close();
  }

  async #underLoad(name: string, play: (site: Site) => Promise<void>): Promise<void> {
    const { fleet, clock } = this.#options;
    this.#phase = name;
    const load = new Load({ name, seed: this.#random.bits(), target: fleet.balancer, history: this.#history, clock });
    const outages: Outage[] = [];
    try {
      await this.#until("the load runs", async () => load.samples.length >= 5);
      await play({
        fleet,
        client: this.#client,
        random: this.#random,
        print: (text) => this.#print(text),
        until: (description, condition) => this.#until(description, condition),
        type: (script, onRestart) => this.#type(script, onRestart),
        lose: async (hosts, { withoutQuorum = [], meanwhile } = {}) => {
          const outage = { fromMs: clock.nowMs(), toMs: Infinity, withoutQuorum };
          outages.push(outage);
          await Promise.all(hosts.map((host) => host.powerOff()));
          this.#print(`off: ${hosts.map((host) => host.name).join(", ")}`);
          await meanwhile?.();
          await this.#watch(load, hosts);
          this.#print("on again");
          await Promise.all(hosts.map((host) => host.powerOn()));
          outage.toMs = clock.nowMs();
        },
      });
      await this.#untilInSync();
    } finally {
      await load.stop();
      this.#judge(load.samples, outages);
    }
  }

  async #watch(load: Load, off: readonly Host[]): Promise<void> {
    const { fleet, clock } = this.#options;
    const before = load.samples.length;
    const look = async (): Promise<void> => {
      await this.#until("the machines count as down", async () =>
        (await this.#client.nodes()).every(
          ({ address, state }) => !off.includes(fleet.hostAt(address)) || state === "down",
        ),
      );
      for (const command of ["status", "doctor"]) {
        const text = await this.#type(`quorumfs ${command} || true`);
        if (text.split("\n").length > screenLines) this.#violate(`${command} does not fit on a screen`);
      }
    };
    await Promise.all([look(), load.readColdFiles(), pause(clock, outageMsMin)]);
    await this.#until("enough requests have ended", async () => load.samples.length >= before + requestsPerOutageMin);
  }

  #judge(samples: readonly ClientSample[], outages: readonly Outage[]): void {
    const failed = samples.filter(({ failure }) => failure);
    const slowestMs = Math.max(0, ...samples.map(({ startedAt, endedAt }) => endedAt - startedAt));
    this.#print(`${samples.length} requests, ${failed.length} failed; the slowest took ${seconds(slowestMs)}`);
    this.#report.passed[this.#phase] = samples.length - failed.length;
    for (const sample of failed) {
      const { kind, file, startedAt, endedAt, failure } = sample;
      const time = `from ${seconds(startedAt - this.#startedMs)} to ${seconds(endedAt - this.#startedMs)}`;
      const text = `${kind} ${file}, ${time}: ${failure?.code}: ${failure?.message}`;
      if (outages.some((outage) => mayFail(sample, outage))) this.#print(`may fail: ${text}`);
      else this.#violate(text);
    }
  }

  async #audit(): Promise<void> {
    const { clock } = this.#options;
    const client = this.#client;
    this.#phase = "end";
    const finalFrom = clock.nowMs();
    const { reads, unreadable } = await readAll({ client, clock, files: [...files.small, ...files.big, ...coldFiles] });
    expectEqual("the unreadable files", unreadable, []);
    const history = [...this.#history.operations, ...reads];
    for (const { kind, file, what } of findViolations(history, finalFrom)) this.#violate(`${kind}: ${file}: ${what}`);
    const verdict = checkLinearizable(history);
    if (!verdict.ok) this.#violate(`${verdict.file} is not linearizable:\n${formatTimeline(verdict.minimal)}`);
    const copies = await compareReplicas({ client, health: this.#health });
    this.#print(`all replicas agree: ${JSON.stringify(copies)}`);
    expectThat(copies.shards > 0, "no file is coded");
    await this.#type(documented(page, "quorumfs doctor"));
    this.#report.passed[this.#phase] = reads.length;
  }

  async #untilInSync(): Promise<void> {
    await this.#type(`quorumfs wait --in-sync --quiet --timeout ${patienceMs}ms`);
  }

  #until(description: string, condition: () => Promise<boolean>): Promise<void> {
    return this.#health.until(description, condition, patienceMs);
  }

  async #type(script: string, onRestart?: (host: Host) => void): Promise<string> {
    const output = await this.#options.fleet.type(script, onRestart);
    this.#print(`$ ${script.trim()}\n${output}`.trimEnd());
    return output;
  }

  #violate(text: string): void {
    this.#report.violations.push(`${this.#phase}: ${text}`);
    this.#print(`VIOLATION: ${text}`);
  }

  #print(text: string): void {
    const { clock, printLine } = this.#options;
    printLine(`${this.#phase}, ${seconds(clock.nowMs() - this.#startedMs)}: ${text}`);
  }
}

function mayFail({ kind, file, startedAt, endedAt, failure }: ClientSample, outage: Outage): boolean {
  const { fromMs, toMs, withoutQuorum } = outage;
  if (endedAt < fromMs || startedAt > toMs) return false;
  // Its gateway has lost power after the first byte. Neither HAProxy nor the AWS SDK can repeat it then.
  if (kind.startsWith("get") && failure?.code === "S3 ECONNRESET" && startedAt < fromMs + 1000) return true;
  // Listings and chunks need further partitions.
  return withoutQuorum.length > 0 && (withoutQuorum.includes(file) || !files.small.includes(file));
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
