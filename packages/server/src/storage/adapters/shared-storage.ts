/**
 * A machine's SuperNode and DataNode share a thread, which is not the gateway's. They use the same disk, so it would stop
 * both anyway if it hung. Each still starts, fails, leaves and stops by itself; a crash ends both.
 */
import { noop, QuorumError } from "@quorumfs/core";
import type { Supervised } from "@quorumfs/service/process";
import { type Launch, type Place, stopGraceMs } from "../../adapters/role-process.js";
import type { Role } from "../../flags.js";
import type { Report } from "../messages.js";
import { startStorageHost } from "./storage-host.js";

/** The host starts with its first role, and ends with its last. */
export function sharedStorage(): Place {
  let current: SharedStorage | undefined;
  return (role) =>
    Promise.resolve((launch) => {
      if (!current?.accepts(role)) current = new SharedStorage();
      return current.start(role, launch);
    });
}

class SharedStorage {
  readonly #listeners = new Map<Role, (report: Report) => void>();
  readonly #running = new Set<Role>();
  readonly #host = startStorageHost((report) => this.#listeners.get(report.role)?.(report));

  accepts(role: Role): boolean {
    return this.#running.size > 0 && !this.#listeners.has(role);
  }

  start(role: Role, { args, environment, join }: Launch): Supervised {
    let onReady: (role: Role) => void = noop;
    const reportedReady = new Promise<string>((resolve) => (onReady = resolve));
    const reportedExit = new Promise<"left" | QuorumError>((resolve) => {
      this.#listeners.set(role, (report) => {
        if (report.kind === "ready") onReady(role);
        else resolve(report.kind === "exited" ? new QuorumError(report) : "left");
      });
    });
    const exited = Promise.race([reportedExit, this.#host.exited]).then(async (exit) => {
      await this.#remove(role);
      return exit;
    });
    this.#running.add(role);
    this.#host.send({ role, kind: "start", args, environment });
    void join.then((value) => this.#host.send({ role, kind: "join", join: value }));
    return {
      ready: Promise.race([reportedReady, exited.then((exit) => Promise.reject(QuorumError.from(exit)))]),
      exited,
      stop: async () => {
        this.#host.send({ role, kind: "stop" });
        // A role gives up on stopping before this, so the thread is blocked, for the other role too.
        const timer = setTimeout(() => this.#host.kill(), stopGraceMs);
        await exited;
        clearTimeout(timer);
      },
    };
  }

  async #remove(role: Role): Promise<void> {
    this.#running.delete(role);
    if (this.#running.size === 0) await this.#host.stop();
  }
}
