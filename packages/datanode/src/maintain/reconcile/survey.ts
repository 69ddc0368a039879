/**
 * Asks the holders of some chunks which pieces they have, and lets core's `nextCodingStep` say what follows for this
 * node. A piece is a copy of a chunk or one of its shards.
 */
import {
  type CancelSignal,
  chunkBytesMax,
  type Clock,
  type CodingStep,
  groupBy,
  hasQuorum,
  includesPiece,
  nextCodingStep,
  type NodeId,
  partitionOfChunk,
  type PieceLocation,
  QuorumError,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { LocalNode } from "../../cluster/local-node.js";
import { chunkVoters } from "../../content/pieces/chunk-locations.js";
import { mayHaveShards, shardLocationsOf, shardsAtOnce, targetsOf } from "../../content/pieces/chunk-targets.js";
import { type PiecePeers, type ReportedPiece, reportOf } from "../../content/pieces/piece-peers.js";
import { matchesContent } from "../../content/pieces/piece-search.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { ChunkContent, LocalPiece } from "../../store/chunks/chunk.js";
import type { ChunkTask } from "../../store/chunks/tasks/owed-chunks.js";

export interface SurveyOptions {
  readonly self: LocalNode;
  readonly store: ClusterStore;
  readonly chunks: ChunkStore;
  readonly pieces: PiecePeers;
  readonly clock: Clock;
}

export interface Finding {
  readonly task: ChunkTask;
  readonly view: ClusterView;
  readonly local: readonly LocalPiece[];
  /** The size and checksum of the whole chunk; undefined if no piece of it was found. */
  readonly content: ChunkContent | undefined;
  /** The pieces with that content, kept or not. */
  readonly reported: readonly ReportedPiece[];
  readonly step: CodingStep<NodeId>;
  /** Whether this node keeps an intact piece of a chunk whose bucket has a store. Only then does it follow `step`. */
  readonly isCoder: boolean;
  /** A coder's kept pieces that are not part of the final placement. */
  readonly surplus: readonly LocalPiece[];
  /** The piece that belongs here, if this node keeps none. */
  readonly lack: PieceLocation<NodeId> | undefined;
  /** The copy here, if this node is no replica. */
  readonly foreign: LocalPiece | undefined;
  /** The replicas that have to get it; undefined if one of them has not answered, or shards are to replace it. */
  readonly receivers: readonly NodeId[] | undefined;
  /** Set if this node has a shard of an upload that no version names yet: what it must send, for a vote to count. */
  readonly openSends: readonly PieceLocation<NodeId>[] | undefined;
  readonly untilCodableMs: number;
  /** Whether too few pieces are left to read the chunk, although every node that is not down has answered. */
  readonly isLost: boolean;
  /** Why the step cannot complete the chunk, if that is known. */
  readonly obstacle: string | undefined;
}

/** The nodes' answers about one chunk. */
interface Census extends Pick<Finding, "task" | "view" | "local"> {
  readonly pieces: ReportedPiece[];
  /** The revision that each node followed, or why it did not answer. */
  readonly answers: Map<NodeId, number | QuorumError>;
}

/** One call to each holder; other nodes are asked only about what the holders lack. @param tasks at most 256 */
export async function survey(
  options: SurveyOptions,
  tasks: readonly ChunkTask[],
  findOptions: { readonly withBlocks: boolean; readonly signal: CancelSignal },
): Promise<readonly Finding[]> {
  const { self, store, chunks } = options;
  const chunkOf = ({ chunk }: ChunkTask) => chunk;
  const here = await chunks.pieces.find(tasks.map(chunkOf), () => store.view.revision);
  const { view } = store;
  const censuses = tasks.map((task, at): Census => {
    const local = here.pieces[at] ?? [];
    const pieces = local.flatMap((piece) => reportOf(piece, at, true)).map((piece) => ({ ...piece, node: self.id }));
    return { task, view, local, pieces, answers: new Map([[self.id, here.revision]]) };
  });
  const ask = async (nodesOf: (census: Census) => readonly NodeId[]) => {
    const calls = groupBy(censuses, (census) =>
      nodesOf(census).filter((node) => view.nodes.get(node)?.state !== "down" && !census.answers.has(node)),
    );
    const call = async ([node, asked]: [NodeId, Census[]]) => {
      const keys = asked.map(({ task }) => task.chunk);
      const answer = await options.pieces
        .find(node, keys, findOptions)
        .catch((thrown: unknown) => ({ pieces: [], revision: QuorumError.from(thrown) }));
      for (const census of asked) census.answers.set(node, answer.revision);
      for (const piece of answer.pieces) asked[piece.chunk]?.pieces.push(piece);
    };
    await Promise.all([...calls].map(call));
  };
  await ask(({ task: { chunk } }) => {
    const shards = mayHaveShards(view, chunk) ? shardLocationsOf(view, chunk) : [];
    return [...targetsOf(view, chunk, 0).copies, ...shards].map(({ node }) => node);
  });
  await ask((census) => {
    // A missing shard may still be on its former holder.
    const { task, step, lack, isCoder, openSends, reported } = findingOf(options, census);
    const isShort = step.spare === -1 || step.missing.some(({ node }) => typeof census.answers.get(node) === "number");
    const hasCopy = reported.some(({ shard, kept }) => !shard && (kept || !isCoder));
    return (isCoder || lack || openSends || task.state.causes.has("damaged")) && isShort && !hasCopy
      ? [...view.nodes.keys()]
      : [];
  });
  return censuses.map((census) => findingOf(options, census));
}

function findingOf({ self, chunks, clock }: SurveyOptions, { task, view, local, pieces, answers }: Census): Finding {
  const { chunk } = task;
  const bucket = view.buckets.get(chunk.owner.bucket);
  const own = pieces.find(({ node, kept }) => node === self.id && kept);
  const model = own ?? pieces[0];
  const content = model && { size: model.size, checksum: model.crc32c };
  const reported = pieces.filter((piece) => content && matchesContent(piece, content));
  const keptAnywhere = reported.filter(({ kept }) => kept);
  const targets = targetsOf(view, chunk, content?.size ?? chunkBytesMax);
  const kept = local.filter(({ isKept }) => isKept);
  // A chunk that was kept while the clock was far ahead must not wait for that time.
  const ageMs = Math.abs(clock.wallMs() - (kept[0]?.keptAtMs ?? 0));
  const isUrged = task.state.causes.has("requested") || chunks.room.isLowOnSpace;
  const untilCodableMs = isUrged ? 0 : Math.max(0, (bucket?.store?.afterMs ?? 0) - ageMs);
  const hasAnswered = (node: NodeId) => typeof answers.get(node) === "number";
  const isInStep = (node: NodeId) => answers.get(node) === view.revision;
  const step = nextCodingStep({
    ...targets,
    self: self.id,
    held: own ? keptAnywhere : reported,
    // The holders of the copies decide when to code them. Until the shards can restore the chunk, copies are owed.
    isDue: own !== undefined && untilCodableMs === 0,
    hasAnswered,
    isInStep,
    seed: partitionOfChunk(chunk.upload, chunk.index),
  });
  const isCoder = own !== undefined && bucket?.store !== undefined;
  const isOpen = !own && local.some(({ key }) => key.shard !== undefined && chunks.has(key));
  const isPlaced = ({ key }: LocalPiece) => includesPiece(targets.shards ?? targets.copies, { ...key, node: self.id });
  const foreign = includesPiece(targets.copies, { node: self.id })
    ? undefined
    : local.find(({ key, isKept }) => !key.shard && (isKept || chunks.has(key)));
  const errorOf = (node: NodeId) => [answers.get(node)].find((answer) => answer instanceof QuorumError);
  const haveAllAnswered = targets.copies.every(({ node }) => isInStep(node));
  const staysCopy = !foreign?.isKept || step.target.every(({ shard }) => !shard);
  // A takeover waits as long as all W copies of a chunk may be on nodes that are down.
  const groups = task.state.causes.has("listed") && bucket ? chunkVoters(view, bucket, chunk).groups : [];
  const mayBeAway = groups.some(({ members, write }) => members.filter((node) => !hasAnswered(node)).length >= write);
  const silent = step.missing.find(({ node }) => !hasAnswered(node))?.node;
  // Only the manifest could tell which bytes are right, so neither copy is spread.
  const isDisputed = reported.length < pieces.length;
  return {
    task,
    view,
    local,
    content,
    reported,
    step: isCoder && !isDisputed ? step : { ...step, send: [] },
    isCoder,
    surplus: isCoder ? kept.filter((piece) => !isPlaced(piece)) : [],
    lack: own ? undefined : step.missing.find(({ node }) => node === self.id),
    foreign,
    receivers:
      foreign && staysCopy && haveAllAnswered && targets.copies.length > 0
        ? targets.copies.filter((location) => !includesPiece(keptAnywhere, location)).map(({ node }) => node)
        : undefined,
    openSends: isOpen && content ? openSendsOf({ task, view, reported }, content.size, self.id) : undefined,
    untilCodableMs,
    isLost: step.spare === -1 && !mayBeAway && [...answers.keys()].every(hasAnswered),
    obstacle: isDisputed
      ? "the copies of a chunk differ because a client sent different bytes under the same upload id"
      : silent === undefined
        ? undefined
        : (errorOf(silent)?.message ?? `${view.nameOf(silent)} is not up`),
  };
}

/** Nothing of an open upload is dropped: a surplus piece goes after the vote, or with its lease. */
function openSendsOf(
  { task, view, reported }: Pick<Finding, "task" | "view" | "reported">,
  bytes: number,
  self: NodeId,
) {
  const { chunk } = task;
  const bucket = view.buckets.get(chunk.owner.bucket);
  const voters = bucket && chunkVoters(view, bucket, chunk);
  if (!bucket || !voters || hasQuorum(voters, "write", (node) => includesPiece(reported, { node }))) return [];
  const target = shardsAtOnce(view, bucket, { ...chunk, bytes }) ?? voters.members.map((node) => ({ node }));
  return nextCodingStep({
    ...{ self, copies: [], replicas: view.replicas, isDue: true, isCrowded: false },
    // Only the holders of shards look after the chunk.
    held: reported.filter(({ shard }) => shard),
    shards: target.filter((location) => !includesPiece(reported, location)),
    hasAnswered: () => true,
    isInStep: () => false,
    seed: partitionOfChunk(chunk.upload, chunk.index),
  }).send;
}
