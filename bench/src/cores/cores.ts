import { execFileSync } from "node:child_process";
import { parseArgs } from "node:util";
import { BenchCluster } from "../bench-cluster.js";
import { describeMachine } from "../machine.js";
import { writeResults } from "../results-file.js";
import { TaskProcess } from "../task-process.js";
import type { LoaderTask } from "./loader.js";

const usage = `npm run bench -- cores [options]

Confines a cluster and its clients to one core with taskset, then to several, and compares the rates for 1 KiB files. There is
one client process per core. The second row shows what more cores give without --processes. The last row has a separate cluster
on each core, which is the most that this machine can give. Needs Linux.

  --cpus A,B,...  the cores to use, at least two (default 0,1)
  --replicas N    number of DataNode services that share these cores (default 1)
  --seconds N     measured time of each figure (default 5)
  --warm-up N     seconds of load before each figure, while V8 compiles on the same cores (default 10)
  --name NAME     write bench/results/NAME.json (default: cores)
`;

/** For each client: enough to keep a core busy while others wait for the disk. */
const inFlight = 256;
const turnMs = 1000;

interface Setup {
  readonly cpus: readonly string[];
  readonly processes: number;
  readonly replicas: number;
  readonly measureMs: number;
}

/** A running cluster with its clients. */
interface Contestant {
  /** @returns operations per second */
  readonly run: (kind: LoaderTask["kind"], measureMs: number) => Promise<number>;
  readonly stop: () => Promise<void>;
}

/** Measures how a DataNode service scales with cores. */
export async function benchCores(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      cpus: { type: "string", default: "0,1" },
      replicas: { type: "string", default: "1" },
      seconds: { type: "string", default: "5" },
      "warm-up": { type: "string", default: "10" },
      name: { type: "string", default: "cores" },
      help: { type: "boolean", default: false },
    },
  });
  const all = {
    cpus: values.cpus.split(","),
    replicas: Number(values.replicas),
    measureMs: Number(values.seconds) * 1000,
  };
  const timing = { measureMs: all.measureMs, warmUpMs: Number(values["warm-up"]) * 1000 };
  const areNumbersValid = timing.measureMs > 0 && timing.warmUpMs >= 0 && all.replicas >= 1;
  if (values.help || !/^\d+(,\d+)+$/.test(values.cpus) || !areNumbersValid) {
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
  const contestants: Contestant[] = [];
  try {
    for (const setup of setups) contestants.push(await start(setup));
    for (const cpu of all.cpus) contestants.push(await start({ ...all, cpus: [cpu], processes: 1 }));
    const runs = [...contestants.slice(0, setups.length), together(contestants.slice(setups.length))];
    const overwrites = await ratesInTurns(runs, "overwrite", timing);
    const reads = await ratesInTurns(runs, "read", timing);
    const rows = [
      ...setups.map((setup) => ({ ...setup, clusters: 1 })),
      { ...all, processes: 1, clusters: all.cpus.length },
    ].map((setup, index) => ({ ...setup, overwrites: overwrites[index], reads: reads[index] }));
    print(["cores", "clusters", "processes", "overwrites/s", "reads/s"]);
    for (const [index, { cpus, clusters, processes }] of rows.entries()) {
      print([cpus.length, clusters, processes, describeRate(overwrites, index), describeRate(reads, index)]);
    }
    await writeResults(values.name, { ...about, rows });
  } finally {
    await Promise.all(contestants.map((contestant) => contestant.stop()));
  }
}

async function start({ cpus, processes, replicas }: Setup): Promise<Contestant> {
  // Every process started from here on inherits this.
  execFileSync("taskset", ["--cpu-list", "--pid", cpus.join(","), String(process.pid)]);
  const cluster = await BenchCluster.start({ replicas, dataNodeArgs: ["--processes", String(processes)] });
  const module = new URL("loader.js", import.meta.url);
  const loaders = cpus.map(() => new TaskProcess<LoaderTask, number>({ name: "load", module, execArgv: [] }));
  return {
    run: async (kind, measureMs) => {
      const task = { kind, endpoint: cluster.superNode.address, inFlight, measureMs };
      return (await Promise.all(loaders.map((loader) => loader.run(task)))).reduce((sum, rate) => sum + rate);
    },
    stop: async () => {
      await Promise.all(loaders.map((loader) => loader[Symbol.asyncDispose]()));
      await cluster[Symbol.asyncDispose]();
    },
  };
}

/** Runs the load on all clusters at once, and adds up their rates. */
function together(contestants: readonly Contestant[]): Pick<Contestant, "run"> {
  return {
    run: async (kind, measureMs) =>
      (await Promise.all(contestants.map(({ run }) => run(kind, measureMs)))).reduce((sum, rate) => sum + rate),
  };
}

/** The mean rate of each cluster. They take turns, so that variations in the machine's speed affect all equally. */
async function ratesInTurns(
  contestants: readonly Pick<Contestant, "run">[],
  kind: LoaderTask["kind"],
  { warmUpMs, measureMs }: { readonly warmUpMs: number; readonly measureMs: number },
): Promise<readonly number[]> {
  for (const { run } of contestants) await run(kind, warmUpMs);
  const turns = Math.ceil(measureMs / turnMs);
  const totals = contestants.map(({ run }) => ({ run, rate: 0 }));
  for (let turn = 0; turn < turns; turn += 1) {
    for (const total of totals) total.rate += (await total.run(kind, measureMs / turns)) / turns;
  }
  return totals.map(({ rate }) => rate);
}

function describeRate(rates: readonly number[], index: number): string {
  const [first = 0, rate = 0] = [rates[0], rates[index]];
  return `${rate.toFixed(0)} (${(rate / first).toFixed(2)}×)`;
}

function print(cells: readonly (string | number)[]): void {
  process.stdout.write(`${cells.map((cell) => String(cell).padStart(16)).join("")}\n`);
}
