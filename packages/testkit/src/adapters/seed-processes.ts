import { fork } from "node:child_process";

// A worker is replaced after this many batches. After a run, Node retains every composed abort signal that still had a
// listener, and everything it references: about a megabyte per run. Replacing the process is the surest way to free
// that memory.
const batchesPerProcess = 100;

/** The results of a batch of seeds. */
export interface Batch {
  readonly count: number;
  readonly coverage: readonly (readonly [what: string, count: number])[];
  readonly failures: readonly { readonly seed: number; readonly violation: string }[];
}

/** A request to a worker process to run a range of seeds. */
export interface BatchRequest {
  readonly from: number;
  readonly count: number;
}

/**
 * Distributes seeds over worker processes in batches. Once the signal is aborted, no new batch starts.
 * @throws Error if a worker exits before finishing
 */
export async function runInProcesses(options: {
  readonly seed: number;
  readonly seeds: number;
  readonly jobs: number;
  readonly batchSeeds: number;
  readonly signal: AbortSignal;
  readonly onBatch: (batch: Batch, seedsDone: number) => void;
}): Promise<void> {
  const { seed, seeds, jobs, batchSeeds, signal, onBatch } = options;
  let nextSeed = seed;
  let seedsDone = 0;
  /** Resolves when no seeds are left or the worker has reached its batch limit. */
  const runWorker = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const child = fork(new URL("../seed-player.js", import.meta.url));
      let batches = 0;
      const sendNextBatch = (): void => {
        const count = Math.min(batchSeeds, seed + seeds - nextSeed);
        if (count <= 0 || batches === batchesPerProcess || signal.aborted) {
          child.disconnect();
          return;
        }
        batches += 1;
        child.send({ from: nextSeed, count } satisfies BatchRequest);
        nextSeed += count;
      };
      child.on("message", (batch: Batch) => {
        seedsDone += batch.count;
        onBatch(batch, seedsDone);
        sendNextBatch();
      });
      child.on("error", reject);
      child.on("exit", (code) => {
        if (code === 0) resolve();
        else reject(new Error(`a worker process exited with code ${code}`));
      });
      sendNextBatch();
    });
  const runWorkers = async (): Promise<void> => {
    while (nextSeed < seed + seeds && !signal.aborted) await runWorker();
  };
  await Promise.all(Array.from({ length: jobs }, runWorkers));
}

/** In a worker process, runs the batches that {@link runInProcesses} sends. */
export function serveBatches(runBatch: (request: BatchRequest) => Promise<Batch>): void {
  // Ctrl-C reaches the whole process group. Workers ignore it and leave the shutdown to the parent.
  process.on("SIGINT", () => undefined);
  process.on("message", (request: BatchRequest) => {
    runBatch(request).then(
      (batch) => process.send?.(batch),
      (thrown: unknown) => {
        console.error(thrown);
        process.exit(1);
      },
    );
  });
}
