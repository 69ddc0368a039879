import { exitCodeOf, inlineBytesMax, QuorumError } from "@quorumfs/core";
import { prefetch } from "./prefetch.js";
import type { Context } from "../context.js";
import { progressLine } from "../output/progress-line.js";
import { OutputClosed } from "../terminal.js";
import { type FileMeter, TransferMeter } from "./transfer-meter.js";

/** The exit code when only some files succeeded. It is the same as for an unknown outcome. */
export const partialSuccess = 9;
// How many files are listed ahead. Enough to know the total size of nearly any directory early, in a few MiB at most.
const prefetchMax = 10_000;
// The most failures to keep for the report. The limit bounds memory, and nobody would read more.
const problemsMax = 1000;

/** An error that has already been printed; only its exit code remains to be returned. */
export class Reported extends Error {
  override readonly name = "Reported";
  override readonly cause: QuorumError;
  readonly exitCode: number;

  constructor(cause: QuorumError, exitCode: number = exitCodeOf(cause.code)) {
    super(cause.message);
    this.cause = cause;
    this.exitCode = exitCode;
  }
}

export interface Transfers<Item> {
  readonly act: (item: Item, meter: FileMeter) => Promise<void>;
  /** The bytes that an item will transfer, if known. Setting this turns on the progress display. */
  readonly bytesOf?: (item: Item) => number | undefined;
  /** The size of an item's file, if that is not the same. */
  readonly sizeOf?: (item: Item) => number | undefined;
  /** Files that earlier steps of the command completed; they count as done. */
  readonly doneBefore?: number;
}

/**
 * Runs an action on many files in parallel. A failure does not stop the others; failures are reported at the end, or
 * immediately with JSON output. The exit code is 9 if only some failed, and that of the first failure if all did.
 *
 * @returns the number of files done
 * @throws Reported, OutputClosed
 */
export async function forEachFile<Item>(
  context: Context,
  items: AsyncIterable<Item> | Iterable<Item>,
  options: Transfers<Item>,
): Promise<number> {
  const { stopping, config, printer, clock } = context;
  const { act, bytesOf, sizeOf = bytesOf, doneBefore = 0 } = options;
  const { parallel, smallFilesAsOne = 1 } = config;
  const tally = new TransferTally(context, doneBefore);
  const meter = new TransferMeter(clock);
  const endDisplay = bytesOf ? printer.progress((columns) => progressLine(meter.read(), columns)) : () => undefined;
  /** Counts small files as 1, and others as `smallFilesAsOne`. */
  let runningCount = 0;
  let onEnded: () => void = () => undefined;
  const waitUntilFewerThan = async (count: number): Promise<void> => {
    while (runningCount >= count) await new Promise<void>((resolve) => (onEnded = resolve));
  };
  try {
    for await (const item of bytesOf ? prefetch(addToTotal(items, meter, bytesOf), prefetchMax) : items) {
      if (stopping.aborted || !tally.shouldContinue()) break;
      const fileMeter = meter.begin(bytesOf?.(item));
      const count = (sizeOf?.(item) ?? Infinity) <= inlineBytesMax ? 1 : smallFilesAsOne;
      runningCount += count;
      void tally
        .runAndCount(() => act(item, fileMeter))
        .then(() => {
          fileMeter.end();
          runningCount -= count;
          onEnded();
        });
      await waitUntilFewerThan(parallel * smallFilesAsOne);
    }
  } catch (thrown) {
    // Listing the items failed partway.
    tally.fail(thrown);
  } finally {
    await waitUntilFewerThan(1);
    endDisplay();
  }
  tally.throwIfFailed();
  return tally.done;
}

async function* addToTotal<Item>(
  items: AsyncIterable<Item> | Iterable<Item>,
  meter: TransferMeter,
  bytesOf: (item: Item) => number | undefined,
): AsyncGenerator<Item, void, undefined> {
  for await (const item of items) {
    meter.expect(bytesOf(item));
    yield item;
  }
  meter.closeTotal();
}

/** Counts successes and failures. */
class TransferTally {
  readonly #context: Context;
  readonly #problems: QuorumError[] = [];
  #failure: Reported | undefined;
  #outputClosed: OutputClosed | undefined;
  #failedCount = 0;
  #stopped = false;
  #hasUntriedFiles = false;
  done: number;

  constructor(context: Context, doneBefore: number) {
    this.#context = context;
    this.done = doneBefore;
  }

  /**
   * Whether to start another file. False if the output is closed or the cluster is unavailable, since the remaining
   * files would fail the same way.
   */
  shouldContinue(): boolean {
    if (this.#stopped) this.#hasUntriedFiles = true;
    return !this.#stopped;
  }

  async runAndCount(act: () => Promise<void>): Promise<void> {
    try {
      await act();
      this.done += 1;
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  fail(thrown: unknown): void {
    if (thrown instanceof OutputClosed) {
      this.#outputClosed = thrown;
      this.#stopped = true;
      return;
    }
    this.#failedCount += 1;
    if (thrown instanceof Reported) {
      // A loss that the judgement has listed decides the exit code, whatever else has failed.
      this.#failure = thrown;
      return;
    }
    const error = QuorumError.from(thrown);
    this.#failure ??= new Reported(error);
    if (error.code === "unavailable" || error.code === "cancelled") this.#stopped = true;
    if (this.#context.printer.format !== "table") this.#context.printer.problem(error);
    else if (this.#problems.length < problemsMax) this.#problems.push(error);
  }

  #summary(): string {
    const files = this.#failedCount === 1 ? "1 file" : `${this.#failedCount} files`;
    if (this.#context.stopping.aborted) return `interrupted: ${files} not finished, ${this.done} done`;
    const listedText = this.#failedCount > problemsMax ? `, of which ${problemsMax} are listed` : "";
    const untriedText = this.#hasUntriedFiles ? "; the rest were not tried" : "";
    return `${files} failed${listedText}, ${this.done} done${untriedText}`;
  }

  throwIfFailed(): void {
    if (this.#outputClosed) throw this.#outputClosed;
    if (!this.#failure) return;
    const { printer, stopping } = this.#context;
    // After Ctrl-C, leave out the cancellations, but report operations that may have taken effect.
    const toReport = this.#problems.filter(({ code }) => !stopping.aborted || code !== "cancelled");
    for (const problem of toReport) printer.problem(problem);
    if (this.#failedCount + this.done > 1 || this.#hasUntriedFiles) printer.note(`quorumfs: ${this.#summary()}`);
    throw this.done > 0 ? new Reported(this.#failure.cause, partialSuccess) : this.#failure;
  }
}
