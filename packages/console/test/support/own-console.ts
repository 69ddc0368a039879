import type { LocalCluster } from "@quorumfs/local-cluster";
import { grpcNetwork } from "@quorumfs/rpc";
import { silentLog } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { type Console, type ConsoleOptions, startConsole } from "../../src/index.js";

/** Starts a separate console for a cluster, on a free port. */
export function consoleFor(
  cluster: Pick<LocalCluster, "endpoints">,
  options: Partial<ConsoleOptions> = {},
): Promise<Console> {
  return startConsole({
    config: { port: 0 },
    endpoints: cluster.endpoints,
    network: grpcNetwork({ log: silentLog }),
    clock: systemClock(),
    random: systemRandom(),
    log: silentLog,
    version: "1.2.3",
    metrics: () => [],
    ...options,
  });
}

/** Endpoints without a SuperNode, for tests that need no cluster. */
export const noCluster = { endpoints: ["127.0.0.1:1"] };
