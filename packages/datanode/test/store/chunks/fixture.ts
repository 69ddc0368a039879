import { bucketId, type CancelSignal, type ChunkRange, type Random, silentLog } from "@quorumfs/core";
import { crc32c } from "@quorumfs/platform";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { type ChunkKey, chunkKeyOf, type FileOwner } from "../../../src/store/chunks/chunk-key.js";
import type { ChunkContent, StoredFragment } from "../../../src/store/chunks/chunk.js";
import type { ChunkStoreOptions } from "../../../src/store/chunks/chunk-parts.js";
import { ChunkStore } from "../../../src/store/chunks/chunk-store.js";
import { MemoryContentFiles } from "../../support/memory-content-files.js";

const leaseMs = 24 * 3_600_000;
export const retireAfterMs = 600_000;

export const owner: FileOwner = { bucket: bucketId(1), path: "films/a.mkv" };
export const never: CancelSignal = new AbortController().signal;

/** The id of upload `number`. */
export function uploadId(number: number): Uint8Array {
  return new Uint8Array(16).fill(number);
}

export function keyOf(upload: number, index: number, of: FileOwner = owner): ChunkKey {
  return { owner: of, upload: uploadId(upload), index };
}

export function range(upload: number, first: number, count: number): ChunkRange {
  return { upload: uploadId(upload), first, count };
}

/** Bytes that vary with the seed and the offset. */
export function bytesOf(seed: number, length: number): Buffer {
  const words = new Uint32Array(Math.ceil(length / 4));
  let state = Math.imul(seed + 1, 0x9e3779b1);
  for (let at = 0; at < words.length; at += 1) words[at] = state = (Math.imul(state, 1664525) + 1013904223) | 0;
  return Buffer.from(words.buffer, 0, length);
}

export function contentOf(bytes: Uint8Array): ChunkContent {
  return { size: bytes.length, checksum: crc32c(bytes) };
}

class DeterministicRandom implements Random {
  #count = 0;

  fraction(): number {
    return 0.5;
  }

  bytes(length: number): Uint8Array {
    this.#count += 1;
    const bytes = Buffer.alloc(length);
    bytes.writeUInt32BE(this.#count, length - 4);
    return bytes;
  }
}

/** A chunk store whose disks and clock the test controls. */
export class TestStore {
  readonly clock: VirtualClock;
  readonly disk: MemoryDisk;
  readonly files: MemoryContentFiles;
  readonly store: ChunkStore;
  readonly damaged: ChunkKey[] = [];
  readonly failures: Error[];

  private constructor(parts: {
    readonly clock: VirtualClock;
    readonly disk: MemoryDisk;
    readonly files: MemoryContentFiles;
    readonly store: ChunkStore;
    readonly failures: Error[];
  }) {
    this.clock = parts.clock;
    this.disk = parts.disk;
    this.files = parts.files;
    this.store = parts.store;
    this.failures = parts.failures;
    this.store.onDamage((chunk) => this.damaged.push(chunk));
  }

  static async open(
    given: Partial<ChunkStoreOptions> & {
      readonly disk?: MemoryDisk;
      readonly files?: MemoryContentFiles;
      readonly clock?: VirtualClock;
    } = {},
  ): Promise<TestStore> {
    const clock = given.clock ?? new VirtualClock();
    const disk = given.disk ?? new MemoryDisk();
    const files = given.files ?? new MemoryContentFiles();
    const failures: Error[] = [];
    const store = await ChunkStore.open({
      opened: { storeId: new Uint8Array(16), commits: disk.commits },
      runs: { incarnation: 2, summarizedSince: 1 },
      random: new DeterministicRandom(),
      log: silentLog,
      belongsHere: () => true,
      leaseMs,
      retireAfterMs,
      fullBelow: 0.05,
      onDiskFailure: (error) => failures.push(error),
      ...given,
      disk,
      files,
      clock,
    });
    return new TestStore({ clock, disk, files, store, failures });
  }

  /** The chunks that the store owes. */
  get missing(): readonly (ChunkKey | undefined)[] {
    return this.#tasksWith("isMissing");
  }

  /** The chunks that the store has to hand over. */
  get foreign(): readonly (ChunkKey | undefined)[] {
    return this.#tasksWith("isForeign");
  }

  #tasksWith(cause: string) {
    const rows = [...this.disk.table("chunk-debts").range({ start: Buffer.of(0), end: Buffer.from("c") })];
    const caused = rows.filter(({ value }) => JSON.parse(Buffer.from(value).toString())[cause]);
    return caused.map(({ key }) => chunkKeyOf(key.subarray(9)));
  }

  /** Reopens the store on the same disks. @param disk after a crash, the state that was durable */
  async restart(disk: MemoryDisk = this.disk): Promise<TestStore> {
    await this.store.close();
    return TestStore.open({ disk, files: this.files, clock: this.clock });
  }

  /** Stores a chunk, in writes of `step` bytes. */
  async put(key: ChunkKey, bytes: Uint8Array, step = 256 * 1024): Promise<"held" | "stored"> {
    const write = await this.store.begin(key, contentOf(bytes), never);
    if (write === "held") return "held";
    for (let at = 0; at < bytes.length; at += step) await write.write(bytes.subarray(at, at + step));
    await write.commit();
    return "stored";
  }

  async fragments(key: ChunkKey, offset = 0, length = 0): Promise<StoredFragment[]> {
    const fragments: StoredFragment[] = [];
    for await (const fragment of this.store.read(key, { offset, length })) fragments.push(fragment);
    return fragments;
  }

  async bytes(key: ChunkKey): Promise<Buffer> {
    return Buffer.concat((await this.fragments(key)).map(({ data }) => data));
  }

  async isHere(key: ChunkKey): Promise<boolean> {
    const [found] = await this.store.stat(key.owner, [{ upload: key.upload, first: key.index, count: 1 }]);
    return found !== undefined;
  }
}
