/** Runs a statement with `$1`, `$2`, ... and returns its rows. `bigint` columns come back as numbers. */
export type Query = <Row extends object = object>(text: string, values?: readonly unknown[]) => Promise<readonly Row[]>;

/**
 * One connection to PostgreSQL, used by one caller at a time. The same connection holds the catalog's lock, so a
 * process that has lost the lock can no longer write.
 */
export interface Database {
  readonly query: Query;
  transaction<Result>(work: (query: Query) => Promise<Result>): Promise<Result>;
  /** Aborted with a QuorumError when the connection breaks or is closed. */
  readonly ended: AbortSignal;
  /** Does not wait for running statements. Idempotent. */
  close(): Promise<void>;
}
