import type { Clock } from "@quorumfs/core";

export interface DriveOptions<Operation> {
  /** The next operation, or undefined when there is none left. */
  readonly next: () => Operation | undefined;
  /** Must not reject. */
  readonly perform: (operation: Operation, intendedAt: number | undefined) => Promise<void>;
  /** The most operations in flight at once. */
  readonly concurrency: number;
  /** If undefined, each operation starts when another has ended. */
  readonly ratePerSecond: number | undefined;
  readonly durationMs: number | undefined;
  readonly clock: Clock;
}

/** A running load. It continues until no operations are left, time is up, or it is stopped. */
export interface Drive {
  /** Resolves when the last operation in flight has ended. */
  readonly ended: Promise<void>;
  /** Starts no more operations. Idempotent. */
  stop(): void;
}

// Yield to the event loop after this many starts. Otherwise, operations that are rejected immediately would keep
// starting new ones forever.
const startsPerTurn = 1024;

/**
 * Starts running operations immediately.
 *
 * Without a rate, this is a closed loop that keeps `concurrency` operations in flight. A stalled cluster then stalls
 * the load too, and the latencies that users would have seen are never measured (coordinated omission). With a rate,
 * the loop is open: operation i is due at i / rate, regardless of earlier ones, and any wait for a free slot counts
 * toward its latency (Tene, "How NOT to measure latency").
 */
export function drive<Operation>(options: DriveOptions<Operation>): Drive {
  const { next, perform, concurrency, ratePerSecond, durationMs, clock } = options;
  const startedAt = clock.nowMs();
  let inFlight = 0;
  let startCount = 0;
  let startsInTurn = 0;
  let stopped = false;
  let cancelTimer = (): void => undefined;
  const { promise: ended, resolve: resolveEnded } = Promise.withResolvers<void>();
  const cancelDuration = durationMs === undefined ? () => undefined : clock.after(durationMs, stop);

  function stop(): void {
    stopped = true;
    cancelTimer();
    cancelDuration();
    if (inFlight === 0) resolveEnded();
  }

  function startDueOperations(): void {
    while (!stopped && inFlight < concurrency) {
      const intendedAt = ratePerSecond === undefined ? undefined : startedAt + (startCount * 1000) / ratePerSecond;
      if (intendedAt !== undefined && intendedAt > clock.nowMs()) {
        cancelTimer();
        cancelTimer = clock.after(intendedAt - clock.nowMs(), startDueOperations);
        return;
      }
      if (startsInTurn === startsPerTurn) return;
      const operation = next();
      if (operation === undefined) {
        stop();
        return;
      }
      if (startsInTurn === 0) clock.endOfTurn(onTurnEnd);
      startsInTurn += 1;
      startCount += 1;
      inFlight += 1;
      void perform(operation, intendedAt).then(onEnd, onEnd);
    }
  }

  function onTurnEnd(): void {
    const reachedTurnLimit = startsInTurn === startsPerTurn;
    startsInTurn = 0;
    if (reachedTurnLimit) startDueOperations();
  }

  function onEnd(): void {
    inFlight -= 1;
    startDueOperations();
    if (stopped && inFlight === 0) resolveEnded();
  }

  startDueOperations();
  return { ended, stop };
}
