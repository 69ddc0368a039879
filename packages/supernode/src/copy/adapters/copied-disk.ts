import {
  alignedMs,
  type CancelTimer,
  type Clock,
  type Disk,
  type Log,
  noop,
  QuorumError,
  Semaphore,
  type Table,
  type TableWrite,
} from "@quorumfs/core";
import type { ControlRow } from "@quorumfs/proto";
import { ControlStore } from "../../cluster/control-store.js";
import { difference, toWrites } from "../../group/rows.js";
import {
  asTables,
  type Contents,
  contentsOf,
  digestOf,
  firstTables,
  isAlone,
  isCopied,
  isWhole,
  merged,
  type Seal,
  sealRow,
} from "../contents.js";
import type { CopyFile } from "./copy-file.js";
import type { DiskCopies } from "./disk-copies.js";

/** Damage that nobody reads would otherwise stay until the other copy is hit too. */
const checkEveryMs = 10 * 60_000;

export interface CopiedDiskOptions {
  readonly store: Disk;
  readonly file: CopyFile;
  readonly diskCopies: DiskCopies;
  /** Called if the store is damaged. The process must stop, and its next start rebuilds the store. */
  readonly onDamage: (error: QuorumError) => void;
  readonly clock: Clock;
  readonly log: Log;
}

/** A store whose commits also reach its copy before they resolve, for as long as its SuperNode is alone. */
export class CopiedDisk implements Disk {
  readonly #options: CopiedDiskOptions;
  /** Each seal follows from the one before, so copied commits take turns. */
  readonly #turns = new Semaphore({ unitsMax: 1 });
  /** Undefined while there are other SuperNodes. */
  #seal: Seal | undefined;
  /** False while the copy cannot be written. There is none then, since an old one would pass for current. */
  #hasCopy = false;
  #cancelCheck: CancelTimer | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: CopiedDiskOptions) {
    this.#options = options;
  }

  /** Makes the store and the copy hold these contents. @param writes further writes of the same commit */
  async start(contents: Contents, writes: readonly TableWrite[]): Promise<void> {
    if (isAlone(asTables(contents.rows))) await this.#sealAnew(contents, writes);
    else await this.#options.file.remove();
    this.#scheduleCheck();
  }

  table(name: string): Table {
    return this.#options.store.table(name);
  }

  commit(writes: readonly TableWrite[]): Promise<void> {
    const rows = merged(writes.map(({ table, key, value }) => ({ table: table.name, key, value })).filter(isCopied));
    if (rows.length === 0) return this.#options.store.commit(writes);
    return this.#turns.run(() => this.#commit(writes, rows));
  }

  get commits(): number {
    return this.#options.store.commits;
  }

  space(): ReturnType<Disk["space"]> {
    return this.#options.store.space();
  }

  close(): Promise<void> {
    this.#cancelCheck?.();
    return (this.#closing ??= this.#turns.run(() => this.#options.store.close()));
  }

  async #commit(writes: readonly TableWrite[], rows: readonly ControlRow[]): Promise<void> {
    const { store, file, diskCopies } = this.#options;
    const [before, written] = [this.#seal, asTables(rows)];
    const staysAlone = written.table("voter").count() > 0 ? isAlone(written) : before !== undefined;
    if (!before) {
      await store.commit(writes);
      if (staysAlone) await this.#sealAnew({ ...contentsOf(store), seal: undefined }, []);
    } else if (!staysAlone) {
      // First, because a member of a group must never come back as the SuperNode that it was on its own.
      await Promise.all([file.remove(), diskCopies.remove()]);
      this.#seal = undefined;
      await store.commit([...writes, ...toWrites(store, [sealRow(undefined)])]);
    } else {
      const replaced = rows.map(({ table, key }) => ({ table, key, value: store.table(table).get(key) }));
      const seal = {
        sequence: before.sequence + 1,
        starts: ControlStore.identityOn(written)?.starts ?? before.starts,
        tables: [...new Set([...before.tables, ...rows.map(({ table }) => table)])],
        digest: before.digest ^ digestOf(replaced) ^ digestOf(rows),
      };
      await store.commit([...writes, ...toWrites(store, [sealRow(seal)])]);
      this.#seal = seal;
      if (this.#hasCopy) await file.append([...rows, sealRow(seal)]).catch(() => (this.#hasCopy = false));
      if (!this.#hasCopy || file.isLong) await this.#renewCopy();
      else await diskCopies.append([...rows, sealRow(seal)]);
    }
  }

  async #sealAnew({ rows, seal: before, identity }: Contents, writes: readonly TableWrite[]): Promise<void> {
    const { store } = this.#options;
    const seal = {
      sequence: (before?.sequence ?? 0) + 1,
      starts: identity?.starts ?? 0,
      tables: before?.tables ?? firstTables,
      digest: digestOf(rows),
    };
    const missing = difference({ present: contentsOf(store).rows, wanted: rows });
    await store.commit([...toWrites(store, [...missing, sealRow(seal)]), ...writes]);
    this.#seal = seal;
    await this.#renewCopy();
  }

  /** Writes the copy anew from the store, unless that is damaged. */
  async #renewCopy(): Promise<void> {
    const { file, log } = this.#options;
    const rows = this.#verifiedRows();
    await this.#options.diskCopies.write([...rows, sealRow(this.#seal)]);
    try {
      await file.write([...rows, sealRow(this.#seal)]);
      this.#hasCopy = true;
    } catch (thrown) {
      // A full disk must not keep anybody from deleting. The next commit or check tries again.
      log.error("supernode.copy-not-written", { file: file.path, reason: QuorumError.from(thrown).message });
      if (!this.#hasCopy) await file.remove();
    }
  }

  /** @throws QuorumError `internal`, because a service that exits with `corrupt` is not restarted */
  #verifiedRows(): readonly ControlRow[] {
    let cause: unknown;
    try {
      const contents = contentsOf(this.#options.store);
      if (contents.seal && isWhole(contents)) return contents.rows;
    } catch (thrown) {
      cause = thrown;
    }
    const message = "the SuperNode's store is damaged; the next start rebuilds it from its copy";
    const error = new QuorumError({ code: "internal", message, cause });
    this.#options.onDamage(error);
    throw error;
  }

  #scheduleCheck(): void {
    if (this.#closing) return;
    const { clock } = this.#options;
    this.#cancelCheck = clock.after(alignedMs(clock, checkEveryMs), () => {
      this.#turns
        .run(async () => this.#seal && this.#renewCopy())
        // Damage has been reported, and any other failure is tried again.
        .catch(noop)
        .finally(() => this.#scheduleCheck());
    });
  }
}
