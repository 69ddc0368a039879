/** What `isolate.ts` starts inside the namespaces. */
import { delimiter, dirname } from "node:path";
import { machineClock } from "@quorumfs/workload-generator";
import { playIsolated } from "../../network/adapters/isolate.js";
import { type FleetConfig, runFleet } from "../run.js";
import { Fleet } from "./fleet.js";

await playIsolated<FleetConfig>(async ({ directory, config, printLine }) => {
  // The operator's home, where the command line and the SDK keep the login.
  process.env["HOME"] = directory;
  delete process.env["XDG_CONFIG_HOME"];
  // Servers start through their own launcher, which looks for Node.js there.
  process.env["PATH"] = `${dirname(process.execPath)}${delimiter}${process.env["PATH"]}`;
  return runFleet({ config, fleet: await Fleet.start(directory), clock: machineClock(), printLine });
});
