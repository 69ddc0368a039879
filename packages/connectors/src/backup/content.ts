/**
 * Stores file content in packs: backup objects that are named by their SHA-256. Small files share a pack; a large file
 * is split into packs of its own, so identical large files are stored once.
 */
import { createHash } from "node:crypto";
import { groupBy, Semaphore } from "@quorumfs/core";
import type { LRUCache } from "lru-cache";
import { inParallel } from "../in-parallel.js";
import { type Entry, type Extent, packBytesMax } from "./format.js";
import { corruptError, packName, sha256 } from "./repository.js";
import { type BackupRun } from "./run.js";

/** Files up to this size share a pack. */
const sharedBytesMax = packBytesMax / 4;
/** Bounds the memory of a run, whatever `parallel` is. */
export const packsAtOnce = 4;
export const recentPacksMax = 2;

export class PackWriter {
  /** Bytes that this run has added to the backup. */
  addedBytes = 0;
  readonly #run: BackupRun;
  readonly #storedPacks: Map<string, number>;
  /** Admits two writers, so that one shared pack can fill while another is being written. */
  readonly #sharedPackWriters = new Semaphore({ unitsMax: 2 });
  #pendingFiles: { readonly bytes: Buffer; readonly content: Extent[] }[] = [];
  #pendingBytes = 0;

  /** @param stored sizes of the packs that need not be written again, by id */
  constructor(run: BackupRun, stored: Map<string, number>) {
    this.#run = run;
    this.#storedPacks = stored;
  }

  /** The `content` of a small file is filled in when its pack is written, at the latest by {@link flush}. */
  async add(
    size: number,
    body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<Pick<Entry, "sha256" | "content">> {
    const hash = createHash("sha256");
    const content: Extent[] = [];
    const buffer = Buffer.allocUnsafe(Math.min(size, packBytesMax));
    let filled = 0;
    const writeOwnPack = async (): Promise<void> => {
      content.push({ pack: await this.#write(buffer.subarray(0, filled)), offset: 0, length: filled });
      filled = 0;
    };
    for await (const bytes of body) {
      hash.update(bytes);
      for (let at = 0; at < bytes.length;) {
        if (filled === buffer.length) await writeOwnPack();
        const piece = bytes.subarray(at, at + buffer.length - filled);
        buffer.set(piece, filled);
        filled += piece.length;
        at += piece.length;
      }
      this.#run.progress.bytes += bytes.length;
    }
    if (size > sharedBytesMax) await writeOwnPack();
    else if (size > 0) await this.#sharedPackWriters.run(() => this.#addToSharedPack(buffer, content));
    return { sha256: hash.digest("hex"), content };
  }

  async flush(): Promise<void> {
    const files = this.#pendingFiles;
    if (files.length === 0) return;
    this.#pendingFiles = [];
    this.#pendingBytes = 0;
    const pack = await this.#write(Buffer.concat(files.map(({ bytes }) => bytes)));
    let offset = 0;
    for (const { bytes, content } of files) {
      content.push({ pack, offset, length: bytes.length });
      offset += bytes.length;
    }
  }

  async #addToSharedPack(bytes: Buffer, content: Extent[]): Promise<void> {
    const writing = this.#pendingBytes + bytes.length > packBytesMax ? this.flush() : undefined;
    this.#pendingFiles.push({ bytes, content });
    this.#pendingBytes += bytes.length;
    await writing;
  }

  async #write(bytes: Buffer): Promise<string> {
    const id = sha256(bytes);
    if (this.#storedPacks.get(id) === bytes.length) return id;
    await this.#run.place.write(packName(id), bytes);
    this.#storedPacks.set(id, bytes.length);
    this.addedBytes += bytes.length;
    return id;
  }
}

export interface ReadContentsOptions {
  /**
   * Receives the stored bytes of an entry. The stream ends with a QuorumError `corrupt` unless their SHA-256 is right.
   */
  readonly act: (entry: Entry, content: AsyncIterable<Buffer>) => Promise<void>;
  /** Called for each pack that was read. @param bytes undefined if it is missing */
  readonly onPack?: (id: string, bytes: Buffer | undefined) => void;
  /** A cache of recently read packs, shared between consecutive calls. */
  readonly recent?: LRUCache<string, Buffer>;
}

/**
 * Reads the content of entries, loading each shared pack once. The intact files in a damaged pack are still delivered.
 */
export async function readContents(
  run: BackupRun,
  entries: readonly Entry[],
  { act, onPack, recent }: ReadContentsOptions,
): Promise<void> {
  const load = async (id: string): Promise<Buffer | undefined> => {
    run.call.signal.throwIfAborted();
    const bytes = recent?.get(id) ?? (await run.place.read(packName(id)));
    if (bytes) recent?.set(id, bytes);
    onPack?.(id, bytes);
    return bytes;
  };
  async function* contentOf(entry: Entry, firstPack: Buffer | undefined): AsyncGenerator<Buffer> {
    const hash = createHash("sha256");
    for (const [index, { pack, offset, length }] of entry.content.entries()) {
      const bytes = (index === 0 ? firstPack : await load(pack))?.subarray(offset, offset + length);
      if (bytes?.length !== length) throw corruptError(`${packName(pack)} is ${bytes ? "too short" : "missing"}`);
      hash.update(bytes);
      run.progress.bytes += length;
      yield bytes;
    }
    if (hash.digest("hex") !== (entry.sealed ?? entry).sha256)
      throw corruptError("its bytes in the backup are damaged");
  }
  const byFirstPack = groupBy(entries, ({ content }) => [content[0]?.pack]);
  const limit = new Semaphore({ unitsMax: run.parallel });
  await inParallel(byFirstPack, { ...run, parallel: Math.min(packsAtOnce, run.parallel) }, async ([pack, group]) => {
    const firstPack = pack === undefined ? undefined : await load(pack);
    // Copies of one large file share their first pack, and each loads the remaining packs, so read them one at a time.
    const parallel = group.some(({ content }) => content.length > 1) ? 1 : run.parallel;
    await inParallel(group, { ...run, parallel }, async (entry) => {
      await limit.run(() => act(entry, contentOf(entry, firstPack)));
      run.progress.files += 1;
    });
  });
}
