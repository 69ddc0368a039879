import { invalidArgument, parseDuration, requireWholeNumber } from "@quorumfs/core";
import type { Settings } from "@quorumfs/service/settings";
import type { InferredOptionTypes } from "yargs";

export type OutputFormat = "table" | "json" | "jsonl";

export type Environment = Readonly<Record<string, string | undefined>>;

const parallelMax = 256;

/** Settings of every command, which the environment or a config file can also set. */
export const commonSettings = {
  endpoint: {
    alias: "e",
    type: "string",
    array: true,
    describe: "Address of the SuperNode, HOST:PORT; several are tried in turn",
    default: ["127.0.0.1:7000"],
    requiresArg: true,
  },
  context: { type: "string", describe: "Name of the cluster to use; see quorumfs context", requiresArg: true },
  timeout: {
    type: "string",
    describe: "Time limit for each operation, including retries; for large files, the longest time without progress",
    default: "30s",
    requiresArg: true,
  },
  output: {
    alias: "o",
    choices: ["table", "json", "jsonl"] as const,
    describe: "Output format, for people (table) or for programs",
    default: "table" as const,
    requiresArg: true,
  },
  consistency: {
    choices: ["linearizable", "relaxed"] as const,
    describe: "Reads return the newest version, or whatever one replica has (relaxed)",
    default: "linearizable" as const,
    requiresArg: true,
  },
  parallel: {
    type: "number",
    describe: `Files to work on at once, 1 to ${parallelMax}`,
    default: 16,
    requiresArg: true,
  },
  quiet: { alias: "q", type: "boolean", default: false, describe: "Show no progress, and do not list what was done" },
  verbose: {
    alias: "v",
    type: "boolean",
    default: false,
    describe: "Also report connections, retries and skipped files",
  },
} satisfies Settings;

/** Options of every command that exist only as flags. */
export const generalOptions = {
  config: { type: "string", describe: "JSON file with settings, named like the flags", requiresArg: true },
  "print-config": { type: "boolean", describe: "Print the effective settings as JSON and exit" },
  help: { alias: "h", type: "boolean" },
  version: { alias: "V", type: "boolean" },
} satisfies Settings;

export interface ClusterAddress {
  readonly endpoints: readonly string[];
  /** The name of the context that the endpoints come from. */
  readonly context?: string;
  readonly loginFile?: string;
}

export interface CommonConfig extends ClusterAddress {
  /**
   * Whether a flag, the environment or the `--config` file names the cluster. Otherwise the endpoints are only a
   * default.
   */
  readonly isClusterNamed?: boolean;
  readonly timeoutMs: number;
  readonly output: OutputFormat;
  readonly consistency: "linearizable" | "relaxed";
  readonly parallel: number;
  /** How many small files count as one of `parallel`. Default: 1. */
  readonly smallFilesAsOne?: number;
  readonly quiet: boolean;
  readonly verbose: boolean;
}

/** @throws QuorumError `invalid_argument` */
export function commonConfigOf(values: InferredOptionTypes<typeof commonSettings>): CommonConfig {
  for (const [flag, value] of Object.entries(values)) {
    // yargs turns a repeated flag into an array.
    if (flag !== "endpoint" && Array.isArray(value) && flag in commonSettings)
      throw invalidArgument(`give --${flag} once`);
  }
  const { endpoint, timeout, output, consistency, parallel, quiet, verbose } = values;
  requireWholeNumber("--parallel", parallel, { max: parallelMax });
  const endpoints = endpoint.flatMap((text) => text.split(",")).map((text) => text.trim());
  return { endpoints, timeoutMs: parseDuration(timeout), output, consistency, parallel, quiet, verbose };
}
