/**
 * Hashes large content on other threads, while the main thread receives and stores it. Node.js can do that only for
 * content that is in memory as a whole, and not for MD5.
 *
 * A thread reads shared memory where it is. Other bytes, such as those of an object before its encryption, are copied.
 * A socket delivers them in small fragments, and each message wakes both threads, so several fragments share a copy.
 */
import { createHash, type Hash } from "node:crypto";
import { Worker } from "node:worker_threads";
import { assert, noop, QuorumError } from "@quorumfs/core";
import { isMemoryScarce, isOneOfSeveral, withinMemoryLimit } from "./memory-limit.js";
import { copyInto, sharedBuffers } from "./shared-buffers.js";
import { isAddressSpaceLimited, usableCores } from "./system-limits.js";

const cores = usableCores();

export type HashAlgorithm = "md5" | "sha256";

/** Dispose of it also if the digest is not needed. */
export interface StreamingHash extends Disposable {
  /** @returns a promise, which never rejects, if the bytes must stay unchanged for now, or the thread is behind */
  update(bytes: Uint8Array): Promise<void> | undefined;
  /** To be called once. @returns a promise if another thread computes it */
  digest(): Buffer | Promise<Buffer>;
}

/**
 * Below this, waking another thread costs more than it saves. Where several threads serve, small uploads are spread over
 * the cores already, and only a large one gains by being hashed beside its transfer.
 */
const threadedBytesMin = (isOneOfSeveral ? 2048 : 256) * 1024;
/** A thread takes as long to start as this much takes to hash, so a command that hashes less starts none. */
const startBytes = 32 * 2 ** 20;
/** One thread cannot feed more than four, and one of several needs one for each algorithm. Each takes about 10 MiB. */
const threadsMax = isMemoryScarce || cores === 1 ? 0 : Math.min(isOneOfSeveral ? 2 : 4, cores);
/** A thread also takes hundreds of MiB of address space, and V8 ends the process if it cannot have them. */
const hasAddressSpace = !isAddressSpaceLimited();
/** Bounds the copies that wait for a thread. What it reads in place is bounded by its owners. */
const copiedBytesMax = 4 * 2 ** 20;
/** A smaller copy counts as this much, or a body in tiny fragments would queue millions of jobs. */
const copyBytesMin = 16 * 1024;
/** Small fragments are gathered up to this size. */
const batchBytes = 256 * 1024;
/** Slow sources keep their batches for long. Beyond this many on a thread, each fragment is sent by itself. */
const batchesMax = withinMemoryLimit(64);
const noBytes = new Uint8Array(0);
const idleMs = 10_000;

/** Text, so that it needs no file of its own in any bundle. It answers each job, in order. */
const program = `
const { createHash } = require("node:crypto");
const { parentPort } = require("node:worker_threads");
const hashes = new Map();
parentPort.on("message", ({ id, algorithm, bytes, isLast }) => {
  const hash = (hashes.get(id) ?? createHash(algorithm)).update(bytes);
  if (isLast) hashes.delete(id);
  else hashes.set(id, hash);
  parentPort.postMessage(isLast ? hash.digest("hex") : "");
});
parentPort.postMessage("");`;

const threads = new Set<HashThread>();
/** For example because of a limit on threads. No further one is started then. */
let hasFailed = false;
/** All content so far that was large enough for a thread. */
let eligibleBytes = 0;

/**
 * Uses another thread if the content is large. Threads start on demand, and end when idle.
 *
 * @param bytes the size of the content, which must not be exceeded, or Infinity; undefined to stay on this thread
 */
export function streamingHash(algorithm: HashAlgorithm, bytes = 0): StreamingHash {
  const thread = bytes >= threadedBytesMin ? leastBusyThread(algorithm, bytes) : undefined;
  if (thread) return thread.open(algorithm, bytes);
  const hash = createHash(algorithm);
  return { update: (fragment) => void hash.update(fragment), digest: () => hash.digest(), [Symbol.dispose]: noop };
}

/** One algorithm can take several times as long as the other, so each is spread over the threads by itself. */
function leastBusyThread(algorithm: HashAlgorithm, bytes: number): HashThread | undefined {
  eligibleBytes += bytes;
  if (eligibleBytes < startBytes || !hasAddressSpace) return undefined;
  try {
    if (!hasFailed && isShortOfThreads(algorithm)) threads.add(new HashThread());
  } catch {
    hasFailed = true;
  }
  const ready = [...threads].filter((one) => one.isReady || bytes >= startBytes);
  return ready.sort((a, b) => a.counts[algorithm] - b.counts[algorithm] || a.openCount - b.openCount)[0];
}

/** The last core is this thread's, unless two algorithms would have to take turns. */
function isShortOfThreads(algorithm: HashAlgorithm): boolean {
  if (threads.size >= threadsMax || [...threads].some((one) => one.openCount === 0)) return false;
  return threads.size < cores - 1 || [...threads].every((one) => one.counts[algorithm] === 0);
}

