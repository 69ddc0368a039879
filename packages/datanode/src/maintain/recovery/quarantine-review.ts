/**
 * Decides the fate of each file in the quarantine, by a quorum read of the file that it belongs to (PROTOCOL.md,
 * "Setting aside"). A piece that a version names is adopted, whether or not it belongs on this node: the code that moves
 * copies and shards then takes it to its holder, and drops it only when that has confirmed it.
 */
import { type Clock, isRecovering, type Log, type NodeId, QuorumError } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import { lacksPages } from "../../content/files/manifest-pages.js";
import type { NeededChunks } from "../../content/files/needed-chunks.js";
import type { OwnerWalks } from "../../content/files/owner-walks.js";
import { findChunksMax, type PiecePeers, type ReportedPiece } from "../../content/pieces/piece-peers.js";
import { isReadable, matchesContent } from "../../content/pieces/piece-search.js";
import type { Jobs } from "../../jobs/jobs.js";
import { type ChunkKey, type FileOwner, uploadName } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { ChunkContent } from "../../store/chunks/chunk.js";
import type { InspectedFile } from "../../store/chunks/quarantine/chunk-quarantine.js";
import type { QuarantinedFile } from "../../store/chunks/quarantine/quarantine-row.js";
import { ChunkSet } from "../../store/chunks/retention/chunk-set.js";
import { byFile } from "../reconcile/grouping.js";

/** A few MiB of memory. The pieces of one owner in a batch share a read. */
const filesPerBatch = 8192;

const readTimeoutMs = 10_000;

export interface QuarantineReviewOptions {
  readonly store: ClusterStore;
  readonly chunks: ChunkStore;
  readonly neededChunks: NeededChunks;
  readonly pieces: PiecePeers;
  readonly ownerWalks: OwnerWalks;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
}

/** What a review may delete, besides duplicates and the leftovers of a crash. */
export interface Disposal {
  /** Files that nothing needs, if they arrived by this time of the quarantine. */
  readonly arrivedByMs: number;
  /** Also the files of which nothing is known: those of unknown buckets, and those that cannot be read. */
  readonly includesUnknown: boolean;
}

/**
 * - `duplicate`: the index has an intact file with the same content.
 * - `unneeded`: no version names it; or it cannot be adopted, and its chunk is readable without it.
 * - `needed`: a version names it, and it has been adopted if possible; or its upload is still open.
 */
type Verdict = "duplicate" | "unneeded" | "needed" | "unknown";

interface Piece extends QuarantinedFile {
  readonly key: ChunkKey;
  readonly content: ChunkContent;
}

/** One pass over the quarantine. */
export class QuarantineReview {
  /** Files that have not been reviewed yet, or could not be adopted. */
  filesLeft = 0;
  readonly #options: QuarantineReviewOptions;
  readonly #disposal: Disposal;
  readonly #signal: AbortSignal;
  readonly #doomedPlaces: string[] = [];
  readonly #counts = { adopted: 0, deleted: 0, stranded: 0 };
  #failure: QuorumError | undefined;

  constructor(options: QuarantineReviewOptions, disposal: Disposal, signal: AbortSignal) {
    this.#options = options;
    this.#disposal = disposal;
    this.#signal = signal;
  }

