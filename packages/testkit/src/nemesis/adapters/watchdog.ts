/**
 * Cleans up after a run that has ended, even by kill -9. Otherwise, processes paused with SIGSTOP, mounted volumes and
 * data would be left behind. The watchdog is a separate process that reads the resources from its stdin and cleans them
 * up when stdin closes.
 */
import { spawn, spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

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
  for (const pid of registered.get("process") ?? []) killProcess(Number(pid));
  for (const path of registered.get("mount") ?? []) spawnSync("umount", ["-l", path], { stdio: "ignore" });
  for (const path of registered.get("directory") ?? []) rmSync(path, { recursive: true, force: true, maxRetries: 5 });
}

function killProcess(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // The process has already exited.
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await watch();
