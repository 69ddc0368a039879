/**
 * Runs one of our binaries as a child process.
 *
 * A child must not outlive its parent, even after kill -9. The parent holds the other end of the child's stdin, and the
 * child exits when that closes. If the parent exits normally without stopping the child, it kills it. The child has its
 * own process group, so terminal signals do not reach it and the parent can stop its children in order.
 */
import { type ChildProcess, spawn, type StdioOptions } from "node:child_process";
import { createInterface } from "node:readline";
import { assert, type ErrorCode, errorCodes, exitCodeOf, noop, QuorumError } from "@quorumfs/core";
import {
  frugalRuntime,
  imageVolumesVariable,
  isMemoryScarce,
  keepDescriptorsFromChildren,
  serverRuntime,
  systemClock,
  threadPool,
} from "@quorumfs/platform";
import { type Carrier, hostRole } from "../host.js";
import { linkOf, onlyRole, type Report } from "../messages.js";
import { exitWithParentVariable, waitForParentVariable } from "./parent.js";

export interface Exit {
  readonly code: number | null;
  readonly signal: string | null;
  /** The last line that the process printed. */
  readonly lastLine: string | undefined;
}

export interface Child {
  readonly pid: number;
  /** Resolves when the child prints `ready`; rejects with its error if it exits first. */
  readonly ready: Promise<void>;
  readonly exited: Promise<Exit>;
  readonly running: boolean;
  /** The URL of a SuperNode's console. Set by the time the child is ready. */
  readonly consoleUrl: string | undefined;
  /** Whether the child's service stopped by itself, for example because the node was removed from its cluster. */
  readonly hasEnded: boolean;
  kill(signal: "SIGTERM" | "SIGKILL" | "SIGSTOP" | "SIGCONT"): void;
  /** Needs `onMessage`. A message to a child that has exited is dropped. */
  send(message: object): void;
  /** Asks the child to stop, and kills it if that takes longer than `graceMs`, by default 16 s. */
  stop(graceMs?: number): Promise<void>;
}

export interface ChildOptions {
  /** Settings that must not appear on its command line. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Makes the child wait, once it has loaded its code, for further variables, and then for leave to serve. */
  readonly later?: Promise<{
    readonly environment: Readonly<Record<string, string>>;
    readonly mayServe: Promise<void>;
  }>;
  /** Called with each line that the child writes to stderr. */
  readonly onLine?: (line: string) => void;
  /** Gives the child `process.send`, and is called with what it sends. */
  readonly onMessage?: (message: unknown) => void;
}

/** What a SuperNode prints before `ready`. */
const consolePrefix = "console ";

/** All children share one exit listener, since Node.js warns of a leak above ten listeners. */
const liveChildren = new Set<ChildProcess>();

function killAll(): void {
  for (const child of liveChildren) child.kill("SIGKILL");
}

/** Makes a child wait for the orders of `hostRole`. */
const hostedEnvironment = { [waitForParentVariable]: "1" };

function spawnScript(script: string, args: readonly string[], stdio: StdioOptions, environment: object): ChildProcess {
  const runtime = isMemoryScarce ? frugalRuntime : serverRuntime;
  keepDescriptorsFromChildren();
  const child = spawn(process.execPath, [...runtime.nodeOptions, script, ...args], {
    detached: true,
    stdio,
    env: {
      ...runtime.environment,
      ...threadPool.environmentOf(script),
      ...inheritedEnvironment(),
      ...environment,
      [exitWithParentVariable]: "1",
    },
  });
  // The pipe breaks when the child exits.
  child.stdin?.on("error", noop);
  if (child.pid === undefined) return child;
  if (liveChildren.size === 0) process.prependListener("exit", killAll);
  liveChildren.add(child);
  return child.once("exit", () => letStopByItself(child));
}

/** If this process exits first, as after a signal during its start, the child is not killed, and can close its store. */
export function letStopByItself(child: ChildProcess): void {
  liveChildren.delete(child);
  if (liveChildren.size === 0) process.off("exit", killAll);
}

/** Includes the child's own workers, if it leads a process group. */
function killWithWorkers(child: ChildProcess): void {
  // Once it has exited, its id may be another process's.
  if (child.pid === undefined || (child.exitCode ?? child.signalCode) !== null) return;
  try {
    process.kill(-child.pid, "SIGKILL");
  } catch {
    child.kill("SIGKILL");
  }
}

function exitOf(child: ChildProcess, lastLine?: () => string | undefined): Promise<Exit> {
  return new Promise((resolve) => {
    // Any other error is that of a message or signal to a child that has just died.
    child.on("error", ({ message }) => child.pid ?? resolve({ code: null, signal: null, lastLine: message }));
    // "close" comes after the last message and the last line of output.
    child.once("close", (code, signal) => resolve({ code, signal, lastLine: lastLine?.() }));
  });
}

