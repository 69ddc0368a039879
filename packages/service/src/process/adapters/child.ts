/**
 * Runs one of our binaries as a child process.
 *
 * A child must not outlive its parent, even after kill -9. The parent holds the other end of the child's stdin, and the
 * child exits when that closes. If the parent exits normally without stopping the child, it kills it. The child has its
 * own process group, so terminal signals do not reach it and the parent can stop its children in order.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { assert, type ErrorCode, errorCodes, exitCodeOf, QuorumError } from "@quorumfs/core";
import { frugalRuntime, isMemoryScarce, serverRuntime, threadPool } from "@quorumfs/platform";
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
  /** Asks the child to stop, and kills it if that takes longer than `graceMs`. Resolves when it has exited. */
  stop(graceMs: number): Promise<void>;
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

export function startChild(script: string, args: readonly string[], options: ChildOptions = {}): Child {
  const runtime = isMemoryScarce ? frugalRuntime : serverRuntime;
  const child = spawn(process.execPath, [...runtime.nodeOptions, script, ...args], {
    detached: true,
    stdio: ["pipe", "pipe", "pipe", options.onMessage ? "ipc" : "ignore"],
    env: {
      ...runtime.environment,
      ...threadPool.environmentOf(script),
      ...inheritedEnvironment(),
      ...options.environment,
      [exitWithParentVariable]: "1",
      ...(options.later && { [waitForParentVariable]: "1" }),
    },
  });
  const { stdin, stdout, stderr } = child;
  assert(stdin !== null && stdout !== null && stderr !== null, "a child has its pipes");
  if (options.onMessage) child.on("message", options.onMessage);
  // The pipe breaks when the child exits.
  stdin.on("error", () => undefined);
  void options.later?.then(async ({ environment, mayServe }) => {
    stdin.write(`${JSON.stringify(environment)}\n`);
    await mayServe;
    stdin.write("\n");
  });
  if (liveChildren.size === 0) process.prependListener("exit", killAll);
  liveChildren.add(child);
  let running = true;
  let lastLine: string | undefined;
  createInterface({ input: stderr }).on("line", (line) => {
    if (line.trim() !== "") lastLine = line;
    options.onLine?.(line);
  });

  const exited = new Promise<Exit>((resolve) => {
    child.once("error", (error) => {
      running = false;
      resolve({ code: null, signal: null, lastLine: error.message });
    });
    // "close" comes after the last line of output.
    child.once("close", (code, signal) => resolve({ code, signal, lastLine }));
    child.once("exit", () => {
      running = false;
      liveChildren.delete(child);
      if (liveChildren.size === 0) process.off("exit", killAll);
    });
  });
  let consoleUrl: string | undefined;
  let hasEnded = false;
  const printedReady = new Promise<void>((resolve) => {
    createInterface({ input: stdout }).on("line", (line) => {
      if (line.startsWith(consolePrefix)) consoleUrl = line.slice(consolePrefix.length);
      if (line.startsWith("ready")) resolve();
      if (line === "ended") hasEnded = true;
    });
  });
  const ready = Promise.race([printedReady, exited.then((exit) => Promise.reject(errorOfExit(exit)))]);
  // Callers that await `ready` still get the error; this avoids an unhandled rejection if none does.
  ready.catch(() => undefined);

  return {
    pid: child.pid ?? 0,
    ready,
    exited,
    get running() {
      return running;
    },
    get consoleUrl() {
      return consoleUrl;
    },
    get hasEnded() {
      return hasEnded;
    },
    kill: (signal) => {
      if (running) child.kill(signal);
    },
    send: (message) => void child.send(message, () => undefined),
    async stop(graceMs) {
      if (!running) return;
      child.kill("SIGTERM");
      const timer = setTimeout(() => child.kill("SIGKILL"), graceMs);
      await exited;
      clearTimeout(timer);
    },
  };
}

/** Children are configured by flags and must not inherit the parent's `QUORUMFS_` settings. */
function inheritedEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("QUORUMFS_")));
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
