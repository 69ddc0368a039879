/** How a mount's process is started: by mount(8), and in the background. */
import { spawn } from "node:child_process";
import { closeSync, fstatSync, mkdirSync, openSync, readSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join } from "node:path";
import { QuorumError } from "@quorumfs/core";
import { localError } from "@quorumfs/platform";
import { mountHelperArguments } from "../options/mount-helper.js";
import type { Environment } from "../settings.js";
import type { Terminal } from "../terminal.js";
import { Reported } from "../transfer/for-each-file.js";

// Set for the background process, which gets the same arguments as its parent.
const daemonMark = "_QUORUMFS_DAEMON";
const reportBytesMax = 4096;

/** Translates the arguments if the command was run through a link named `mount.quorumfs`. */
export function commandArguments(args: readonly string[]): readonly string[] {
  return basename(process.argv[1] ?? "") === "mount.quorumfs" ? mountHelperArguments(args) : args;
}

export function defaultStateDirectory(environment: Environment): string {
  return join(environment.XDG_STATE_HOME || join(homedir(), ".local", "state"), "quorumfs", "mount");
}

export function timeText(wallMs: number): string {
  return new Date(wallMs).toISOString();
}

/**
 * Runs this command again in the background, and waits until it has mounted.
 *
 * @returns false if this process is the one in the background
 * @throws Reported if it has failed
 */
export async function startDaemon(stateDirectory: string, terminal: Terminal): Promise<boolean> {
  if (process.env[daemonMark]) return false;
  const log = openLog(stateDirectory);
  const { size } = fstatSync(log);
  const [, script = "", ...args] = process.argv;
  const child = spawn(process.execPath, [...process.execArgv, realpathSync(script), ...commandArguments(args)], {
    detached: true,
    stdio: ["ignore", log, log, "ipc"],
    env: { ...process.env, [daemonMark]: "1" },
  });
  try {
    const exitCode = await new Promise<number | undefined>((resolve, reject) => {
      child.on("message", () => resolve(undefined));
      child.on("exit", (code) => resolve(code || 1));
      child.on("error", reject);
    });
    if (exitCode === undefined) return true;
    const report = Buffer.alloc(reportBytesMax);
    const text = report.toString("utf8", 0, readSync(log, report, 0, report.length, size));
    terminal.writeError(text.trimEnd());
    throw new Reported(new QuorumError({ code: "internal", message: text }), exitCode);
  } finally {
    closeSync(log);
  }
}

function openLog(directory: string): number {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return openSync(join(directory, "mount.log"), "a+", 0o600);
  } catch (error) {
    throw localError(`cannot write the log in ${directory}`, error);
  }
}

/** Tells the waiting parent, if there is one, that the directory is mounted. */
export function announceReady(): void {
  if (!process.env[daemonMark]) return;
  // Otherwise the working directory would keep its own file system busy.
  process.chdir("/");
  process.send?.("mounted", () => undefined);
}
