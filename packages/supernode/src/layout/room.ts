/**
 * How many more bytes of files fit until the first DataNode is full. Every figure of "room" that users see comes from
 * here. It takes all files for large ones, which follow their scheme.
 */
import { type CancelSignal, type Scheme, shardGroups, tableOf, tablesInUse, type Targets } from "@quorumfs/core";
import type { Bucket, ShardTable } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { Member } from "../cluster/member.js";
import type { StateQueries } from "../state/state-queries.js";

/** Where files go. A scheme without a table is stored as N copies. */
interface Spread {
  readonly targets: Targets;
  readonly tables: readonly ShardTable[];
}

/** Files that a change stores anew. */
export interface Conversion {
  readonly bytes: number;
  readonly from: Shares;
  readonly to: Shares;
}

/** By node id: the bytes that it stores for each byte of a file. */
export type Shares = ReadonlyMap<number, number>;

export function sharesOf({ targets, tables }: Spread, scheme: Scheme | undefined): Shares {
  const table = scheme && tableOf(tables, scheme);
  const [groups, data] = table && !table.crowded ? [shardGroups(table), scheme.data] : [targets, 1];
  const shares = new Map<number, number>();
  for (const node of groups.flat()) shares.set(node, (shares.get(node) ?? 0) + 1 / (groups.length * data));
  return shares;
}

/** @returns a negative number if the conversions do not fit; undefined if no node has reported its space */
export function roomBytesOf(
  state: Pick<ClusterState, "members" | "loadOf">,
  shares: Shares,
  conversions: readonly Conversion[] = [],
): number | undefined {
  const rooms = state.members.flatMap(({ id }) => {
    const [load, share] = [state.loadOf(id), shares.get(id)];
    if (!load || !share) return [];
    const growthBytes = conversions.reduce(
      (sum, { bytes, from, to }) => sum + bytes * ((to.get(id) ?? 0) - (from.get(id) ?? 0)),
      0,
    );
    // Small files are in no chunk, and no scheme makes them smaller.
    return [(load.diskFreeBytes - Math.max(growthBytes, -load.chunkBytes)) / share];
  });
  return rooms.length === 0 ? undefined : Math.round(Math.min(...rooms));
}

export function spreadOf(state: ClusterState, targets: Targets): Spread {
  return { targets, tables: tablesInUse(state) };
}

/** The size of all versions in these buckets. */
export async function bytesIn(
  buckets: readonly Bucket[],
  { queries, signal }: { readonly queries: Pick<StateQueries, "totalsOfMany">; readonly signal: CancelSignal },
): Promise<number> {
  const totalsOf = await queries.totalsOfMany(buckets, signal);
  let sum = 0;
  for (const bucket of buckets) {
    const { bytes, olderBytes = 0, sharedBytes = 0 } = await totalsOf(bucket);
    sum += bytes + Math.max(0, olderBytes - sharedBytes);
  }
  return sum;
}

/** The members, each with no more capacity than its part of a volume that several share. */
export function sizedMembers(state: Pick<ClusterState, "members" | "loadOf">): Member[] {
  return state.members.map((member) => {
    const volume = state.loadOf(member.id)?.volume;
    if (!volume) return member;
    return { ...member, capacityBytes: Math.min(member.capacityBytes, Math.floor(volume.totalBytes / volume.parts)) };
  });
}
