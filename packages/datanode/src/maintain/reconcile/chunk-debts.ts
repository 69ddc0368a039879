/**
 * Fetches the copies and shards that this node owes (`owed-chunks.ts`), least protected first.
 *
 * The order is not stored, because it changes whenever a node goes down. A long queue is read several times instead:
 * each time, the holders say how many pieces each chunk has, and those with more to spare are left for the next time.
 */
import { setMaxListeners } from "node:events";
import { type Clock, type Log, noop, QuorumError, Semaphore } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { Job } from "../../jobs/job.js";
import type { Jobs } from "../../jobs/jobs.js";
import { findChunksMax } from "../../serve/coding/piece-peers.js";
import type { LargeContent } from "../../serve/large-files/large-content.js";
import { lacksPages } from "../../serve/large-files/manifest-pages.js";
import { logFieldsOf } from "../../store/chunks/chunk-damage.js";
import type { ChunkKey, FileOwner } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { isRecent } from "../../store/chunks/debts/debt-row.js";
import type { DebtKind } from "../../store/chunks/debts/owed-chunks.js";
import { ChunkSet } from "../../store/chunks/retention/chunk-set.js";
import type { Worker } from "../../jobs/worker.js";
import { findLacks, type Lack } from "./chunk-search.js";
import { byFile, filesAtOnce, lostRetryMs, retryLongestMs } from "./file-duties.js";

/** A write needs only W replicas, so the others often hear of a chunk while the client is still sending it to them. */
const arrivalMs = 500;

/** Four chunks of the full size at once, or up to 32 smaller ones. */
const inFlightBytesMax = 16 * 2 ** 20;
const chunkBytesMin = inFlightBytesMax / 32;

export interface ChunkDebtsOptions {
  readonly self: Pick<LocalNode, "id">;
  readonly store: Pick<ClusterStore, "view">;
  readonly chunks: Pick<ChunkStore, "owed" | "begin" | "isFull">;
  readonly large: Pick<LargeContent, "pieces" | "fetch" | "ownerWalks" | "owedFiles">;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
}

interface Pass {
  readonly signal: AbortSignal;
  /** The chunks of the current page that are here or not needed, and those that nobody has. */
  readonly settled: ChunkKey[];
  readonly unfound: ChunkKey[];
  failure: string;
}

export class ChunkDebts {
  readonly #options: ChunkDebtsOptions;
  readonly #workers: Readonly<Record<DebtKind, Worker>>;
  readonly #fileSlots = new Semaphore({ unitsMax: filesAtOnce });
  readonly #inFlight = new Semaphore({ unitsMax: inFlightBytesMax });
  readonly #job: Job;
  #failure = "";

