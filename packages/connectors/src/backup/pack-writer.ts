/**
 * Stores file content in packs: backup objects that are named by their SHA-256. Small files share a pack; a large file
 * is split into packs of its own, so identical large files are stored once.
 *
 * The format has a digest for each file and for each pack, which are the same for a file of one pack. A larger file
 * needs both: its own is compared with the cluster's, and those of its packs find the parts that have not changed.
 * Packs fill in shared memory, where the hash threads read them.
 */
import { assert, type ByteSource, noop, Semaphore } from "@quorumfs/core";
import { bytesOf, copyInto, digestOf, free, iteratedSource, sharedBuffers, streamingHash } from "@quorumfs/platform";
import { type Entry, type Extent, packBytesMax } from "./format.js";
import { packName, sha256 } from "./repository.js";
import type { BackupRun } from "./run.js";

/** Files up to this size share a pack. Above it, a further object costs less than a second hash. */
const sharedBytesMax = 1024 * 1024;
/** Bounds the memory of a run, whatever `parallel` is. One large file uses all: one fills while the others are written. */
export const packsAtOnce = 4;

type Stored = Pick<Entry, "sha256" | "content">;

interface Expected {
  readonly size: number;
  /** Of a small file, if the source fails unless its bytes have this digest. */
  readonly sha256?: string | undefined;
}

/** Whether the writer computes the file's digest in any case, and without a copy. */
export function hasOwnPacks(size: number): boolean {
  return size > sharedBytesMax;
}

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
  async add(source: ByteSource, expected: Expected): Promise<Stored> {
    if (hasOwnPacks(expected.size)) return this.#addLarge(source, expected.size);
    const bytes = await bytesOf(source);
    const content: Extent[] = [];
    this.#run.progress.bytes += bytes.length;
    const digest = expected.sha256 ?? sha256(bytes);
    if (bytes.length > 0) await this.#sharedPackWriters.run(() => this.#addToSharedPack(bytes, content));
    return { sha256: digest, content };
  }

  async flush(): Promise<void> {
    const files = this.#pendingFiles;
    if (files.length === 0) return;
    const buffer = sharedBuffers.take(this.#pendingBytes);
    this.#pendingFiles = [];
    this.#pendingBytes = 0;
    let end = 0;
    const placed = files.map(({ bytes, content }) => {
      const offset = end;
      copyInto(buffer, bytes, offset);
      end += bytes.length;
      free(bytes);
      return { content, offset, length: end - offset };
    });
    const { pack } = await this.#write(buffer);
    for (const { content, offset, length } of placed) content.push({ pack, offset, length });
  }

  async #addToSharedPack(bytes: Buffer, content: Extent[]): Promise<void> {
    const writing = this.#pendingBytes + bytes.length > packBytesMax ? this.flush() : undefined;
    this.#pendingFiles.push({ bytes, content });
    this.#pendingBytes += bytes.length;
    await writing;
  }

  async #addLarge(source: ByteSource, size: number): Promise<Stored> {
    using hash = size > packBytesMax ? streamingHash("sha256", size) : undefined;
    const writes: Promise<Extent>[] = [];
    const startWrite = (full: Buffer): void => {
      const writing = this.#write(full, hash?.update(full));
      writing.catch(noop);
      writes.push(writing);
    };
    let buffer: Buffer | undefined;
    let filled = 0;
    try {
      await source.writeTo(async (bytes) => {
        for (let at = 0; at < bytes.length;) {
          if (buffer?.length === filled) {
            startWrite(buffer);
            [buffer, filled] = [undefined, 0];
            await writes.at(-packsAtOnce);
          }
          buffer ??= sharedBuffers.take(Math.min(packBytesMax, size - writes.length * packBytesMax));
          const fragment = bytes.subarray(at, at + buffer.length - filled);
          copyInto(buffer, fragment, filled);
          filled += fragment.length;
          at += fragment.length;
        }
        this.#run.progress.bytes += bytes.length;
      });
      assert(buffer !== undefined && writes.length * packBytesMax + filled === size, "the content has its size");
    } catch (thrown) {
      if (buffer) sharedBuffers.giveBack(buffer);
      await Promise.allSettled(writes);
      throw thrown;
    }
    startWrite(buffer);
    await Promise.allSettled(writes);
    const content = await Promise.all(writes);
    const digest = hash ? (await hash.digest()).toString("hex") : content[0]?.pack;
    assert(digest !== undefined, "a large file has a pack");
    return { sha256: digest, content };
  }

  /** Gives the buffer back, unless it fails. @param hashing of another hash that reads the buffer */
  async #write(buffer: Buffer, hashing?: Promise<void>): Promise<Extent> {
    const { length } = buffer;
    const pack = await digestOf(iteratedSource([buffer]), { size: length });
    if (this.#storedPacks.get(pack) !== length) {
      await this.#run.backend.write(packName(pack), buffer);
      if (this.#storedPacks.get(pack) !== length) this.addedBytes += length;
      this.#storedPacks.set(pack, length);
    }
    await hashing;
    sharedBuffers.giveBack(buffer);
    return { pack, offset: 0, length };
  }
}
