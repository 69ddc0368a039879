/**
 * Decides whether a new chunk may be acknowledged as shards instead of copies (PROTOCOL.md, "Writing shards at once").
 * The gateway that writes, each holder that accepts and the coordinator that counts all ask this, under their own views.
 */
import { hostOf, type OnHost } from "../layout/host.js";
import { type BucketStore, schemeOfChunk, shardHolders, type ShardTable, tableOf } from "./bucket-store.js";
import type { ShardId } from "./scheme.js";

interface Member extends OnHost {
  readonly id: number;
  readonly zone: string;
}

export interface ShardLocation<Node extends number = number> {
  readonly node: Node;
  readonly shard: ShardId;
}

export interface NewChunk {
  /** The 16-byte upload id. */
  readonly upload: Uint8Array;
  readonly index: number;
  readonly bytes: number;
  /** The store of its bucket. */
  readonly store: BucketStore | undefined;
  /** How it would be acknowledged as copies: on `needed` nodes of each group. */
  readonly copies: readonly { readonly nodes: readonly number[]; readonly needed: number }[];
}

export interface ShardCluster<Node extends number> {
  readonly shardTables: readonly ShardTable<Node>[];
  readonly nodes: ReadonlyMap<number, Member>;
}

/** What can fail as a whole. */
const domains: readonly ((member: Member) => string | number)[] = [
  ({ id }) => id,
  ({ id, machine }) => machine ?? id,
  hostOf,
  ({ zone }) => zone,
];

/** @returns all k + m shards with their holders, by shard number; undefined if the chunk must be written as copies */
export function locationsAtOnce<Node extends number>(
  cluster: ShardCluster<Node>,
  chunk: NewChunk,
): readonly ShardLocation<Node>[] | undefined {
  const { store, copies } = chunk;
  if (store?.afterMs !== 0) return undefined;
  const scheme = schemeOfChunk(store, chunk);
  const table = scheme && tableOf(cluster.shardTables, scheme);
  if (!table || table.crowded) return undefined;
  const { data, parity } = scheme;
  const holders = shardHolders(table, chunk);
  const isAsSafe = domains.every((domainOf) => {
    const failuresToLose = (nodes: readonly number[], pieces: number) =>
      fewestDomainsWith(
        nodes.map((id) => cluster.nodes.get(id)).map((member) => member && domainOf(member)),
        pieces,
      );
    return copies.every(({ nodes, needed }) => failuresToLose(holders, parity + 1) >= failuresToLose(nodes, needed));
  });
  return isAsSafe ? holders.map((node, number) => ({ node, shard: { data, parity, number } })) : undefined;
}

/** The fewest domains that together have this many pieces. @param domainOfEach one entry for each piece */
function fewestDomainsWith(domainOfEach: readonly unknown[], pieces: number): number {
  const counts = new Map<unknown, number>();
  for (const domain of domainOfEach) counts.set(domain, (counts.get(domain) ?? 0) + 1);
  let [failed, lost] = [0, 0];
  for (const count of [...counts.values()].sort((a, b) => b - a)) {
    if (lost >= pieces) break;
    failed += 1;
    lost += count;
  }
  return failed;
}
