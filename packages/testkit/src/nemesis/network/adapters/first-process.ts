/** What `isolate.ts` starts inside the namespaces. */
import { networkInterfaces } from "node:os";
import { assert } from "@quorumfs/core";
import { machineClock } from "@quorumfs/workload-generator";
import { type NetworkConfig, runNetwork } from "../run.js";
import { Lan } from "./lan.js";

assert(process.pid === 1 && Object.keys(networkInterfaces()).length === 0, "a run has namespaces of its own");
// The command has ended, perhaps by kill -9.
process.stdin.resume().once("close", () => process.exit(1));

const [directory = "", configText = ""] = process.argv.slice(2);
const config = JSON.parse(configText) as NetworkConfig;
const printLine = (line: string): void => void process.stderr.write(`${line}\n`);
printLine(`seed ${config.seed}`);
const report = await runNetwork({ config, lan: await Lan.start(directory, config), clock: machineClock(), printLine });
process.stdout.write(`${JSON.stringify({ servers: config.servers, seed: config.seed, ...report })}\n`, () =>
  process.exit(report.violations.length === 0 ? 0 : 1),
);
