import { hasLayoutChangeEnded, type LayoutChange } from "@quorumfs/client";
import { durationText, formatBytes, QuorumError } from "@quorumfs/core";
import { type Context, operationOptions } from "../context.js";
import { barLine } from "../output/progress-line.js";
import { TransferMeter } from "../transfer/transfer-meter.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";
import { endText } from "./layout-text.js";

/**
 * Shows the progress of the current change until it ends. Ctrl-C stops the display, not the change.
 *
 * @param startedChange the change's initial state
 * @param onUpdate called with every state of the change
 * @returns the final state
 */
export async function followChange(
  context: Context,
  startedChange: LayoutChange,
  onUpdate: (change: LayoutChange) => Promise<void>,
): Promise<LayoutChange> {
  const { printer, clock, stopping } = context;
  const cluster = await context.cluster();
  const progress = new ChangeProgress(new TransferMeter(clock));
  let latestState = startedChange;
  let reportedObstacles: readonly string[] = [];
  const endDisplay = printer.progress((columns) => progress.line(columns));
  try {
    for await (const change of cluster.layout.watch({ ...operationOptions(context), signal: stopping })) {
      latestState = change;
      progress.update(change);
      for (const obstacle of change.obstacles)
        if (!reportedObstacles.includes(obstacle)) printer.note(`quorumfs: ${obstacle}`);
      reportedObstacles = change.obstacles;
      await onUpdate(change);
    }
  } catch (thrown) {
    if (stopping.aborted) {
      context.advise(
        "the change continues in the background; follow it with quorumfs layout show --follow, or stop it with quorumfs layout stop",
      );
    }
    throw thrown;
  } finally {
    endDisplay();
  }
  if (hasLayoutChangeEnded(latestState)) return latestState;
  // The change ended before the watch began.
  const id = latestState.id;
  return (await cluster.layout.history(operationOptions(context))).find((change) => change.id === id) ?? latestState;
}

/** @throws Reported if the change did not complete */
export function checkDone(context: Context, change: LayoutChange): void {
  if (change.state === "done") return;
  throw reportPartialSuccess(context, new QuorumError({ code: "precondition_failed", message: endText(change) }));
}

/** Prints the error. @returns what to throw, so that the command exits as a partial success */
export function reportPartialSuccess(context: Context, error: QuorumError): Reported {
  context.printer.problem(error);
  return new Reported(error, partialSuccess);
}

/** Estimates the transfer rate of a change from the number of partitions that have moved. */
class ChangeProgress {
  readonly #meter: TransferMeter;
  /** The meter counts files, so the whole change is treated as one file of unknown size. */
  #fileMeter: ReturnType<TransferMeter["begin"]> | undefined;
  #change: LayoutChange | undefined;
  #bytesBefore = 0;

  constructor(meter: TransferMeter) {
    this.#meter = meter;
  }

  update(change: LayoutChange): void {
    const bytes = movedBytes(change);
    // Bytes moved before the watch began do not count toward the rate.
    if (!this.#change || this.#change.id !== change.id) this.#bytesBefore = bytes;
    this.#fileMeter ??= this.#meter.begin(undefined);
    this.#fileMeter.progress({ bytes, resumedBytes: this.#bytesBefore });
    this.#change = change;
  }

  line(columns: number): string {
    const change = this.#change;
    if (!change) return "waiting for the SuperNode";
    const { movesDone, movesTotal, moving, bytesTotal, remainingMs, obstacles } = change;
    const [obstacle] = obstacles;
    const facts = [
      `${movesDone} of ${movesTotal} partitions`,
      ...(bytesTotal > 0
        ? [
            `${formatBytes(movedBytes(change))} of ${formatBytes(bytesTotal)}`,
            `${formatBytes(Math.round(this.#meter.read().bytesPerSecond))}/s`,
          ]
        : []),
      ...(remainingMs === undefined ? [`${moving} moving`] : [`${durationText(remainingMs / 1000)} left`]),
      ...(obstacle === undefined ? [] : [obstacle]),
    ];
    return barLine({ fraction: movesTotal === 0 ? undefined : movesDone / movesTotal, facts, columns });
  }
}

function movedBytes({ bytesTotal, movesDone, movesTotal }: LayoutChange): number {
  return movesTotal === 0 ? 0 : Math.round((bytesTotal * movesDone) / movesTotal);
}
