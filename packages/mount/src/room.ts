/**
 * The room that `df` shows, and the refusal of writes beyond it. A write only reaches the local draft, and a shell
 * ignores the result of `close`, so content that the cluster cannot take must be refused while it is being written.
 *
 * The cluster's figures lag behind the uploads. So writes draw on a budget, which a routine measurement can only lower.
 * Once it is spent, they wait for the uploads and for fresh figures, which either renew it or refuse the write.
 */
import type { ClusterStatus } from "@quorumfs/client";
import { chunkBytesMax, costOf, inlineBytesMax, pause } from "@quorumfs/core";
import type { Draft } from "./draft.js";
import { type Errno, errnoOf, SystemError } from "./errno.js";
import type { Call, RemoteOptions } from "./remote.js";

export interface Space {
  readonly totalBytes: number;
  readonly freeBytes: number;
}

/** What it takes to store a file's unsaved changes. */
export interface Demand {
  readonly draft: Draft;
  readonly uploadBytes: number;
  /** The part of `uploadBytes` that the cluster already has. */
  readonly sentBytes: number;
  /** The size of the content that it replaces. */
  readonly replacedBytes: number;
  /** Whether an upload is running that could send more without further writes. */
  readonly isBehind: boolean;
}

interface Writer {
  readonly changes: { readonly demand: Demand | undefined };
}

interface Figures {
  readonly disks: Space;
  readonly quota?: Space | undefined;
  /** That of the fullest DataNode, which may refuse chunks long before the others do. */
  readonly leastFreeBytes: number;
  /** Deleted content, which DataNodes free only as an upload needs its room. */
  readonly reclaimableBytes?: number;
  readonly keepsReplaced?: boolean;
}

// Programs refuse to write to a file system that reports no free space.
const unknown: Figures = { disks: { totalBytes: 2 ** 50, freeBytes: 2 ** 50 }, leastFreeBytes: 2 ** 50 };
const timeoutMs = 3000;
const measureEveryMs = 1000;
/** Files are written without a SuperNode, and must not wait for it each second. */
const retryAfterMs = 60_000;
/** DataNodes report twice a second. */
const reportLagMs = 1200;
/** The SuperNode answers with an earlier count of a bucket if a new one takes long. */
const usageAgeMsMax = 60_000;
/** DataNodes free deleted content after five seconds, unless it is being read. Their own writers wait this long. */
const freeingMsMax = 15_000;
const pollMs = 20;
/** A DataNode is full once the largest chunk would not fit. */
const marginBytes = chunkBytesMax + 2 ** 20;
/** For checksums, encryption and partly used blocks. */
const overheadFactor = 1.01;
/** What other machines may write between two measurements. */
const nearBytes = 256 * 2 ** 20;

export class Room {
  readonly #options: Pick<RemoteOptions, "cluster" | "bucket" | "clock">;
  readonly #writers: ReadonlySet<Writer>;
  readonly #chargedBytes = new WeakMap<Draft, number>();
  /** Unknown while the SuperNode does not answer, since old figures must refuse nothing. */
  #figures = unknown;
  #lastKnown = unknown;
  #dueMs = -Infinity;
  #measuring: Promise<void> | undefined;
  #budgetBytes = Infinity;
  #maySeeUsage = true;

  constructor(options: Pick<RemoteOptions, "cluster" | "bucket" | "clock">, writers: ReadonlySet<Writer>) {
    this.#options = options;
    this.#writers = writers;
  }

  /** That of the cluster, or of the bucket's quota if that leaves less. Without a SuperNode, the last known figures. */
  async space(): Promise<Space> {
    await this.#measure();
    const { disks, quota } = this.#lastKnown;
    return quota && quota.freeBytes < disks.freeBytes ? quota : disks;
  }

