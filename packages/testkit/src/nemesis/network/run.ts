/**
 * Injects one fault after another, and checks the cluster during each and after it. Nothing but a key is used before the
 * first fault, so that the first use of each feature falls into it.
 */
import type { SuperNodeInfo } from "@quorumfs/client";
import { BackOff, type Clock, pause, splitAddress } from "@quorumfs/core";
import { Prng } from "../../simulation/prng.js";
import { expectRefusal, expectThat, failureText } from "../daily/expect.js";
import type { Host, Key, Lan } from "./adapters/lan.js";
import { checkDoctor, readKept, uploadInParts, useBucket, useFiles, useQuotaAndSnapshot, writeWith } from "./checks.js";
import { type Fault, faults, type Site } from "./faults.js";

export interface NetworkConfig {
  readonly servers: number;
  readonly faults: readonly string[];
  readonly faultMs: number;
  readonly seed: number;
  /** Checks that everything works in the end, but not how soon. */
  readonly isBrief: boolean;
  /** The first machines run this release. */
  readonly release?: { readonly directory: string; readonly machines: number };
}

interface RunOptions {
  readonly config: NetworkConfig;
  readonly lan: Lan;
  readonly clock: Clock;
  readonly printLine: (line: string) => void;
}

interface NetworkReport {
  /** How many checks have passed during each fault, and after it. */
  readonly passed: Record<string, number>;
  readonly violations: string[];
}

/** The time that the cluster gets after a fault has begun or ended. */
const settleMs = 15_000;
/** For a change of keys to reach each gateway. */
const keysSpreadMs = 3000;
const patienceMs = 120_000;
/** The pauses grow, so that requests meet both pooled connections and those that have been closed as idle. */
const roundPauses = { firstMs: 3000, longestMs: 12_000 };
/** Only a brief run lets the pauses grow: many attempts start a command, which takes processor time from the servers. */
const retryPauses = { firstMs: 500, longestMs: 4000 };
/** The ways of keeping a key from writing, as arguments of `quorumfs key`. */
const withdrawals = {
  deleted: ["delete"],
  disabled: ["disable"],
  narrowed: ["set", "--allow=read:*"],
} as const;
/** As in the servers' logs. */
const timeOfDay = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium", timeZone: "UTC" });

export async function runNetwork(options: RunOptions): Promise<NetworkReport> {
  return new Run(options).play();
}

