import type { Clock, Log, Random, Tracer } from "@quorumfs/core";
import type { ActedFor } from "./acted-for.js";
import type { OperationIds } from "../tracing/operation-ids.js";
import type { RetryBudget } from "../retry/retry-budget.js";
import type { DataNodes } from "../routing/data-nodes.js";
import type { AbortListeners } from "./abort-listeners.js";
import type { CongestionWindow, Throughput } from "./congestion-window.js";
import type { FileTurns } from "./file-turns.js";

/** What the operations of one client share. */
export interface OperationDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly tracer: Tracer;
  /** See `ConnectOptions`. */
  readonly actsFor?: (() => string | ActedFor | undefined) | undefined;
  readonly ids: OperationIds;
  readonly dataNodes: DataNodes;
  readonly budget: RetryBudget;
  /** Limits hedged reads. */
  readonly hedgeBudget: RetryBudget;
  /** Limits concurrent operations of all kinds. */
  readonly window: CongestionWindow;
  /** How fast operations leave the window. */
  readonly throughput: Throughput;
  /** Limits concurrent mutations per file. */
  readonly turns: FileTurns;
  readonly abortListeners: AbortListeners;
  /** Operations that are backing off, so that closing the client can end them. Those in flight end with their lane. */
  readonly pausedOperations: Set<{ close(): void }>;
}