  /** Call after each write. @throws SystemError `ENOSPC`, `EDQUOT`, `EINTR` */
  async admit(writer: Writer, call: Call): Promise<void> {
    const { demand } = writer.changes;
    if (!demand) return;
    const { draft, uploadBytes } = demand;
    this.#budgetBytes -= Math.max(0, uploadBytes - (this.#chargedBytes.get(draft) ?? 0)) * overheadFactor;
    this.#chargedBytes.set(draft, uploadBytes);
    // A cluster that has allowed the open has room for this much.
    if (uploadBytes <= inlineBytesMax) return;
    if (this.#options.clock.nowMs() >= this.#dueMs) await this.#measure();
    if (this.#figures.leastFreeBytes < this.#unsentBytes + nearBytes) await this.#awaitUpload(writer, call);
    if (!this.#refusalOf(demand)) return;
    for (const other of [...this.#writers]) await this.#awaitUpload(other, call);
    await this.#renewBudget(call);
    const errno = this.#refusalOf(demand);
    if (errno) throw new SystemError(errno);
  }

  /** Waits for deleted content that would make the difference, as after `rm yesterday` on a full disk. */
  async #renewBudget(call: Call): Promise<void> {
    const { clock } = this.#options;
    for (const untilMs = clock.nowMs() + freeingMsMax; clock.nowMs() < untilMs;) {
      await this.#pause(reportLagMs, call);
      await this.#measure();
      this.#budgetBytes = this.#spareBytes;
      const { reclaimableBytes = 0 } = this.#figures;
      if (this.#budgetBytes >= 0 || reclaimableBytes < -this.#budgetBytes) return;
    }
  }

  #refusalOf(demand: Demand): Errno | undefined {
    if (this.#budgetBytes < 0) return "ENOSPC";
    const { quota, keepsReplaced } = this.#figures;
    const growthOf = ({ uploadBytes, replacedBytes }: Demand) =>
      Math.max(0, uploadBytes - (keepsReplaced ? 0 : replacedBytes));
    return quota && growthOf(demand) > 0 && this.#sum(growthOf) > quota.freeBytes ? "EDQUOT" : undefined;
  }

  get #unsentBytes(): number {
    return this.#sum(({ uploadBytes, sentBytes }) => uploadBytes - sentBytes);
  }

  get #spareBytes(): number {
    const { disks, reclaimableBytes = 0 } = this.#figures;
    // A running upload needs no such credit: the figures show what really gives way to it.
    const waitingBytes = this.#sum(({ uploadBytes, sentBytes }) => (sentBytes === 0 ? uploadBytes : 0));
    const creditBytes = Math.min(reclaimableBytes, waitingBytes * overheadFactor);
    return disks.freeBytes + creditBytes - this.#unsentBytes * overheadFactor - marginBytes;
  }

  #sum(bytesOf: (demand: Demand) => number): number {
    return [...this.#writers].reduce((sum, { changes: { demand } }) => sum + (demand ? bytesOf(demand) : 0), 0);
  }

  async #awaitUpload(writer: Writer, call: Call): Promise<void> {
    while (writer.changes.demand?.isBehind) await this.#pause(pollMs, call);
  }

  async #pause(ms: number, { signal }: Call): Promise<void> {
    await pause(this.#options.clock, ms, signal);
    if (signal.aborted) throw new SystemError("EINTR");
  }

  #measure(): Promise<void> {
    return (this.#measuring ??= this.#fetchFigures()
      .catch(() => undefined)
      .then((figures) => {
        this.#measuring = undefined;
        this.#figures = figures ?? unknown;
        this.#lastKnown = figures ?? this.#lastKnown;
        this.#dueMs = this.#options.clock.nowMs() + (figures ? measureEveryMs : retryAfterMs);
        this.#budgetBytes = Math.min(this.#budgetBytes, this.#spareBytes);
      }));
  }

  async #fetchFigures(): Promise<Figures | undefined> {
    const status = await this.#options.cluster.status({ timeoutMs });
    const bucket = status.buckets.find(({ name }) => name === this.#options.bucket);
    const disks = disksOf(status, costOf(bucket ?? status));
    const keepsReplaced = bucket?.versioning === "enabled";
    return disks && { ...disks, keepsReplaced, quota: await this.#fetchQuota(bucket?.quotaBytes) };
  }

  /** Undefined also for a key that may not list the whole bucket, and so may not know its size. */
  async #fetchQuota(totalBytes: number | undefined): Promise<Space | undefined> {
    if (totalBytes === undefined || !this.#maySeeUsage) return undefined;
    const { cluster, bucket, clock } = this.#options;
    const samples = await cluster.buckets.usage(bucket, { timeoutMs }).catch((thrown: unknown) => {
      this.#maySeeUsage = errnoOf(thrown) !== "EACCES";
      return [];
    });
    const usage = samples.findLast(({ at }) => clock.wallMs() - at.getTime() < usageAgeMsMax);
    return usage && { totalBytes, freeBytes: Math.max(0, totalBytes - usage.bytes - usage.olderBytes) };
  }
}

/** @param cost disk bytes per byte of content, given the bucket's replicas or erasure coding */
function disksOf(status: ClusterStatus, cost: number): Figures | undefined {
  const nodes = status.nodes.filter(({ role }) => role === "active");
  const loads = nodes.flatMap(({ load }) => load ?? []);
  if (loads.length === 0) return undefined;
  // A node that is down takes no copies, so the room of the others lasts as long as before.
  const share = nodes.length / loads.length / cost;
  const freeBytes = loads.reduce((sum, load) => sum + load.diskFreeBytes, 0) * share;
  const usedBytes = loads.reduce((sum, load) => sum + load.diskUsedBytes, 0) * share;
  const leastFreeBytes = Math.min(...loads.map((load) => load.diskFreeBytes));
  const reclaimableBytes = loads.reduce((sum, load) => sum + load.reclaimableBytes, 0) * share;
  return { disks: { totalBytes: usedBytes + freeBytes, freeBytes }, leastFreeBytes, reclaimableBytes };
}
