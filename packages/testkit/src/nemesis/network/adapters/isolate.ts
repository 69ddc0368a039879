/**
 * Moves a run into namespaces of its own. It has no route to anywhere else, and when its first process ends, the kernel
 * removes all its processes, links and firewall rules.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { QuorumError } from "@quorumfs/core";
import { thisMachine } from "../../adapters/machine.js";
import type { NetworkConfig } from "../run.js";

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

export async function runIsolated(config: NetworkConfig): Promise<void> {
  const why = whyNoNamespaces();
  if (why !== undefined) {
    const message = `this run needs network namespaces and nftables: ${why}`;
    throw new QuorumError({ code: "precondition_failed", message });
  }
  const machine = thisMachine();
  try {
    const workspace = await machine.workspace();
    const script = fileURLToPath(new URL("first-process.js", import.meta.url));
    const args = [...namespaces, process.execPath, script, workspace.path, JSON.stringify(config)];
    const child = spawn("unshare", args, { env, stdio: ["pipe", "inherit", "inherit"] });
    await once(child, "exit");
    await workspace.close(child.exitCode !== 0);
    if (child.exitCode === 0) return;
    throw new QuorumError({ code: "internal", message: `seed ${config.seed} has failed; see ${workspace.path}` });
  } finally {
    await machine.close();
  }
}
