import { Buffer } from "node:buffer";
import type { Prng } from "../../simulation/prng.js";
import { Rows } from "./rows.js";

/** One change of a row, as it is written to the disk. */
export interface RowWrite {
  readonly table: string;
  readonly key: string;
  readonly value: Buffer | undefined;
}

/** A content file that the program has destroyed. */
interface DestroyedFile {
  readonly place: string;
  /** Ends with the footer that names the chunk. */
  readonly bytes: Buffer;
  /** `damaged`: the program has found the file damaged, and replaced it. */
  readonly how: "removed" | "damaged";
}

/** The first bytes of linked files. Those that have the same object share them on the disk. */
interface SharedHead {
  readonly bytes: number;
}

/** A machine's persistent state: its tables and files as they would be found after a crash. */
export class Volume {
  readonly random: Prng;
  tables = new Map<string, Rows>();
  /** The number of commit groups that have become durable. */
  commits = 0;
  /** Content files, by place: the name that `publish` returned for them. */
  files = new Map<string, Buffer>();
  /** By the content of a file that is linked, or has been the source of a link. */
  readonly heads = new WeakMap<Buffer, SharedHead>();
  /** Lists, by subdirectory, files that have only a name. */
  generatedSubdirectories: ReadonlyMap<string, () => readonly string[]> = new Map();
  /** Called with its table for each row that is read or written, and with "files" for each name that is listed. */
  onAccess: ((source: string) => void) | undefined;
  /** Removed files, which a crash may bring back. */
  removed: { readonly place: string; readonly bytes: Buffer; readonly atMs: number }[] = [];
  /** Counts the content files that were published, and so numbers their places. */
  published = 0;
  totalBytes = 2 ** 30;
  /** How long it takes until a commit is durable. */
  syncMs = { min: 0.05, max: 2 };
  /** Rejects every write that needs space. */
  isFull = false;
  /** Rejects new content files, although the volume reports free space. */
  refusesFiles = false;
  /** Makes the next fsync fail, which ends the process. */
  failsNext = false;
  /** Reports writes as durable long before they are. Tests use this to show that a broken disk is detected. */
  fakesSync = false;
  /** The rows in which bits were flipped. */
  readonly flips: { readonly table: string; readonly key: string }[] = [];
  /** The key of every copy and shard whose row has ever been durable here. */
  readonly everStored = new Set<string>();
  /** Called when the program, not a fault, has taken a file out of `files`. */
  onDestroyed: ((file: DestroyedFile) => void) | undefined;
  /** Called when the removal of a row has become durable. */
  onRowRemoved: ((table: string, key: string) => void) | undefined;

  constructor(random: Prng) {
    this.random = random;
  }

  nextSyncMs(): number {
    return this.random.between(this.syncMs.min, this.syncMs.max);
  }

  apply(writes: readonly RowWrite[]): void {
    for (const { table, key, value } of writes) {
      this.rows(table).set(key, value);
      if (value === undefined) this.onRowRemoved?.(table, key);
      else if (table === "chunks") this.everStored.add(key);
    }
  }

  rows(table: string): Rows {
    return this.tables.getOrInsertComputed(table, () => new Rows());
  }

  /** The content files that the DataNode has not put into its quarantine. */
  filesInUse(): ReadonlyMap<string, Buffer> {
    // A key there is a hash of 24 digits, followed by the place.
    const quarantined = new Set([...this.rows("chunk-quarantine").entries()].map(([key]) => key.slice(24)));
    return new Map([...this.files].filter(([place]) => !quarantined.has(place)));
  }

  usedBytes(): number {
    let used = 0;
    const heads = new Set<SharedHead>();
    for (const file of this.files.values()) {
      const head = this.heads.get(file);
      used += file.byteLength - (head && heads.has(head) ? head.bytes : 0);
      if (head) heads.add(head);
    }
    return used;
  }

  /** The other files that have the first bytes of this one. */
  sharersOf(file: Buffer): readonly Buffer[] {
    const head = this.heads.get(file);
    return head ? [...this.files.values()].filter((other) => other !== file && this.heads.get(other) === head) : [];
  }

  /** Gives each file its own bytes, as a copy of the directory without its hard links does. */
  separateFiles(): void {
    this.files = new Map([...this.files].map(([place, file]) => [place, Buffer.from(file)]));
  }

  space(): { readonly freeBytes: number; readonly totalBytes: number } {
    const freeBytes = this.isFull ? 0 : Math.max(0, this.totalBytes - this.usedBytes());
    return { freeBytes, totalBytes: this.totalBytes };
  }

  /** Copies the volume's contents, for a later `restore`. */
  snapshot(): VolumeSnapshot {
    const tables = new Map([...this.tables].map(([name, rows]) => [name, rows.clone()]));
    return { tables, commits: this.commits, files: new Map(this.files), published: this.published };
  }

  restore({ tables, commits, files, published }: VolumeSnapshot): void {
    this.tables = new Map([...tables].map(([name, rows]) => [name, rows.clone()]));
    this.commits = commits;
    this.files = new Map(files);
    this.published = published;
    this.removed = [];
  }

  /** Wipes the volume. */
  lose(): void {
    this.restore({ tables: new Map(), commits: 0, files: new Map(), published: 0 });
  }

  /** Removes `records/`, and leaves the content files. */
  loseRecords(): void {
    this.tables = new Map();
    this.commits = 0;
  }

  /** Removes `chunks/`, and leaves the records. */
  loseChunks(): void {
    this.files = new Map();
    this.removed = [];
  }

  /** Sets the store aside, as a DataNode does when the cluster rejects it. Content files are kept. */
  setAside(): void {
    this.loseRecords();
  }

  /**
   * Flips one bit in a row's value, also for a process that has the store open. Returns the table's name, or undefined
   * if there is no such row.
   */
  flipRow(mayDamageTable: (name: string) => boolean): string | undefined {
    const names = [...this.tables]
      .filter(([name, rows]) => rows.size > 0 && mayDamageTable(name))
      .map(([name]) => name);
    if (names.length === 0) return undefined;
    const table = this.random.pick(names);
    const rows = this.rows(table);
    const key = rows.keyAt(this.random.below(rows.size));
    const value = key === undefined ? undefined : rows.get(Buffer.from(key, "latin1"));
    if (key === undefined || value === undefined || value.length === 0) return undefined;
    flipRandomBit(value, this.random);
    this.flips.push({ table, key });
    return table;
  }

  /** Flips one bit of a file, and of those that share it. */
  flipFile(): string | undefined {
    const places = [...this.files.keys()];
    if (places.length === 0) return undefined;
    const place = this.random.pick(places);
    const bytes = this.files.get(place);
    if (bytes === undefined || bytes.length === 0) return undefined;
    const at = flipRandomBit(bytes, this.random);
    const isShared = at < (this.heads.get(bytes)?.bytes ?? 0);
    for (const sharer of isShared ? this.sharersOf(bytes) : []) bytes.copy(sharer, at, at, at + 1);
    return place;
  }
}

export interface VolumeSnapshot {
  readonly tables: ReadonlyMap<string, Rows>;
  readonly commits: number;
  readonly files: ReadonlyMap<string, Buffer>;
  readonly published: number;
}

/** @returns the position of the byte */
function flipRandomBit(bytes: Buffer, random: Prng): number {
  const at = random.below(bytes.length);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << random.below(8));
  return at;
}
