/** Stores copies and shards on the nodes that lack them. */
import {
  compareBallots,
  includesPiece,
  type NodeId,
  type PieceLocation,
  sameScheme,
  sameShard,
  Semaphore,
} from "@quorumfs/core";
import { plainBuffers, withinMemoryLimit } from "@quorumfs/platform";
import type { NeededChunks } from "../../content/files/needed-chunks.js";
import type { OwnerWalks } from "../../content/files/owner-walks.js";
import { buildPieces, type ChunkAssembler } from "../../content/pieces/chunk-assembler.js";
import type { BuiltPiece } from "../../content/pieces/chunk-push.js";
import type { JobName, Jobs } from "../../jobs/jobs.js";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { ChunkContent } from "../../store/chunks/chunk.js";
import { ChunkSet } from "../../store/chunks/retention/chunk-set.js";
import type { Finding, SurveyOptions } from "./survey.js";

/** Each chunk takes up to 12 MiB. Handling several at once overlaps their waits for the network and the disks. */
const chunksAtOnce = withinMemoryLimit(4);

const readTimeoutMs = 10_000;

export interface PieceDeliveryOptions extends SurveyOptions {
  readonly assembler: ChunkAssembler;
  readonly neededChunks: NeededChunks;
  readonly ownerWalks: OwnerWalks;
  readonly jobs: Jobs;
}

export class PieceDelivery {
  /** The bytes of the chunks whose coding steps this node has carried out. */
  doneBytes = 0;
  readonly #options: PieceDeliveryOptions;
  readonly #chunkSlots = new Semaphore({ unitsMax: chunksAtOnce });

  constructor(options: PieceDeliveryOptions) {
    this.#options = options;
  }

  /**
   * Sends what the steps of one file's chunks ask for, if the file still needs them.
   *
   * @throws QuorumError the first failure, once the other chunks have been tried
   */
  async deliver(owner: FileOwner, findings: readonly Finding[], signal: AbortSignal): Promise<void> {
    const { pieces, neededChunks, ownerWalks, chunks, store, clock } = this.#options;
    const bucket = store.view.buckets.get(owner.bucket);
    if (!bucket) return;
    const readFile = () =>
      neededChunks.read({ bucket, path: owner.path, deadlineMs: clock.nowMs() + readTimeoutMs }, signal);
    // This node may have missed that the file was replaced, and must not spread its chunks again.
    const file = await readFile();
    const referencedChunks = new ChunkSet(file?.ranges ?? []);
    const wanted = findings.filter(({ task }) => referencedChunks.has(task.chunk.upload, task.chunk.index));
    if (wanted.length < findings.length) await ownerWalks.check(owner, signal);
    const sendings = wanted.map(async (finding) => {
      // A piece that exists but is not kept needs only the KEEP.
      const locations = finding.step.send.filter((location) => !includesPiece(finding.reported, location));
      if (locations.length === 0) return;
      const isUrgent = finding.step.spare !== undefined || chunks.room.isLowOnSpace;
      await this.send(finding, locations, isUrgent ? "chunks" : "coding", signal);
      this.doneBytes += finding.content?.size ?? 0;
    });
    await Promise.allSettled(sendings);
    const receivers = new Set(wanted.flatMap(({ step }) => step.send.map(({ node }) => node)));
    if (!file || receivers.size === 0) return;
    // A piece counts only once it is kept. The KEEP must not retire chunks of versions that the file may have lost.
    const adds = file.lacksRemoval === true || findings.some(({ view }) => view.isAnyVersionAtRisk(bucket, owner.path));
    const notice = { owner, version: file.value.version, ranges: file.ranges, adds };
    await Promise.allSettled([...receivers].map((node) => pieces.keepAll(node, [notice])));
    // The KEEP of a newer version may have reached the receivers before the pieces did.
    const currentFile = await readFile();
    if (!currentFile || compareBallots(currentFile.value.version, file.value.version) !== 0)
      await ownerWalks.announce(owner, { isRemoval: true, signal });
    await Promise.all(sendings);
  }

  /** Resolves when these pieces of a chunk are durable on their nodes. @throws QuorumError */
  send(
    finding: Finding,
    locations: readonly PieceLocation<NodeId>[],
    job: JobName,
    signal: AbortSignal,
  ): Promise<void> {
    const { pieces, jobs } = this.#options;
    return this.#chunkSlots.run(async () => {
      await jobs.get(job).spend(finding.content?.size ?? 0, signal);
      const built = await this.#build(finding, locations, signal);
      const freesSpace = isShrinking(finding);
      const writes = locations.map(async ({ node, shard }, at) => {
        if (built[at]) await pieces.write(node, { ...finding.task.chunk, shard }, { ...built[at], freesSpace }, signal);
      });
      await Promise.allSettled(writes);
      await Promise.all(writes);
      for (const { bytes } of built) plainBuffers.giveBack(bytes);
    }, signal);
  }

  /** Pieces that only have to move are read as they are. Anything else is computed from the whole chunk. */
  async #build(
    finding: Finding,
    locations: readonly PieceLocation[],
    signal: AbortSignal,
  ): Promise<readonly BuiltPiece[]> {
    const { self, pieces, assembler } = this.#options;
    const { task, local, reported: known, content: expected } = finding;
    const shards = locations.map(({ shard }) => shard);
    const stored = shards.map((shard) => local.find(({ key }) => shard && sameShard(key.shard, shard))?.content);
    if (!stored.every((content): content is ChunkContent => content !== undefined))
      return buildPieces(await assembler.whole(task.chunk, { expected, known, signal }), shards);
    return Promise.all(
      stored.map(async ({ size, checksum, whole }, at) => {
        const bytes = Buffer.allocUnsafeSlow(size);
        await pieces.read(self.id, { ...task.chunk, shard: shards[at] }, { offset: 0, target: bytes }, signal);
        return { bytes, content: { size, checksum, whole } };
      }),
    );
  }
}

/** Whether the pieces that can go once the chunk's target is complete are larger than that target. */
function isShrinking({ reported, step: { target } }: Finding): boolean {
  const sizeOf = (pieces: readonly PieceLocation[]) =>
    pieces.reduce((sum, { shard }) => sum + 1 / (shard?.data ?? 1), 0);
  const surplus = reported.filter(({ shard }) => !target.some((location) => sameScheme(location.shard, shard)));
  return sizeOf(surplus) > sizeOf(target);
}
