/**
 * Versions that lose when two histories of a file meet (PROTOCOL.md, "A DataNode that went back").
 *
 * The vote that replaces such a version may arrive before anybody knows of the fork. So while a fork is possible, every
 * version that is replaced by one that does not descend from it is kept as a *suspect*. Suspects are dropped when the
 * fork is ruled out, and become conflicts when it is proved. Conflicts stay until the operator drops them.
 *
 * A row's key is its file, its id and the number of its fork. A suspect has the number of the next one, so a single
 * write turns all suspects into conflicts.
 */
import { Buffer } from "node:buffer";
import {
  type BucketId,
  type Disk,
  findMark,
  isRefusal,
  type Log,
  noop,
  s3EnvelopeAttribute,
  sameBytes,
  type Table,
  type TableWrite,
  type Value,
  withoutBlock,
} from "@quorumfs/core";
import { KeptVersion } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { type FileOwner, ownerKeyBytes, ownerKeyOf, ownerOfRecord } from "../chunks/chunk-key.js";
import { keyAfter, type KeyRange, pageOf, prefixRange, wholeTable } from "../chunks/row-range.js";

/** Without a fork, only a write that loses a race makes a suspect. This many take 1.3 GiB at worst. */
const suspectsMax = 10_000;

const idBytes = 8;
const forkNumberBytes = 4;
const forksKey = Buffer.from("forks");

export interface StoredConflict {
  readonly owner: FileOwner;
  /** The beginning of the version's etag, in hexadecimal. */
  readonly id: string;
  /** @throws QuorumError `corrupt` */
  readonly read: () => KeptVersion;
  readonly drop: () => Promise<void>;
}

interface Forks {
  /** How many have been proved. */
  readonly count: number;
  /** The nodes whose forks are not merged yet. */
  readonly nodes: readonly number[];
}

/** Whether `next` would discard the content of `previous` without being known to descend from it. */
export function overrules(next: Value, previous: Value): boolean {
  if (previous.kind !== "live" || sameBytes(next.etag, previous.etag)) return false;
  const mark = previous.ring.filter((each) => !isRefusal(each)).at(-1);
  // The entries of older versions have no marks. They may be removed, but never change their content.
  return mark ? !findMark(next, mark.requestId) : next.kind === "live";
}

/**
 * Ciphertext is worthless without its attributes, so outside a record they precede it, as `put --salvaged` expects.
 *
 * @returns undefined unless the version is encrypted
 */
export function attributesLineOf({ attributes }: Pick<Value, "attributes">): string | undefined {
  if (!attributes.has(s3EnvelopeAttribute)) return undefined;
  return `${JSON.stringify(Object.fromEntries(withoutBlock(attributes)))}\n`;
}

export class Conflicts {
  readonly #disk: Disk;
  readonly #log: Log;
  readonly #table: Table;
  readonly #rows: SealedTable;
  readonly #node: SealedTable;
  #forks: Forks;
  #suspects: Buffer[];
  #isForkPossible = true;
  #onConflict: (owner: FileOwner) => void = noop;

