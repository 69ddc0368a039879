/** Checks whether the cluster has recovered, using both its own status and probe writes. */
import type { DamageInfo, NodeChange, NodeInfo, QuorumFs } from "@quorumfs/client";
import { type Clock, QuorumError } from "@quorumfs/core";
import type { Progress } from "../progress.js";

const pollIntervalMs = 250;
const callTimeoutMs = 5_000;
/** A cluster that has not healed after this time counts as not recovered. */
const healTimeoutMs = 120_000;
/** Layout changes get longer, because they take several steps, and each competes with clients that write constantly. */
const layoutTimeoutMs = 300_000;
/** Well below what a test machine's disk can deliver. */
const scrubBytesPerSecond = 256 * 2 ** 20;
/**
 * If the scrub's counts do not change for this long, the remaining damage is in obsolete chunks and records. Those are
 * dropped without counting as repaired.
 */
const scrubSettleMs = 6_000;
/**
 * The SuperNode automatically replaces a node whose disk has changed. If a bucket has R = 1, that node may hold the
 * only vote, so an operator must confirm that the old disk is gone for good. We confirm after this delay.
 */
const replaceAfterMs = 5_000;
/** Enough probe files that every DataNode holds some. */
const probes = 12;
/** The timeout doubles with each attempt, so that probes also succeed on a slow machine. */
const probeTimeoutMs = { first: 1_000, most: 8_000 } as const;

export class ClusterHealth {
  readonly #client: QuorumFs;
  readonly #clock: Clock;
  readonly #bucket: string;
  readonly #signal: AbortSignal;
  readonly #progress: Progress;
  /** The sets of probe files that are in use. */
  readonly #probing = new Set<number>();

  constructor(options: { client: QuorumFs; clock: Clock; bucket: string; signal: AbortSignal; progress: Progress }) {
    const { client, clock, bucket, signal, progress } = options;
    this.#client = client;
    this.#clock = clock;
    this.#bucket = bucket;
    this.#signal = signal;
    this.#progress = progress;
  }

  /**
   * Polls a condition until it holds.
   * @throws QuorumError `unavailable` on timeout, or `cancelled` if the run is stopped
   */
  until(what: string, condition: () => Promise<boolean>, timeoutMs = healTimeoutMs): Promise<void> {
    const startedMs = this.#clock.nowMs();
    let cause: unknown;
    const describe = () => (cause === undefined ? what : `${what} (${QuorumError.from(cause).message})`);
    return this.#progress.waitUntil(describe, async () => {
      do {
        if (this.#signal.aborted) throw new QuorumError({ code: "cancelled", message: "stopped" });
        try {
          if (await condition()) return;
          cause = undefined;
        } catch (thrown) {
          cause = thrown;
        }
        await this.pause(pollIntervalMs);
      } while (this.#clock.nowMs() - startedMs < timeoutMs);
      const message = `waited ${timeoutMs / 1000} s in vain until ${describe()}`;
      throw new QuorumError({ code: "unavailable", message, cause });
    });
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#clock.after(ms, resolve));
  }

