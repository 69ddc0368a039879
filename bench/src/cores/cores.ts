import { execFileSync } from "node:child_process";
import { parseArgs } from "node:util";
import { BenchCluster } from "../bench-cluster.js";
import { describeMachine } from "../machine.js";
import { writeResults } from "../results-file.js";
import { TaskProcess } from "../task-process.js";
import type { LoaderTask } from "./loader.js";

const usage = `npm run bench -- cores [options]

Confines a cluster and its clients to one core with taskset, then to several, and compares the rates for 1 KiB files. There is
one client process per core. The middle row shows what more cores give without --processes. Needs Linux.

  --cpus A,B,...  the cores to use, at least two (default 0,1)
  --replicas N    number of DataNode services that share these cores (default 1)
  --seconds N     measured time of each figure (default 5)
`;

/** For each client: enough to keep a core busy while others wait for the disk. */
const inFlight = 256;

interface Setup {
  readonly cpus: readonly string[];
  readonly processes: number;
  readonly replicas: number;
  readonly measureMs: number;
}

/** How the work of a DataNode service grows with its cores. */
export async function benchCores(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      cpus: { type: "string", default: "0,1" },
      replicas: { type: "string", default: "1" },
      seconds: { type: "string", default: "5" },
      help: { type: "boolean", default: false },
    },
  });
  const all = {
    cpus: values.cpus.split(","),
    replicas: Number(values.replicas),
    measureMs: Number(values.seconds) * 1000,
  };
  if (values.help || !/^\d+(,\d+)+$/.test(values.cpus) || !(all.measureMs > 0 && all.replicas >= 1)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  const about = { benchmark: "cores", startedAt: new Date().toISOString(), machine: describeMachine() };
  const setups = [
    { ...all, cpus: all.cpus.slice(0, 1), processes: 1 },
    { ...all, processes: 1 },
    { ...all, processes: all.cpus.length },
  ];
  const rows = [];
  print(["cores", "processes", "overwrites/s", "reads/s"]);
  for (const setup of setups) {
    const row = { ...setup, ...(await measure(setup)) };
    rows.push(row);
    const [first = row] = rows;
    const rate = (kind: "overwrites" | "reads") => `${row[kind].toFixed(0)} (${(row[kind] / first[kind]).toFixed(2)}×)`;
    print([setup.cpus.length, setup.processes, rate("overwrites"), rate("reads")]);
  }
  await writeResults("cores", { ...about, rows });
}

async function measure({ cpus, processes, replicas, measureMs }: Setup) {
  // Every process started from here on inherits this.
  execFileSync("taskset", ["--cpu-list", "--pid", cpus.join(","), String(process.pid)]);
  await using cluster = await BenchCluster.start({ replicas, dataNodeArgs: ["--processes", String(processes)] });
  const module = new URL("loader.js", import.meta.url);
  const loaders = cpus.map(() => new TaskProcess<LoaderTask, number>({ name: "load", module, execArgv: [] }));
  const run = async (kind: LoaderTask["kind"]) => {
    const task = { kind, endpoint: cluster.superNode.address, inFlight, measureMs };
    return (await Promise.all(loaders.map((loader) => loader.run(task)))).reduce((sum, rate) => sum + rate);
  };
  try {
    await run("prepare");
    return { overwrites: await run("overwrite"), reads: await run("read") };
  } finally {
    await Promise.all(loaders.map((loader) => loader[Symbol.asyncDispose]()));
  }
}

function print(cells: readonly (string | number)[]): void {
  process.stdout.write(`${cells.map((cell) => String(cell).padStart(16)).join("")}\n`);
}
