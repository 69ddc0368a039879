/** `npm run nemesis -- network`. */
import { invalidArgument, requireWholeNumber } from "@quorumfs/core";
import { installedVersion, systemRandom } from "@quorumfs/platform";
import { runBinary } from "@quorumfs/service/process";
import { parseList, settings as faultSettings } from "../options.js";
import { startIsolated } from "./adapters/isolate.js";
import { faults } from "./faults.js";
import type { NetworkConfig } from "./run.js";

const names = faults.map(({ name }) => name);

const settings = {
  servers: { type: "number", default: 3, describe: "Run quorumfs-server on 3 or 5 machines" },
  faults: { type: "string", default: names.join(","), describe: "Each occurs once, in an order that the seed decides" },
  seconds: { type: "number", default: 60, describe: "How long each fault lasts, at least" },
  seed: { ...faultSettings.seed, describe: "Seed for the order of the faults, and the machines that they strike" },
  brief: {
    type: "boolean",
    default: false,
    describe: "For a busy host: repeat each check until it passes, for up to two minutes, and go on at once",
  },
  release: { type: "string", describe: "A built clone of another release, for a mixed cluster" },
  "on-release": { type: "number", default: 2, describe: "How many machines run --release" },
} as const;

export function runNetworkCommand(): Promise<void> {
  return runBinary({
    name: "nemesis network",
    description: [
      "Runs quorumfs-server with default settings on machines in network namespaces, and breaks the",
      "network between them. From 15 s after a fault begins or ends, files, buckets and keys must work on",
      "each machine that can call a majority, readiness must be green exactly where files work, and",
      "doctor must name the fault. It needs root, iproute2 and nftables, and leaves this host's network alone.",
      "",
      "Faults:",
      ...faults.map(({ name, summary }) => `${name}: ${summary}`),
      "",
      "Progress goes to stderr, and a report in JSON to stdout. After a violation, the command exits with 1",
      "and keeps the logs and data. Several runs can share a host.",
    ].join("\n"),
    version: installedVersion(),
    settings,
    examples: [["$0 --servers 5 --faults cut-link,mtu", "Two faults on five machines, with a new seed"]],
    translate: ({ args, environment }) => ({ args: args.slice(1), environment }),
    configOf: ({
      servers,
      release,
      seed = Math.floor(systemRandom().fraction() * 2 ** 32),
      ...values
    }): NetworkConfig => {
      if (servers !== 3 && servers !== 5) throw invalidArgument("--servers must be 3 or 5");
      const chosen = parseList(values.faults);
      if (chosen.length === 0 || chosen.some((name) => !names.includes(name)))
        throw invalidArgument(`--faults takes one or more of ${names.join(", ")}`);
      const machines = requireWholeNumber("--on-release", values["on-release"], { min: 1, max: servers });
      return {
        servers,
        faults: chosen,
        faultMs: 1000 * requireWholeNumber("--seconds", values.seconds, { min: 20, max: 3600 }),
        seed: requireWholeNumber("--seed", seed, { min: 0, max: 2 ** 32 - 1 }),
        isBrief: values.brief,
        ...(release !== undefined && { release: { directory: release, machines } }),
      };
    },
    start: async (config) => startIsolated(new URL("adapters/first-process.js", import.meta.url), config),
  });
}
