import type { Operation } from "../history/operation.js";
import type { LiveSnapshot } from "../measure/live-counts.js";
import type { RunnerProgress, RunnerResult } from "../run/runner.js";
import type { Share } from "../run/share.js";

/** Messages from the parent process to a worker. */
export type ToWorker =
  | { readonly kind: "prepare"; readonly share: Share }
  | { readonly kind: "run" }
  | { readonly kind: "stop" };

/** Messages from a worker to the parent process. */
export type FromWorker =
  | { readonly kind: "prepared" }
  | { readonly kind: "progress"; readonly progress: RunnerProgress; readonly live: LiveSnapshot }
  /** A part of the history; all parts come before `done`. */
  | { readonly kind: "history"; readonly operations: readonly Operation[] }
  | { readonly kind: "done"; readonly result: Omit<RunnerResult, "history"> }
  | { readonly kind: "failed"; readonly code: string; readonly message: string };
