/**
 * When each access key was last used. This is stored separately, because each change to a key is sent to all
 * nodes and gateways. It is stored once a minute, so a crash loses up to a minute of updates.
 */
import { type CancelTimer, type Clock, type Disk, type Log, QuorumError } from "@quorumfs/core";
import type { AccessKey } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";

const storeAfterMs = 60_000;

export interface KeyUseOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
}

export class KeyUse {
  readonly #options: KeyUseOptions;
  readonly #table: SealedTable;
  /** The times of use that are not durable yet, by key name. A time of 0 deletes the row. */
  readonly #pendingUses = new Map<string, number>();
  #cancelStore: CancelTimer | undefined;
  #isClosed = false;

  constructor(options: KeyUseOptions) {
    this.#options = options;
    this.#table = new SealedTable(options.disk.table("access-use"));
  }

  note(name: string): void {
    this.#set(name, this.#options.clock.wallMs());
  }

  forget(name: string): void {
    if (this.#lastMs(name) !== 0) this.#set(name, 0);
  }

  /** Undefined if no use is known. */
  lastUsedAtMs({ name, createdAtMs }: AccessKey): number | undefined {
    const atMs = this.#lastMs(name);
    // A use before the key's creation belongs to a deleted key with the same name.
    return atMs !== 0 && atMs >= createdAtMs ? atMs : undefined;
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#store();
  }

  #lastMs(name: string): number {
    // The key's next use replaces a damaged row.
    return this.#pendingUses.get(name) ?? Number(Buffer.from(this.#table.find(Buffer.from(name)) ?? []).toString());
  }

  #set(name: string, atMs: number): void {
    if (this.#isClosed) return;
    this.#pendingUses.set(name, atMs);
    // A connection that merely stays open counts as a use, but is no reason to wake the disk.
    if (this.#options.clock.pace?.isResting) return;
    this.#cancelStore ??= this.#options.clock.after(storeAfterMs, () => void this.#store());
  }

  async #store(): Promise<void> {
    const { disk, log } = this.#options;
    this.#cancelStore?.();
    this.#cancelStore = undefined;
    const uses = [...this.#pendingUses];
    if (uses.length === 0) return;
    try {
      await disk.commit(
        uses.map(([name, atMs]) => this.#table.write(Buffer.from(name), atMs ? Buffer.from(String(atMs)) : undefined)),
      );
      for (const [name, atMs] of uses) if (this.#pendingUses.get(name) === atMs) this.#pendingUses.delete(name);
    } catch (thrown) {
      log.debug("access.use-not-stored", { reason: QuorumError.from(thrown).message });
    }
  }
}
