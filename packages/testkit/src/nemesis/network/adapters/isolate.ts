/**
 * Moves a run into namespaces of its own. It has no route to anywhere else, and when its first process ends, the kernel
 * removes all its processes, links and firewall rules.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { networkInterfaces } from "node:os";
import { fileURLToPath } from "node:url";
import { assert, QuorumError, refused } from "@quorumfs/core";
import type { Running } from "@quorumfs/service/process";
import { thisMachine } from "../../adapters/machine.js";

const namespaces = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
const trial =
  "ip link add lan type bridge && ip link add type veth && " +
  "nft 'add table ip t; add chain ip t c; add rule ip t c tcp dport 1 reject with tcp reset'";
const env = { ...process.env, PATH: `${process.env["PATH"]}:/usr/sbin:/sbin` };

/** @returns undefined if this process can make the namespaces and the firewall rules */
export function whyNoNamespaces(): string | undefined {
  const { status, stderr, error } = spawnSync("unshare", [...namespaces, "sh", "-c", trial], { env, encoding: "utf8" });
  return status === 0 ? undefined : (error?.message ?? stderr.trim());
}

interface Seeded {
  readonly seed: number;
}

/** @param script calls {@link playIsolated} */
export function startIsolated(script: URL, config: Seeded): Running {
  const ended = runIsolated(script, config);
  // `runBinary` learns of a failure through `ended`. Until it waits for that, it must not be an unhandled rejection.
  ended.catch(() => undefined);
  // After Ctrl-C, the namespaces end with this process.
  return { ended, close: () => Promise.resolve() };
}

/** The life of the first process in the namespaces. It prints the report, and ends them all. */
export async function playIsolated<Config extends Seeded>(
  play: (run: {
    readonly directory: string;
    readonly config: Config;
    readonly printLine: (line: string) => void;
  }) => Promise<{ readonly violations: readonly string[] }>,
): Promise<void> {
  assert(process.pid === 1 && Object.keys(networkInterfaces()).length === 0, "a run has namespaces of its own");
  // The command has ended, perhaps by kill -9.
  process.stdin.resume().once("close", () => process.exit(1));
  const [directory = "", configText = ""] = process.argv.slice(2);
  const config = JSON.parse(configText) as Config;
  const printLine = (line: string): void => void process.stderr.write(`${line}\n`);
  printLine(`seed ${config.seed}`);
  const report = await play({ directory, config, printLine });
  process.stdout.write(`${JSON.stringify({ seed: config.seed, ...report })}\n`, () =>
    process.exit(report.violations.length === 0 ? 0 : 1),
  );
}

async function runIsolated(script: URL, config: Seeded): Promise<void> {
  const why = whyNoNamespaces();
  if (why !== undefined) {
    throw refused(`this run needs network namespaces and nftables: ${why}`);
  }
  const machine = thisMachine();
  try {
    const workspace = await machine.workspace();
    const args = [...namespaces, process.execPath, fileURLToPath(script), workspace.path, JSON.stringify(config)];
    const child = spawn("unshare", args, { env, stdio: ["pipe", "inherit", "inherit"] });
    await once(child, "exit");
    await workspace.close(child.exitCode !== 0);
    if (child.exitCode === 0) return;
    throw new QuorumError({ code: "internal", message: `seed ${config.seed} has failed; see ${workspace.path}` });
  } finally {
    await machine.close();
  }
}
