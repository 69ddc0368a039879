import { type Clock, dayMs, type Disk, type TimeMemory } from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";

const key = Buffer.from("time");
/** An idle node writes this rarely. The stored time is only a lower bound, so it may lag. */
const storeEveryMs = 10 * 60_000;
/** A resting node lets its disk sleep. The lag counts against the week for which it may be off afterwards. */
const restingStoreEveryMs = dayMs;

/** Keeps a node's memory of the time across restarts. Callers deal in origins; see `clock-round.ts`. */
export class StoredTime {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #table: SealedTable;
  #stored: TimeMemory | undefined;
  /** The store's count after the last update. While it stays, nothing has been stamped since. */
  #commits: number | undefined;

  constructor(disk: Disk, clock: Clock) {
    this.#disk = disk;
    this.#clock = clock;
    this.#table = new SealedTable(disk.table("upkeep"));
  }

  load(): TimeMemory | undefined {
    // A damaged row must not keep the node from starting. The next agreement replaces it.
    const row = this.#table.find(key);
    this.#stored = row && (JSON.parse(Buffer.from(row).toString()) as TimeMemory);
    return this.#stored && { ...this.#stored, timeMs: this.#stored.timeMs - this.#clock.nowMs() };
  }

  /** Writes only if the stored memory is out of date. */
  async update({ timeMs: originMs, downtimeMs }: TimeMemory): Promise<void> {
    const next = { timeMs: Math.floor(originMs + this.#clock.nowMs()), downtimeMs: Math.ceil(downtimeMs) };
    const stored = this.#stored;
    const changeMs = stored
      ? Math.abs(next.timeMs - stored.timeMs) + Math.abs(downtimeMs - stored.downtimeMs)
      : Infinity;
    const hasOnlyAged = next.downtimeMs === stored?.downtimeMs && next.timeMs >= stored.timeMs;
    const isResting = this.#clock.pace?.isResting && this.#disk.commits === this.#commits;
    if (changeMs < (hasOnlyAged && isResting ? restingStoreEveryMs : storeEveryMs)) return;
    this.#stored = next;
    await this.#disk.commit([this.#table.write(key, Buffer.from(JSON.stringify(next)))]);
    this.#commits = this.#disk.commits;
  }
}
