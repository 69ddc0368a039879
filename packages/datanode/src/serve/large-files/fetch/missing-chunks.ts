import { type Clock, type Log, pause, QuorumError } from "@quorumfs/core";
import type { ChunkKey } from "../../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../../store/chunks/chunk-store.js";
import type { ChunkFetch } from "./chunk-fetch.js";
import { uploadName } from "../upload-name.js";

// Two concurrent fetches hide each other's latency; more would compete with client traffic.
const runningMax = 2;
// 16 GiB of chunks. Further ones are dropped, and found again by the next scan (see `owner-checks.ts`).
const waitingMax = 4096;
// Delay before a fetch. A write needs only W replicas, so the others often learn of a chunk while the client is still
// sending it to them.
const arrivalMs = 500;
// Clients have priority: a busy node pauses this long before checking again.
const busyPauseMs = 50;
// Limit on consecutive pauses, so that a permanently busy node still fetches its copies, slowly.
const busyPausesMax = 20;

export interface MissingChunksOptions {
  readonly chunks: Pick<ChunkStore, "begin" | "has" | "onMissing">;
  readonly fetch: Pick<ChunkFetch, "fetch">;
  readonly clock: Clock;
  readonly log: Log;
  /** Whether background work should yield to client traffic. */
  readonly isBusy: () => boolean;
}

/** Fetches, in the background, chunks that this node should have but lacks. */
export class MissingChunks {
  readonly #options: MissingChunksOptions;
  readonly #waiting = new Map<string, { readonly key: ChunkKey; readonly dueAtMs: number }>();
  readonly #running = new Map<string, Promise<void>>();
  readonly #stop = new AbortController();
  #fetched = 0;

  constructor(options: MissingChunksOptions) {
    this.#options = options;
    options.chunks.onMissing((key) => this.add(key));
  }

  /** Chunks fetched since startup. */
  get fetched(): number {
    return this.#fetched;
  }

  /** Chunks that are queued or being fetched. */
  get size(): number {
    return this.#waiting.size + this.#running.size;
  }

  add(key: ChunkKey): void {
    const name = `${key.owner.bucket}/${uploadName(key.upload)}/${key.index}/${key.owner.path}`;
    if (this.#stop.signal.aborted || this.#running.has(name) || this.#waiting.size >= waitingMax) return;
    this.#waiting.set(name, {
      key,
      dueAtMs: this.#waiting.get(name)?.dueAtMs ?? this.#options.clock.nowMs() + arrivalMs,
    });
    this.#startFetches();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort();
    this.#waiting.clear();
    await Promise.all(this.#running.values());
  }

  #startFetches(): void {
    for (const [name, { key, dueAtMs }] of this.#waiting) {
      if (this.#running.size >= runningMax) return;
      this.#waiting.delete(name);
      const fetching = this.#fetch(key, dueAtMs).then(() => {
        this.#running.delete(name);
        this.#startFetches();
      });
      this.#running.set(name, fetching);
    }
  }

  async #fetch(key: ChunkKey, dueAtMs: number): Promise<void> {
    const { chunks, fetch, clock, log, isBusy } = this.#options;
    const { signal } = this.#stop;
    const waitMs = dueAtMs - clock.nowMs();
    if (waitMs > 0) await pause(clock, waitMs, signal);
    if (signal.aborted || chunks.has(key)) return;
    for (let pauses = 0; pauses < busyPausesMax && isBusy() && !signal.aborted; pauses += 1) {
      await pause(clock, busyPauseMs, signal);
    }
    const { upload, index } = key;
    try {
      await fetch.fetch(key, { into: (content, fetchSignal) => chunks.begin(key, content, fetchSignal), signal });
      this.#fetched += 1;
      log.debug("chunk.fetched", { upload: uploadName(upload), index });
    } catch (thrown) {
      if (signal.aborted) return;
      const { code, message: reason } = QuorumError.from(thrown);
      log.debug("chunk.fetch-failed", { upload: uploadName(upload), index, code, reason });
    }
  }
}