  /**
   * @returns how many needed files could not be adopted yet
   * @throws QuorumError the first failure to read an owner, after all others have been reviewed
   */
  async run(): Promise<{ readonly stranded: number }> {
    const { chunks, ownerWalks, jobs, log } = this.#options;
    this.filesLeft = chunks.quarantine.usage.files;
    const counts = this.#counts;
    for await (const batch of chunks.quarantine.inspect(filesPerBatch, this.#signal)) {
      const adoptedBefore = counts.adopted;
      await this.#reviewBatch(batch);
      this.filesLeft = Math.max(0, this.filesLeft - batch.length);
      jobs.get("quarantine").count({ items: batch.length });
      // Adopted pieces are leased until a KEEP names them.
      if (counts.adopted > adoptedBefore) await ownerWalks.checkLeased();
      counts.deleted += this.#doomedPlaces.length;
      await chunks.quarantine.destroy(this.#doomedPlaces.splice(0));
    }
    this.filesLeft = counts.stranded;
    if (counts.adopted + counts.deleted > 0) log.info("quarantine.reviewed", counts);
    if (this.#signal.aborted) throw new QuorumError({ code: "unavailable", message: "the node is stopping" });
    if (this.#failure) throw this.#failure;
    return counts;
  }

  async #reviewBatch(batch: readonly InspectedFile[]): Promise<void> {
    for (const file of batch) if (!file.piece) this.#decide(file, "unknown");
    const known = batch.flatMap(({ piece, ...file }) => (piece ? { ...file, ...piece } : []));
    for (const { owner, items: pieces } of byFile(known, ({ key }) => key.owner)) {
      if (this.#signal.aborted) return;
      try {
        await this.#reviewOwner(owner, pieces);
      } catch (thrown) {
        // The pieces of a file whose record is lost wait for the operator.
        if (lacksPages(thrown) || QuorumError.from(thrown).code === "corrupt") this.#counts.stranded += pieces.length;
        else this.#failure ??= QuorumError.from(thrown);
      }
      await this.#options.jobs.get("quarantine").yieldToClients(this.#signal);
    }
  }

  async #reviewOwner(owner: FileOwner, pieces: readonly Piece[]): Promise<void> {
    // Before the read, so that an upload which is completed meanwhile shows in one of the two.
    const mayExpire = pieces.some((piece) => !piece.isLeftover && this.#mayDelete(piece, "unneeded"));
    const openUploads = mayExpire ? await this.#openUploadsOf(owner) : new Set<string>();
    const namedChunks = await this.#chunksNamedBy(owner);
    const wanted: Piece[] = [];
    for (const piece of pieces) {
      if (this.#signal.aborted) return;
      if (await this.#isDuplicate(piece)) this.#decide(piece, "duplicate");
      else if (namedChunks?.has(piece.key.upload, piece.key.index)) wanted.push(piece);
      else if (openUploads.has(uploadName(piece.key.upload))) this.#decide(piece, "needed");
      else if (!this.#options.chunks.isPinned(owner)) this.#decide(piece, namedChunks ? "unneeded" : "unknown");
    }
    while (wanted.length > 0) {
      const some = wanted.splice(0, findChunksMax);
      const reported = await this.#findEverywhere(some);
      for (const [at, piece] of some.entries()) {
        if (this.#signal.aborted) return;
        const others = reported.filter(({ chunk }) => chunk === at);
        this.#decide(piece, await this.#adopt(piece, others));
      }
    }
  }

  /** @returns undefined if the bucket is unknown */
  async #chunksNamedBy({ bucket: id, path }: FileOwner): Promise<ChunkSet | undefined> {
    const { store, neededChunks, clock } = this.#options;
    const bucket = store.view.buckets.get(id);
    if (!bucket) return store.view.isDeleted(id) ? new ChunkSet([]) : undefined;
    const file = await neededChunks.read({ bucket, path, deadlineMs: clock.nowMs() + readTimeoutMs }, this.#signal);
    return new ChunkSet(file?.ranges ?? []);
  }

  async #openUploadsOf(owner: FileOwner): Promise<ReadonlySet<string>> {
    const { pieces } = this.#options;
    const uploads = await Promise.all(this.#liveNodes.map((node) => pieces.openUploads(node, owner)));
    return new Set(uploads.flat().map(uploadName));
  }

  get #liveNodes(): readonly NodeId[] {
    return [...this.#options.store.view.nodes.values()].filter(({ state }) => state !== "down").map(({ id }) => id);
  }

  async #isDuplicate({ key, content }: Piece): Promise<boolean> {
    const { chunks } = this.#options;
    return (await chunks.verify(key)) === "intact" && chunks.pieces.readable(key)?.checksum === content.checksum;
  }

  async #findEverywhere(pieces: readonly Piece[]): Promise<readonly ReportedPiece[]> {
    const chunks = pieces.map(({ key }) => ({ ...key, shard: undefined }));
    const answers = await Promise.allSettled(
      this.#liveNodes.map((id) =>
        this.#options.pieces.find(id, chunks, { withBlocks: true, signal: AbortSignal.any([this.#signal]) }),
      ),
    );
    return answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value.pieces : []));
  }

  /** @param others the pieces of the same chunk that the cluster has */
  async #adopt({ key, content }: Piece, others: readonly ReportedPiece[]): Promise<Verdict> {
    // A shard's file lacks the checksums of its whole chunk, but the row of every other shard has them.
    const sibling = key.shard && others.find(({ shard }) => shard);
    const whole = content.whole ?? (sibling && { size: sibling.size, blocks: sibling.blockCrc32c });
    // A client may have sent other bytes under this upload id, in an attempt that did not count.
    const differs = !key.shard && others.length > 0 && !others.some((other) => matchesContent(other, content));
    if (!differs && (await this.#options.chunks.adopt(key, { ...content, whole }))) this.#counts.adopted += 1;
    else if (isReadable(others)) return "unneeded";
    else this.#counts.stranded += 1;
    return "needed";
  }

  #decide(file: QuarantinedFile, verdict: Verdict): void {
    if (this.#mayDelete(file, verdict)) this.#doomedPlaces.push(file.place);
  }

  #mayDelete({ isLeftover, sinceMs }: QuarantinedFile, verdict: Verdict): boolean {
    if (verdict === "duplicate") return true;
    if (verdict === "needed" || isRecovering(this.#options.store.view.layout)) return false;
    if (isLeftover) return true;
    return verdict === "unknown" ? this.#disposal.includesUnknown : sinceMs <= this.#disposal.arrivedByMs;
  }
}
