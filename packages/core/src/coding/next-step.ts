/**
 * What one holder does next about a chunk (PROTOCOL.md, "Erasure coding"). The same rule codes, converts, repairs and
 * moves: store the pieces that the target lacks, and drop the others only once it lacks none.
 */
import { mix32 } from "../layout/hash.js";
import { sameScheme, schemeName, type ShardId, widthOf } from "./scheme.js";

/** A copy or a shard on a node. */
export interface PiecePlace<Node extends number = number> {
  readonly node: Node;
  /** Undefined for a copy. */
  readonly shard?: ShardId | undefined;
}

export interface ChunkSituation<Node extends number> {
  readonly self: Node;
  /** The pieces that nodes have confirmed: durable, kept, and of the same content as our own. */
  readonly held: readonly PiecePlace<Node>[];
  /** Where the layout puts the chunk's copies. */
  readonly copies: readonly PiecePlace<Node>[];
  /** N. It is less than the number of `copies` while their partition moves. */
  readonly replicas: number;
  /** Where its scheme's table puts its shards; undefined if it should be copies. */
  readonly shards: readonly PiecePlace<Node>[] | undefined;
  /** The chunk is old enough to be coded. */
  readonly isDue: boolean;
  /** Its shards would be less safe than its copies. */
  readonly isCrowded: boolean;
  readonly hasAnswered: (node: Node) => boolean;
  /** Whether the node followed our revision of the cluster when it answered, and so has the same target. */
  readonly isInStep: (node: Node) => boolean;
  /** Any number that all holders derive from the chunk's name. It spreads the work over them. */
  readonly seed: number;
}

export interface CodingStep<Node extends number> {
  /** The pieces that the chunk should have for now. */
  readonly target: readonly PiecePlace<Node>[];
  /** Those of them that are missing. */
  readonly missing: readonly PiecePlace<Node>[];
  /** Those of the missing ones that this node stores on their holders. */
  readonly send: readonly PiecePlace<Node>[];
  /** Whether pieces outside the target may be deleted. */
  readonly mayDrop: boolean;
  /** It has a scheme, but remains copies for now. */
  readonly isWaiting: boolean;
  /** The holder that computes missing pieces, and reports the chunk. Two drivers would only waste work. */
  readonly driver: Node | undefined;
  /** How many more pieces it can lose, if it has lost any; -1 if it cannot be read. */
  readonly spare: number | undefined;
}

export function nextCodingStep<Node extends number>(chunk: ChunkSituation<Node>): CodingStep<Node> {
  const { self, held, copies, shards, hasAnswered } = chunk;
  const protection = protectionOf(held, chunk.replicas);
  // With a holder down, new shards would have less to spare than the copies have.
  const cannotBegin = !chunk.isDue || shards?.some(({ node }) => !hasAnswered(node)) === true;
  const isWaiting =
    shards !== undefined && protection.copies > 0 && (chunk.isCrowded || (cannotBegin && protection.shardSpare < 0));
  const target = isWaiting ? copies : (shards ?? copies);
  const missing = target.filter((wanted) => !includesPiece(held, wanted));
  const driver = driverOf(chunk);
  const isMine = ({ node, shard }: PiecePlace<Node>): boolean => {
    // A shard that only has to move is sent by the node that has it.
    const sources = shard ? held.filter((piece) => sameShard(piece.shard, shard)) : [];
    const isSender =
      sources.length > 0 ? sources.some((source) => source.node === self) : driver === self && protection.spare >= 0;
    return isSender && hasAnswered(node);
  };
  return {
    target,
    missing,
    send: missing.filter(isMine),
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

export function includesPiece(pieces: readonly PiecePlace[], { node, shard }: PiecePlace): boolean {
  return pieces.some((piece) => piece.node === node && sameShard(piece.shard, shard));
}

/** Groups shards by scheme, and within each by number. Of equal shards, the first one counts. */
export function shardsByScheme<Piece extends PiecePlace>(
  pieces: readonly Piece[],
): readonly { readonly scheme: ShardId; readonly shards: ReadonlyMap<number, Piece> }[] {
  const groups = new Map<string, { readonly scheme: ShardId; readonly shards: Map<number, Piece> }>();
  for (const piece of pieces) {
    const { shard } = piece;
    if (!shard) continue;
    const group = groups.get(schemeName(shard)) ?? { scheme: shard, shards: new Map<number, Piece>() };
    groups.set(schemeName(shard), group);
    if (!group.shards.has(shard.number)) group.shards.set(shard.number, piece);
  }
  return [...groups.values()];
}

function protectionOf(held: readonly PiecePlace[], replicas: number) {
  const copies = held.filter(({ shard }) => !shard).length;
  const groups = shardsByScheme(held);
  const shardSpare = Math.max(-1, ...groups.map(({ scheme, shards }) => shards.size - scheme.data));
  const isComplete = copies >= replicas || groups.some(({ scheme, shards }) => shards.size === widthOf(scheme));
  return { copies, shardSpare, spare: Math.max(copies - 1, shardSpare), isComplete };
}

/** Prefers nodes that every holder asks, so that all choose the same one, and then a node that has a copy. */
function driverOf<Node extends number>({ held, copies, shards = [], seed }: ChunkSituation<Node>): Node | undefined {
  const isAskedByAll = (node: Node) => [...copies, ...shards].some((place) => place.node === node);
  const rank = ({ node, shard }: PiecePlace<Node>) =>
    (isAskedByAll(node) ? 0 : 2) + (shard ? 1 : 0) + mix32(seed ^ mix32(node)) / 2 ** 32;
  return held.toSorted((a, b) => rank(a) - rank(b))[0]?.node;
}
