/**
 * Works out from the surviving data what a recovery has lost (PROTOCOL.md, "Recovery"). It keeps no state, so a file
 * drops out of the report once it has been written again.
 *
 * The report fails if a node that might have the data does not answer, because an operator may delete the files that it
 * lists as unreadable.
 */
import {
  blockOf,
  type CancelSignal,
  type ChunkRef,
  chunksOf,
  type Extent,
  extentsBytes,
  hasTwin,
  inlineBytesMax,
  isWithin,
  type ListedFile,
  type ListedVersion,
  type NodeId,
  parseEntryPath,
  QuorumError,
  revisionOf,
  Semaphore,
  snapshotBucketName,
  type Value,
  versionIdText,
} from "@quorumfs/core";
import { type FileLoss, LossKind } from "@quorumfs/proto";
import { decodeManifest } from "@quorumfs/rpc";
import { unlessLost } from "../../vote/coordinator/outcome-errors.js";
import type { BucketView } from "../../cluster/cluster-view.js";
import { wasGivenUp } from "../../cluster/given-up.js";
import type { VersionQuery } from "../../content/files/history.js";
import { lacksPages, type ManifestPages } from "../../content/files/manifest-pages.js";
import type { NeededChunks } from "../../content/files/needed-chunks.js";
import type { ChunkLocations } from "../../content/pieces/chunk-locations.js";
import { mayHaveShards } from "../../content/pieces/chunk-targets.js";
import type { PiecePeers, ReportedPiece } from "../../content/pieces/piece-peers.js";
import { searchPieces } from "../../content/pieces/piece-search.js";
import type { ChunkKey, FileOwner } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { ChunkSet } from "../../store/chunks/retention/chunk-set.js";
import type { Quarantine } from "./quarantine.js";
import { entryPages, type ReinstateOptions } from "./reinstate.js";
import { withRetries } from "./retries.js";

export interface LossReportOptions extends ReinstateOptions {
  readonly chunks: ChunkStore;
  readonly neededChunks: NeededChunks;
  readonly pages: ManifestPages;
  readonly pieces: PiecePeers;
  readonly locations: ChunkLocations;
  readonly quarantine: Pick<Quarantine, "adoptNeeded">;
}

const versionsPerPage = 1000;
const chunksAtOnce = 4096;
/** The id of a lost version went with its entry. */
const lostVersionId = "unknown";
// Enough to hide the round trips without crowding out clients.
const filesAtOnce = 8;

type FileChunkKeys = [ChunkKey, ...ChunkKey[]];

export class LossReport {
  readonly #options: LossReportOptions;

  constructor(options: LossReportOptions) {
    this.#options = options;
  }

  /** The files for which this node has chunks of a lost version. A file may come more than once. */
  async *lostVersions(signal: CancelSignal): AsyncGenerator<FileLoss> {
    const { store, chunks, quarantine, clock } = this.#options;
    // Clients call this first, so `checkFiles` calls nothing unreadable that a quarantine can supply.
    await withRetries(clock, signal, () => quarantine.adoptNeeded());
    for await (const keys of chunksByFile(chunks, signal)) {
      const [{ owner }] = keys;
      const bucket = store.view.buckets.get(owner.bucket);
      if (!bucket || !store.view.isAnyVersionAtRisk(bucket, owner.path)) continue;
      const loss =
        (await this.#lostHead(bucket, owner, signal)) ?? (await this.#lostOlderVersion(bucket, keys, signal));
      if (loss) yield loss;
    }
  }

  async #lostHead(bucket: BucketView, owner: FileOwner, signal: CancelSignal): Promise<FileLoss | undefined> {
    const { store, chunks, history, clock } = this.#options;
    const { path } = owner;
    if (!store.view.isAtRisk(bucket, path)) return undefined;
    // The counter of the newest chosen version that this node has heard of. Look it up before the read: if the read
    // then finds an older version or none, that version has been lost.
    const knownCounter = chunks.owners.knownVersionCounter(owner);
    const read = (deadlineMs: number) => history.read({ bucket, path, deadlineMs }, { withContent: false, signal });
    const value = (await withRetries(clock, signal, read))?.value;
    if (value && revisionOf(value) >= knownCounter) return undefined;
    const liveValue = value?.kind === "live" ? value : undefined;
    return lossOf(liveValue ? LossKind.LOSS_KIND_OLD : LossKind.LOSS_KIND_MISSING, { bucket, path, value: liveValue });
  }

