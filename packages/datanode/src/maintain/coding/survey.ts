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
import { isOf } from "../../serve/coding/piece-search.js";
import type { ChunkContent, LocalPiece } from "../../store/chunks/chunk.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { Task } from "./backlog.js";

export interface SurveyOptions {
  readonly self: Pick<LocalNode, "id">;
  readonly store: Pick<ClusterStore, "view">;
  readonly chunks: Pick<ChunkStore, "pieces" | "isScarce">;
  readonly pieces: Pick<PiecePeers, "find">;
  readonly clock: Clock;
}

/** A chunk of which this node has an intact piece that a version references. */
export interface HeldChunk {
  readonly task: Task;
  readonly view: ClusterView;
  /** The size and checksum of the whole chunk. */
  readonly content: ChunkContent;
  readonly targets: ChunkTargets;
  /** This node's referenced pieces that are not part of the chunk's final placement. */
  readonly strays: readonly LocalPiece[];
  /** How long until the chunk may be coded. */
  readonly youngForMs: number;
}

export interface Finding extends HeldChunk {
  /** The pieces whose content matches this node's, whether or not they are marked as referenced. */
  readonly reported: readonly ReportedPiece[];
  readonly step: CodingStep<NodeId>;
  /** Why the step cannot complete the chunk, if that is known. */
  readonly obstacle: string | undefined;
}

interface AskTerms {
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
  async lookHere(tasks: readonly Task[]): Promise<readonly HeldChunk[]> {
    const { self, store, chunks, clock } = this.#options;
    const found = await chunks.pieces.find(
      tasks.map(({ chunk }) => chunk),
      () => store.view.revision,
    );
    const { view } = store;
    return tasks.flatMap((task, at) => {
      const kept = found.pieces[at]?.filter(({ isKept }) => isKept) ?? [];
      const [own] = kept.flatMap((piece) => reportOf(piece, at));
      const bucket = view.buckets.get(task.chunk.owner.bucket);
      if (!own || !bucket?.store) return [];
      const targets = targetsOf(view, task.chunk, own.size);
      const final = targets.shards ?? targets.copies;
      const strays = kept.filter(({ key }) => !includesPiece(final, { node: self.id, shard: key.shard }));
      const ageMs = clock.wallMs() - (kept[0]?.keptAtMs ?? 0);
      const { afterMs } = bucket.store;
      const youngForMs = task.isUrged || chunks.isScarce || afterMs === 0 ? 0 : Math.max(0, afterMs - ageMs);
      return [{ task, view, content: { size: own.size, checksum: own.crc32c }, targets, strays, youngForMs }];
    });
  }

  /** @param held at most `findChunksMax` */
  async askOthers(held: readonly HeldChunk[], terms: AskTerms): Promise<readonly Finding[]> {
    const self = this.#options.self.id;
    const censuses = held.map((chunk) => new Census(chunk, self));
    await this.#ask(censuses, (census) => census.likelyNodes, terms);
    await this.#ask(censuses, (census) => census.otherNodes, terms);
    return censuses.map((census) => census.finding());
  }

  /** Asks other nodes to check whether they have work to do on these chunks. Never throws. */
  async urge(findings: readonly Finding[], nodesOf: (finding: Finding) => readonly NodeId[], signal: CancelSignal) {
    const { pieces, self } = this.#options;
    const calls = [...byNode(findings, nodesOf)].filter(([node]) => node !== self.id);
    await Promise.allSettled(
      calls.map(([node, theirs]) =>
        pieces.find(
          node,
          theirs.map(({ task }) => task.chunk),
          { review: true, signal },
        ),
      ),
    );
  }

  async #ask(all: readonly Census[], nodesOf: (census: Census) => readonly NodeId[], terms: AskTerms) {
    await Promise.all(
      [...byNode(all, nodesOf)].map(async ([node, censuses]) => {
        try {
          const chunks = censuses.map(({ held }) => held.task.chunk);
          const { pieces, revision } = await this.#options.pieces.find(node, chunks, terms);
          for (const census of censuses) census.answers.set(node, revision);
          for (const piece of pieces) censuses[piece.chunk]?.pieces.push(piece);
        } catch (thrown) {
          for (const census of censuses) census.answers.set(node, QuorumError.from(thrown));
        }
      }),
    );
  }
}

/** The answers about one chunk. */
class Census {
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
    return this.#unasked([this.#self, ...[...copies, ...shards].map(({ node }) => node)]);
  }

  /**
   * Further nodes to ask, since a missing shard may still be on its former holder. None if a full copy is available.
   */
  get otherNodes(): readonly NodeId[] {
    const { step } = this.finding();
    const canBeFilled = step.missing.some(({ node }) => this.#hasAnswered(node));
    const isWorthIt = (canBeFilled || step.spare === -1) && !this.pieces.some(({ shard, kept }) => !shard && kept);
    return isWorthIt ? this.#unasked([...this.held.view.nodes.keys()]) : [];
  }

  finding(): Finding {
    const { task, view, content, targets, youngForMs } = this.held;
    const reported = this.pieces.filter((piece) => isOf(piece, content));
    const step = nextCodingStep({
      ...targets,
      self: this.#self,
      held: reported.filter(({ kept }) => kept),
      isDue: youngForMs === 0,
      hasAnswered: (node) => this.#hasAnswered(node),
      isInStep: (node) => this.answers.get(node) === view.revision,
      seed: partitionOfChunk(task.chunk.upload, task.chunk.index),
    });
    if (reported.length === this.pieces.length) {
      return { ...this.held, reported, step, obstacle: this.#silenceAmong(step.missing) };
    }
    // Only the manifest could tell which bytes are right, so replicate neither copy.
    const obstacle = "the copies of a chunk differ, since a client has sent different bytes under one upload id";
    return { ...this.held, reported, step: { ...step, send: [] }, obstacle };
  }

  #silenceAmong(places: readonly PiecePlace<NodeId>[]): string | undefined {
    const silent = places.find(({ node }) => !this.#hasAnswered(node));
    if (!silent) return undefined;
    const answer = this.answers.get(silent.node);
    return answer instanceof QuorumError ? answer.message : `DataNode ${silent.node} is not up`;
  }

  #hasAnswered(node: NodeId): boolean {
    return typeof this.answers.get(node) === "number";
  }

  #unasked(nodes: readonly NodeId[]): readonly NodeId[] {
    const isUp = (node: NodeId) => node === this.#self || this.held.view.nodes.get(node)?.state === "up";
    return nodes.filter((node) => isUp(node) && !this.answers.has(node));
  }
}

function byNode<Item>(items: readonly Item[], nodesOf: (item: Item) => readonly NodeId[]): Map<NodeId, Item[]> {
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