  constructor({ disk, log }: { readonly disk: Disk; readonly log: Log }) {
    this.#disk = disk;
    this.#log = log;
    this.#table = disk.table("conflicts");
    this.#rows = new SealedTable(this.#table);
    this.#node = new SealedTable(disk.table("node"));
    const stored = new TextDecoder().decode(this.#node.get(forksKey));
    const [count = 0, ...nodes] = stored.split(" ").map(Number);
    this.#forks = { count, nodes };
    this.#suspects = [...this.#keys(wholeTable)].filter((key) => this.#isSuspect(key));
  }

  /** Whether versions that are overruled must be passed to {@link keep}. */
  get isKeeping(): boolean {
    return this.#isForkPossible || this.forkedNodes.length > 0;
  }

  /** The nodes that have voted with an old store, until their forks are merged. */
  get forkedNodes(): readonly number[] {
    return this.#forks.nodes;
  }

  /** Sets the listener for new conflicts. */
  onConflict(listener: (owner: FileOwner) => void): void {
    this.#onConflict = listener;
  }

  /** @returns the writes to commit together with the vote that replaces the value */
  keep(file: { readonly bucket: BucketId; readonly path: string }, value: Value): readonly TableWrite[] {
    const { content, size, modifiedAtMs, etag, version } = value;
    const isProved = this.forkedNodes.length > 0;
    if (!("bytes" in content) || (!isProved && this.#suspects.length >= suspectsMax)) return [];
    const owner = ownerOfRecord(file.bucket, file.path);
    const key = Buffer.concat([ownerKeyBytes(owner), etag.subarray(0, idBytes), Buffer.alloc(forkNumberBytes)]);
    key.writeUInt32BE(this.#forks.count + (isProved ? 0 : 1), key.length - forkNumberBytes);
    if (isProved) this.#onConflict(owner);
    else if (this.#suspects.push(key) === suspectsMax) this.#log.error("conflicts.too-many-suspects", { suspectsMax });
    const isManifest = content.kind === "manifest";
    const kept = { version: version.counter, size, modifiedAtMs, content: content.bytes, isManifest };
    return [this.#rows.write(key, KeptVersion.encode({ ...kept, attributesLine: attributesLineOf(value) }).finish())];
  }

  setForkPossible(isPossible: boolean): void {
    this.#isForkPossible = isPossible;
    if (isPossible) return;
    // A suspect that is still on its way to the disk is left for the next call.
    const stored = new Set(this.#suspects.filter((key) => this.#table.get(key)));
    if (stored.size === 0) return;
    this.#suspects = this.#suspects.filter((key) => !stored.has(key));
    this.#commit([...stored].map((key) => this.#rows.write(key, undefined)));
  }

  /** Records that a node has voted with an old store. */
  beginFork(node: number): void {
    this.#storeForks({ count: this.#forks.count + 1, nodes: [...this.forkedNodes, node] });
    for (const owner of this.#suspects.splice(0).flatMap((key) => ownerIn(key) ?? [])) this.#onConflict(owner);
  }

  endFork(node: number): void {
    this.#storeForks({ ...this.#forks, nodes: this.forkedNodes.filter((other) => other !== node) });
  }

  /** Whether retired chunks of this file must stay. Until a fork is merged, any file may yet get a conflict. */
  needsChunksOf(ownerKey: Buffer): boolean {
    const hasKept = pageOf(this.#table, prefixRange(ownerKey), 1).length > 0;
    return this.forkedNodes.length > 0 || hasKept;
  }

  has(file: FileOwner): boolean {
    return !this.list(file).next().done;
  }

  /** The conflicts of one file, or of all. */
  *list(file?: FileOwner): Generator<StoredConflict> {
    for (const key of this.#keys(file ? prefixRange(ownerKeyBytes(file)) : wholeTable)) {
      const owner = ownerIn(key);
      if (!owner || this.#isSuspect(key)) continue;
      yield {
        owner,
        id: key.subarray(-idBytes - forkNumberBytes, -forkNumberBytes).toString("hex"),
        read: () => KeptVersion.decode(this.#rows.get(key) ?? new Uint8Array()),
        drop: () => this.#disk.commit([this.#rows.write(key, undefined)]),
      };
    }
  }

  /** Holds no scan open, so the caller may wait between two keys. */
  *#keys(range: KeyRange): Generator<Buffer> {
    let [row] = pageOf(this.#table, range, 1);
    while (row) {
      yield row.key;
      [row] = pageOf(this.#table, { ...range, start: keyAfter(row.key) }, 1);
    }
  }

  #isSuspect(key: Buffer): boolean {
    return key.readUInt32BE(key.length - forkNumberBytes) === this.#forks.count + 1;
  }

  #storeForks(forks: Forks): void {
    this.#forks = forks;
    this.#commit([this.#node.write(forksKey, Buffer.from([forks.count, ...forks.nodes].join(" ")))]);
  }

  #commit(writes: readonly TableWrite[]): void {
    // A disk failure stops this node anyway.
    this.#disk.commit(writes).catch(noop);
  }
}

function ownerIn(key: Buffer): FileOwner | undefined {
  return ownerKeyOf(key.subarray(0, -idBytes - forkNumberBytes));
}
