/**
 * Writes the rows of `file`, and keeps the totals in `bucket` current. A row represents one version: a new version
 * replaces it, which also removes its chunks.
 */
import type { FileChange, FileInfo } from "@quorumfs/client";
import { type BucketId, inlineBytesMax, type ListingGap, partitionOf } from "@quorumfs/core";
import type { Query } from "./database.js";

/** All files of a bucket in a range of paths. */
export interface ListedRange {
  readonly after: string;
  /** Inclusive; undefined means up to the end of the bucket. */
  readonly through: string | undefined;
  readonly files: readonly FileInfo[];
  /** The rows of files that are missing here stay, since they may be all that names the lost files. */
  readonly gaps: readonly ListingGap[];
}

export class FileTable {
  readonly #bucket: BucketId;
  readonly #partitions: number;

  constructor(options: { readonly bucket: BucketId; readonly partitions: number }) {
    this.#bucket = options.bucket;
    this.#partitions = options.partitions;
  }

  async applyChanges(query: Query, changes: readonly FileChange[]): Promise<void> {
    if (changes.length === 0) return;
    const files = changes.filter((change) => change.type === "put");
    await this.#replace(query, files, "path = ANY($5)", [changes.map(({ path }) => path)]);
  }

  async applyRange(query: Query, { after, through, files, gaps }: ListedRange): Promise<void> {
    const scope = `path > $5 AND ($6::text IS NULL OR path <= $6) AND (
      NOT EXISTS (SELECT FROM unnest($7::text[], $8::text[]) AS gap (first, last)
                  WHERE path >= first AND (last IS NULL OR path <= last))
      OR path = ANY($2::text[]))`;
    await this.#replace(query, files, scope, [
      after,
      through,
      gaps.map(({ from }) => from),
      gaps.map(({ to }) => to ?? null),
    ]);
  }

  /** Recomputes the totals, in case another program has changed the table. */
  async recount(query: Query): Promise<void> {
    await query(
      `UPDATE bucket SET (files, bytes) = (SELECT count(*), coalesce(sum(size), 0) FROM file WHERE bucket_id = $1)
       WHERE id = $1`,
      [this.#bucket],
    );
  }

  /**
   * Makes `files` the only rows that match `scope`. Rows that are already correct are not touched.
   *
   * @param scope an SQL condition, in which `$2` has the paths of `files`, and `values` are `$5` and up
   */
  async #replace(query: Query, files: readonly FileInfo[], scope: string, values: readonly unknown[]): Promise<void> {
    // A cluster that was restored gives out version numbers again, so a number alone does not identify a version.
    const remove = `
      DELETE FROM file WHERE bucket_id = $1 AND ${scope}
        AND (path, version, etag) NOT IN (SELECT * FROM unnest($2::text[], $3::bigint[], $4::text[]))`;
    await query(withTotalsUpdate(remove, "-"), [
      this.#bucket,
      files.map(({ path }) => path),
      files.map(({ version }) => version),
      files.map(({ etag }) => etag),
      ...values,
    ]);
    // A small file is stored inline, so it has 0 chunks. For the others, NULL tells `fillChunks` to load them.
    const insert = `
      INSERT INTO file (bucket_id, path, partition, version, size, etag, modified_at, attributes, chunks)
      SELECT $1, path, partition, version, size, etag, to_timestamp(ms / 1000), attributes,
             CASE WHEN size <= ${inlineBytesMax} THEN 0 END
      FROM json_to_recordset($2)
        AS (path text, partition integer, version bigint, size bigint, etag text, ms float8, attributes jsonb)
      ON CONFLICT DO NOTHING`;
    await query(withTotalsUpdate(insert, "+"), [this.#bucket, JSON.stringify(files.map((file) => this.#rowOf(file)))]);
  }

  #rowOf({ path, version, size, etag, modifiedAt, attributes }: FileInfo): object {
    const partition = partitionOf(this.#bucket, path, this.#partitions);
    return { path, partition, version, size, etag, ms: modifiedAt.getTime(), attributes: withoutNul(attributes) };
  }
}

function withTotalsUpdate(statement: string, sign: "+" | "-"): string {
  return `
    WITH changed AS (${statement} RETURNING size)
    UPDATE bucket SET files = files ${sign} total.count, bytes = bytes ${sign} total.sum
    FROM (SELECT count(*), sum(size) FROM changed) AS total WHERE id = $1 AND total.count > 0`;
}

/** PostgreSQL cannot store NUL in text. Paths never contain one, but attributes may. */
function withoutNul(attributes: FileInfo["attributes"]): FileInfo["attributes"] {
  const clean = (text: string): string => text.replaceAll("\0", "\uFFFD");
  return Object.fromEntries(Object.entries(attributes).map(([name, value]) => [clean(name), clean(value)]));
}