  /** Resolves once probe files spread across the cluster have been written. */
  async served(): Promise<void> {
    // Concurrent callers use different probe files, so that they do not contend with each other.
    let set = 0;
    while (this.#probing.has(set)) set += 1;
    this.#probing.add(set);
    try {
      await Promise.all(Array.from({ length: probes }, (_, index) => this.#probe(`probes/${set}/${index}`)));
    } finally {
      this.#probing.delete(set);
    }
  }

  #probe(path: string): Promise<void> {
    let attempts = 0;
    return this.until("all probe writes succeed", async () => {
      const timeoutMs = Math.min(probeTimeoutMs.first * 2 ** attempts++, probeTimeoutMs.most);
      await this.#client.put(`${this.#bucket}/${path}`, `${this.#clock.nowMs()}`, { timeoutMs });
      return true;
    });
  }

  nodes(): Promise<readonly NodeInfo[]> {
    return this.#client.nodes({ timeoutMs: callTimeoutMs });
  }

  /** The ids of the members at an address: the current one, and earlier ones that had other disks. */
  async idsAt(address: string): Promise<readonly number[]> {
    let ids: readonly number[] = [];
    await this.until("the SuperNode lists its members", async () => {
      ids = (await this.nodes()).filter((node) => node.address === address).map(({ id }) => id);
      return true;
    });
    return ids;
  }

  /** Resolves with the id of the DataNode at an address when it is up. */
  async idWhenUp(address: string): Promise<number> {
    let id = 0;
    await this.until(`the DataNode at ${address} is up`, async () => {
      const node = (await this.nodes()).find((other) => other.address === address && other.state === "up");
      id = node?.id ?? 0;
      return node !== undefined;
    });
    return id;
  }

  /** Resolves when a node that returned with a new disk is a member under a new id, and its old ids are gone. */
  async replaced(address: string, before: readonly number[]): Promise<void> {
    let fresh = 0;
    await this.until(`the DataNode at ${address} has a new id`, async () => {
      const here = (await this.nodes()).filter((node) => node.address === address);
      fresh = here.find(({ id, state }) => !before.includes(id) && state === "up")?.id ?? 0;
      return fresh !== 0;
    });
    const gone = async () => !(await this.nodes()).some(({ id }) => before.includes(id));
    try {
      await this.until(`node ${fresh} has replaced ${before.join(", ")}`, gone, replaceAfterMs);
    } catch {
      const left = (await this.nodes()).filter(({ id }) => before.includes(id));
      await this.apply(left.map(({ id }) => ({ node: id, role: "lost" })));
      await this.until(`node ${fresh} has replaced ${before.join(", ")}`, gone, layoutTimeoutMs);
    }
  }

  /**
   * Applies a layout change, and resolves when it has finished.
   * @param replicas the new N
   */
  async apply(changes: readonly NodeChange[], replicas?: number): Promise<void> {
    let begun = false;
    const isDone = async (): Promise<boolean> => {
      if (!begun) {
        await this.#client.layout.apply(changes, { replicas, timeoutMs: callTimeoutMs });
        begun = true;
      }
      const { change } = await this.#client.layout.show({ timeoutMs: callTimeoutMs });
      return change === undefined || change.endedAt !== undefined;
    };
    await this.until("the layout change has finished", isDone, layoutTimeoutMs);
  }

  /** @throws QuorumError `unavailable`, naming the nodes that are not up */
  async allUp(addresses: readonly string[]): Promise<boolean> {
    const nodes = await this.nodes();
    const isUp = (address: string) => nodes.some((node) => node.address === address && node.state === "up");
    const others = addresses.filter((address) => !isUp(address));
    if (others.length > 0) throw notYet(`not those at ${others.join(", ")}`);
    return true;
  }

  /**
   * Whether all replicas hold the newest version of every file, no shard is missing, and no node is catching up. A file that is being written
   * may briefly look behind, so it counts only if it is behind twice in a row at the same version.
   * @throws QuorumError `unavailable`, saying what is out of sync
   */
  async inSync(): Promise<boolean> {
    for (const { id, load } of await this.nodes()) {
      const coding = load?.coding;
      if (coding && (coding.scanning || coding.degraded.length > 0)) {
        const { scanning, degraded, obstacle } = coding;
        throw notYet(`node ${id} reports of its shards ${JSON.stringify({ scanning, degraded, obstacle })}`);
      }
      const sync = load?.sync;
      if (!sync || (sync.state === "in_sync" && sync.joiningPartitions === 0)) continue;
      const { state, behindRecords, behindChunks, joiningPartitions, obstacle = "" } = sync;
      throw notYet(
        `node ${id} is ${state}, ${behindRecords} records and ${behindChunks} chunks behind, ` +
          `joining ${joiningPartitions} partitions ${obstacle}`,
      );
    }
    const first = await this.#behind();
    if (first.size === 0) return true;
    await this.pause(pollIntervalMs);
    const second = [...(await this.#behind())].filter((entry) => first.has(entry));
    if (second.length > 0) throw notYet(`${second.length} files are, such as ${second.slice(0, 3).join("; ")}`);
    return true;
  }

  /** Describes the files that are missing from some replica, such as `files/a in version 7 on 1, 2`. */
  async #behind(): Promise<ReadonlySet<string>> {
    const { replicas } = await this.#client.status({ timeoutMs: callTimeoutMs });
    const found = new Set<string>();
    const query = this.#client.state({ bucket: this.#bucket, timeoutMs: callTimeoutMs });
    for await (const { name, version, holders, behind } of query) {
      if (holders.length < replicas || behind.length > 0) {
        const late = behind.length === 0 ? "" : `, behind on ${behind.join(", ")}`;
        found.add(`${name} in version ${version} on ${holders.join(", ")}${late}`);
      }
    }
    const unreachable = query.summary?.unreachable ?? [];
    if (unreachable.length > 0) throw notYet(`DataNodes ${unreachable.join(", ")} did not answer`);
    return found;
  }

  /** Scrubs one DataNode, or all of them, and resolves once the damage found is repaired. */
  async scrubbed(address?: string): Promise<void> {
    const ids = address === undefined ? undefined : [await this.idWhenUp(address)];
    const nodes = ids === undefined ? {} : { nodes: ids };
    const call = { ...nodes, timeoutMs: callTimeoutMs };
    await this.until("a scrub has begun", async () => {
      const begun = await this.#client.scrub.start({ ...call, restart: true, bytesPerSecond: scrubBytesPerSecond });
      const failed = begun.filter(({ error }) => error !== undefined).map(({ node }) => node);
      if (failed.length > 0) throw notYet(`not on DataNodes ${failed.join(", ")}`);
      return true;
    });
    let last = "";
    let sinceMs = this.#clock.nowMs();
    await this.until("the damage that the scrub found is repaired", async () => {
      const all = await this.#client.scrub.status(call);
      if (all.some(({ scrub }) => !scrub || scrub.state === "running")) return false;
      const left = all.filter(({ scrub }) => scrub && hasUnrepaired(scrub.damage));
      if (left.length === 0) return true;
      const now = left.map(({ node, scrub }) => `node ${node}: ${JSON.stringify(scrub?.damage)}`).join("; ");
      if (now !== last) [last, sinceMs] = [now, this.#clock.nowMs()];
      if (this.#clock.nowMs() - sinceMs > scrubSettleMs) return true;
      throw notYet(now);
    });
  }
}

function hasUnrepaired(damage: DamageInfo): boolean {
  const { recordsDamaged, recordsRepaired, chunksDamaged, chunksRepaired } = damage;
  return recordsRepaired < recordsDamaged || chunksRepaired < chunksDamaged;
}

function notYet(message: string): QuorumError {
  return new QuorumError({ code: "unavailable", message });
}
