import { drive, machineClock } from "@quorumfs/workload-generator";
import type { TaskDone } from "./tasks.js";

/** Transfers every file once, with bounded concurrency. Stops at the first failure. */
export async function timed(
  names: readonly string[],
  bytes: number,
  inFlight: number,
  perform: (name: string) => Promise<void>,
): Promise<TaskDone> {
  const latenciesMs: number[] = [];
  const waiting = names[Symbol.iterator]();
  let failure: Error | undefined;
  const startedAt = performance.now();
  const running = drive({
    next: () => (failure === undefined ? waiting.next().value : undefined),
    perform: async (name) => {
      const begunAt = performance.now();
      try {
        await perform(name);
        latenciesMs.push(performance.now() - begunAt);
      } catch (thrown) {
        failure ??= thrown instanceof Error ? thrown : new Error(String(thrown));
      }
    },
    concurrency: inFlight,
    ratePerSecond: undefined,
    durationMs: undefined,
    clock: machineClock(),
  });
  await running.ended;
  if (failure !== undefined) throw failure;
  return { elapsedMs: performance.now() - startedAt, bytes: bytes * names.length, latenciesMs };
}
