/** The scheme that new buckets get: how a new cluster comes by one, and what changes with it later. Pure. */
import { destinations, isInternalBucket, type Layout, sameScheme, type Scheme } from "@quorumfs/core";
import type { Bucket, BucketStore, ShardTables } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import { tableOptionsFor } from "../layout/shard-tables.js";
import { chooseTable, costMax, protectionIn } from "./goal.js";

/** Files are coded at once: with N = 5, an hour as copies would take several times their room and disk writes. */
export function defaultStoreWith(scheme: Scheme | undefined): BucketStore {
  return { scheme, afterMs: 0, classes: [] };
}

/**
 * What goes with the first layout, so that no bucket is ever created without it. The cluster also survives a zone if
 * that is cheap. With too few machines, as on a single one, the goal counts disks. If N is too small for
 * that as well, the scheme still has that much parity.
 *
 * @param survives how many machines; 0 for N copies
 */
export function firstCoding(
  state: ClusterState,
  layout: Layout,
  survives: number,
): { readonly defaultStore: BucketStore; readonly shardTables: ShardTables } | undefined {
  if (survives === 0) return undefined;
  const targets = destinations(layout);
  const tableOptions = tableOptionsFor(state, layout, { targets, replicas: layout.replicas });
  const prospect = { members: state.members, targets, tableOptions, tables: [] };
  const { records } = protectionIn(prospect, undefined);
  const capped = (survived = 0) => Math.min(survives, survived);
  const goal = { disks: capped(records?.disks), machines: capped(records?.machines), zones: 0 };
  const forZone = records?.zones ? chooseTable(prospect, { ...goal, zones: 1 }, survives) : undefined;
  const table =
    forZone && protectionIn(prospect, forZone).cost <= costMax ? forZone : chooseTable(prospect, goal, survives);
  return table && { defaultStore: defaultStoreWith(table.scheme), shardTables: { tables: [table] } };
}

/**
 * The buckets that change with the default, as they will be. A bucket or a class follows the default while it has that
 * scheme, or none.
 */
export function convertedBuckets({ buckets, defaultStore }: ClusterState, scheme: Scheme | undefined): Bucket[] {
  const changes = ({ scheme: own }: Pick<BucketStore, "scheme">) =>
    (!own || sameScheme(own, defaultStore?.scheme)) && !sameScheme(own, scheme);
  const converted = <Part extends Pick<BucketStore, "scheme">>(part: Part) =>
    changes(part) ? { ...part, scheme } : part;
  return buckets.flatMap((bucket) => {
    const store = bucket.store ?? defaultStoreWith(undefined);
    if (isInternalBucket(bucket.name) || bucket.deleting || ![store, ...store.classes].some(changes)) return [];
    return { ...bucket, store: { ...converted(store), classes: store.classes.map(converted) } };
  });
}
