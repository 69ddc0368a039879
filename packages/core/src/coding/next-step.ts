/**
 * Decides the next action of a node that holds a piece of a chunk (PROTOCOL.md, "Erasure coding"). One rule covers
 * encoding, conversion, repair and moves: first store every piece that the target placement lacks, then delete the
 * pieces outside it.
 */
import { mix32 } from "../layout/hash.js";
import { sameScheme, schemeName, type ShardId, widthOf } from "./scheme.js";

/** A copy or a shard on a node. */
export interface PieceLocation<Node extends number = number> {
  readonly node: Node;
  /** Undefined for a copy. */
  readonly shard?: ShardId | undefined;
}

export interface ChunkSituation<Node extends number> {
  readonly self: Node;
  /** The pieces that their nodes report as durable and kept, and that come from the same content as this node's. */
  readonly held: readonly PieceLocation<Node>[];
  /** Where the layout puts the chunk's copies. */
  readonly copies: readonly PieceLocation<Node>[];
  /** The replica count, N. It is less than the number of `copies` while their partition is moving. */
  readonly replicas: number;
  /** Where the shard table puts the chunk's shards; undefined if the chunk should be stored as copies. */
  readonly shards: readonly PieceLocation<Node>[] | undefined;
  /** The chunk is old enough to be coded. */
  readonly isDue: boolean;
  /** The chunk would be less safe as shards than as copies. */
  readonly isCrowded: boolean;
  readonly hasAnswered: (node: Node) => boolean;
  /** Whether the node had the same cluster revision as this one when it answered, and so computes the same target. */
  readonly isInStep: (node: Node) => boolean;
  /** A number that all holders derive from the chunk's name, used to spread the work among them. */
  readonly seed: number;
}

export interface CodingStep<Node extends number> {
  /** The pieces that the chunk should have for now. */
  readonly target: readonly PieceLocation<Node>[];
  /** The target pieces that do not exist yet. */
  readonly missing: readonly PieceLocation<Node>[];
  /** The missing pieces that this node must send. */
  readonly send: readonly PieceLocation<Node>[];
  /** Whether pieces outside the target may be deleted. */
  readonly mayDrop: boolean;
  /** The chunk has a scheme, but stays as copies for now. */
  readonly isWaiting: boolean;
  /**
   * The one holder that computes missing pieces and reports the chunk's state. A second one would only duplicate the
   * work.
   */
  readonly driver: Node | undefined;
  /** How many more pieces the chunk can lose; -1 if it is unreadable, and undefined if it has lost none. */
  readonly spare: number | undefined;
}

export function nextCodingStep<Node extends number>(chunk: ChunkSituation<Node>): CodingStep<Node> {
  const { self, held, copies, shards, hasAnswered } = chunk;
  const protection = protectionOf(held, chunk.replicas);
  // Do not start coding while a shard's node is down: the shards would tolerate fewer failures than the copies do.
  const cannotBegin = !chunk.isDue || shards?.some(({ node }) => !hasAnswered(node)) === true;
  // Only a chunk that still has a copy can wait. Once its shards can restore it, only crowding holds it back.
  const isWaiting =
    shards !== undefined && protection.copies > 0 && (chunk.isCrowded || (cannotBegin && protection.shardSpare < 0));
  const target = isWaiting ? copies : (shards ?? copies);
  const missing = target.filter((targetPiece) => !includesPiece(held, targetPiece));
  const driver = driverOf(chunk);
  const shouldSend = ({ node, shard }: PieceLocation<Node>): boolean => {
    // A shard that only has to move is sent by the node that has it, not computed again.
    const sources = shard ? held.filter((piece) => sameShard(piece.shard, shard)) : [];
    const isSender =
      sources.length > 0 ? sources.some((source) => source.node === self) : driver === self && protection.spare >= 0;
    return isSender && hasAnswered(node);
  };
  return {
    target,
    missing,
    send: missing.filter(shouldSend),
    mayDrop:
      !isWaiting && target.length > 0 && missing.length === 0 && target.every(({ node }) => chunk.isInStep(node)),
    isWaiting,
    driver,
    spare: protection.isComplete ? undefined : protection.spare,
  };
}

export function sameShard(a: ShardId | undefined, b: ShardId | undefined): boolean {
  return sameScheme(a, b) && a?.number === b?.number;
}

export function includesPiece(pieces: readonly PieceLocation[], { node, shard }: PieceLocation): boolean {
  return pieces.some((piece) => piece.node === node && sameShard(piece.shard, shard));
}

/** Groups shards by scheme, and within each by number. Duplicates after the first are ignored. */
export function shardsByScheme<Piece extends PieceLocation>(
  pieces: readonly Piece[],
): readonly { readonly scheme: ShardId; readonly shards: ReadonlyMap<number, Piece> }[] {
  const groups = new Map<string, { readonly scheme: ShardId; readonly shards: Map<number, Piece> }>();
  for (const piece of pieces) {
    const { shard } = piece;
    if (!shard) continue;
    const group = groups.getOrInsertComputed(schemeName(shard), () => ({
      scheme: shard,
      shards: new Map<number, Piece>(),
    }));
    if (!group.shards.has(shard.number)) group.shards.set(shard.number, piece);
  }
  return [...groups.values()];
}

/** `shardSpare`: how many shards the most complete scheme can lose; -1 if the shards cannot restore the chunk. */
function protectionOf(held: readonly PieceLocation[], replicas: number) {
  const copies = held.filter(({ shard }) => !shard).length;
  const groups = shardsByScheme(held);
  const shardSpare = Math.max(-1, ...groups.map(({ scheme, shards }) => shards.size - scheme.data));
  const isComplete = copies >= replicas || groups.some(({ scheme, shards }) => shards.size === widthOf(scheme));
  return { copies, shardSpare, spare: Math.max(copies - 1, shardSpare), isComplete };
}

/**
 * Prefers a node that every holder queries, so that all choose the same driver. Among those, prefers one with a full
 * copy.
 */
function driverOf<Node extends number>({ held, copies, shards = [], seed }: ChunkSituation<Node>): Node | undefined {
  const isAskedByAll = (node: Node) => [...copies, ...shards].some((location) => location.node === node);
  const rank = ({ node, shard }: PieceLocation<Node>) =>
    (isAskedByAll(node) ? 0 : 2) + (shard ? 1 : 0) + mix32(seed ^ mix32(node)) / 2 ** 32;
  return held.toSorted((a, b) => rank(a) - rank(b))[0]?.node;
}
