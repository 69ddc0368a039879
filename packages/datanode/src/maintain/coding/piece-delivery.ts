/**
 * Builds missing copies and shards, and stores them on their holders.
 *
 * The input is one `Finding` for each local chunk: the result of asking its holders what they have. `reported` lists
 * the pieces that exist, and `step.send` those that this node must send, each with the node that should hold it.
 */
import {
  type Clock,
  compareBallots,
  includesPiece,
  type NodeId,
  QuorumError,
  sameShard,
  Semaphore,
  type ShardId,
} from "@quorumfs/core";
import type { LocalNode } from "../../cluster/local-node.js";
import { buildPieces } from "../../serve/coding/build-pieces.js";
import type { BuiltPiece } from "../../serve/coding/piece-peers.js";
import type { LargeContent } from "../../serve/large-files/large-content.js";
import { ownerKeyBytes } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { ChunkSet } from "../../store/chunks/retention/chunk-set.js";
import type { Finding } from "./survey.js";

/** Each chunk takes up to 12 MiB. Handling several at once overlaps their waits for the network and the disks. */
const chunksAtOnce = 4;

const readTimeoutMs = 10_000;

export interface PieceDeliveryOptions {
  readonly self: Pick<LocalNode, "id">;
  readonly chunks: Pick<ChunkStore, "pieces">;
  readonly large: Pick<LargeContent, "pieces" | "assembler" | "needed" | "peers" | "ownerWalks">;
  readonly clock: Clock;
  /** Called for each chunk whose pieces have been stored. */
  readonly onDelivered: (bytes: number) => void;
}

export class PieceDelivery {
  readonly #options: PieceDeliveryOptions;
  readonly #chunkSlots = new Semaphore({ unitsMax: chunksAtOnce });

  constructor(options: PieceDeliveryOptions) {
    this.#options = options;
  }

  /**
   * Sends the pieces that each finding lists. If it lists none, only checks that its file still needs the chunk.
   *
   * @returns the reason for each finding that failed
   */
  async deliver(findings: readonly Finding[], signal: AbortSignal): Promise<ReadonlyMap<Finding, string>> {
    const findingsByFile = new Map<string, Finding[]>();
    for (const finding of findings) {
      const name = ownerKeyBytes(finding.task.chunk.owner).toString("latin1");
      findingsByFile.set(name, [...(findingsByFile.get(name) ?? []), finding]);
    }
    const failures = new Map<Finding, string>();
    await Promise.all(
      [...findingsByFile.values()].map(async (fileFindings) => {
        try {
          // One signal per file, because many listeners on one signal look like a leak.
          await this.#deliverFile(fileFindings, failures, AbortSignal.any([signal]));
        } catch (thrown) {
          for (const finding of fileFindings) failures.set(finding, QuorumError.from(thrown).message);
        }
      }),
    );
    return failures;
  }

  async #deliverFile(findings: readonly Finding[], failures: Map<Finding, string>, signal: AbortSignal): Promise<void> {
    const { large, clock } = this.#options;
    const owner = findings[0]?.task.chunk.owner;
    const bucket = owner && findings[0]?.view.buckets.get(owner.bucket);
    if (!owner || !bucket) return;
    const readFile = () =>
      large.needed.read({ bucket, path: owner.path, deadlineMs: clock.nowMs() + readTimeoutMs }, signal);
    // This node may have missed that the file was replaced, and must not spread its chunks again.
    const file = await readFile();
    const referencedChunks = new ChunkSet(file?.ranges ?? []);
    const neededFindings = findings.filter(({ task }) => referencedChunks.has(task.chunk.upload, task.chunk.index));
    // Retire the local chunks that the file no longer references.
    if (neededFindings.length < findings.length) await large.ownerWalks.owners(signal, [owner]);
    const receivers = new Set<NodeId>();
    await Promise.all(
      neededFindings.map(async (finding) => {
        const chunkSignal = AbortSignal.any([signal]);
        try {
          await this.#chunkSlots.run(() => this.#deliverChunk(finding, receivers, chunkSignal), chunkSignal);
        } catch (thrown) {
          failures.set(finding, QuorumError.from(thrown).message);
        }
      }),
    );
    if (!file || receivers.size === 0) return;
    // Send the KEEP notice too: a piece counts only once its holder knows that a version references it.
    // It must not retire chunks of versions that the file may have lost.
    const adds = file.lacksRemoval === true || findings.some(({ view }) => view.isAnyVersionAtRisk(bucket, owner.path));
    await Promise.allSettled(
      [...receivers].map((node) => large.peers.keep(node, owner, file.value.version, file.ranges, { adds })),
    );
    // The notice of a newer version may have reached the receivers before the pieces did.
    const currentFile = await readFile();
    if (currentFile && compareBallots(currentFile.value.version, file.value.version) === 0) return;
    // Tell all nodes again which chunks the file needs now.
    await large.ownerWalks.announce(owner, { isRemoval: true, signal });
  }

  async #deliverChunk(finding: Finding, receivers: Set<NodeId>, signal: AbortSignal): Promise<void> {
    const { large, onDelivered } = this.#options;
    const { task, step, reported, content } = finding;
    for (const { node } of step.send) receivers.add(node);
    // A piece that exists but is not marked as referenced needs only the KEEP notice.
    const missingPlaces = step.send.filter((place) => !includesPiece(reported, place));
    if (missingPlaces.length === 0) return;
    const shards = missingPlaces.map(({ shard }) => shard);
    const builtPieces = await this.#build(finding, shards, signal);
    const results = await Promise.allSettled(
      missingPlaces.map(async ({ node, shard }, at) => {
        const piece = builtPieces[at];
        if (piece) await large.pieces.write(node, { ...task.chunk, shard }, piece, AbortSignal.any([signal]));
      }),
    );
    const failure = results.find((result) => result.status === "rejected");
    if (failure) throw failure.reason;
    onDelivered(content.size);
  }

  /** @param shards one for each piece to build; undefined stands for a full copy */
  async #build(
    { task, reported, content }: Finding,
    shards: readonly (ShardId | undefined)[],
    signal: AbortSignal,
  ): Promise<readonly BuiltPiece[]> {
    const { self, chunks, large } = this.#options;
    const isLocalShard = (shard: ShardId | undefined) =>
      shard && reported.some((piece) => piece.node === self.id && sameShard(piece.shard, shard));
    // Shards that only have to move are read as they are. Anything else is computed from the whole chunk.
    if (!shards.every(isLocalShard)) {
      return buildPieces(
        await large.assembler.whole(task.chunk, { expected: content, known: reported, signal }),
        shards,
      );
    }
    return Promise.all(
      shards.map(async (shard) => {
        const key = { ...task.chunk, shard };
        const storedContent = chunks.pieces.readable(key);
        if (!storedContent) throw new QuorumError({ code: "not_found", message: "the shard is no longer here" });
        const bytes = Buffer.allocUnsafeSlow(storedContent.size);
        await large.pieces.read(self.id, key, { offset: 0, target: bytes }, signal);
        return {
          bytes,
          content: { size: storedContent.size, checksum: storedContent.checksum, whole: storedContent.whole },
        };
      }),
    );
  }
}
