/**
 * Tells the other machines' consoles of a logout: each is an empty file in an internal bucket.
 *
 * Operators need the console most while files are unavailable. So a login that cannot be checked holds, and a logout
 * that cannot be stored is tried again.
 */
import type { QuorumFs } from "@quorumfs/client";
import { type CancelTimer, type Clock, noop, type Log, QuorumError } from "@quorumfs/core";
import type { Connection } from "../connection.js";

const bucket = ".console-logouts";
/** A person is waiting. */
const call = { timeoutMs: 2_000 };
/** After a failure, requests do not wait for the cluster again until this has passed. */
const retryMs = 10_000;
/** Far longer than a login lasts, so that a wrong clock revives none. */
const keepMs = 30 * 24 * 60 * 60_000;
const unstoredMax = 10_000;

interface LoginId {
  readonly id: string;
  readonly beganAtMs: number;
}

interface LogoutsOptions {
  /** With the rights of the SuperNode. */
  readonly own: Pick<Connection, "client" | "acquire">;
  readonly clock: Clock;
  readonly log: Log;
}

export class Logouts {
  readonly #options: LogoutsOptions;
  /** The timer of each logout's next attempt. */
  readonly #unstored = new Map<string, CancelTimer>();
  #failedAtMs = -Infinity;
  #isClosed = false;

  constructor(options: LogoutsOptions) {
    this.#options = options;
  }

  /** Never fails. */
  async add(login: LoginId): Promise<void> {
    const { clock, log } = this.#options;
    try {
      await this.#withCluster((cluster) => store(cluster, login));
      this.#unstored.get(login.id)?.();
      this.#unstored.delete(login.id);
    } catch (error) {
      this.#unstored.get(login.id)?.();
      if (!this.#unstored.delete(login.id)) log.warn("console.logout-delayed", { error });
      if (this.#isClosed || this.#unstored.size >= unstoredMax) return;
      this.#unstored.set(
        login.id,
        clock.after(retryMs, () => void this.add(login)),
      );
    }
  }

  /** False also if the cluster cannot tell. */
  async has(login: LoginId): Promise<boolean> {
    const { clock } = this.#options;
    if (clock.nowMs() < this.#failedAtMs + retryMs) return false;
    try {
      return await this.#withCluster(
        async (cluster) => hasBucket(cluster) && !!(await cluster.stat(nameOf(login), call)),
      );
    } catch (thrown) {
      if (QuorumError.from(thrown).code !== "not_found") this.#failedAtMs = clock.nowMs();
      return false;
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#unstored.values()) cancel();
  }

  async #withCluster<Result>(action: (cluster: QuorumFs) => Promise<Result>): Promise<Result> {
    const { own } = this.#options;
    using _held = own.acquire();
    return await action(await own.client());
  }
}

async function store(cluster: QuorumFs, login: LoginId): Promise<void> {
  // Another console may come first. Any other failure shows in the put.
  if (!hasBucket(cluster)) await cluster.buckets.create(bucket, call).catch(noop);
  const { file } = await cluster.put(nameOf(login), "", call);
  // Both the login's clock and the DataNode's must call a file old. The next logout repeats what fails.
  void removeBefore(cluster, Math.min(login.beganAtMs, file.modifiedAt.getTime()) - keepMs).catch(noop);
}

async function removeBefore(cluster: QuorumFs, atMs: number): Promise<void> {
  for await (const old of cluster.list(bucket, { ...call, pageSize: 16 })) {
    if (old.kind !== "file" || old.modifiedAt.getTime() >= atMs) return;
    await cluster.delete(old.name, call);
  }
}

/** The oldest sorts first. */
function nameOf({ id, beganAtMs }: LoginId): string {
  return `${bucket}/${Math.trunc(beganAtMs)}-${id}`;
}

function hasBucket(cluster: QuorumFs): boolean {
  return cluster.buckets.known().some(({ name }) => name === bucket);
}
