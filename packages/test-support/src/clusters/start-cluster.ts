import { startCluster as startLocal, type StartClusterOptions } from "@quorumfs/local-cluster";
import { buildOnce } from "../processes/built.js";
import { patienceMs, patientWaitsOf } from "../wait-until.js";
import { startMachine } from "./machine.js";
import { startManual, startSecure } from "./manual-cluster.js";
import { startProcesses } from "./process-cluster.js";

async function startInProcess(options: StartClusterOptions) {
  const cluster = await startLocal({ timeoutMs: patienceMs, ...options });
  return Object.assign(cluster, patientWaitsOf(cluster));
}

const kinds = {
  "in-process": startInProcess,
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