interface Job {
  readonly id: number;
  readonly algorithm: HashAlgorithm;
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

/** A copy of one fragment or, as a batch, of several. */
interface Copy {
  readonly memory: Buffer;
  readonly isBatch: boolean;
  filledBytes: number;
}

class HashThread {
  isReady = false;
  /** The hashes that have not ended. */
  readonly counts = { md5: 0, sha256: 0 };
  readonly #worker = new Worker(program, {
    eval: true,
    // Without what the process was told to preload.
    execArgv: [],
    env: {},
    resourceLimits: { maxYoungGenerationSizeMb: 2, codeRangeSizeMb: 16 },
  });
  /** What waits for the answer to each job, oldest first. The first job is the thread's start. */
  readonly #jobs: { readonly job?: Job; readonly answer: (digest: string) => void }[] = [{ answer: noop }];
  readonly #idleTimer = setTimeout(() => this.#stopIfIdle(), idleMs).unref();
  #copiedBytes = 0;
  #batches = 0;
  #lastId = 0;
  #failure: QuorumError | undefined;
  /** Set if the thread could not start, for example for lack of descriptors. Its jobs then run on this one. */
  #ownHashes: Map<number, Hash> | undefined;

  constructor() {
    this.#worker.on("error", (error) => this.#fail(error));
    this.#worker.on("message", (digest: string) => {
      this.isReady = true;
      this.#jobs.shift()?.answer(digest);
      if (this.#jobs.length > 0) return;
      this.#worker.unref();
      this.#idleTimer.refresh();
    });
  }

  get openCount(): number {
    return this.counts.md5 + this.counts.sha256;
  }

  open(algorithm: HashAlgorithm, size: number): StreamingHash {
    const id = (this.#lastId += 1);
    let missingBytes = size;
    let lastAnswer: Promise<string> | undefined;
    let unsent: Copy | undefined;
    let previousCopy: Promise<void> | undefined;
    const send = (bytes: Uint8Array, isLast: boolean): Promise<string> => {
      if (lastAnswer) return lastAnswer;
      const answer = this.#run({ id, algorithm, bytes, isLast });
      if (!isLast) return answer;
      void answer.then(() => (this.counts[algorithm] -= 1));
      return (lastAnswer = answer);
    };
    const sendCopy = (isLast: boolean): Promise<void> | undefined => {
      const copy = unsent;
      if (!copy) return undefined;
      unsent = undefined;
      const countedBytes = Math.max(copyBytesMin, copy.memory.length);
      this.#copiedBytes += countedBytes;
      // Waiting for this copy itself would leave the thread idle until the next one arrives.
      const waiting = this.#copiedBytes > copiedBytesMax ? previousCopy : undefined;
      previousCopy = send(copy.memory.subarray(0, copy.filledBytes), isLast).then(() => {
        this.#copiedBytes -= countedBytes;
        if (copy.isBatch) this.#batches -= 1;
        return sharedBuffers.giveBack(copy.memory);
      });
      return waiting;
    };
    const end = (): Promise<string> => {
      void sendCopy(true);
      return send(noBytes, true);
    };
    this.counts[algorithm] += 1;
    return {
      update: (bytes) => {
        missingBytes -= bytes.length;
        assert(missingBytes >= 0, "the content is no larger than announced");
        // The hash was given up while its source was still running.
        if (lastAnswer) return undefined;
        const isShared = bytes.buffer instanceof SharedArrayBuffer;
        const fits = !isShared && unsent && unsent.filledBytes + bytes.length <= unsent.memory.length;
        const waiting = fits ? undefined : sendCopy(false);
        if (isShared) return send(bytes, missingBytes === 0).then(noop);
        unsent ??= this.#newCopy({ bytes: bytes.length, missingBytes });
        copyInto(unsent.memory, bytes, unsent.filledBytes);
        unsent.filledBytes += bytes.length;
        return unsent.filledBytes < unsent.memory.length ? waiting : sendCopy(missingBytes === 0);
      },
      digest: async () => {
        const digest = await end();
        if (this.#failure) throw this.#failure;
        return Buffer.from(digest, "hex");
      },
      [Symbol.dispose]: () => void end(),
    };
  }

  /** @param fragment.missingBytes how much may follow it */
  #newCopy({ bytes, missingBytes }: { readonly bytes: number; readonly missingBytes: number }): Copy {
    const wantedBytes = Math.min(batchBytes, bytes + missingBytes);
    const isBatch = wantedBytes >= 2 * bytes && this.#batches < batchesMax;
    if (isBatch) this.#batches += 1;
    return { memory: sharedBuffers.take(isBatch ? wantedBytes : bytes), isBatch, filledBytes: 0 };
  }

  async #run(job: Job): Promise<string> {
    if (this.#failure || this.#ownHashes) return this.#runHere(job);
    if (this.#jobs.length === 0) this.#worker.ref();
    this.#worker.postMessage(job, []);
    return await new Promise<string>((answer) => this.#jobs.push({ job, answer }));
  }

  #runHere({ id, algorithm, bytes, isLast }: Job): string {
    if (!this.#ownHashes) return "";
    const hash = (this.#ownHashes.get(id) ?? createHash(algorithm)).update(bytes);
    this.#ownHashes.set(id, hash);
    return isLast ? hash.digest("hex") : "";
  }

  #fail(cause: unknown): void {
    hasFailed = true;
    const message = "a hashing thread has failed; try again";
    if (this.isReady) this.#failure = new QuorumError({ code: "unavailable", message, cause });
    else this.#ownHashes ??= new Map();
    for (const { job, answer } of this.#jobs.splice(0)) answer(job ? this.#runHere(job) : "");
    this.#stop();
  }

  #stopIfIdle(): void {
    if (this.openCount === 0) this.#stop();
  }

  #stop(): void {
    threads.delete(this);
    void this.#worker.terminate();
  }
}
