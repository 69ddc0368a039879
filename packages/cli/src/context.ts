import type { Clock } from "@quorumfs/core";
import type { QuorumFs } from "@quorumfs/client";
import type { Printer } from "./output/printer.js";
import type { ClusterAddress, CommonConfig, Environment } from "./settings.js";
import type { Terminal } from "./terminal.js";
import type { UploadCheckpoints } from "./transfer/upload-checkpoint.js";

/** What a command works with. */
export interface Context {
  readonly config: CommonConfig;
  /** Of this software. */
  readonly version: string;
  /** Of the process. */
  readonly environment: Environment;
  readonly terminal: Terminal;
  readonly printer: Printer;
  readonly clock: Clock;
  readonly checkpoints: UploadCheckpoints;
  /** Aborted by Ctrl-C: nothing new is begun. */
  readonly stopping: AbortSignal;
  /** Aborted soon after: what is under way is given up. */
  readonly signal: AbortSignal;
  /** Keeps a word on how to go on for the end of the command; the same word once only. */
  advise(line: string): void;
  /** Connects with the first call; the same connection for all. */
  cluster(): Promise<QuorumFs>;
  /** Opens a separate connection, to any cluster. The caller closes it. */
  connect(address: ClusterAddress): Promise<QuorumFs>;
  /** Operations are to be told as they ran. */
  readonly explain?: boolean;
  /** Asks once. */
  clusterId(): Promise<string>;
}

/** The options that each operation of the SDK gets. */
export function operationOptions(context: Context): {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly trace: boolean;
} {
  return { timeoutMs: context.config.timeoutMs, signal: context.signal, trace: context.explain ?? false };
}

export function readOptions(context: Context) {
  return { ...operationOptions(context), consistency: context.config.consistency };
}
