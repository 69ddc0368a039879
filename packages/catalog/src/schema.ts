/**
 * The catalog's tables. People's queries depend on them, so they only ever gain columns. See docs/guides/CATALOG.md.
 */
import { refused } from "@quorumfs/core";
import type { Query } from "./database.js";

const schemaVersion = 1;

// `file` has no foreign key to `bucket`: PostgreSQL would check it row by row during a load.
const createTablesSql = `
  CREATE TABLE catalog (
    cluster_id     text PRIMARY KEY,
    schema_version integer NOT NULL
  );
  CREATE TABLE node (
    id             bigint PRIMARY KEY,
    address        text NOT NULL,
    zone           text NOT NULL,
    state          text NOT NULL,
    role           text NOT NULL,
    version        text NOT NULL,
    capacity_bytes bigint NOT NULL,
    used_bytes     bigint,
    free_bytes     bigint,
    updated_at     timestamptz NOT NULL
  );
  CREATE TABLE partition_node (
    partition integer,
    node_id   bigint,
    joining   boolean NOT NULL,
    PRIMARY KEY (partition, node_id)
  );
  CREATE TABLE bucket (
    id           integer PRIMARY KEY,
    name         text NOT NULL UNIQUE,
    replicas     integer NOT NULL,
    read_quorum  integer NOT NULL,
    write_quorum integer NOT NULL,
    durability   text NOT NULL,
    created_at   timestamptz NOT NULL,
    files        bigint NOT NULL DEFAULT 0,
    bytes        bigint NOT NULL DEFAULT 0
  );
  CREATE TABLE file (
    bucket_id   integer,
    path        text COLLATE "C",
    partition   integer NOT NULL,
    version     bigint NOT NULL,
    size        bigint NOT NULL,
    etag        text NOT NULL,
    modified_at timestamptz NOT NULL,
    attributes  jsonb NOT NULL,
    chunks      integer,
    PRIMARY KEY (bucket_id, path)
  );
  CREATE INDEX file_without_chunks ON file (bucket_id, path) WHERE chunks IS NULL;
  CREATE TABLE chunk (
    bucket_id   integer,
    path        text COLLATE "C",
    file_offset bigint,
    size        integer NOT NULL,
    crc32c      bigint NOT NULL,
    partition   integer NOT NULL,
    PRIMARY KEY (bucket_id, path, file_offset),
    FOREIGN KEY (bucket_id, path) REFERENCES file ON DELETE CASCADE
  );
  CREATE TABLE usage_hour (
    hour      timestamptz,
    bucket_id integer,
    bucket    text NOT NULL,
    files     bigint NOT NULL,
    bytes     bigint NOT NULL,
    PRIMARY KEY (hour, bucket_id)
  );
  CREATE TABLE progress (
    bucket_id    integer PRIMARY KEY REFERENCES bucket ON DELETE CASCADE,
    cursor       text,
    scan_after   text,
    scanned_at   timestamptz,
    caught_up_at timestamptz,
    error        text
  )`;

/** The migrations, in order: columns that each start adds if they are missing. */
const laterColumns = [
  { table: "bucket", column: "scheme", sql: "text NOT NULL DEFAULT 'default'" },
  { table: "bucket", column: "cost", sql: "double precision" },
  { table: "node", column: "shard_bytes", sql: "bigint" },
  { table: "progress", column: "loss", sql: "text" },
];

/** Takes the advisory lock that allows only one writer per catalog. It lasts as long as the connection. */
export async function tryLock(query: Query, schema: string): Promise<boolean> {
  const [row] = await query<{ locked: boolean }>(
    "SELECT pg_try_advisory_lock(hashtext('quorumfs-catalog'), hashtext($1)) AS locked",
    [schema],
  );
  return row?.locked === true;
}

/**
 * Creates the tables, or checks that those that exist are this cluster's.
 *
 * @param options.schema must already be validated
 * @throws QuorumError `precondition_failed`
 */
export async function openSchema(
  query: Query,
  { schema, clusterId }: { readonly schema: string; readonly clusterId: string },
): Promise<void> {
  await query(`SET search_path = "${schema}"`);
  const [environment] = await query<{ encoding: string; schema: string | null; catalog: string | null }>(
    "SELECT current_setting('server_encoding') AS encoding, current_schema() AS schema, to_regclass('catalog') AS catalog",
  );
  if (environment?.encoding !== "UTF8")
    throw refused(`the database must have the encoding UTF8, not ${environment?.encoding}`);
  if (environment.schema === null) await query(`CREATE SCHEMA "${schema}"`);
  if (environment.catalog === null) {
    await query(createTablesSql);
    await query("INSERT INTO catalog VALUES ($1, $2)", [clusterId, schemaVersion]);
  }
  const [catalog] = await query<{ cluster_id?: string; schema_version?: number }>("SELECT * FROM catalog LIMIT 1");
  if (catalog?.cluster_id !== clusterId)
    throw refused(`schema ${schema} holds the catalog of another cluster; choose another one with --schema`);
  if (catalog.schema_version !== schemaVersion)
    throw refused(`schema ${schema} was written by a newer release; upgrade quorumfs-catalog`);
  for (const { table, column, sql } of laterColumns) {
    const found = await query("SELECT 1 FROM pg_attribute WHERE attrelid = $1::regclass AND attname = $2", [
      table,
      column,
    ]);
    if (found.length === 0) await query(`ALTER TABLE ${table} ADD COLUMN ${column} ${sql}`);
  }
}
