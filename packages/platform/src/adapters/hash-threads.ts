/**
 * Hashes large content on other threads, while the main thread receives and stores it. Node.js can do that only for
 * content that is in memory as a whole, and not for MD5.
 *
 * Each thread has a ring of slots in shared memory, into which `update` copies. So the caller may reuse its bytes at
 * once, and a thousand slow uploads take no more memory than one. If the ring is full, `update` blocks until a slot is
 * free, which takes as long as hashing that slot on the main thread would have.
 */
import { createHash } from "node:crypto";
import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import { noop, QuorumError } from "@quorumfs/core";
import { isMemoryScarce } from "./memory-limit.js";

const algorithms = ["md5", "sha256"] as const;
type Algorithm = (typeof algorithms)[number];

/** Dispose of it also if the digest is not needed. */
export interface StreamingHash extends Disposable {
  update(bytes: Uint8Array): void;
  /** To be called once. @returns a promise if another thread computes it */
  digest(): Buffer | Promise<Buffer>;
}

/** Below this, waking another thread costs more than it saves. */
const threadedBytesMin = 256 * 1024;
/** The main thread cannot feed more than four. Each takes about 10 MiB. */
const threadsMax = isMemoryScarce || availableParallelism() === 1 ? 0 : Math.min(4, availableParallelism());
/** A power of two, so that the counters may overflow. */
const slots = 32;
/** The most that a socket delivers at once. */
const slotBytes = 64 * 1024;
/** Waking a thread for each slot would cost more than the copy. It sleeps until so many wait, or a hash is complete. */
const wakeAtSlots = slots / 4;
const idleMs = 10_000;
/** Counted in short waits, so that a pause of the whole process is not taken for the death of a thread. */
const stalled = { waitMs: 100, waitsMax: 100 };

/** Where the ring's counters are. Each slot then has three words: its hash, that one's algorithm, and a length. */
const [filledAt, hashedAt, slotsAt] = [0, 1, 2];
/** In place of a length: the hash is complete. */
const end = -1;

/** Text, so that it needs no file of its own in any bundle. */
const program = `
const { createHash } = require("node:crypto");
const { parentPort, workerData: { words, memory } } = require("node:worker_threads");
const hashes = new Map();
parentPort.postMessage({});
for (let hashed = 0; ; ) {
  while (Atomics.load(words, ${filledAt}) === hashed) Atomics.wait(words, ${filledAt}, hashed);
  const slot = hashed & ${slots - 1};
  const [id, algorithm, length] = words.subarray(${slotsAt} + 3 * slot);
  if (!hashes.has(id)) hashes.set(id, createHash(${JSON.stringify(algorithms)}[algorithm]));
  if (length === ${end}) {
    parentPort.postMessage({ id, digest: hashes.get(id).digest("hex") });
    hashes.delete(id);
  } else hashes.get(id).update(memory.subarray(slot * ${slotBytes}, slot * ${slotBytes} + length));
  Atomics.store(words, ${hashedAt}, (hashed = (hashed + 1) | 0));
  Atomics.notify(words, ${hashedAt});
}`;

const threads = new Set<HashThread>();
/** For example because of a limit on threads. No further one is started then. */
let hasFailed = false;

/**
 * Uses another thread if the content is large and a thread is ready. Threads start on demand, and end when idle.
 *
 * @param bytes the size of the content; undefined to stay on this thread
 */
export function streamingHash(algorithm: Algorithm, bytes: number | undefined): StreamingHash {
  const thread = (bytes ?? 0) >= threadedBytesMin ? leastBusyThread(algorithm) : undefined;
  if (thread) return thread.open(algorithm);
  const hash = createHash(algorithm);
  return { update: (piece) => void hash.update(piece), digest: () => hash.digest(), [Symbol.dispose]: noop };
}

/** One algorithm can take several times as long as the other, so each is spread over the threads by itself. */
function leastBusyThread(algorithm: Algorithm): HashThread | undefined {
  try {
    if (!hasFailed && threads.size < threadsMax && [...threads].every((one) => one.openCount > 0)) {
      threads.add(new HashThread());
    }
  } catch {
    hasFailed = true;
  }
  const ready = [...threads].filter((one) => one.isReady);
  return ready.sort((a, b) => a.counts[algorithm] - b.counts[algorithm] || a.openCount - b.openCount)[0];
}

