/** What `isolate.ts` starts inside the namespaces. */
import { machineClock } from "@quorumfs/workload-generator";
import { type NetworkConfig, runNetwork } from "../run.js";
import { playIsolated } from "./isolate.js";
import { Lan } from "./lan.js";

await playIsolated<NetworkConfig>(async ({ directory, config, printLine }) => {
  const lan = await Lan.start(directory, config);
  return { servers: config.servers, ...(await runNetwork({ config, lan, clock: machineClock(), printLine })) };
});
