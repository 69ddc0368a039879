/**
 * Brings pages into the system's page cache for work that blocks its thread, such as a rebuild, which would otherwise
 * wait for one read at a time. Node.js has no `posix_fadvise`, and a blocked thread cannot finish asynchronous reads,
 * so another thread makes them.
 */
import { Worker } from "node:worker_threads";
import { noop } from "@quorumfs/core";
import { threadPool } from "@quorumfs/platform";
import { joinedRuns } from "../lmdb/page-fetcher.js";
import type { PageRun } from "../lmdb/page-set.js";

/** A smaller file is read in a few seconds anyway. */
const fileBytesMin = 32 * 2 ** 20;
/** If the thread is this far behind, its reads would come too late. */
const waitingReadsMax = 1024;

/** Text, so that it needs no file of its own in any bundle. What it reads, and any error, is thrown away. */
const program = `
const { openSync, read } = require("node:fs");
const { parentPort, workerData: { path, waiting, readsMax } } = require("node:worker_threads");
const [descriptor, scratch, queue] = [openSync(path, "r"), Buffer.alloc(256 * 1024), []];
let inFlight = 0;
function readMore() {
  for (; inFlight < readsMax && queue.length > 0; inFlight += 1) {
    const [position, length] = queue.shift();
    read(descriptor, scratch, 0, Math.min(length, scratch.length), position, () => {
      inFlight -= 1;
      Atomics.sub(waiting, 0, 1);
      readMore();
    });
  }
}
parentPort.on("message", (reads) => {
  for (const one of reads) queue.push(one);
  readMore();
});`;

/** The thread starts with the first call. If it fails, the caller's own reads only take longer. */
export class ReadAhead implements Disposable {
  readonly #path: string;
  readonly #waiting = new Int32Array(new SharedArrayBuffer(4));
  #worker: Worker | undefined;
  #isEnabled: boolean;

  constructor({ path, size }: { readonly path: string; readonly size: number }) {
    this.#path = path;
    this.#isEnabled = size > fileBytesMin;
  }

  /** @returns the `readAhead` of a `PageFile`; undefined if it would not pay */
  ofPages(pageBytes: number): ((runs: readonly PageRun[]) => void) | undefined {
    return this.#isEnabled ? (runs) => this.#post(runs, pageBytes) : undefined;
  }

  [Symbol.dispose](): void {
    this.#isEnabled = false;
    void this.#worker?.terminate();
  }

  #post(runs: readonly PageRun[], pageBytes: number): void {
    if (!this.#isEnabled || runs.length < 2 || Atomics.load(this.#waiting, 0) > waitingReadsMax) return;
    const joined = joinedRuns(new Map(runs.map(({ first, count }) => [first, count])));
    const reads = [...joined].flatMap(([first, count]) =>
      Number.isSafeInteger(first * pageBytes) ? [[first * pageBytes, count * pageBytes]] : [],
    );
    Atomics.add(this.#waiting, 0, reads.length);
    try {
      (this.#worker ??= this.#start()).postMessage(reads, []);
    } catch {
      this.#isEnabled = false;
    }
  }

  #start(): Worker {
    const worker = new Worker(program, {
      eval: true,
      // Without what the process was told to preload.
      execArgv: [],
      env: {},
      resourceLimits: { maxYoungGenerationSizeMb: 2, codeRangeSizeMb: 16 },
      workerData: { path: this.#path, waiting: this.#waiting, readsMax: threadPool.forPages },
    });
    worker.on("error", noop).unref();
    return worker;
  }
}
