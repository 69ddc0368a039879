/**
 * Starts a mount's process as a helper of mount(8), or as a daemon.
 *
 * While an automounter waits for its helper, the kernel blocks every other process group that touches the directory.
 * The daemon has a group of its own, so its parent checks the directory, and attaches it when the daemon asks.
 */
import { spawn } from "node:child_process";
import { closeSync, fstatSync, mkdirSync, openSync, readSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join } from "node:path";
import { QuorumError } from "@quorumfs/core";
import type { MountPoint } from "@quorumfs/mount";
import { localError } from "@quorumfs/platform";
import type { Environment } from "../settings.js";
import type { Terminal } from "../terminal.js";
import { Reported } from "../transfer/for-each-file.js";

// The mount point. Set for the background process, which gets the same arguments as its parent.
const daemonVariable = "_QUORUMFS_DAEMON";
// Where the daemon finds its descriptor of `/dev/fuse`.
const deviceFd = 4;
const reportBytesMax = 4096;

/** Translates the arguments if the command was run through a link named `mount.quorumfs`. */
export function commandArguments(args: readonly string[]): readonly string[] {
  return basename(process.argv[1] ?? "") === "mount.quorumfs" ? mountHelperArguments(args) : args;
}

export function defaultStateDirectory(environment: Environment): string {
  return join(environment.XDG_STATE_HOME || join(homedir(), ".local", "state"), "quorumfs", "mount");
}

interface DaemonOptions {
  readonly point: MountPoint;
  readonly attach: () => Promise<void>;
  readonly stateDirectory: string;
  readonly terminal: Terminal;
}

/**
 * Runs this command again in the background, and waits until it has mounted.
 *
 * @throws Reported if the daemon exits before it has mounted
 */
export async function startDaemon({ point, attach, stateDirectory, terminal }: DaemonOptions): Promise<void> {
  const log = openLog(stateDirectory);
  // If the daemon fails, what it has appended to the log from this offset on is its error message.
  const { size } = fstatSync(log);
  const [, script = "", ...args] = process.argv;
  const child = spawn(process.execPath, [...process.execArgv, realpathSync(script), ...commandArguments(args)], {
    detached: true,
    stdio: ["ignore", log, log, "ipc", point.fd],
    env: { ...process.env, [daemonVariable]: point.path },
  });
  try {
    // Undefined once the daemon says that it has mounted; see `announceReady`.
    const exitCode = await new Promise<number | undefined>((resolve, reject) => {
      child.on("message", (message) => {
        if (message === "attach") attach().then(() => child.send("attached"), reject);
        else resolve(undefined);
      });
      child.on("exit", (code) => resolve(code || 1));
      child.on("error", reject);
    });
    if (exitCode === undefined) return;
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

/** In the daemon, the mount point that its parent has prepared. */
export function inheritedMountPoint(): Pick<MountPoint, "path" | "fd"> | undefined {
  const path = process.env[daemonVariable];
  return path ? { path, fd: deviceFd } : undefined;
}

/** @throws QuorumError `cancelled` if the parent ends instead, as it does when it cannot mount */
export function attachByParent(): Promise<void> {
  return new Promise((resolve, reject) => {
    const fail = (): void => reject(new QuorumError({ code: "cancelled", message: "the directory was not mounted" }));
    process.once("message", () => resolve()).once("disconnect", fail);
    process.send?.("attach", (error: Error | null) => error && fail());
  });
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
