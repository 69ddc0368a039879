/** What each layer adds to an upload on one machine. A CPU profile shows neither waiting nor what is spread thinly. */
import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { serverRuntime } from "@quorumfs/platform";
import { BenchCluster } from "../bench-cluster.js";
import { describeMachine } from "../machine.js";
import { versionOf } from "../peer-processes.js";
import { diskFlushes, threadWaits } from "../proc.js";
import { writeResults } from "../results-file.js";
import { TaskProcess } from "../task-process.js";
import type { S3Client } from "./client.js";
import type { ServeTask, Work } from "./ladder-server.js";
import { isInNamespace, rerunInNamespace } from "./namespace.js";
import type { Store } from "./quorumfs.js";
import { format, markdown } from "./report.js";
import { startAlone, startStore } from "./stores.js";
import { loadBytesMax, run } from "./workload.js";

const usage = `npm run bench -- ladder [options]

Uploads to a bare HTTP server, then adds our layers one at a time, up to quorumfs-server on one machine, and MinIO if it
is on the PATH. Needs Linux, unshare and ip, and a disk that nothing else writes to.

  --kib N          object size (default 256)
  --in-flight N    requests at once (default 32)
  --seconds N      measured time of each rung (default 5)
  --warm-up N      seconds of load before that (default 15)
  --directory DIR  where the data goes meanwhile (default: the system's temporary directory)
  --name NAME      write bench/results/NAME.json (default: ladder)
`;

const rungs: Readonly<Record<string, (directory: string) => Promise<Store>>> = {
  HTTP: (directory) => startBare("http", directory),
  "+ MD5": (directory) => startBare("md5", directory),
  "+ SHA-256 and CRC-32C": (directory) => startBare("hashes", directory),
  "+ a synced file": (directory) => startBare("file", directory),
  "+ rename and directory sync": (directory) => startBare("rename", directory),
  "+ SDK, hop, chunk store and index": (directory) => startBare("chunks", directory),
  "+ vote and KEEP": (directory) => startBare("vote", directory),
  "+ gateway, access checks and hash threads": (directory) => startAlone({ directory, flags: ["--no-one-process"] }),
  "in one process": (directory) => startAlone({ directory }),
  MinIO: (directory) => startStore("MinIO-alone", { directory, profile: undefined }),
};

export async function benchLadder(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      kib: { type: "string", default: "256" },
      "in-flight": { type: "string", default: "32" },
      seconds: { type: "string", default: "5" },
      "warm-up": { type: "string", default: "15" },
      directory: { type: "string", default: tmpdir() },
      name: { type: "string", default: "ladder" },
      help: { type: "boolean", default: false },
    },
  });
  const load = { kib: Number(values.kib), inFlight: Number(values["in-flight"]) };
  const plan = { ...load, measureMs: 1000 * Number(values.seconds), warmUpMs: 1000 * Number(values["warm-up"]) };
  if (values.help || !Object.values(plan).every((value) => Number.isInteger(value) && value > 0)) {
    process.stderr.write(usage);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  if (!isInNamespace) {
    process.exitCode = await rerunInNamespace();
    return;
  }
  const content = randomBytes(load.kib * 1024);
  const requestsMax = loadBytesMax / content.length;
  let puts = 0;
  const put = (client: S3Client) => client.put(String(puts++), content);
  const rows = [];
  for (const [rung, start] of Object.entries(rungs)) {
    if (rung === "MinIO" && versionOf("minio") === undefined) continue;
    process.stderr.write(`${rung} ...\n`);
    await using store = await start(values.directory);
    await run(store, put, { ...load, durationMs: plan.warmUpMs, requestsMax });
    const before = { puts, waits: threadWaits(store.pids), flushes: diskFlushes() };
    const measured = await run(store, put, { ...load, durationMs: plan.measureMs, requestsMax });
    if (measured.failed > 0) throw new Error(`${measured.failed} uploads failed: ${measured.firstError}`);
    rows.push({
      rung,
      mibPerSecond: (measured.unitsPerSecond * load.kib) / 1024,
      cpuMs: measured.serverMicroseconds / 1000,
      cores: (measured.unitsPerSecond * measured.serverMicroseconds) / 1e6,
      waits: (threadWaits(store.pids) - before.waits) / (puts - before.puts),
      flushes: (diskFlushes() - before.flushes) / (puts - before.puts),
    });
  }
  const head = ["rung", "MiB/s", "CPU ms each", "cores busy", "waits each", "flushes each"];
  const cells = rows.map(({ rung, mibPerSecond, ...costs }) => [
    rung,
    format(mibPerSecond),
    ...Object.values(costs).map((cost) => format(cost, 1)),
  ]);
  process.stdout.write(`${markdown([head, ...cells])}\n`);
  await writeResults(values.name, { machine: describeMachine(), ...plan, rows });
}

async function startBare(kind: Work, parent: string): Promise<Store> {
  const cluster = kind === "chunks" || kind === "vote" ? await BenchCluster.start({ parent, replicas: 1 }) : undefined;
  const directory = await mkdtemp(join(parent, "quorumfs-bench-"));
  const module = new URL("ladder-server.js", import.meta.url);
  const server = new TaskProcess<ServeTask, string>({ name: "server", module, execArgv: serverRuntime.nodeOptions });
  return {
    endpoints: [{ address: await server.run({ kind, directory, endpoint: cluster?.superNode.address }) }],
    credentials: { accessKey: "unchecked", secretKey: "unchecked" },
    pids: [server, ...(cluster?.servers ?? [])].map(({ pid }) => pid),
    [Symbol.asyncDispose]: async () => {
      await server[Symbol.asyncDispose]();
      await cluster?.[Symbol.asyncDispose]();
      await rm(directory, { recursive: true, force: true });
    },
  };
}
