/** `npm run nemesis -- fleet`. */
import { invalidArgument, requireWholeNumber } from "@quorumfs/core";
import { installedVersion, systemRandom } from "@quorumfs/platform";
import { runBinary } from "@quorumfs/service/process";
import { startIsolated } from "../network/adapters/isolate.js";
import { parseList, settings as faultSettings } from "../options.js";
import { faults } from "./faults.js";
import type { FleetConfig } from "./run.js";

const names = faults.map(({ name }) => name);

const settings = {
  faults: { type: "string", default: names.join(","), describe: "Each occurs once, in the order above" },
  seed: { ...faultSettings.seed, describe: "Seed for the load, and the machines that the faults strike" },
} as const;

export function runFleetCommand(): Promise<void> {
  return runBinary({
    name: "nemesis fleet",
    description: [
      "Runs quorumfs-server with default settings on twelve machines in three racks, in network namespaces,",
      "behind HAProxy with the manual's settings, and under load from the AWS SDK. No file may be lost, the",
      "history must be linearizable, and no request for a file with a quorum may fail. It needs root,",
      "iproute2, nftables, haproxy, jq and openssl, and leaves this host's network alone.",
      "",
      "Faults:",
      ...faults.map(({ name, summary }) => `${name}: ${summary}`),
      "",
      "Progress and what the operator sees go to stderr, and a report in JSON to stdout. After a violation,",
      "the command exits with 1 and keeps the logs and data.",
    ].join("\n"),
    version: installedVersion(),
    settings,
    examples: [["$0 --faults rack,restart", "Two of the faults, with a new seed"]],
    translate: ({ args, environment }) => ({ args: args.slice(1), environment }),
    configOf: ({ seed = Math.floor(systemRandom().fraction() * 2 ** 32), ...values }): FleetConfig => {
      const chosen = parseList(values.faults);
      if (chosen.length === 0 || chosen.some((name) => !names.includes(name)))
        throw invalidArgument(`--faults takes one or more of ${names.join(", ")}`);
      return {
        faults: chosen,
        seed: requireWholeNumber("--seed", seed, { min: 0, max: 2 ** 32 - 1 }),
      };
    },
    start: async (config) => startIsolated(new URL("adapters/first-process.js", import.meta.url), config),
  });
}
