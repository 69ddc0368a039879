/**
 * One child process for a machine's SuperNode and DataNode, which saves the memory of a second. They use the same disk,
 * so it would stop both anyway if it hung. Each still starts, fails, leaves and stops by itself; a crash ends both.
 *
 * A thread of the server would not do: it shares the thread pool with the gateway, and a bad sector below a mapped
 * store ends the whole process.
 */
import { noop, QuorumError } from "@quorumfs/core";
import { commandScript } from "@quorumfs/platform";
import { type Child, errorOfExit, startChild, type Supervised } from "@quorumfs/service/process";
import { type Launch, passOnLine, type Place, stopGraceMs } from "../../adapters/role-process.js";
import type { Role } from "../../flags.js";
import type { Command, Report } from "../messages.js";

/** The process starts with its first role, and ends with its last. */
export function storageProcess(): Place {
  let current: StorageProcess | undefined;
  return (role) =>
    Promise.resolve((launch) => {
      if (!current?.accepts(role)) current = new StorageProcess();
      return current.start(role, launch);
    });
}

class StorageProcess {
  readonly #listeners = new Map<Role, (report: Report) => void>();
  readonly #running = new Set<Role>();
  readonly #child: Child = startChild(commandScript("quorumfs-storage"), [], {
    onLine: passOnLine,
    onMessage: (message) => {
      const report = message as Report;
      this.#listeners.get(report.role)?.(report);
    },
  });

  accepts(role: Role): boolean {
    return this.#child.running && this.#running.size > 0 && !this.#listeners.has(role);
  }

  start(role: Role, { args, join }: Launch): Supervised {
    let onReady: (role: Role) => void = noop;
    const reportedReady = new Promise<string>((resolve) => (onReady = resolve));
    const reportedExit = new Promise<"left" | QuorumError>((resolve) => {
      this.#listeners.set(role, (report) => {
        if (report.kind === "ready") onReady(role);
        else resolve(report.kind === "exited" ? new QuorumError(report) : "left");
      });
    });
    const exited = Promise.race([reportedExit, this.#child.exited.then(errorOfExit)]).then(async (exit) => {
      await this.#remove(role);
      return exit;
    });
    this.#running.add(role);
    this.#send({ role, kind: "start", args });
    void join.then((value) => this.#send({ role, kind: "join", join: value }));
    return {
      ready: Promise.race([reportedReady, exited.then((exit) => Promise.reject(QuorumError.from(exit)))]),
      exited,
      stop: async () => {
        this.#send({ role, kind: "stop" });
        // A role gives up on stopping before this, so the thread is blocked, for the other role too.
        const timer = setTimeout(() => this.#child.kill("SIGKILL"), stopGraceMs);
        await exited;
        clearTimeout(timer);
      },
    };
  }

  async #remove(role: Role): Promise<void> {
    this.#running.delete(role);
    if (this.#running.size === 0) await this.#child.stop(stopGraceMs);
  }

  #send(command: Command): void {
    this.#child.ready.then(() => this.#child.send(command), noop);
  }
}
