/**
 * Cleans up after a run that has ended, even by kill -9. Otherwise, processes paused with SIGSTOP, frozen volumes and
 * data would be left behind. The watchdog is a separate process that reads the resources from its stdin and cleans them
 * up when stdin closes.
 */
import { spawn, spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { signalTree } from "./process-tree.js";
import { controlVolume } from "./volumes.js";

/** A command that the run had just started may still mount or freeze a volume after the run was killed. */
const commandsEndMs = 2000;

/** A handle to the watchdog. The code that starts and stops processes and mounts must keep it up to date. */
export interface Watchdog {
  readonly add: (kind: ResourceKind, resource: string | number) => void;
  readonly remove: (kind: ResourceKind, resource: string | number) => void;
  /** Stops the watchdog, which first cleans up everything still registered. */
  close(): Promise<void>;
}

const resourceKinds = ["process", "mount", "directory"] as const;
type ResourceKind = (typeof resourceKinds)[number];

export function startWatchdog(): Watchdog {
  const child = spawn(process.execPath, [fileURLToPath(import.meta.url)], {
    detached: true,
    stdio: ["pipe", "ignore", "inherit"],
  });
  child.stdin.on("error", () => undefined);
  const exited = new Promise<void>((resolve) => child.once("exit", () => resolve()));
  return {
    add: (kind, resource) => void child.stdin.write(`+ ${kind} ${resource}\n`),
    remove: (kind, resource) => void child.stdin.write(`- ${kind} ${resource}\n`),
    close: async () => {
      child.stdin.end();
      await exited;
    },
  };
}

async function watch(): Promise<void> {
  // Ctrl-C reaches every process on the terminal. The watchdog ignores it, and stops when its stdin closes.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => undefined);
  const registered = new Map(resourceKinds.map((kind) => [kind, new Set<string>()]));
  for await (const line of createInterface({ input: process.stdin })) {
    const [, sign, kind, resource] = /^([+-]) (\w+) (.*)$/.exec(line) ?? [];
    const resources = [...registered].find(([name]) => name === kind)?.[1];
    if (resource === undefined) continue;
    if (sign === "+") resources?.add(resource);
    else resources?.delete(resource);
  }
  for (const pid of registered.get("process") ?? []) signalTree(Number(pid), "SIGKILL");
  const mounts = [...(registered.get("mount") ?? [])];
  if (mounts.length > 0) await setTimeout(commandsEndMs);
  for (const path of mounts) {
    // A process that waits for a frozen volume cannot even be killed.
    await controlVolume(path, "thaw").catch(() => undefined);
    spawnSync("umount", ["-l", path], { stdio: "ignore" });
  }
  for (const path of registered.get("directory") ?? []) rmSync(path, { recursive: true, force: true, maxRetries: 5 });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await watch();
