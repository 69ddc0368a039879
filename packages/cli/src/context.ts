import type { Clock } from "@quorumfs/core";
import type { ConnectOptions, Login, QuorumFs } from "@quorumfs/client";
import type { LocalDigests } from "./adapters/local-digests.js";
import type { Printer } from "./output/printer.js";
import type { ClusterAddress, CommonConfig, Environment } from "./settings.js";
import type { Terminal } from "./terminal.js";
import type { UploadCheckpoints } from "./transfer/upload-checkpoint.js";

/** What every command receives. */
export interface Context {
  readonly config: CommonConfig;
  /** The QuorumFS version. */
  readonly version: string;
  readonly environment: Environment;
  readonly terminal: Terminal;
  readonly printer: Printer;
  readonly clock: Clock;
  readonly checkpoints: UploadCheckpoints;
  readonly digests: LocalDigests;
  /** Aborted by Ctrl-C: start no new work. */
  readonly stopping: AbortSignal;
  /** Aborted shortly after `stopping`: abandon work in progress. */
  readonly signal: AbortSignal;
  /** From now on, the first Ctrl-C does not end the process: the command ends by itself. */
  readonly delayExit?: () => void;
  /** Queues a hint to print when the command ends. Duplicates are dropped. */
  advise(line: string): void;
  /** Connects on the first call; later calls share the connection, and its options. */
  cluster(options?: Pick<ConnectOptions, "failFast">): Promise<QuorumFs>;
  /** Opens a separate connection, to any cluster. The caller closes it. */
  connect(
    address: ClusterAddress,
    options?: Pick<ConnectOptions, "chunkCache" | "pinWrites" | "failFast" | "connectFromCache">,
  ): Promise<QuorumFs>;
  /** The login with which this command has connected to a cluster. Undefined if it needed none. */
  loginOf(address: ClusterAddress): Promise<Login | undefined>;
  /** Whether to print a trace of each operation. */
  readonly explain?: boolean;
  /** The version that reads ask for. Default: the current one. */
  readonly versionId?: string | undefined;
  /** Cached after the first call. */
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
  return { ...operationOptions(context), consistency: context.config.consistency, versionId: context.versionId };
}
