/**
 * The audit log. It needs the `operate` right.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/audit?bucket&prefix&key&person&outcome&since&until&limit` | | {@link AuditPage} |
 *
 * The parameters `who` and `path` take what the page shows: a key or a person, and a prefix with or without its bucket.
 */

export interface AuditPage {
  /** Newest first. */
  readonly entries: readonly AuditEntryView[];
  /** Older entries match too. */
  readonly more: boolean;
  /** Why entries may be missing, if a DataNode did not answer or has left. */
  readonly warning: string | null;
}

export interface AuditEntryView {
  readonly atMs: number;
  readonly node: number;
  /** `put`, `get`, ...; `note` for an entry about the log itself. */
  readonly operation: string;
  /** The name of the caller's access key. */
  readonly key: string | null;
  /** What the page _Keys_ calls that key, if not by its name; and the user of a service account. */
  readonly keyLabel: string | null;
  readonly user: string | null;
  /** If the caller had a session: whom it belongs to, and its id. */
  readonly person: string | null;
  readonly session: string | null;
  /** The component that made the call, such as `gateway`; null if a client made it. */
  readonly by: string | null;
  readonly address: string | null;
  readonly bucket: string | null;
  readonly path: string | null;
  /** `ok`, or the code of the error. */
  readonly outcome: string | null;
  /** The S3 error code, if a gateway refused the request. */
  readonly reason: string | null;
  readonly version: number | null;
  readonly size: number | null;
  readonly note: string | null;
}
