/** `--no-link-copies`: before the node starts, every linked chunk gets its own bytes, so that 0.8.0 can read it. */
import { type CancelSignal, type Clock, type ContentFiles, formatBytes, type Log, QuorumError } from "@quorumfs/core";

const reportEveryMs = 10_000;

export interface SeparationOptions {
  readonly files: ContentFiles;
  /** The share of the volume that is its reserve. Half of that stays free, so that the node can still start. */
  readonly fullBelow: number;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal?: CancelSignal | undefined;
}

/**
 * A start that is interrupted leaves the rest to the next one.
 *
 * @throws QuorumError `precondition_failed`: the disk is too full; `cancelled` by `signal`
 */
export async function separateCopies({ files, fullBelow, clock, log, signal }: SeparationOptions): Promise<void> {
  if (!files.links?.exist) return;
  // Before the first file, so that a start which cannot succeed leaves the disk as it is.
  requireRoom(files, { fullBelow, neededBytes: await files.links.sharedBytes() });
  const done = { chunks: 0, bytes: 0, damaged: 0 };
  let reportedAtMs = clock.nowMs();
  log.info("copies.separating", { ...done });
  for await (const { bytes, isDamaged } of files.links.separate()) {
    done[isDamaged ? "damaged" : "chunks"] += 1;
    done.bytes += bytes;
    if (signal?.aborted) throw new QuorumError({ code: "cancelled", message: "the start was cancelled" });
    // Others may use the volume too.
    requireRoom(files, { fullBelow, neededBytes: 0 });
    if (clock.nowMs() - reportedAtMs < reportEveryMs) continue;
    reportedAtMs = clock.nowMs();
    log.info("copies.separating", { ...done });
  }
  log.info("copies.separated", done);
}

function requireRoom(
  files: ContentFiles,
  { fullBelow, neededBytes }: { readonly fullBelow: number; readonly neededBytes: number },
): void {
  const { freeBytes, totalBytes } = files.space();
  const missingBytes = neededBytes + (totalBytes * fullBelow) / 2 - freeBytes;
  if (missingBytes <= 0) return;
  const amount = neededBytes > 0 ? ` (it lacks ${formatBytes(Math.ceil(missingBytes))})` : "";
  const message =
    `the disk has no room to give each copied file its own bytes${amount}; ` +
    "start without --no-link-copies, delete some copies or add space, and try again";
  throw new QuorumError({ code: "precondition_failed", message });
}