/** Starts a process for {@link carrierOf}. It writes to this process's stderr. */
export function spawnHosted(script: string, args: readonly string[] = [], environment: object = {}): ChildProcess {
  return spawnScript(script, args, ["pipe", "ignore", "inherit", "ipc"], { ...environment, ...hostedEnvironment });
}

export function carrierOf(child: ChildProcess, role = onlyRole): Carrier {
  return {
    ...linkOf(role, { events: child, post: (message) => child.connected && child.send(message, noop) }),
    pid: child.pid,
    exited: exitOf(child).then(errorOfExit),
    kill: () => killWithWorkers(child),
  };
}

/**
 * Hosts a command line, as a person would type it. The script may be that of any release, so its printed lines stand in
 * for the reports, and SIGTERM for the order to stop.
 */
export function startChild(script: string, args: readonly string[], options: ChildOptions = {}): Child {
  const { environment, later, onLine, onMessage } = options;
  const stdio: StdioOptions = ["pipe", "pipe", "pipe", (later ?? onMessage) ? "ipc" : "ignore"];
  const child = spawnScript(script, args, stdio, { ...environment, ...(later && hostedEnvironment) });
  const { stdout, stderr } = child;
  assert(stdout !== null && stderr !== null, "a child has its pipes");
  if (onMessage) child.on("message", onMessage);
  let lastLine: string | undefined;
  createInterface({ input: stderr }).on("line", (line) => {
    if (line.trim() !== "") lastLine = line;
    onLine?.(line);
  });
  const exited = exitOf(child, () => lastLine);
  let consoleUrl: string | undefined;
  let hasEnded = false;
  let report: (report: Report) => void = noop;
  createInterface({ input: stdout }).on("line", (line) => {
    if (line.startsWith(consolePrefix)) consoleUrl = line.slice(consolePrefix.length);
    if (line.startsWith("ready")) report({ kind: "ready", address: line.slice("ready ".length) });
    if (line === "ended") hasEnded = true;
  });
  const byLines: Partial<Carrier> = { listen: (listener) => (report = listener), send: () => child.kill("SIGTERM") };
  const hosted = hostRole(
    { ...carrierOf(child), ...(!later && byLines), exited: exited.then(errorOfExit) },
    {
      values: Promise.resolve(later).then((late) => ({ ...late?.environment })),
      mayServe: later?.then((late) => late.mayServe),
    },
    { clock: systemClock() },
  );
  const ready = hosted.ready.then(noop);
  // Callers that await `ready` still get the error; this avoids an unhandled rejection if none does.
  ready.catch(noop);

  return {
    pid: child.pid ?? 0,
    ready,
    exited,
    get running() {
      return liveChildren.has(child);
    },
    get consoleUrl() {
      return consoleUrl;
    },
    get hasEnded() {
      return hasEnded;
    },
    kill: (signal) => void child.kill(signal),
    send: (message) => void child.send(message, noop),
    stop: (graceMs) => hosted.stop(graceMs),
  };
}

/** Children get their settings from the parent, and must not inherit its `QUORUMFS_` variables. The image's is no setting. */
function inheritedEnvironment(): NodeJS.ProcessEnv {
  const isInherited = (name: string) => !name.startsWith("QUORUMFS_") || name === imageVolumesVariable;
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => isInherited(name)));
}

/** For example `code 2: the reason`. */
export function describeExit(exit: Exit): string {
  const cause = exit.signal === null ? (exit.code === null ? "did not start" : `code ${exit.code}`) : exit.signal;
  return exit.lastLine === undefined || exit.signal !== null || exit.code === 0
    ? cause
    : `${cause}: ${withoutName(exit.lastLine)}`;
}

/** The error that one of our binaries reports with this exit code; undefined if it reports none. */
export function errorCodeOfExit(exitCode: number | null): ErrorCode | undefined {
  return errorCodes.find((code) => exitCodeOf(code) === exitCode);
}

/** Builds an error from the exit code, with the last line of output as its message. */
export function errorOfExit(exit: Exit): QuorumError {
  return new QuorumError({
    code: errorCodeOfExit(exit.code) ?? "internal",
    message:
      exit.lastLine === undefined || exit.signal !== null || exit.code === 0
        ? `the process exited (${describeExit(exit)})`
        : withoutName(exit.lastLine),
  });
}

/** Strips the binary's name from the line, since the parent's message already names the process. */
function withoutName(line: string): string {
  return line.replace(/^quorumfs-\w+: /, "");
}
