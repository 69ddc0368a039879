/**
 * `npm run sim` simulates whole clusters on virtual time. `npm run sim -- register` simulates only the voting on one
 * file, a thousand times as fast. A seed reproduces its run exactly, on any machine.
 */
import { availableParallelism } from "node:os";
import yargs from "yargs";
import { hideBin } from "yargs/helpers";
import { controlCommand } from "./control-command.js";
import { fleetCommand } from "./fleet-command.js";
import { parseQuorum, registerCommand } from "./register-command.js";
import { scenarioNames } from "./system/control/run-control.js";
import { systemCommand, traceSystem } from "./system-command.js";

const seedOption = { type: "number", default: 1, describe: "The first seed; further runs count up from it" } as const;

/** A yargs check that these options are positive integers. */
function positiveIntegers<Name extends string>(...names: readonly Name[]) {
  return (options: Readonly<Record<Name, number>>): true => {
    const invalidOption = names.find((name) => !Number.isSafeInteger(options[name]) || options[name] < 1);
    if (invalidOption !== undefined) throw new Error(`--${invalidOption} must be a whole number, and at least 1`);
    return true;
  };
}

await yargs(hideBin(process.argv))
  .scriptName("npm run sim --")
  .command(
    "$0",
    "Simulate whole clusters with clients, faults and layout changes, and check the guarantees.",
    (command) =>
      command
        .option("seed", seedOption)
        .option("seeds", { type: "number", default: 500, describe: "Number of seeds to run" })
        .option("jobs", {
          type: "number",
          default: availableParallelism(),
          defaultDescription: "one per core",
          describe: "Number of worker processes",
        })
        .option("trace", { type: "boolean", default: false, describe: "Run only --seed, and print every event" })
        .option("shrink", {
          type: "boolean",
          default: true,
          describe: "Shrink a failing run to the steps that make it fail",
        })
        .example("$0 --seeds 20000", "Search for bugs; Ctrl-C stops and prints the results so far")
        .example("$0 --seed 4711 --trace", "Trace one run")
        .check(positiveIntegers("seed", "seeds", "jobs")),
    async ({ seed, trace, ...options }) => {
      const interrupt = new AbortController();
      if (!trace) process.once("SIGINT", () => interrupt.abort());
      const passed = trace ? await traceSystem(seed) : await systemCommand({ seed, ...options }, interrupt.signal);
      if (!passed) process.exitCode = 1;
      else if (interrupt.signal.aborted) process.exitCode = 130;
    },
  )
  .command(
    "register",
    "Simulate operations on one file, and check each history for linearizability.",
    (command) =>
      command
        .option("seed", seedOption)
        .option("histories", { type: "number", default: 10_000, describe: "Number of histories per quorum" })
        .option("quorum", {
          type: "string",
          array: true,
          default: ["3/2/2", "5/3/3", "5/2/4", "3/3/1", "3/1/3"],
          describe: "Quorum sizes as N/R/W; can be repeated",
        })
        .option("trace", { type: "boolean", default: false, describe: "Print every message of every history" })
        .example("$0 register --histories 100000", "Search for bugs")
        .example("$0 register --seed 4711 --histories 1 --quorum 5/3/3 --trace", "Trace one history")
        .check(positiveIntegers("seed", "histories"))
        .check(({ quorum }) => quorum.map(parseQuorum).length > 0),
    ({ quorum, ...options }) => {
      for (const settings of quorum.map(parseQuorum)) if (!registerCommand(settings, options)) process.exitCode = 1;
    },
  )
  .command(
    "control",
    "Simulate clusters with 1, 3 and 5 SuperNodes that fail, lose disks and are replaced.",
    (command) =>
      command
        .option("seed", seedOption)
        .option("seeds", { type: "number", default: 30, describe: "Number of seeds per scenario" })
        .option("scenario", { choices: scenarioNames, describe: "Run only this scenario" })
        .option("trace", { type: "boolean", default: false, describe: "Print every event" })
        .example("$0 control --scenario chaos --seeds 1000", "Search for bugs in one scenario")
        .check(positiveIntegers("seed", "seeds")),
    async (options) => {
      if (!(await controlCommand(options))) process.exitCode = 1;
    },
  )
  .command(
    "fleet",
    "Simulate fifty machines that lose a rack, two machines and a new one, and are restarted rack by rack.",
    (command) =>
      command
        .option("seed", seedOption)
        .option("seeds", { type: "number", default: 2, describe: "Number of seeds to run" })
        .option("trace", { type: "boolean", default: false, describe: "Print every event" })
        .check(positiveIntegers("seed", "seeds")),
    async (options) => {
      if (!(await fleetCommand(options))) process.exitCode = 1;
    },
  )
  .strict()
  .wrap(100)
  .parse();
