import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import {
  type ProcessClusterOptions,
  startProcessCluster,
} from "../../../local-cluster/src/processes/process-cluster.js";

export type { ProcessCluster } from "../../../local-cluster/src/processes/process-cluster.js";

const host = "127.0.0.1";

/** The first of `count` consecutive free ports on loopback. */
export const localPorts = (count: number): Promise<number> => freePorts({ host, count, random: systemRandom() });

/** Starts a cluster of real processes. By default, it takes free ports, and each DataNode holds every file. */
export async function startProcesses(options: Partial<ProcessClusterOptions> & { nodes: number; dataDir: string }) {
  const port = options.port ?? (await localPorts(options.nodes + 1));
  return startProcessCluster({ host, replicas: options.nodes, ...options, port });
}
