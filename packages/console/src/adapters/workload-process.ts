/**
 * Runs the workload generator as a child process. Inside the SuperNode's process, it would disturb its own
 * measurements.
 *
 * It must not outlive this process, even after kill -9: we hold the other end of its stdin, and it exits when that
 * closes.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { formatLogin, type Login } from "@quorumfs/client";
import { commandScript, keepDescriptorsFromChildren } from "@quorumfs/platform";

interface TemporaryLogin {
  readonly path: string;
  /** Idempotent. */
  remove(): void;
}

export interface WorkloadProcess {
  /** Asks the generator to stop and report its results so far. */
  stop(): void;
  kill(): void;
  readonly ended: Promise<WorkloadExit>;
}

export interface WorkloadExit {
  readonly code: number | null;
  /** Everything that the generator wrote to stdout. */
  readonly output: string;
  /** The last line on stderr that was not a progress line. */
  readonly lastLine: string | undefined;
}

/** A report is a few KiB; one with a violation also lists a few operations. */
const outputBytesMax = 4 * 2 ** 20;

export function startWorkloadProcess(options: {
  readonly args: readonly string[];
  /** The generator's login; `false` if the cluster needs none. */
  readonly login: Login | false;
  /** Called with each line of progress, which is JSON. */
  readonly onProgress: (line: string) => void;
}): WorkloadProcess {
  const login = options.login ? temporaryLogin(options.login) : undefined;
  keepDescriptorsFromChildren();
  const child = spawn(process.execPath, [commandScript("quorumfs-workload"), ...options.args], {
    // Keep the terminal's signals away from the child.
    detached: true,
    stdio: ["pipe", "pipe", "pipe"],
    env: {
      ...environmentWithoutSettings(),
      QUORUMFS_EXIT_WITH_PARENT: "1",
      ...(login && { QUORUMFS_LOGIN: login.path }),
    },
  });
  child.stdin.on("error", () => undefined);
  const killWithParent = (): void => {
    child.kill("SIGKILL");
    login?.remove();
  };
  process.prependListener("exit", killWithParent);
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (fragment: string) => {
    if (output.length < outputBytesMax) output += fragment;
  });
  let lastLine: string | undefined;
  createInterface({ input: child.stderr }).on("line", (line) => {
    if (line.startsWith("{")) options.onProgress(line);
    else if (line.trim() !== "") lastLine = line;
  });
  const ended = waitForExit(child).then(({ code, failure }) => {
    process.off("exit", killWithParent);
    login?.remove();
    return { code, output, lastLine: failure ?? lastLine };
  });
  return { stop: () => void child.kill("SIGTERM"), kill: () => void child.kill("SIGKILL"), ended };
}

function waitForExit(child: ChildProcess): Promise<{ readonly code: number | null; readonly failure?: string }> {
  return new Promise((resolve) => {
    child.once("error", (error) => resolve({ code: null, failure: error.message }));
    // "close" comes after the last line of output.
    child.once("close", (code) => resolve({ code }));
  });
}

/** The environment without this process's own settings. */
function environmentWithoutSettings(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("QUORUMFS_")));
}

/**
 * Passes a login to another process in a file that only this user can read, because command lines and environments are
 * visible to others.
 */
function temporaryLogin(login: Login): TemporaryLogin {
  const directory = mkdtempSync(join(tmpdir(), "quorumfs-login-"));
  const path = join(directory, "login.json");
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  try {
    writeFileSync(path, formatLogin(login), { mode: 0o600, flag: "wx" });
  } catch (error) {
    remove();
    throw error;
  }
  return { path, remove };
}
