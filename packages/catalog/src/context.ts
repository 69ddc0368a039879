import type { QuorumFs } from "@quorumfs/client";
import type { Clock, Log, Random } from "@quorumfs/core";
import type { CatalogConfig } from "./config.js";
import type { Database } from "./database.js";

/** What all parts of the catalog share for the lifetime of one PostgreSQL connection. */
export interface SyncContext {
  readonly config: CatalogConfig;
  readonly fs: QuorumFs;
  readonly database: Database;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

export const retryBackOff = { firstMs: 200, longestMs: 5000 } as const;
