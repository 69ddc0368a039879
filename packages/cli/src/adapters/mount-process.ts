/** Starts a mount's process as a helper of mount(8), or as a daemon. */
import { spawn } from "node:child_process";
import { closeSync, fstatSync, mkdirSync, openSync, readSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join } from "node:path";
import { QuorumError } from "@quorumfs/core";
import { localError } from "@quorumfs/platform";
import type { Environment } from "../settings.js";
import type { Terminal } from "../terminal.js";
import { Reported } from "../transfer/for-each-file.js";

// Set for the background process, which gets the same arguments as its parent.
const daemonVariable = "_QUORUMFS_DAEMON";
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
 * @returns false if this process is already the daemon
 * @throws Reported if the daemon exits before it has mounted
 */
export async function startDaemon(stateDirectory: string, terminal: Terminal): Promise<boolean> {
  if (process.env[daemonVariable]) return false;
  const log = openLog(stateDirectory);
  // If the daemon fails, what it has appended to the log from this offset on is its error message.
  const { size } = fstatSync(log);
  const [, script = "", ...args] = process.argv;
  const child = spawn(process.execPath, [...process.execArgv, realpathSync(script), ...commandArguments(args)], {
    detached: true,
    stdio: ["ignore", log, log, "ipc"],
    env: { ...process.env, [daemonVariable]: "1" },
  });
  try {
    // Undefined once the daemon says that it has mounted; see `announceReady`.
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
  if (!process.env[daemonVariable]) return;
  // Otherwise the working directory would keep its own file system busy.
  process.chdir("/");
  process.send?.("mounted", () => undefined);
}

// Options to ignore: mount(8) or systemd handles them, or they apply to every mount anyway.
const ignoredOptions =
  /^(defaults|rw|auto|noauto|nofail|_netdev|nouser|users?|user=.*|nosuid|nodev|noatime|nodiratime|relatime|exec|async|x-.*|comment=.*)$/;

/**
 * Turns the arguments that mount(8) gives to a helper, `SOURCE DIR -o a,b=c`, into those of `quorumfs mount`. Options
 * are named like the flags. Unknown ones become unknown flags, which the parser refuses.
 */
export function mountHelperArguments(args: readonly string[]): readonly string[] {
  const translated = args.flatMap((argument, index) => {
    // Ignore these flags: -n concerns /etc/mtab, -s only permits ignoring unknown options, and -v would make the daemon
    // log every call.
    if (["-o", "-n", "-s", "-v"].includes(argument)) return [];
    if (argument === "-f") return "--dry-run";
    return args[index - 1] === "-o" ? argument.split(",").flatMap(flagOf) : argument;
  });
  return ["mount", "--daemon", ...translated];
}

function flagOf(option: string): string | [] {
  if (ignoredOptions.test(option)) return [];
  return option === "ro" ? "--read-only" : `--${option.replace(/^[^=]*/, (name) => name.replaceAll("_", "-"))}`;
}
