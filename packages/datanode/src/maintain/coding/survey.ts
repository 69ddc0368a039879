/** Asks the holders of some chunks what they have, and works out this node's next step for each. */
import {
  type CancelSignal,
  type Clock,
  type CodingStep,
  includesPiece,
  nextCodingStep,
  type NodeId,
  partitionOfChunk,
  type PiecePlace,
  QuorumError,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { LocalNode } from "../../cluster/local-node.js";
import { type ChunkTargets, targetsOf } from "../../serve/coding/chunk-targets.js";
import { type PiecePeers, type ReportedPiece, reportOf } from "../../serve/coding/piece-peers.js";
import { matchesContent } from "../../serve/coding/piece-search.js";
import type { ChunkContent, LocalPiece } from "../../store/chunks/chunk.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { Task } from "./backlog.js";

export interface SurveyOptions {
  readonly self: Pick<LocalNode, "id">;
  readonly store: Pick<ClusterStore, "view">;
  readonly chunks: Pick<ChunkStore, "pieces" | "isLowOnSpace">;
  readonly pieces: Pick<PiecePeers, "find">;
  readonly clock: Clock;
}

/** A chunk of which this node has an intact piece (a copy or a shard) that a version references, or "keeps". */
export interface HeldChunk {
  readonly task: Task;
  readonly view: ClusterView;
  /** The size and checksum of the whole chunk. */
  readonly content: ChunkContent;
  readonly targets: ChunkTargets;
  /** This node's referenced pieces that are not part of the chunk's final placement. */
  readonly surplusPieces: readonly LocalPiece[];
  /** How long until the chunk may be coded. */
  readonly untilCodableMs: number;
}

/** A local chunk, together with what its other holders reported and the step that follows from that. */
export interface Finding extends HeldChunk {
  /** The pieces whose content matches this node's, whether or not they are marked as referenced. */
  readonly reported: readonly ReportedPiece[];
  readonly step: CodingStep<NodeId>;
  /** Why the step cannot complete the chunk, if that is known. */
  readonly obstacle: string | undefined;
}

interface QueryOptions {
  /** Also fetches block checksums. Set it if the chunks are going to be read. */
  readonly withBlocks: boolean;
  readonly signal: CancelSignal;
}

export class Survey {
  readonly #options: SurveyOptions;

  constructor(options: SurveyOptions) {
    this.#options = options;
  }

  /** The local half of the survey. Skips chunks of which this node has no intact, referenced piece. */
  async inspectLocal(tasks: readonly Task[]): Promise<readonly HeldChunk[]> {
    const { self, store, chunks, clock } = this.#options;
    const local = await chunks.pieces.find(
      tasks.map(({ chunk }) => chunk),
      () => store.view.revision,
    );
    const { view } = store;
    return tasks.flatMap((task, at) => {
      const keptPieces = local.pieces[at]?.filter(({ isKept }) => isKept) ?? [];
      const [ownPiece] = keptPieces.flatMap((piece) => reportOf(piece, at));
      const bucket = view.buckets.get(task.chunk.owner.bucket);
      if (!ownPiece || !bucket?.store) return [];
      const targets = targetsOf(view, task.chunk, ownPiece.size);
      const finalPlacement = targets.shards ?? targets.copies;
      const surplusPieces = keptPieces.filter(
        ({ key }) => !includesPiece(finalPlacement, { node: self.id, shard: key.shard }),
      );
      // A chunk that was kept while the clock was far ahead must not wait for that time.
      const ageMs = Math.abs(clock.wallMs() - (keptPieces[0]?.keptAtMs ?? 0));
      const { afterMs } = bucket.store;
      const untilCodableMs =
        task.isRequested || chunks.isLowOnSpace || afterMs === 0 ? 0 : Math.max(0, afterMs - ageMs);
      return [
        {
          task,
          view,
          content: { size: ownPiece.size, checksum: ownPiece.crc32c },
          targets,
          surplusPieces,
          untilCodableMs,
        },
      ];
    });
  }

  /** @param held at most `findChunksMax` */
  async queryHolders(held: readonly HeldChunk[], options: QueryOptions): Promise<readonly Finding[]> {
    const self = this.#options.self.id;
    const censuses = held.map((chunk) => new ChunkCensus(chunk, self));
    await this.#query(censuses, (census) => census.likelyNodes, options);
    await this.#query(censuses, (census) => census.otherNodes, options);
    return censuses.map((census) => census.finding());
  }

  /** Asks other nodes to check whether they have work to do on these chunks. Never throws. */
  async requestReview(
    findings: readonly Finding[],
    nodesOf: (finding: Finding) => readonly NodeId[],
    signal: CancelSignal,
  ) {
    const { pieces, self } = this.#options;
    const calls = [...byNode(findings, nodesOf)].filter(([node]) => node !== self.id);
    await Promise.allSettled(
      calls.map(([node, nodeFindings]) =>
        pieces.find(
          node,
          nodeFindings.map(({ task }) => task.chunk),
          { review: true, signal },
        ),
      ),
    );
  }

  async #query(
    allCensuses: readonly ChunkCensus[],
    nodesOf: (census: ChunkCensus) => readonly NodeId[],
    options: QueryOptions,
  ) {
    await Promise.all(
      [...byNode(allCensuses, nodesOf)].map(async ([node, censuses]) => {
        try {
          const chunks = censuses.map(({ held }) => held.task.chunk);
          const { pieces, revision } = await this.#options.pieces.find(node, chunks, options);
          for (const census of censuses) census.answers.set(node, revision);
          for (const piece of pieces) censuses[piece.chunk]?.pieces.push(piece);
        } catch (thrown) {
          for (const census of censuses) census.answers.set(node, QuorumError.from(thrown));
        }
      }),
    );
  }
}

