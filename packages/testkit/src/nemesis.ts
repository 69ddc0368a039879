/** `npm run nemesis --`: runs a cluster of real processes under load and faults, and checks its guarantees. */
import { QuorumError } from "@quorumfs/core";
import { systemRandom, installedVersion } from "@quorumfs/platform";
import { runBinary, type Running } from "@quorumfs/service/process";
import { thisMachine } from "./nemesis/adapters/machine.js";
import { requireReportDir, writeReport } from "./nemesis/adapters/write-report.js";
import { runDailyCommand } from "./nemesis/daily/command.js";
import { runFleetCommand } from "./nemesis/fleet/command.js";
import { runNetworkCommand } from "./nemesis/network/command.js";
import { type NemesisConfig, nemesisConfig, settings } from "./nemesis/options.js";
import { reportAsTable } from "./nemesis/report/table.js";
import { runNemesis } from "./nemesis/run.js";

const version = installedVersion();

if (process.argv[2] === "daily") await runDailyCommand();
else if (process.argv[2] === "network") await runNetworkCommand();
else if (process.argv[2] === "fleet") await runFleetCommand();
else await runFaultsCommand();

function runFaultsCommand(): Promise<void> {
  return runBinary({
    name: "nemesis",
    description: [
      "Runs a cluster of real processes on this machine under load, injects faults, and then checks",
      "the guarantees: no acknowledged write is lost or damaged, no deleted file comes back, every",
      "history is linearizable, and all replicas end up in sync. No health check may stay green for",
      "15 s while requests fail, and no replica that is behind may be said to be in sync.",
      "",
      "Faults:",
      "kill: sends SIGKILL to DataNodes and clients",
      "pause: suspends processes with SIGSTOP",
      "partition: splits the network",
      "one-way: cuts one direction of a link",
      "slow: adds latency or limits bandwidth",
      "disk-full: fills a DataNode's volume (needs permission to mount)",
      "bit-flip: flips bits in stored data",
      "lose-disk: empties a disk, or rolls it back to an older copy",
      "swap-disk: adds a machine with --disks, replaces one of its disks, and removes the machine",
      "join, drain: adds and removes DataNodes",
      "resize: changes the number of copies",
      "scheme: changes the erasure coding scheme",
      "supernode: kills or suspends the SuperNode; with several, the leader, which is also cut off",
      "gateway: kills or suspends an S3 gateway",
      "restore: sets all SuperNodes, and perhaps a DataNode, back to a snapshot; all boot in any order",
      "lose-directory: removes a DataNode's records/ or chunks/",
      "clock: boots a machine with a clock that is up to two years off (needs faketime)",
      "power-loss: shuts a machine's file system down without a flush, kills it, and mounts it again",
      "freeze: makes every write to a machine's disk wait for 30 s",
      "no-volume: boots a machine once without its volume (these three need a loop device and perl)",
      "clone: boots a copy of a machine at another address, and pauses the original",
      "",
      "If a guarantee is violated, the command exits with 1 and keeps the logs and data. The printed",
      "seed repeats the same faults, though not their exact timing. Ctrl-C stops the run and reports",
      "the results so far.",
    ].join("\n"),
    version,
    settings,
    examples: [
      ["$0 --minutes 10 --report out", "The default faults for ten minutes, with a timeline in out/report.html"],
      ["$0 --servers 1 --minutes 3", "A single quorumfs-server, with power loss and a frozen disk"],
      ["$0 --faults kill,supernode --minutes 2", "Only process failures"],
      ["$0 --faults partition,one-way,slow --nodes 3 --seed 7", "Only network faults, on three DataNodes, with seed 7"],
      ["$0 --faults bit-flip,lose-disk,disk-full --ops-rate 30", "Only disk faults, under light load"],
      ["$0 --supernodes 3 --faults supernode,join,drain --leader-kills 200", "Measure the time of 200 failovers"],
      ["$0 --tls --encrypt --supernodes 3 --gateways 2", "With TLS, encryption at rest, three SuperNodes and S3"],
      ["$0 daily --help", "Daily use instead: no faults, default settings and small volumes"],
      ["$0 network --help", "Long faults of a real network instead, between machines in namespaces"],
      ["$0 fleet --help", "Twelve machines in three racks instead, behind HAProxy"],
    ],
    configOf: (values) => nemesisConfig(values, Math.floor(systemRandom().fraction() * 2 ** 32)),
    start: async (config) => start(config),
  });
}

function start(config: NemesisConfig): Running {
  const stop = new AbortController();
  const ended = run(config, stop.signal);
  // `runBinary` learns of a failure through `ended`. Until it waits for that, it must not be an unhandled rejection.
  ended.catch(() => undefined);
  return {
    ended,
    close: async () => {
      stop.abort();
      // Violations found before Ctrl-C still set the exit code.
      await ended;
    },
  };
}

async function run(config: NemesisConfig, signal: AbortSignal): Promise<void> {
  await requireReportDir(config);
  const machine = thisMachine();
  try {
    const printLine = (line: string): void => void process.stderr.write(`${line}\n`);
    const result = await runNemesis({ config, version, command: commandOf(config), machine, signal, printLine });
    await writeReport(result, config);
    const { report } = result;
    await writeReport(result, { reportDir: report.evidence, markdown: undefined });
    process.stdout.write(config.json ? `${JSON.stringify(report, undefined, 2)}\n` : `\n${reportAsTable(report)}`);
    if (report.violations.length > 0) {
      throw new QuorumError({
        code: "internal",
        message: `${report.violations.length} violations; see ${report.evidence ?? "the report"}`,
      });
    }
  } finally {
    await machine.close();
  }
}

/** The command line that repeats a run. */
function commandOf(config: NemesisConfig): string {
  const { minutes, faults, seed, servers, nodes, replicas, zones, clients, superNodes, leaderKills, gateways } = config;
  return [
    ...["npm run nemesis --", `--minutes ${minutes}`, `--faults ${faults.join(",")}`, `--seed ${seed}`],
    ...(servers > 0 ? [`--servers ${servers}`] : [`--nodes ${nodes}`, `--replicas ${replicas}`]),
    ...[`--zones ${zones.join(",")}`, `--clients ${clients}`],
    `--ops-rate ${config.operationsPerSecond}`,
    ...(config.tls ? ["--tls"] : []),
    ...(config.encrypt ? ["--encrypt"] : []),
    ...(superNodes > 1 ? [`--supernodes ${superNodes}`] : []),
    ...(leaderKills > 0 ? [`--leader-kills ${leaderKills}`] : []),
    ...(gateways > 0 && servers === 0 ? [`--gateways ${gateways}`] : []),
  ].join(" ");
}
