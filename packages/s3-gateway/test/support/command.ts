import v8 from "node:v8";
import { jest } from "@jest/globals";
import { systemClock } from "@quorumfs/platform";
import { CliBench, type Outcome } from "@quorumfs/test-support/cli";
import type { GatewayCluster } from "./gateway-cluster.js";

/** Runs a `quorumfs` command in the test's process. It sees no variables but those given here. */
export async function runCommand(
  cluster: Pick<GatewayCluster, "admin" | "client" | "endpoints">,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<Outcome> {
  // An import tunes the heap of its process, which the next test files must not inherit.
  jest.spyOn(v8, "setFlagsFromString").mockImplementation(() => undefined);
  const bench = new CliBench(cluster.admin);
  const own = { QUORUMFS_ENDPOINT: cluster.endpoints.join(), XDG_STATE_HOME: bench.path("state") };
  return await bench
    .run(args, { environment: { ...own, ...environment }, clock: systemClock(), connectTo: () => cluster.client() })
    .finally(() => bench.close());
}
