import { Buffer } from "node:buffer";
import { type Disk, type QuorumError, type Table, type TableRange, type TableWrite, unavailable } from "@quorumfs/core";
import type { SimulatedProcess } from "../world/simulated-process.js";
import type { Rows } from "./rows.js";
import { textOf } from "./rows.js";
import type { RowWrite, Volume } from "./volume.js";

/** The real store's limit, which is LMDB's with pages of 4 KiB. */
const keyBytesMax = 1978;

/** Commits that become durable together. */
interface CommitGroup extends PromiseWithResolvers<void> {
  readonly commits: (readonly RowWrite[])[];
}

/**
 * The Disk port of a process over a volume. A commit is durable when its virtual fsync finishes; commits that arrive in
 * the meantime share the next one. A crash keeps what was durable, plus any prefix of the group being written. Some
 * stores let reads see commits that are not yet durable and others do not, since the port allows both.
 */
export class SimulatedDisk implements Disk {
  readonly #volume: Volume;
  readonly #process: SimulatedProcess;
  readonly #readsSeeUnsynced: boolean;
  readonly #tables = new Map<string, SimulatedTable>();
  #nextGroup: CommitGroup | undefined;
  #syncingGroup: CommitGroup | undefined;
  #failure: QuorumError | undefined;
  #closed = false;
  readonly #onIdle: (() => void)[] = [];

  constructor(options: { readonly volume: Volume; readonly process: SimulatedProcess }) {
    const { volume, process } = options;
    this.#volume = volume;
    this.#process = process;
    this.#readsSeeUnsynced = volume.random.chance(0.5);
    process.onDeath(() => this.#crash());
  }

  get commits(): number {
    return this.#volume.commits;
  }

  table(name: string): SimulatedTable {
    let table = this.#tables.get(name);
    if (!table) {
      // Values are shared with the volume, so that bit flips in the volume are visible here.
      table = new SimulatedTable(name, this.#volume);
      this.#tables.set(name, table);
    }
    return table;
  }

  commit(writes: readonly TableWrite[]): Promise<void> {
    for (const { key } of writes) {
      if (key.length === 0 || key.length > keyBytesMax) throw new RangeError(`a key has 1 to ${keyBytesMax} bytes`);
    }
    if (this.#closed) return Promise.reject(unavailable("the store is closed"));
    if (this.#failure) return Promise.reject(this.#failure);
    const rowWrites = writes.map(({ table, key, value }) => ({
      table: table.name,
      key: textOf(key),
      value: value === undefined ? undefined : Buffer.from(value),
    }));
    for (const { table } of writes) this.#volume.onAccess?.(table.name);
    if (this.#readsSeeUnsynced) this.#makeVisible(rowWrites);
    this.#nextGroup ??= { commits: [], ...Promise.withResolvers<void>() };
    const group = this.#nextGroup;
    group.commits.push(rowWrites);
    if (group.commits.length === 1 && !this.#syncingGroup) this.#process.clock.endOfTurn(() => this.#syncNext());
    return group.promise;
  }

  space(): { readonly freeBytes: number; readonly totalBytes: number } {
    return this.#volume.space();
  }

  async close(): Promise<void> {
    this.#closed = true;
    if (!this.#nextGroup && !this.#syncingGroup) return;
    await new Promise<void>((resolve) => this.#onIdle.push(resolve));
  }

  #makeVisible(writes: readonly RowWrite[]): void {
    for (const { table, key, value } of writes) this.table(table).rows.set(key, value);
  }

  #syncNext(): void {
    const group = this.#nextGroup;
    if (this.#syncingGroup || this.#failure) return;
    if (!group) {
      for (const resolve of this.#onIdle.splice(0)) resolve();
      return;
    }
    this.#nextGroup = undefined;
    this.#syncingGroup = group;
    const { world } = this.#process;
    const volume = this.#volume;
    if (volume.fakesSync) {
      const commits = group.commits;
      world.after(volume.random.between(500, 5000), () => this.#makeDurable(commits), this.#process);
    }
    world.after(volume.nextSyncMs(), () => this.#onSynced(group), this.#process);
  }

  #onSynced(group: CommitGroup): void {
    const volume = this.#volume;
    if (volume.failsNext) {
      volume.failsNext = false;
      this.#fail(group);
      return;
    }
    this.#syncingGroup = undefined;
    if (!volume.fakesSync) this.#makeDurable(group.commits);
    if (!this.#readsSeeUnsynced) for (const writes of group.commits) this.#makeVisible(writes);
    group.resolve();
    this.#syncNext();
  }

  #makeDurable(commits: readonly (readonly RowWrite[])[]): void {
    for (const writes of commits) this.#volume.apply(writes);
    this.#volume.commits += 1;
  }

  /** Fails a group, leaving an unknown part of it on disk. */
  #fail(group: CommitGroup): void {
    this.#persistPrefixOf(group);
    this.#failure = unavailable(
      "the disk refused a write (EIO); the process acknowledges nothing more until it is restarted",
    );
    this.#syncingGroup = undefined;
    for (const failedGroup of [group, this.#nextGroup]) failedGroup?.reject(this.#failure);
    this.#nextGroup = undefined;
    for (const resolve of this.#onIdle.splice(0)) resolve();
  }

  #crash(): void {
    if (this.#syncingGroup && !this.#volume.fakesSync) this.#persistPrefixOf(this.#syncingGroup);
  }

  #persistPrefixOf({ commits }: CommitGroup): void {
    const survivingCommits = this.#volume.random.below(commits.length + 1);
    if (survivingCommits > 0) this.#makeDurable(commits.slice(0, survivingCommits));
  }
}

class SimulatedTable implements Table {
  readonly name: string;
  readonly rows: Rows;
  readonly #volume: Volume;

  constructor(name: string, volume: Volume) {
    this.name = name;
    this.rows = volume.rows(name).clone();
    this.#volume = volume;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#volume.onAccess?.(this.name);
    const value = this.rows.get(key);
    return value && Buffer.from(value);
  }

  *range(range: TableRange): Iterable<{ readonly key: Uint8Array; readonly value: Uint8Array }> {
    for (const row of this.rows.range(range)) {
      this.#volume.onAccess?.(this.name);
      yield row;
    }
  }

  count(): number {
    return this.rows.size;
  }
}
