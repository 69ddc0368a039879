/** Finds the chunks that a file needs: those of its chosen version, its older versions and its snapshots. */
import {
  blockOf,
  type CancelSignal,
  type ChunkRange,
  type Clock,
  hasBlock,
  QuorumError,
  type Value,
} from "@quorumfs/core";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { FileRequest, SettleResult, SettleRequest } from "../../vote/coordinator/operations.js";
import type { VersionHistory } from "./history.js";
import { type CurrentFiles, asPromise } from "./current-file.js";

export interface FileChunks {
  /** The value, whose version number determines the order of the file's KEEP notices. */
  readonly value: Pick<Value, "version">;
  readonly ranges: readonly ChunkRange[];
  /**
   * Set if the head records no removal of a version with chunks. If `ranges` then lacks a chunk that was kept, that
   * shows only that its version is absent.
   */
  readonly lacksRemoval?: boolean;
}

export interface NeededChunksOptions {
  readonly coordinator: Pick<Coordinator, "settle">;
  readonly history: VersionHistory;
  readonly current: Pick<CurrentFiles, "open">;
  readonly clock: Clock;
}

// The timeout applies to each read, since a history may be of any length.
const timeoutMs = 10_000;

class Overtaken extends Error {}

/** Whether a read has failed only because a version was removed meanwhile. Under load, that can last. */
export function wasOvertaken(thrown: unknown): boolean {
  return thrown instanceof QuorumError && thrown.cause instanceof Overtaken;
}

export class NeededChunks {
  readonly #options: NeededChunksOptions;

  constructor(options: NeededChunksOptions) {
    this.#options = options;
  }

  /**
   * Finds the chunks with a linearizable read.
   *
   * @returns undefined if the file has no version
   * @throws QuorumError `unavailable`, `quorum_unavailable`; `cancelled` by `signal`
   */
  async read(file: FileRequest, signal: CancelSignal): Promise<FileChunks | undefined> {
    const head = (await this.#options.history.read(file, { withContent: true, signal }))?.value;
    // A tombstone with a version block, such as a delete marker, may have older versions that need chunks.
    return head?.kind === "live" || (head && hasBlock(head)) ? await this.#chunksOf(file, head, signal) : undefined;
  }

  /**
   * Finds the chunks with an identity round, after which no older proposal can be chosen.
   *
   * @param file.orTombstone writes a tombstone if the file never existed. Only that guarantees that no earlier proposal
   * can still be chosen: a promise does not stop a later proposer from finding an old vote and completing it
   * @returns undefined if the file never existed or no trace of it is left
   * @throws QuorumError as {@link read}
   */
  async settle(file: SettleRequest, signal: CancelSignal): Promise<FileChunks | undefined> {
    const { value } = await asPromise<SettleResult>((done) => this.#options.coordinator.settle(file, done), signal);
    return value && (await this.#chunksOf(file, value, signal));
  }

  async #chunksOf(file: FileRequest, head: Value, signal: CancelSignal): Promise<FileChunks> {
    const { history, current, clock } = this.#options;
    const newestVersion = await current.open(file, head, signal);
    // A delete leaves its mark in the ring. A tombstone without any only stands in for a record that was not found.
    if (!hasBlock(head)) return { ...newestVersion, lacksRemoval: head.kind === "tombstone" && head.ring.length === 0 };
    const block = blockOf(head);
    const deadlineMs = (): number => clock.nowMs() + timeoutMs;
    const withNewDeadline = (): FileRequest => ({ ...file, deadlineMs: deadlineMs() });
    // Versions that were made by appending or restoring share most of their ranges.
    const ranges = new Map(newestVersion.ranges.map((range) => [keyOf(range), range]));
    let missingCount = block.preserved?.filter(({ hasChunks }) => hasChunks).length ?? 0;
    for await (const entry of history.largeEntries(file, head, { deadlineMs, signal })) {
      if (blockOf(entry).original) missingCount -= 1;
      for (const range of (await current.open(file, entry, signal)).ranges) ranges.set(keyOf(range), range);
    }
    // Read the head again: if a version was restored and then purged during the scan, the scan may have missed its
    // chunks. A head without versions lists all its entries, and every overwrite would overtake the scan.
    const isComplete = block.isPlain && missingCount === 0;
    const headAfterScan = isComplete
      ? { value: head }
      : await history.read(withNewDeadline(), { withContent: false, signal });
    if (blockOf(headAfterScan?.value).chunksRemovedAt !== block.chunksRemovedAt) {
      const message = "a version was removed while the history was being read";
      throw new QuorumError({ code: "unavailable", message, cause: new Overtaken() });
    }
    // Notices are ordered by the head's revision, since removing an older version does not raise the head's version.
    return {
      value: { version: { ...head.version, counter: block.revision } },
      ranges: [...ranges.values()],
      lacksRemoval: !block.chunksRemovedAt || missingCount > 0,
    };
  }
}

function keyOf({ upload, first, count }: ChunkRange): string {
  return `${Buffer.from(upload).toString("latin1")}${first}+${count}`;
}