class HashThread {
  isReady = false;
  /** The hashes that have not ended. */
  readonly counts = { md5: 0, sha256: 0 };
  readonly #words = new Int32Array(new SharedArrayBuffer(4 * (slotsAt + 3 * slots)));
  readonly #memory = Buffer.from(new SharedArrayBuffer(slots * slotBytes));
  readonly #worker = new Worker(program, {
    eval: true,
    workerData: { words: this.#words, memory: this.#memory },
    // Without what the process was told to preload.
    execArgv: [],
    env: {},
    resourceLimits: { maxYoungGenerationSizeMb: 2, codeRangeSizeMb: 16 },
  });
  readonly #awaited = new Map<number, { resolve(digest: Buffer): void; reject(error: Error): void }>();
  readonly #idleTimer = setTimeout(() => this.#stopIfIdle(), idleMs).unref();
  #filled = 0;
  #lastId = 0;
  #failure: QuorumError | undefined;

  constructor() {
    this.#worker.on("error", (error) => this.#fail(error));
    this.#worker.on("message", ({ id, digest }: { readonly id: number; readonly digest: string }) => {
      this.isReady = true;
      this.#awaited.get(id)?.resolve(Buffer.from(digest, "hex"));
      this.#awaited.delete(id);
      if (this.#awaited.size === 0) this.#worker.unref();
      this.#idleTimer.refresh();
    });
  }

  get openCount(): number {
    return this.counts.md5 + this.counts.sha256;
  }

  open(algorithm: Algorithm): StreamingHash {
    const id = (this.#lastId = (this.#lastId + 1) | 0);
    let isOpen = true;
    const close = (): void => {
      if (!isOpen) return;
      isOpen = false;
      this.counts[algorithm] -= 1;
      this.#send(id, algorithm, undefined);
    };
    this.counts[algorithm] += 1;
    return {
      update: (bytes) => {
        for (let at = 0; isOpen && at < bytes.length; at += slotBytes) {
          this.#send(id, algorithm, bytes.subarray(at, at + slotBytes));
        }
      },
      digest: () => {
        close();
        if (this.#failure) return Promise.reject(this.#failure);
        this.#worker.ref();
        return new Promise((resolve, reject) => this.#awaited.set(id, { resolve, reject }));
      },
      [Symbol.dispose]: close,
    };
  }

  #send(id: number, algorithm: Algorithm, bytes: Uint8Array | undefined): void {
    const words = this.#words;
    const hashedIfFull = (this.#filled - slots) | 0;
    for (let waits = 0; !this.#failure && Atomics.load(words, hashedAt) === hashedIfFull; waits += 1) {
      if (waits === stalled.waitsMax) this.#fail(new Error("it makes no progress"));
      else Atomics.wait(words, hashedAt, hashedIfFull, stalled.waitMs);
    }
    if (this.#failure) return;
    const slot = this.#filled & (slots - 1);
    // `set` would copy to shared memory byte by byte unless both sides are aligned. `fill` uses memcpy.
    if (bytes) this.#memory.fill(bytes, slot * slotBytes, slot * slotBytes + bytes.length);
    words.set([id, algorithms.indexOf(algorithm), bytes?.length ?? end], slotsAt + 3 * slot);
    Atomics.store(words, filledAt, (this.#filled = (this.#filled + 1) | 0));
    const waiting = (this.#filled - Atomics.load(words, hashedAt)) | 0;
    if (!bytes || waiting >= wakeAtSlots) Atomics.notify(words, filledAt);
  }

  #fail(cause: unknown): void {
    hasFailed = true;
    this.#failure = new QuorumError({ code: "unavailable", message: "a hashing thread has failed; try again", cause });
    for (const awaited of this.#awaited.values()) awaited.reject(this.#failure);
    this.#stop();
  }

  #stopIfIdle(): void {
    if (this.openCount + this.#awaited.size === 0) this.#stop();
  }

  #stop(): void {
    threads.delete(this);
    void this.#worker.terminate();
  }
}