  async #lostOlderVersion(
    bucket: BucketView,
    keys: FileChunkKeys,
    signal: CancelSignal,
  ): Promise<FileLoss | undefined> {
    const { neededChunks, clock } = this.#options;
    const { path } = keys[0].owner;
    if (!hasTwin(bucket)) return undefined;
    const needed = await withRetries(clock, signal, (deadlineMs) =>
      neededChunks.read({ bucket, path, deadlineMs }, signal).catch((thrown: unknown) => {
        // `checkFiles` lists such a file as unreadable.
        if (lacksPages(thrown)) return undefined;
        throw thrown;
      }),
    );
    if (!needed) return undefined;
    const namedChunks = new ChunkSet(needed.ranges);
    if (keys.every(({ upload, index }) => namedChunks.has(upload, index))) return undefined;
    return { ...lossOf(LossKind.LOSS_KIND_MISSING, { bucket, path, value: undefined }), versionId: lostVersionId };
  }

  /** Yields, in pages, a bucket's files that may have been rolled back and the versions that lack chunks. */
  async *checkFiles(bucket: BucketView, signal: CancelSignal): AsyncGenerator<FileLoss[]> {
    const { history, clock } = this.#options;
    const semaphore = new Semaphore({ unitsMax: filesAtOnce });
    let query: VersionQuery = { prefix: "", delimiter: "", after: "", afterVersion: undefined, limit: versionsPerPage };
    for (;;) {
      const { versions, next } = await withRetries(clock, signal, (deadlineMs) =>
        history.list({ bucket, query, deadlineMs, skipsLost: true }, signal),
      );
      const losses = await Promise.all(
        versions.map((version) => semaphore.run(() => this.#checkVersion(bucket, version, signal))),
      );
      yield losses.filter((loss) => loss !== undefined);
      if (!next) break;
      // An id of 0 means that the page ended after all versions of that path.
      query = { ...query, after: next.path, afterVersion: next.id === 0 ? undefined : next.id };
    }
    if (!bucket.snapshots) return;
    for await (const entries of entryPages(this.#options, bucket, signal)) {
      const checks = entries.map((entry) => semaphore.run(() => this.#checkPreserved(bucket, entry, signal)));
      yield (await Promise.all(checks)).flat();
    }
  }

  /** Names the file in each snapshot that shows it. */
  async #checkPreserved(bucket: BucketView, entry: ListedFile, signal: CancelSignal): Promise<FileLoss[]> {
    const { original } = blockOf(entry.value);
    const showing = bucket.snapshots?.list.filter(({ epoch }) => original && isWithin(epoch, original)) ?? [];
    if (showing.length === 0 || entry.value.size <= inlineBytesMax) return [];
    const file = { path: parseEntryPath(entry.path).path, value: entry.value };
    const lostBytes = await this.#lostBytesOfVersion(bucket, file, signal);
    if (lostBytes === 0) return [];
    const loss = { ...lossOf(LossKind.LOSS_KIND_UNREADABLE, { bucket, ...file }), lostBytes };
    return showing.map(({ name }) => ({
      ...loss,
      bucket: snapshotBucketName({ bucket: bucket.name, snapshot: name }),
    }));
  }

  async #checkVersion(bucket: BucketView, version: ListedVersion, signal: CancelSignal): Promise<FileLoss | undefined> {
    const { path, value, isLatest } = version;
    const { view } = this.#options.store;
    const block = blockOf(value);
    const lostBytes = value.size > inlineBytesMax ? await this.#lostBytesOfVersion(bucket, version, signal) : 0;
    if (lostBytes > 0) {
      const versionId = isLatest ? undefined : versionIdText(block);
      return { ...lossOf(LossKind.LOSS_KIND_UNREADABLE, { bucket, path, value }), versionId, lostBytes };
    }
    // A version's id is a ballot counter, and all counters since the recovery are above `counterBase`.
    const predatesRecovery = block.id <= (view.layout?.recovery?.counterBase ?? 0);
    if (!isLatest || !predatesRecovery || !view.isAtRisk(bucket, path)) return undefined;
    return lossOf(LossKind.LOSS_KIND_POSSIBLY_OLD, { bucket, path, value });
  }

  async #lostBytesOfVersion(bucket: BucketView, { path, value }: ListedFile, signal: CancelSignal): Promise<number> {
    const { history, pages, clock } = this.#options;
    const { id, original } = blockOf(value);
    const stored = await withRetries(clock, signal, (deadlineMs) => {
      const [file, read] = [
        { bucket, path, deadlineMs },
        { withContent: true, signal },
      ];
      return unlessLost(original ? history.entry(file, id, read) : history.version(file, id, read));
    });
    // The file has been replaced since it was listed.
    if (stored?.value.content.kind !== "manifest") return 0;
    const owner = { bucket: bucket.id, path };
    const { size } = stored.value;
    const manifest = decodeManifest(stored.value.content.bytes);
    // A long list of extents is itself stored in chunks (`pages`). Without it, the whole file is unreadable.
    if (manifest.pages && (await this.#lostBytesOfExtents(owner, [manifest.pages], signal)) > 0) return size;
    return this.#lostBytesOfExtents(owner, await pages.extentsOf(owner, { manifest, size }, signal), signal);
  }

  async #lostBytesOfExtents(owner: FileOwner, extents: readonly Extent[], signal: CancelSignal): Promise<number> {
    let bytes = 0;
    for (const chunk of chunksOf(extents, { offset: 0, length: extentsBytes(extents) })) {
      const isReadable = await withRetries(this.#options.clock, signal, () => this.#isReadable(owner, chunk, signal));
      if (!isReadable) bytes += chunk.bytes;
    }
    return bytes;
  }

  async #isReadable(owner: FileOwner, chunk: ChunkRef, signal: CancelSignal): Promise<boolean> {
    const { store, clock } = this.#options;
    const { view } = store;
    const key = { owner, upload: chunk.upload, index: chunk.index };
    if (!mayHaveShards(view, key)) return this.#hasCopy(owner, chunk, signal);
    const pieces = { sources: (node: NodeId) => this.#readablePieces(node, key, signal) };
    try {
      await searchPieces({ pieces, clock, view, chunk: key, expected: undefined, signal });
      return true;
    } catch (thrown) {
      if (isGone(thrown)) return false;
      throw thrown;
    }
  }

  /** Reads the footer and first block of each piece, since a backup may hold its row and only half of its file. */
  async #readablePieces(node: NodeId, key: ChunkKey, signal: CancelSignal): Promise<readonly ReportedPiece[]> {
    const { pieces } = this.#options;
    const readable: ReportedPiece[] = [];
    for (const piece of await pieces.sources(node, key, signal)) {
      try {
        await pieces.read(node, { ...key, shard: piece.shard }, { offset: 0, target: new Uint8Array(1) }, signal);
        readable.push(piece);
      } catch (thrown) {
        // A piece that is not found has just moved, so it proves no loss.
        if (QuorumError.from(thrown).code !== "corrupt") throw thrown;
      }
    }
    return readable;
  }

  /** Reads from the nodes that a client would ask: the first block, or all of a copy in which damage has been found. */
  async #hasCopy(owner: FileOwner, chunk: ChunkRef, signal: CancelSignal): Promise<boolean> {
    const { store, pieces, locations } = this.#options;
    const { layout, nodes } = store.view;
    const otherNodes = locations.elsewhere(chunk).filter((node) => nodes.get(node)?.state !== "down");
    let lastError: QuorumError | undefined;
    for (const node of [...locations.nearestFirst(chunk), ...otherNodes]) {
      if (wasGivenUp(layout, node)) continue;
      try {
        const range = { upload: chunk.upload, first: chunk.index, count: 1 };
        const [intact] = await pieces.stat(node, owner, [range], { renew: false, signal });
        const target = new Uint8Array(intact ? 1 : chunk.bytes);
        await pieces.read(node, { owner, ...chunk }, { offset: 0, target }, signal);
        return true;
      } catch (thrown) {
        if (!isGone(thrown)) lastError = QuorumError.from(thrown);
      }
    }
    if (lastError) throw lastError;
    return false;
  }
}

/** The chunks of the index and of the quarantine, in runs that belong to one file. */
export async function* chunksByFile(chunks: ChunkStore, signal: CancelSignal): AsyncGenerator<FileChunkKeys> {
  let run: FileChunkKeys | undefined;
  for await (const { key, isRetired } of chunks.entries()) {
    if (signal.aborted) return;
    if (isRetired) continue;
    const { bucket, path } = key.owner;
    if (run?.[0].owner.bucket === bucket && run[0].owner.path === path && run.length < chunksAtOnce) run.push(key);
    else {
      if (run) yield run;
      run = [key];
    }
  }
  if (run) yield run;
  for await (const batch of chunks.quarantine.inspect(chunksAtOnce, signal)) {
    for (const { piece, isLeftover } of batch) if (piece && !isLeftover) yield [piece.key];
  }
}

function isGone(thrown: unknown): boolean {
  const { code } = QuorumError.from(thrown);
  return code === "not_found" || code === "corrupt";
}

function lossOf(
  kind: LossKind,
  { bucket, path, value }: { readonly bucket: BucketView; readonly path: string; readonly value: Value | undefined },
): FileLoss {
  return {
    kind,
    bucket: bucket.name,
    path,
    size: value?.size ?? 0,
    modifiedAtMs: value?.modifiedAtMs ?? 0,
    lostBytes: 0,
  };
}