/** Collects the nodes' answers about one chunk. */
class ChunkCensus {
  readonly held: HeldChunk;
  readonly pieces: ReportedPiece[] = [];
  /** The revision that each node followed, or why it did not answer. */
  readonly answers = new Map<NodeId, number | QuorumError>();
  readonly #self: NodeId;

  constructor(held: HeldChunk, self: NodeId) {
    this.held = held;
    this.#self = self;
  }

  get likelyNodes(): readonly NodeId[] {
    const { copies, shards = [] } = this.held.targets;
    return this.#notYetQueried([this.#self, ...[...copies, ...shards].map(({ node }) => node)]);
  }

  /**
   * Further nodes to ask, since a missing shard may still be on its former holder. None if a full copy is available.
   */
  get otherNodes(): readonly NodeId[] {
    const { step } = this.finding();
    const canDeliverMissing = step.missing.some(({ node }) => this.#hasAnswered(node));
    // A `spare` of -1 means that the pieces found so far are too few to read the chunk.
    const isWorthAsking =
      (canDeliverMissing || step.spare === -1) && !this.pieces.some(({ shard, kept }) => !shard && kept);
    return isWorthAsking ? this.#notYetQueried([...this.held.view.nodes.keys()]) : [];
  }

  finding(): Finding {
    const { task, view, content, targets, untilCodableMs } = this.held;
    const reported = this.pieces.filter((piece) => matchesContent(piece, content));
    const step = nextCodingStep({
      ...targets,
      self: this.#self,
      held: reported.filter(({ kept }) => kept),
      isDue: untilCodableMs === 0,
      hasAnswered: (node) => this.#hasAnswered(node),
      isInStep: (node) => this.answers.get(node) === view.revision,
      seed: partitionOfChunk(task.chunk.upload, task.chunk.index),
    });
    if (reported.length === this.pieces.length) {
      return { ...this.held, reported, step, obstacle: this.#describeUnreachable(step.missing) };
    }
    // Only the manifest could tell which bytes are right, so replicate neither copy.
    const obstacle = "the copies of a chunk differ because a client sent different bytes under the same upload id";
    return { ...this.held, reported, step: { ...step, send: [] }, obstacle };
  }

  #describeUnreachable(places: readonly PiecePlace<NodeId>[]): string | undefined {
    const unreachable = places.find(({ node }) => !this.#hasAnswered(node));
    if (!unreachable) return undefined;
    const answer = this.answers.get(unreachable.node);
    return answer instanceof QuorumError ? answer.message : `DataNode ${unreachable.node} is not up`;
  }

  #hasAnswered(node: NodeId): boolean {
    return typeof this.answers.get(node) === "number";
  }

  #notYetQueried(nodes: readonly NodeId[]): readonly NodeId[] {
    const isUp = (node: NodeId) => node === this.#self || this.held.view.nodes.get(node)?.state === "up";
    return nodes.filter((node) => isUp(node) && !this.answers.has(node));
  }
}

export function byNode<Item>(items: readonly Item[], nodesOf: (item: Item) => readonly NodeId[]): Map<NodeId, Item[]> {
  const groups = new Map<NodeId, Item[]>();
  for (const item of items) {
    for (const node of new Set(nodesOf(item))) {
      const group = groups.get(node);
      if (group) group.push(item);
      else groups.set(node, [item]);
    }
  }
  return groups;
}
