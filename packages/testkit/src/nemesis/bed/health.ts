/** Checks whether the cluster has recovered, using both its own status and probe writes. */
import type { NodeChange, NodeInfo, QuorumFs } from "@quorumfs/client";
import { type Clock, QuorumError, unavailable, unrepairedCount } from "@quorumfs/core";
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
 * The SuperNode automatically replaces a node whose disk has changed. If a bucket has R = 1, the replaced one alone is a
 * read quorum, so an operator must confirm that the old disk is gone for good. We confirm after this delay.
 */
const replaceAfterMs = 5_000;
/** Enough probe files that every DataNode holds some. */
const probeFileCount = 12;
/** The timeout doubles with each attempt, so that probes also succeed on a slow machine. */
const probeTimeoutMs = { first: 1_000, most: 8_000 } as const;

export class ClusterHealth {
  readonly #client: QuorumFs;
  readonly #clock: Clock;
  readonly #bucket: string;
  readonly #signal: AbortSignal;
  readonly #progress: Progress;
  /** The numbers of the sets of probe files that are in use. */
  readonly #probeSetsInUse = new Set<number>();

  constructor(options: { client: QuorumFs; clock: Clock; bucket: string; signal: AbortSignal; progress: Progress }) {
    const { client, clock, bucket, signal, progress } = options;
    this.#client = client;
    this.#clock = clock;
    this.#bucket = bucket;
    this.#signal = signal;
    this.#progress = progress;
  }

