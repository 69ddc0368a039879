/** `npm run nemesis -- daily`. */
import { invalidArgument, QuorumError, requireWholeNumber } from "@quorumfs/core";
import { installedVersion, systemRandom } from "@quorumfs/platform";
import { runBinary, type Running } from "@quorumfs/service/process";
import { thisMachine } from "../adapters/machine.js";
import { parseList, settings as faultSettings } from "../options.js";
import { type Operation, operations, siteOperations } from "./operations/operations.js";
import { type DailyConfig, runDaily } from "./run.js";

const names = [...operations, ...siteOperations].map(({ name }) => name);

const settings = {
  servers: { type: "number", default: 1, describe: "Run quorumfs-server on 1 or 3 machines" },
  "second-site": {
    type: "boolean",
    default: false,
    describe: "Replicate to one more machine, and switch back and forth",
  },
  minutes: { type: "number", default: 5, describe: "How long to go on; each operation occurs at least once" },
  seed: { ...faultSettings.seed, describe: "Seed for the choice of operations" },
  "ops-rate": { type: "number", default: 10, describe: "Operations per second, at most" },
  brief: { type: "boolean", default: false, describe: "Instead of --minutes, one short round without pauses" },
  without: { type: "string", describe: `Operations to leave out, separated by commas: ${names.join(", ")}` },
} as const;

export function runDailyCommand(): Promise<void> {
  return runBinary({
    name: "nemesis daily",
    description: [
      "Uses quorumfs-server as people do every day: on healthy servers, with default settings, on volumes of",
      "256 MiB. Every answer must match a model, df must add up, nothing but open uploads may wait for a",
      "lease, and doctor must be content exactly when everything works. It needs permission to mount.",
      "",
      "Each request goes to stderr, and a report in JSON to stdout. At the first violation, the command",
      "exits with 1 and keeps the logs and data. Several runs can share a host.",
    ].join("\n"),
    version: installedVersion(),
    settings,
    examples: [["$0 --servers 3 2> trace.log", "Three machines for five minutes, with a new seed"]],
    translate: ({ args, environment }) => ({ args: args.slice(1), environment }),
    configOf: ({
      servers,
      minutes,
      seed = Math.floor(systemRandom().fraction() * 2 ** 32),
      ...values
    }): DailyConfig => {
      if (servers !== 1 && servers !== 3) throw invalidArgument("--servers must be 1 or 3");
      if (!(minutes >= 0 && minutes <= 24 * 60)) throw invalidArgument("--minutes must be from 0 to 1440, a day");
      return {
        servers,
        minutes,
        hasSecondSite: values["second-site"],
        isBrief: values.brief,
        seed: requireWholeNumber("--seed", seed, { min: 0, max: 2 ** 32 - 1 }),
        operations: operationsWithout(parseList(values.without ?? ""), values["second-site"]),
        operationsPerSecond: requireWholeNumber("--ops-rate", values["ops-rate"], { min: 1, max: 1000 }),
      };
    },
    start: async (config) => start(config),
  });
}

export function operationsWithout(leftOut: readonly string[], hasSecondSite: boolean): readonly Operation[] {
  const unknown = leftOut.find((name) => !names.includes(name));
  if (unknown) throw invalidArgument(`unknown operation "${unknown}"; the operations are ${names.join(", ")}`);
  const left = [...operations, ...(hasSecondSite ? siteOperations : [])].filter(({ name }) => !leftOut.includes(name));
  if (left.length === 0) throw invalidArgument("--without leaves no operation");
  return left;
}

function start(config: DailyConfig): Running {
  const ended = run(config);
  // `runBinary` learns of a failure through `ended`. Until it waits for that, it must not be an unhandled rejection.
  ended.catch(() => undefined);
  // After Ctrl-C, the servers exit with this process, and the watchdog removes their volumes.
  return { ended, close: () => Promise.resolve() };
}

async function run(config: DailyConfig): Promise<void> {
  const { servers, seed } = config;
  const machine = thisMachine();
  try {
    const printLine = (line: string): void => void process.stderr.write(`${line}\n`);
    printLine(`seed ${seed}`);
    const report = await runDaily({ config, machine, printLine });
    process.stdout.write(`${JSON.stringify({ servers, seed, ...report })}\n`);
    if (report.violation === undefined) return;
    throw new QuorumError({ code: "internal", message: `seed ${seed}, ${report.violation}; see ${report.evidence}` });
  } finally {
    await machine.close();
  }
}