class Run {
  readonly #options: RunOptions;
  readonly #random: Prng;
  readonly #report: NetworkReport = { passed: {}, violations: [] };
  /** The rounds of `useFiles` that were acknowledged. */
  readonly #written: string[] = [];
  /** All machines know it. The next phase withdraws it. */
  #key: (Key & { readonly name: string }) | undefined;
  #phase: { readonly name: string; readonly sinceMs: number };
  #names = 0;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#random = new Prng(options.config.seed);
    this.#phase = { name: "start", sinceMs: options.clock.nowMs() };
  }

  async play(): Promise<NetworkReport> {
    const { config, lan } = this.#options;
    const chosen = new Set(faults.filter(({ name }) => config.faults.includes(name)));
    await this.#replaceKey(this.#random.pick(lan.hosts), lan.hosts);
    while (chosen.size > 0) {
      const fault = this.#random.pick([...chosen]);
      chosen.delete(fault);
      const site = await this.#chooseSite();
      if (!site) break;
      await fault.inject(site);
      await this.#watch(fault.name, site, fault);
      await lan.heal();
      await this.#watch(`after ${fault.name}`, site, undefined);
    }
    this.#begin("end");
    for (const name of this.#written) {
      const host = this.#random.pick(lan.hosts);
      await this.#check(`reading ${name}`, host, () => readKept(host, name));
    }
    return this.#report;
  }

  async #chooseSite(): Promise<Site | undefined> {
    const { lan } = this.#options;
    const asked = this.#random.pick(lan.hosts);
    const list = () => asked.quorumfs<readonly SuperNodeInfo[]>(["supernode", "list"]);
    const superNodes = await this.#check("listing the SuperNodes", asked, list, patienceMs);
    if (!superNodes) return undefined;
    const leads = this.#random.chance(2 / 3);
    const names = superNodes.filter(({ leader }) => leader === leads).map(({ address }) => splitAddress(address).host);
    const victim = this.#random.pick(lan.hosts.filter(({ name }) => names.includes(name)));
    const peer = this.#random.pick(lan.hosts.filter((host) => host !== victim));
    this.#print(
      `the next victim is ${victim.name}, which ${leads ? "leads" : "follows"}, with ${peer.name} as its peer`,
    );
    return { lan, victim, peer };
  }

  async #watch(name: string, site: Site, fault: Fault | undefined): Promise<void> {
    const { config, lan, clock } = this.#options;
    this.#begin(name);
    const running = lan.hosts.filter(({ isOn }) => isOn);
    const serving = running.filter((host) => !(fault?.isolates && host === site.victim));
    const over = new AbortController();
    const loads = running.map((host) => this.#keepUsingFiles(host, serving.includes(host), over.signal));
    if (!config.isBrief) await pause(clock, settleMs);
    await this.#useControl(
      serving.includes(site.victim) ? this.#random.pick([site.victim, site.peer]) : site.peer,
      serving,
    );
    const examiners = fault?.diagnosis ? [site.victim, site.peer].filter(({ isOn }) => isOn) : [site.peer];
    await this.#checkEach("doctor", examiners, async (host) => {
      this.#print(`doctor on ${host.name}:${(await checkDoctor(host, site, fault?.diagnosis)) || " content"}`);
    });
    if (fault && !config.isBrief) await pause(clock, Math.max(0, config.faultMs - this.#elapsedMs));
    over.abort();
    await Promise.all(loads);
  }

  async #keepUsingFiles(host: Host, mustServe: boolean, over: AbortSignal): Promise<void> {
    const { config, clock } = this.#options;
    const round = () => this.#useFiles(host, mustServe);
    // A request that hangs meanwhile must not put off the first check.
    const settling = config.isBrief || this.#loadWhileSettling(host, round);
    if (!config.isBrief) await pause(clock, settleMs);
    await this.#check("files", host, round);
    for (const backOff = new BackOff(roundPauses); !over.aborted;) {
      await pause(clock, config.isBrief ? settleMs : backOff.nextMs(), over);
      if (!(config.isBrief && over.aborted)) await this.#check("files", host, round);
    }
    await settling;
  }

  async #loadWhileSettling(host: Host, round: () => Promise<void>): Promise<void> {
    while (this.#elapsedMs < settleMs) {
      await round().catch((thrown: unknown) => this.#print(`while settling, ${host.name}: ${failureText(thrown)}`));
      await pause(this.#options.clock, Math.max(0, Math.min(settleMs / 2, settleMs - this.#elapsedMs)));
    }
  }

  async #useFiles(host: Host, mustServe: boolean): Promise<void> {
    const name = this.#newName();
    const before = await host.readiness();
    const failure = await useFiles(host, name).then(() => void this.#written.push(name), failureText);
    const works = failure === undefined;
    expectThat(works || !mustServe, `${failure}`);
    // An isolated machine may have changed in between.
    const after = mustServe ? before : await host.readiness();
    const isHonest = before.every((said, check) => [said, after[check]].some((one) => (one === "ready") === works));
    expectThat(isHonest, `gateway and machine say ${before.join(" and ")}, but ${failure ?? "it serves"}`);
  }

  async #useControl(operator: Host, serving: readonly Host[]): Promise<void> {
    await Promise.all([
      this.#replaceKey(operator, serving),
      this.#checkEach("a new bucket", serving, (host) => useBucket(host, this.#newName())),
      this.#checkEach("a multipart upload", serving, (host) => uploadInParts(host, this.#newName())),
    ]);
    await this.#check("a quota and a snapshot", operator, () => useQuotaAndSnapshot(operator, this.#newName()));
  }

  async #replaceKey(operator: Host, serving: readonly Host[]): Promise<void> {
    const old = this.#key;
    const [how, command] = this.#random.pick(Object.entries(withdrawals));
    if (old && (await this.#changeKey(operator, [...command, old.name])))
      await this.#checkEach(
        `a ${how} key`,
        serving,
        (host) => expectRefusal(writeWith(host, old), "403"),
        keysSpreadMs,
      );
    const key = (this.#key = await this.#check("creating a key", operator, async () => {
      const name = this.#newName();
      return { ...(await operator.quorumfs<Key>(["key", "create", name, "--allow", "all:*"])), name };
    }));
    if (key) await this.#checkEach("a new key", serving, (host) => writeWith(host, key), keysSpreadMs);
  }

  #changeKey(operator: Host, args: readonly string[]): Promise<true | undefined> {
    let attempts = 0;
    return this.#check(`key ${args.join(" ")}`, operator, async () => {
      attempts += 1;
      await operator.quorumfs(["key", ...args]).catch((thrown: unknown) => {
        // An attempt that has lost its answer may have deleted the key.
        if (attempts === 1 || !failureText(thrown).includes("not_found")) throw thrown;
      });
      return true as const;
    });
  }

  async #checkEach(what: string, hosts: readonly Host[], attempt: (host: Host) => Promise<unknown>, graceMs = 0) {
    await Promise.all(hosts.map((host) => this.#check(what, host, () => attempt(host), graceMs)));
  }

  /** @returns undefined after a violation */
  async #check<Result>(
    what: string,
    host: Host,
    attempt: () => Promise<Result>,
    graceMs = 0,
  ): Promise<Result | undefined> {
    const { config, clock } = this.#options;
    const { passed, violations } = this.#report;
    const { name } = this.#phase;
    const beganMs = this.#elapsedMs;
    for (const backOff = new BackOff(retryPauses); ;) {
      try {
        const result = await attempt();
        passed[name] = (passed[name] ?? 0) + 1;
        return result;
      } catch (thrown) {
        const isPatient = config.isBrief && violations.length === 0;
        if (this.#elapsedMs - beganMs >= (isPatient ? patienceMs : graceMs)) {
          const violation = `${what} on ${host.name}, begun at ${Math.round(beganMs / 1000)} s: ${failureText(thrown)}`;
          violations.push(`${name}: ${violation}`);
          this.#print(`VIOLATION: ${violation}`);
          return undefined;
        }
      }
      await pause(clock, config.isBrief ? backOff.nextMs() : retryPauses.firstMs);
    }
  }

  #begin(name: string): void {
    const { clock } = this.#options;
    this.#phase = { name, sinceMs: clock.nowMs() };
    this.#print(`begins at ${timeOfDay.format(clock.wallMs())} UTC`);
  }

  get #elapsedMs(): number {
    return this.#options.clock.nowMs() - this.#phase.sinceMs;
  }

  #newName(): string {
    return `name-${(this.#names += 1)}`;
  }

  #print(text: string): void {
    this.#options.printLine(`${this.#phase.name}, ${(this.#elapsedMs / 1000).toFixed(1)} s: ${text}`);
  }
}