  /**
   * Polls a condition until it holds. A condition that throws is tried again; its error says why it does not hold yet.
   * @throws QuorumError `unavailable` on timeout, or `cancelled` if the run is stopped
   */
  until(description: string, condition: () => Promise<boolean>, timeoutMs = healTimeoutMs): Promise<void> {
    const startedMs = this.#clock.nowMs();
    let cause: unknown;
    const describe = () => (cause === undefined ? description : `${description} (${QuorumError.from(cause).message})`);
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
      const message = `timed out after ${timeoutMs / 1000} s of waiting until ${describe()}`;
      throw new QuorumError({ code: "unavailable", message, cause });
    });
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#clock.after(ms, resolve));
  }

  /** Resolves once probe files spread across the cluster have been written. */
  async untilServing(): Promise<void> {
    // Concurrent callers use different probe files, so that they do not contend with each other.
    let probeSet = 0;
    while (this.#probeSetsInUse.has(probeSet)) probeSet += 1;
    this.#probeSetsInUse.add(probeSet);
    try {
      await Promise.all(
        Array.from({ length: probeFileCount }, (_, index) => this.#probe(`probes/${probeSet}/${index}`)),
      );
    } finally {
      this.#probeSetsInUse.delete(probeSet);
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
  async untilReplaced(address: string, oldIds: readonly number[]): Promise<void> {
    let newId = 0;
    await this.until(`the DataNode at ${address} has a new id`, async () => {
      const nodesAtAddress = (await this.nodes()).filter((node) => node.address === address);
      newId = nodesAtAddress.find(({ id, state }) => !oldIds.includes(id) && state === "up")?.id ?? 0;
      return newId !== 0;
    });
    const oldIdsAreGone = async () => !(await this.nodes()).some(({ id }) => oldIds.includes(id));
    try {
      await this.until(`node ${newId} has replaced ${oldIds.join(", ")}`, oldIdsAreGone, replaceAfterMs);
    } catch {
      const oldNodes = (await this.nodes()).filter(({ id }) => oldIds.includes(id));
      await this.changeLayout(oldNodes.map(({ id }) => ({ node: id, role: "lost" })));
      await this.until(`node ${newId} has replaced ${oldIds.join(", ")}`, oldIdsAreGone, layoutTimeoutMs);
    }
  }

  /**
   * Applies a layout change, and resolves when it has finished.
   * @param replicas the new N
   */
  async changeLayout(changes: readonly NodeChange[], replicas?: number): Promise<void> {
    let hasStarted = false;
    const isDone = async (): Promise<boolean> => {
      if (!hasStarted) {
        await this.#client.layout.apply(changes, { replicas, timeoutMs: callTimeoutMs });
        hasStarted = true;
      }
      const { change } = await this.#client.layout.show({ timeoutMs: callTimeoutMs });
      if (change === undefined || change.endedAt !== undefined) return true;
      throw unavailable(change.obstacles.join("; ") || "it reports no obstacle");
    };
    await this.until("the layout change has finished", isDone, layoutTimeoutMs);
  }

  /** @throws QuorumError `unavailable`, naming the nodes that are not up */
  async allUp(addresses: readonly string[]): Promise<boolean> {
    const nodes = await this.nodes();
    const isUp = (address: string) => nodes.some((node) => node.address === address && node.state === "up");
    const downAddresses = addresses.filter((address) => !isUp(address));
    if (downAddresses.length > 0) throw unavailable(`the DataNodes at ${downAddresses.join(", ")} are not up`);
    return true;
  }

  /**
   * A condition for `until`: true if all replicas hold the newest version of every file, no shard is missing, and no
   * node is catching up. A file that is being written may briefly look behind, so it counts only if it is behind twice
   * in a row at the same version.
   * @throws QuorumError `unavailable`, saying what is out of sync
   */
  async inSync(): Promise<boolean> {
    for (const { id, load } of await this.nodes()) {
      const coding = load?.coding;
      if (coding && (coding.scanning || coding.degraded.length > 0)) {
        const { scanning, degraded, obstacle } = coding;
        throw unavailable(
          `node ${id} has not finished with its shards: ${JSON.stringify({ scanning, degraded, obstacle })}`,
        );
      }
      const sync = load?.sync;
      if (!sync || (sync.state === "in_sync" && sync.joiningPartitions === 0)) continue;
      const { state, behindRecords, behindChunks, joiningPartitions, obstacle = "" } = sync;
      throw unavailable(
        `node ${id} is ${state}, ${behindRecords} records and ${behindChunks} chunks behind, ` +
          `joining ${joiningPartitions} partitions ${obstacle}`,
      );
    }
    const behindAtFirst = await this.#underReplicatedFiles();
    if (behindAtFirst.size === 0) return true;
    await this.pause(pollIntervalMs);
    const stillBehind = [...(await this.#underReplicatedFiles())].filter((entry) => behindAtFirst.has(entry));
    if (stillBehind.length > 0)
      throw unavailable(`${stillBehind.length} files are behind, such as ${stillBehind.slice(0, 3).join("; ")}`);
    return true;
  }

  /** Describes the files that are missing from some replica, such as `files/a in version 7 on 1, 2`. */
  async #underReplicatedFiles(): Promise<ReadonlySet<string>> {
    const { replicas } = await this.#client.status({ timeoutMs: callTimeoutMs });
    const descriptions = new Set<string>();
    const query = this.#client.state({ bucket: this.#bucket, timeoutMs: callTimeoutMs });
    for await (const { name, version, holders, behind } of query) {
      if (holders.length < replicas || behind.length > 0) {
        const behindNote = behind.length === 0 ? "" : `, behind on ${behind.join(", ")}`;
        descriptions.add(`${name} in version ${version} on ${holders.join(", ")}${behindNote}`);
      }
    }
    const unreachable = query.summary?.unreachable ?? [];
    if (unreachable.length > 0) throw unavailable(`DataNodes ${unreachable.join(", ")} did not answer`);
    return descriptions;
  }

  /** Scrubs one DataNode, or all of them, and resolves once the damage found is repaired. */
  async scrubAndRepair(address?: string): Promise<void> {
    const ids = address === undefined ? undefined : [await this.idWhenUp(address)];
    const nodes = ids === undefined ? {} : { nodes: ids };
    const callOptions = { ...nodes, timeoutMs: callTimeoutMs };
    await this.until("a scrub has begun", async () => {
      const startResults = await this.#client.scrub.start({
        ...callOptions,
        restart: true,
        bytesPerSecond: scrubBytesPerSecond,
      });
      const failedNodes = startResults.filter(({ error }) => error !== undefined).map(({ node }) => node);
      if (failedNodes.length > 0) throw unavailable(`the scrub did not start on DataNodes ${failedNodes.join(", ")}`);
      return true;
    });
    let lastDamageSummary = "";
    let unchangedSinceMs = this.#clock.nowMs();
    await this.until("the damage that the scrub found is repaired", async () => {
      const statuses = await this.#client.scrub.status(callOptions);
      if (statuses.some(({ scrub }) => !scrub || scrub.state === "running")) return false;
      const unrepairedNodes = statuses.filter(({ scrub }) => scrub && unrepairedCount(scrub.damage) > 0);
      if (unrepairedNodes.length === 0) return true;
      const damageSummary = unrepairedNodes
        .map(({ node, scrub }) => `node ${node}: ${JSON.stringify(scrub?.damage)}`)
        .join("; ");
      if (damageSummary !== lastDamageSummary)
        [lastDamageSummary, unchangedSinceMs] = [damageSummary, this.#clock.nowMs()];
      if (this.#clock.nowMs() - unchangedSinceMs > scrubSettleMs) return true;
      throw unavailable(damageSummary);
    });
  }
}
