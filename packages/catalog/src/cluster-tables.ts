/** The small tables, which are written whole: nodes, partitions, buckets, and the usage of the current hour. */
import type { BucketInfo, NodeInfo, PartitionInfo } from "@quorumfs/client";
import { costOf } from "@quorumfs/core";
import type { Query } from "./database.js";

export async function storeNodes(query: Query, nodes: readonly NodeInfo[]): Promise<void> {
  const rows = nodes.map(({ load, ...node }) => ({
    ...node,
    used: load?.diskUsedBytes,
    free: load?.diskFreeBytes,
    shards: load && (load.coding?.shardBytes ?? 0),
  }));
  await query("DELETE FROM node");
  await query(
    `INSERT INTO node (id, address, zone, state, role, version, capacity_bytes, used_bytes, free_bytes, shard_bytes, updated_at)
     SELECT *, now() FROM json_to_recordset($1) AS (
       id bigint, address text, zone text, state text, role text, version text,
       "capacityBytes" bigint, used bigint, free bigint, shards bigint)`,
    [JSON.stringify(rows)],
  );
}

export async function storePartitions(query: Query, partitions: readonly PartitionInfo[]): Promise<void> {
  const rows = partitions.flatMap(({ nodes, joining }, partition) =>
    [...new Set([...nodes, ...joining])].map((node) => ({ partition, node, joining: !nodes.includes(node) })),
  );
  await query("DELETE FROM partition_node");
  await query(
    "INSERT INTO partition_node SELECT * FROM json_to_recordset($1) AS (partition integer, node bigint, joining boolean)",
    [JSON.stringify(rows)],
  );
}

/** Stores these buckets. Any other bucket is deleted from the tables with its files, but keeps its usage history. */
export async function storeBuckets(query: Query, buckets: readonly BucketInfo[]): Promise<void> {
  const ids = buckets.map(({ id }) => id);
  const removed = await query<{ id: number }>("DELETE FROM bucket WHERE id <> ALL($1) RETURNING id", [ids]);
  for (const { id } of removed) await query("DELETE FROM file WHERE bucket_id = $1", [id]);
  await query(
    `INSERT INTO bucket SELECT * FROM json_to_recordset($1) AS (
       id integer, name text, replicas integer, "readQuorum" integer, "writeQuorum" integer, durability text,
       "createdAt" timestamptz)
     ON CONFLICT DO NOTHING`,
    [JSON.stringify(buckets)],
  );
  // These settings can change, so they are also updated in rows that exist already. `s` is the erasure coding scheme
  // ("default" means plain replicas), and `c` the cost: the bytes on disk for each byte of a large file.
  const redundancySettings = buckets.map((bucket) => ({
    id: bucket.id,
    n: bucket.replicas,
    r: bucket.readQuorum,
    w: bucket.writeQuorum,
    s: bucket.store?.scheme ?? "default",
    c: costOf(bucket),
  }));
  await query(
    `UPDATE bucket SET (replicas, read_quorum, write_quorum, scheme, cost) = (n, r, w, s, c)
     FROM json_to_recordset($1) AS wanted (id integer, n integer, r integer, w integer, s text, c double precision)
     WHERE bucket.id = wanted.id AND (replicas, read_quorum, write_quorum, scheme, cost) IS DISTINCT FROM (n, r, w, s, c)`,
    [JSON.stringify(redundancySettings)],
  );
  await query("INSERT INTO progress (bucket_id) SELECT id FROM bucket ON CONFLICT DO NOTHING");
}

/** Records usage only for buckets that are up to date: a missing hour is better than a wrong one. */
export async function storeUsage(query: Query): Promise<void> {
  await query(
    `INSERT INTO usage_hour
     SELECT date_trunc('hour', now()), id, name, files, bytes FROM bucket JOIN progress ON bucket_id = id
     WHERE caught_up_at > now() - interval '1 minute'
     ON CONFLICT (hour, bucket_id) DO UPDATE SET files = excluded.files, bytes = excluded.bytes
     WHERE (usage_hour.files, usage_hour.bytes) <> (excluded.files, excluded.bytes)`,
  );
}
