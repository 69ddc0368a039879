/** Which erasure coding schemes the buckets of a cluster use, and what those schemes cost. */
import { type BucketStore, type ShardTable, tableOf } from "./bucket-store.js";
import { parseScheme, sameScheme, type Scheme, widthOf } from "./scheme.js";

/** The distinct schemes that these buckets use. */
export function schemesOf(stores: readonly (BucketStore | undefined)[]): readonly Scheme[] {
  const all = stores.flatMap((store) => (store ? [store, ...store.classes] : [])).flatMap(({ scheme }) => scheme ?? []);
  return all.filter((scheme, index) => all.findIndex((other) => sameScheme(other, scheme)) === index);
}

/**
 * The tables of the default scheme, and of those that some bucket still uses. The rest remain only so that readers can
 * find unconverted shards.
 */
export function tablesInUse<Table extends ShardTable>(cluster: {
  readonly buckets: readonly { readonly store?: BucketStore | undefined }[];
  readonly defaultStore?: BucketStore | undefined;
  readonly shardTables?: { readonly tables: readonly Table[] } | undefined;
}): readonly Table[] {
  const schemes = schemesOf([...cluster.buckets.map(({ store }) => store), cluster.defaultStore]);
  return schemes.flatMap((scheme) => tableOf(cluster.shardTables?.tables ?? [], scheme) ?? []);
}

/** For each partition of a table, its nodes. */
export function shardGroups<Node extends number>({ scheme, nodes }: ShardTable<Node>): readonly (readonly Node[])[] {
  if (!scheme) return [];
  const width = widthOf(scheme);
  return Array.from({ length: nodes.length / width }, (_, index) => nodes.slice(index * width, (index + 1) * width));
}

/** The shard groups that have too few available nodes to restore their chunks. */
export function groupsLackingShards(table: ShardTable, isAvailable: (node: number) => boolean) {
  return shardGroups(table).filter((group) => group.filter(isAvailable).length < (table.scheme?.data ?? 0));
}

/** Storage overhead: disk bytes per byte of a bucket's large files. @param bucket as the SDK describes it */
export function costOf(bucket: { readonly replicas: number; readonly store?: { readonly scheme: string } }): number {
  const text = bucket.store?.scheme ?? "default";
  if (text === "default") return bucket.replicas;
  const scheme = parseScheme(text);
  return widthOf(scheme) / scheme.data;
}
