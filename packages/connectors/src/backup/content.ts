/** Reads file content from its packs. */
import { type ByteSource, corrupt, noop, Semaphore } from "@quorumfs/core";
import { free, hashed, streamingHash } from "@quorumfs/platform";
import type { LRUCache } from "lru-cache";
import { inParallel } from "../in-parallel.js";
import { type Entry, packBytesMax } from "./format.js";
import { packsAtOnce } from "./pack-writer.js";
import { packName } from "./repository.js";
import type { BackupRun } from "./run.js";

export const recentPacksMax = 2;

/** The stored bytes of an entry. It ends with a QuorumError `corrupt` unless their SHA-256 is right. */
export interface StoredBytes extends ByteSource {
  /** The same bytes, for a reader that has their digest anyway, and calls {@link requireDigest}. */
  readonly unhashed: ByteSource;
}

export interface ReadContentsOptions {
  readonly act: (entry: Entry, content: StoredBytes) => Promise<void>;
  /** Called for each pack that was read, before its bytes are used. @param bytes undefined if it is missing */
  readonly onPack?: (id: string, bytes: Buffer | undefined) => Promise<void>;
  /** A cache of recently read packs, shared between consecutive calls. */
  readonly recent?: LRUCache<string, Buffer>;
}

/** @param digest of the stored bytes */
export function requireDigest(entry: Entry, digest: string): void {
  if (digest !== (entry.sealed ?? entry).sha256) throw corrupt("its bytes in the backup are damaged");
}

/** Whether the entry's stored bytes are exactly one pack, so that its name is their digest. */
export function isWholePack(entry: Entry): boolean {
  return entry.content.length === 1 && entry.content[0]?.pack === (entry.sealed ?? entry).sha256;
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
    const bytes = recent?.get(id) ?? (await run.backend.read(packName(id)));
    if (bytes) recent?.set(id, bytes);
    await onPack?.(id, bytes);
    return bytes;
  };
  /** @param lent the fragments that a sink has, or may still have after its failure */
  function contentOf(entry: Entry, firstPack: Buffer | undefined, lent: Set<Buffer>): StoredBytes {
    const unhashed: ByteSource = {
      async writeTo(sink) {
        let loading: Promise<Buffer | undefined> | undefined;
        for (const [index, { pack, offset, length }] of entry.content.entries()) {
          const packBytes = loading ? await loading : firstPack;
          const next = entry.content[index + 1];
          loading = next && load(next.pack);
          loading?.catch(noop);
          const bytes = packBytes?.subarray(offset, offset + length);
          if (bytes?.length !== length) throw corrupt(`${packName(pack)} is ${bytes ? "too short" : "missing"}`);
          // In one fragment, which a put copies only once.
          lent.add(bytes);
          await sink(bytes);
          lent.delete(bytes);
          run.progress.bytes += length;
          if (index > 0 && packBytes && !recent) free(packBytes);
        }
      },
    };
    const writeTo: ByteSource["writeTo"] = async (sink) => {
      const size = entry.content.reduce((sum, { length }) => sum + length, 0);
      using hash = streamingHash("sha256", size);
      await hashed(unhashed, hash).writeTo(sink);
      requireDigest(entry, (await hash.digest()).toString("hex"));
    };
    return { writeTo, unhashed };
  }
  const limit = new Semaphore({ unitsMax: run.parallel });
  const memory = new Semaphore({ unitsMax: packsAtOnce * packBytesMax });
  await inParallel(
    Map.groupBy(entries, ({ content }) => content[0]?.pack),
    run,
    async ([pack, group]) => {
      // Copies of one large file share their first pack, and each loads the remaining packs, so read them one at a time.
      const isLarge = group.some(({ content }) => content.length > 1);
      const packBytes = Math.min(packBytesMax, group.find(isWholePack)?.size ?? packBytesMax);
      const endUse = await memory.acquire(isLarge ? 2 * packBytesMax : packBytes);
      try {
        const firstPack = pack === undefined ? undefined : await load(pack);
        const lent = new Set<Buffer>();
        await inParallel(
          group,
          { ...run, parallel: isLarge ? 1 : Math.min(group.length, run.parallel) },
          async (entry) => {
            await limit.run(() => act(entry, contentOf(entry, firstPack, lent)));
            run.progress.files += 1;
          },
        );
        if (firstPack && !recent && lent.size === 0) free(firstPack);
      } finally {
        endUse();
      }
    },
  );
}
