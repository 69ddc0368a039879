/**
 * Test hosts with the addresses that the manual uses. Each has its own network, files, processes and name (see
 * host.sh). They are connected by a bridge in one more namespace, and have no route to anywhere else. Everything ends
 * when the test's process does.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll } from "@jest/globals";
import { isInstalled } from "@quorumfs/test-support";
import { describeIf } from "@quorumfs/test-support/needs";
import type { Installation } from "../installation.js";
import { bash, commandTimeoutMs, Job, npmSettings, type Ran, timeoutMs } from "../shell.js";
import { type Block, step } from "./blocks.js";

const namespaces = ["--net", "--mount", "--uts", "--pid", "--fork", "--kill-child"];

/** The manual assumes these. */
const programs = ["curl", "jq", "openssl", "script", "systemd-sysusers"];
const canMakeHosts =
  programs.every(isInstalled) &&
  spawnSync("unshare", [...namespaces, "ip", "link", "add", "lan", "type", "bridge"]).status === 0;

let sharedEnvironment: ReturnType<typeof hostEnvironment> | undefined;

type Script = Block | string;

type Step = typeof step;

interface Typing {
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string;
}

/** Settings for the fake editor (bin/editor) to write: `{ HOST: "a" }` becomes `QUORUMFS_HOST=a`. */
export function editing(settings: Readonly<Record<string, string>>): Typing {
  const edits = Object.entries(settings).map(([name, value]) => `QUORUMFS_${name}=${value}`);
  return { env: { EDITS: edits.join(" ") } };
}

export class Host {
  readonly address: string;
  readonly #init: Job;
  readonly #environment: NodeJS.ProcessEnv;

  constructor(address: string, init: Job, environment: NodeJS.ProcessEnv) {
    this.address = address;
    this.#init = init;
    this.#environment = environment;
  }

  /** Types commands into a new terminal, in the home directory, and does not wait for them. */
  start(script: Script, { env }: Typing = {}): Job {
    const enter = ["--target", `${this.#init.pid}`, "--net", "--mount", "--uts"];
    const processes = `--pid=/proc/${this.#init.pid}/ns/pid_for_children`;
    const text = typeof script === "string" ? script : script.text;
    return new Job("nsenter", [...enter, processes, "env", "--chdir=/home/ada", ...bash, text], {
      env: { ...this.#environment, ...env },
    });
  }

  /** Starts a server, and waits until it is ready. */
  async serve(script: Script, typing?: Typing): Promise<Job> {
    const job = this.start(script, typing);
    await job.said(/^ready /m);
    return job;
  }

  /** @returns the standard output. @throws if a command fails */
  run(script: Script, typing: Typing = {}): Promise<string> {
    return this.start(script, typing).succeed(typing.input, commandTimeoutMs);
  }

  attempt(script: Script, typing: Typing = {}): Promise<Ran> {
    return this.start(script, typing).finish(typing.input, commandTimeoutMs);
  }

  /** Runs commands in a real terminal, and answers their questions. */
  async converse(block: Block, answers: readonly (readonly [question: RegExp, answer: string])[]): Promise<string> {
    const env = { SHELL: "/bin/bash", BLOCK: `set -e\n${block.text}` };
    const job = this.start('script --quiet --return --command "$BLOCK" /dev/null', { env });
    for (const [question, answer] of answers) {
      await job.said(question);
      job.type(answer);
    }
    await job.ended;
    return job.succeed();
  }

  /** Repeats commands until they succeed. */
  until(script: string, typing?: Typing): Promise<string> {
    // Our commands cost far more than curl, and would take the processor from the awaited work.
    return this.run(`until ${script}; do sleep ${script.includes("quorumfs ") ? 3 : 1}; done`, typing);
  }
}

/**
 * Declares tests that share hosts, in order: each continues where the last one ended. After a step has failed, the
 * later steps fail at once.
 *
 * @param numbers `11` is the host 10.0.0.11
 */
export function describeHosts<Numbers extends number>(
  title: string,
  { installation, numbers }: { readonly installation: Installation; readonly numbers: readonly Numbers[] },
  declare: (host: (number: Numbers) => Host, step: Step) => void,
): void {
  describeIf(canMakeHosts, `network namespaces, ${programs.join(", ")}`)(title, () => {
    const hosts = new Map<number, Host>();
    const holders: Job[] = [];

    const hold = async (args: readonly string[]): Promise<Job> => {
      const job = new Job("unshare", args);
      holders.push(job);
      await job.said(/^ready$/m);
      return job;
    };

    beforeAll(async () => {
      const lan = await hold(["--net", ...bash, "ip link add lan up type bridge; echo ready; read || true"]);
      const script = fileURLToPath(new URL("host.sh", import.meta.url));
      const memory = join(installation.directory, "memory");
      mkdirSync(memory, { recursive: true });
      const environment = (sharedEnvironment ??= hostEnvironment());
      const shared = [installation.directory, environment.npm_config_cache];
      for (const number of numbers) {
        const own = [memory, `host-${number}`, installation.prefix, process.execPath, installation.bytecode];
        const init = await hold([...namespaces, "bash", script, ...own, ...shared]);
        const cable = `ip link add port-${number} up master lan type veth peer name eth0 netns ${init.pid}`;
        await new Job("nsenter", ["--target", `${lan.pid}`, "--net", ...bash, cable]).succeed();
        const host = new Host(`10.0.0.${number}`, init, environment);
        await host.run(`ip address add ${host.address}/24 dev eth0; ip link set eth0 up`);
        hosts.set(number, host);
      }
    }, timeoutMs);

    afterAll(() => Promise.all(holders.map((job) => job.finish())), timeoutMs);

    const hostAt = (number: number): Host => {
      const host = hosts.get(number);
      if (!host) throw new Error(`there is no host ${number}`);
      return host;
    };

    let failed: string | undefined;
    declare(hostAt, (page, part, name, run, declareTest) => {
      step(
        page,
        part,
        name,
        async (block) => {
          if (failed !== undefined) throw new Error(`not run, because "${failed}" has failed`);
          try {
            await run(block);
          } catch (error) {
            failed = name;
            const tail = "hostname; tail -n 12 /run/services/*.log logs/*-????.log data/server/logs/server.log";
            for (const host of hosts.values()) console.log((await host.attempt(tail)).stdout);
            throw error;
          }
        },
        declareTest,
      );
    });
  });
}

/** Makes npm install from the cache that the shared installation has filled. */
function hostEnvironment() {
  const npmSetting = (name: string): string =>
    execFileSync("npm", ["config", "get", name], { encoding: "utf8" }).trim();
  return {
    PATH: `/usr/local/bin:${process.env["PATH"]}:/usr/sbin:/sbin`,
    HOME: "/home/ada",
    AWS_EC2_METADATA_DISABLED: "true",
    ...npmSettings,
    npm_config_offline: "true",
    npm_config_prefix: "/usr/local",
    npm_config_cache: npmSetting("cache"),
    npm_config_registry: npmSetting("registry"),
  };
}
