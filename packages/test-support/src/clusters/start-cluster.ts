import { startCluster as startInProcess, type StartClusterOptions } from "@quorumfs/local-cluster";
import { buildOnce } from "../processes/built.js";
import { startMachine } from "./machine.js";
import { startManual, startSecure } from "./manual-cluster.js";
import { startProcesses } from "./process-cluster.js";

const kinds = {
  "in-process": (options: StartClusterOptions) => startInProcess({ timeoutMs: 60_000, ...options }),
  processes: startProcesses,
  secure: startSecure,
  machine: startMachine,
  manual: startManual,
};

type Kind = keyof typeof kinds;

export type Cluster<K extends Kind = "in-process"> = Awaited<ReturnType<(typeof kinds)[K]>>;

/** Starts a cluster on free ports. Each kind has `endpoints`, `client()` and `close()`; CONTRIBUTING.md compares them. */
export function startCluster<K extends Kind = "in-process">(
  options?: { kind?: K } & NoInfer<Parameters<(typeof kinds)[K]>[0]>,
): Promise<Cluster<K>>;
export function startCluster({ kind = "in-process", ...options }: { kind?: Kind } = {}): Promise<Cluster<Kind>> {
  if (kind !== "in-process") buildOnce();
  return kinds[kind](options);
}