  constructor(options: ChunkDebtsOptions) {
    const { chunks, jobs } = options;
    this.#job = jobs.get("chunks");
    this.#job.watch(() => ({ items: chunks.owed.count("owed") + chunks.owed.count("unfound") }));
    this.#options = options;
    const workerOf = (kind: DebtKind) =>
      this.#job.worker({ name: `${kind}-chunks`, retryLongestMs, work: (signal) => this.#pass(kind, signal) });
    this.#workers = { owed: workerOf("owed"), unfound: workerOf("unfound") };
    chunks.owed.onOwed(() => this.#workers.owed.wakeWithin(arrivalMs));
  }

  /** Explains to the user why a chunk cannot be fetched; empty if nothing is blocked. */
  get obstacle(): string {
    const { owed } = this.#options.chunks;
    if (this.#failure !== "" && owed.count("owed") > 0) return this.#failure;
    const unfound = owed.count("unfound");
    return unfound > 0 ? `no running DataNode has ${unfound} of the chunks that belong here` : "";
  }

  start(): void {
    for (const worker of Object.values(this.#workers)) worker.start();
  }

  retryNow(): void {
    for (const worker of Object.values(this.#workers)) worker.wake();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    await Promise.all(Object.values(this.#workers).map((worker) => worker.close()));
  }

  async #pass(kind: DebtKind, signal: AbortSignal): Promise<boolean> {
    const { chunks } = this.#options;
    setMaxListeners(0, signal);
    const pass: Pass = { signal, settled: [], unfound: [], failure: "" };
    let spareMax: number | undefined = chunks.owed.count(kind) > findChunksMax ? 0 : Infinity;
    while (spareMax !== undefined && !signal.aborted) spareMax = await this.#fetchAll(kind, spareMax, pass);
    if (kind === "owed") this.#failure = pass.failure;
    if (chunks.owed.count("unfound") > 0) this.#workers.unfound.wakeWithin(lostRetryMs);
    this.#job.fail(this.obstacle);
    return pass.failure === "";
  }

  /** Fetches the chunks that can lose at most `spareMax` more pieces. @returns the least `spare` of the others */
  async #fetchAll(kind: DebtKind, spareMax: number, pass: Pass): Promise<number | undefined> {
    const { self, store, chunks, large, clock } = this.#options;
    const { signal } = pass;
    let nextSpare: number | undefined;
    for await (const page of chunks.owed.pages(kind, findChunksMax)) {
      if (signal.aborted) return undefined;
      if (chunks.isFull) {
        await this.#forgiveUnneeded(kind, signal).catch(noop);
        pass.failure = `the disk is nearly full: no space for ${chunks.owed.count(kind)} chunks`;
        return undefined;
      }
      const due = page.filter(({ sinceMs }) => !isRecent(sinceMs, clock.wallMs(), arrivalMs)).map(({ chunk }) => chunk);
      if (due.length < page.length) this.#workers[kind].wakeWithin(arrivalMs);
      const lacks = await findLacks(due, { self: self.id, view: store.view, pieces: large.pieces, signal });
      for (const { spare } of lacks) if (spare > spareMax) nextSpare = Math.min(nextSpare ?? spare, spare);
      const urgent = lacks.filter(({ spare }) => spare <= spareMax).sort((a, b) => Math.sign(a.spare - b.spare) || 0);
      const files = byFile(urgent, ({ chunk }) => chunk.owner);
      await Promise.all(files.map(({ owner, items }) => this.#fileSlots.run(() => this.#fetchOf(owner, items, pass))));
      await Promise.all([chunks.owed.forgive(pass.settled.splice(0)), chunks.owed.markUnfound(pass.unfound.splice(0))]);
      await this.#job.yieldToClients(signal);
    }
    return nextSpare;
  }

  /** Lets a full disk that lacks nothing get in sync. Stops at the first chunk that it does lack. */
  async #forgiveUnneeded(kind: DebtKind, signal: AbortSignal): Promise<void> {
    const { self, store, chunks, large } = this.#options;
    for await (const page of chunks.owed.pages(kind, 1)) {
      for (const { chunk } of page) {
        const [lack] = await findLacks([chunk], { self: self.id, view: store.view, pieces: large.pieces, signal });
        const ranges = await large.ownerWalks.check(chunk.owner, signal);
        if (signal.aborted || !ranges || (lack?.piece && new ChunkSet(ranges).has(chunk.upload, chunk.index))) return;
        await chunks.owed.forgive([chunk]);
      }
    }
  }

  async #fetchOf(owner: FileOwner, lacks: readonly Lack[], pass: Pass): Promise<void> {
    const { ownerWalks, owedFiles } = this.#options.large;
    try {
      // The node that has the chunk may have missed that the file was replaced.
      const ranges = await ownerWalks.check(owner, pass.signal);
      if (!ranges) return void pass.unfound.push(...lacks.map(({ chunk }) => chunk));
      const named = new ChunkSet(ranges);
      const wanted = lacks.filter(({ chunk, piece }) => piece && named.has(chunk.upload, chunk.index));
      pass.settled.push(...lacks.filter((lack) => !wanted.includes(lack)).map(({ chunk }) => chunk));
      const areStored = await Promise.all(wanted.map((lack) => this.#fetch(lack, pass)));
      // A KEEP leaves no trace on a node that is no replica and has no piece, so a new shard needs another one.
      if (wanted.some(({ piece }, at) => piece?.shard && areStored[at])) await owedFiles.owe([owner], "check");
    } catch (thrown) {
      if (lacksPages(thrown)) pass.unfound.push(...lacks.map(({ chunk }) => chunk));
      else pass.failure ||= `cannot read a file whose chunks are missing: ${QuorumError.from(thrown).message}`;
    }
  }

  /** Never throws. @returns whether the piece is durable here */
  async #fetch({ chunk, piece, spare, source, isCertain }: Lack, pass: Pass): Promise<boolean> {
    const { chunks, large, log } = this.#options;
    const { signal } = pass;
    if (spare < 0 && isCertain) {
      pass.unfound.push(chunk);
      return false;
    }
    if (source?.shard && source.kept) {
      // Computing the shard again would take k times the traffic.
      pass.failure ||= `DataNode ${source.node} has yet to hand over a shard`;
      return false;
    }
    const key = { ...chunk, shard: piece?.shard };
    const release = await this.#inFlight.acquire(Math.max(source?.size ?? inFlightBytesMax / 4, chunkBytesMin));
    try {
      await large.fetch.restore(key, {
        into: async (content, writeSignal) => {
          await this.#job.spend(content.size, signal);
          return chunks.begin(key, content, writeSignal);
        },
        ...(source && { from: source.node, expected: { size: source.size, checksum: source.crc32c } }),
        signal,
      });
      log.debug("chunk.fetched", logFieldsOf(key));
      pass.settled.push(chunk);
      return true;
    } catch (thrown) {
      const { code, message: reason } = QuorumError.from(thrown);
      log.debug("chunk.fetch-failed", { ...logFieldsOf(key), code, reason });
      // Releases before 0.3.0 cannot be asked for their pieces, so only the fetch shows that they have none.
      if (code === "not_found" && spare < 0) pass.unfound.push(chunk);
      else pass.failure ||= `cannot fetch a chunk: ${reason}`;
      return false;
    } finally {
      release();
    }
  }
}
