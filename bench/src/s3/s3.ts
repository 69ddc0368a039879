/** The same S3 load on QuorumFS, MinIO, Garage and SeaweedFS, in turns. */
import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { checkRoom } from "../disk-room.js";
import { sleep } from "../load.js";
import { describeMachine } from "../machine.js";
import { versionOf } from "../peer-processes.js";
import { proportionalMemoryBytes } from "../proc.js";
import { writeResults } from "../results-file.js";
import { canModelHardDisk, evictFiles, mountHardDisk } from "./hard-disk.js";
import { isInNamespace, rerunInNamespace } from "./namespace.js";
import { cellOf, labelOf, reportOf, type Turn } from "./report.js";
import { hasTls, isAlone, isPeer, peers, type StartOptions, startStore, type StoreName, storeNames } from "./stores.js";
import {
  isSmall,
  type Load,
  loadBytesMax,
  type Measurement,
  measureStore,
  objectKibMax,
  operations,
  type Plan,
} from "./workload.js";

const defaultLoads = "4x64,4x1,132x32,256x32,1024x16,8192x8,65536x4";
const hardDiskLoads = "600x1,600x12,8192x4";
const allStores = storeNames.join().toLowerCase();
const onlyIfNamed: readonly StoreName[] = ["QuorumFS-KMS", "One-process-TLS", "Four-threads-alone"];
/** For small objects, and for what the stores keep free. */
const hardDiskSpareBytes = 8 * 2 ** 30;
const allOperations = operations.join().toLowerCase();

const usage = `npm run bench -- s3 [options]

Gives QuorumFS, MinIO, Garage and SeaweedFS the same S3 load in turns, with three storage servers each, and compares.
The peers and TLS need Linux, unshare and ip. A peer that is not on the PATH (minio, garage, weed) is left out.

  --rounds N         how often each store is started and measured (default 3)
  --seconds N        measured time of each row (default 5)
  --warm-up N        seconds of load before each row; tripled, up to 15, for our first small and large size (default 5)
  --settle N         seconds of rest after the start, before the idle memory is measured (default 0)
  --loads KIBxN,...  object sizes in KiB, each with its requests in flight (default ${defaultLoads})
  --parts MIB        upload larger objects in parts of this size, at least 5 (default: one PUT each)
  --rows A,B,...     some of ${allOperations} (default: all); only sizes up to 4 KiB are listed and deleted
  --stores A,B,...   some of ${allStores} (default: all)
                     With TLS, QuorumFS is three quorumfs-server, and requests are spread over them.
                     quorumfs-kms encrypts each object with SSE-KMS. one-process-tls sets --one-process, which puts
                     a machine's roles on one thread. four-threads-alone sets --s3-threads 4. These three run only if
                     they are named. A store that is alone is one server with one drive. Beside minio-alone, its
                     busiest thread is reported, and from that, its rate on eight cores is calculated.
  --gateways N       S3 gateways of QuorumFS without TLS (default 1)
  --baseline DIR     a built clone of another commit, which runs as the store "baseline"
  --directory DIR    where the data goes meanwhile (default: the system's temporary directory)
  --hard-disk        put the data on a model of one 7,200 rpm disk; needs root, gcc, pkg-config and libfuse3-dev.
                     GET reads each object once, in random order and not from the page cache. All sizes are deleted.
                     The defaults become the stores that are alone, and the loads ${hardDiskLoads}.
  --profile DIR      write CPU profiles of our servers without TLS there
  --name NAME        write bench/results/NAME.json (default: s3, or s3-hard-disk)
`;

interface Options extends Plan, StartOptions {
  readonly rounds: number;
  readonly settleMs: number;
  readonly loads: readonly Load[];
  readonly stores: readonly StoreName[];
  readonly onHardDisk: boolean;
  readonly name: string;
}

export async function benchS3(args: readonly string[]): Promise<void> {
  const options = parseOptions(args);
  if (typeof options === "string") {
    process.stderr.write(options === "help" ? usage : `${options}\n\n${usage}`);
    process.exitCode = options === "help" ? 0 : 2;
  } else if (options.onHardDisk && !isInNamespace) {
    process.exitCode = await rerunInNamespace(["--mount"]);
  } else if (options.stores.some((store) => isPeer(store) || hasTls(store) || isAlone(store)) && !isInNamespace) {
    process.exitCode = await rerunInNamespace();
  } else {
    const turns = await measureRounds({ ...options, directory: await temporaryDirectory(options) });
    if (turns.some(({ measurements }) => measurements.some(({ failed }) => failed > 0))) process.exitCode = 1;
  }
}

/** Returns the options, an error message, or `help`. */
function parseOptions(args: readonly string[]): Options | string {
  const { values } = parseArgs({
    args: [...args],
    options: {
      rounds: { type: "string", default: "3" },
      seconds: { type: "string", default: "5" },
      "warm-up": { type: "string", default: "5" },
      settle: { type: "string", default: "0" },
      loads: { type: "string" },
      parts: { type: "string" },
      rows: { type: "string", default: allOperations },
      stores: { type: "string" },
      gateways: { type: "string", default: "1" },
      baseline: { type: "string" },
      directory: { type: "string", default: tmpdir() },
      "hard-disk": { type: "boolean", default: false },
      profile: { type: "string" },
      name: { type: "string" },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) return "help";
  const rounds = Number(values.rounds);
  if (!Number.isInteger(rounds) || rounds < 1) return "--rounds must be a whole number above 0";
  const [measureMs, warmUpMs] = [Number(values.seconds) * 1000, Number(values["warm-up"]) * 1000];
  if (!(measureMs > 0 && warmUpMs >= 0)) return "--seconds must be above 0, and --warm-up at least 0";
  const settleMs = Number(values.settle) * 1000;
  if (!(settleMs >= 0)) return "--settle must be at least 0";
  const onHardDisk = values["hard-disk"];
  if (onHardDisk && !canModelHardDisk())
    return "--hard-disk needs root, FUSE, loop devices, gcc, pkg-config and libfuse3-dev";
  const loadList = values.loads ?? (onHardDisk ? hardDiskLoads : defaultLoads);
  const loads = [...new Set(loadList.split(","))].map((load) => {
    const [, kib, inFlight] = /^(\d+)x(\d+)$/.exec(load) ?? [];
    return { kib: Number(kib), inFlight: Number(inFlight) };
  });
  if (!loads.every(({ kib, inFlight }) => kib > 0 && kib <= objectKibMax && inFlight > 0)) {
    return `--loads must look like 256x32,1024x16, with sizes of 1 to ${objectKibMax} KiB`;
  }
  const partBytes = values.parts === undefined ? undefined : Math.round(Number(values.parts) * 2 ** 20);
  if (partBytes !== undefined && !(partBytes >= 5 * 2 ** 20)) return "--parts must be at least 5";
  const gateways = Number(values.gateways);
  if (!Number.isInteger(gateways) || gateways < 1) return "--gateways must be a whole number above 0";
  const rows = chosen(operations, values.rows);
  if (!rows) return `--rows must be some of ${allOperations}`;
  const { directory, profile, name = onHardDisk ? "s3-hard-disk" : "s3", baseline } = values;
  const available = storeNames.filter((store) => !store.startsWith("Baseline") || baseline !== undefined);
  const stores =
    values.stores === undefined
      ? available.filter((store) => !onlyIfNamed.includes(store) && (!onHardDisk || isAlone(store)))
      : chosen(available, values.stores);
  if (!stores) return `--stores must be some of ${allStores}; baseline needs --baseline`;
  const plan = { rounds, measureMs, warmUpMs, settleMs, loads, partBytes, operations: rows };
  return { ...plan, stores, gateways, baseline, directory, onHardDisk, profile, name };
}

/** Returns undefined if the comma-separated list has an unknown name. */
export function chosen<Name extends string>(names: readonly Name[], list: string): readonly Name[] | undefined {
  const wanted = new Set(list.toLowerCase().split(","));
  const found = names.filter((name) => wanted.has(name.toLowerCase()));
  return found.length === wanted.size ? found : undefined;
}

/** Makes a directory for the stores' gigabytes, which is removed even if the benchmark is interrupted. */
async function temporaryDirectory({ directory: parent, loads, onHardDisk }: Options): Promise<string> {
  const copies = 3;
  const storedBytes = loads.filter((load) => !isSmall(load)).length * loadBytesMax * copies;
  await checkRoom(parent, storedBytes, "use fewer --loads or another --directory");
  const directory = await mkdtemp(resolve(parent, "quorumfs-bench-"));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
  return onHardDisk ? mountHardDisk(directory, storedBytes + hardDiskSpareBytes) : directory;
}

async function measureRounds(options: Options): Promise<readonly Turn[]> {
  const { rounds, measureMs, warmUpMs, settleMs } = options;
  const startedAt = new Date().toISOString();
  const machine = describeMachine();
  print(`${machine.cores} cores of ${machine.cpu}, ${machine.system}, Node ${machine.node}`);
  const versions = installedPeers(options.stores);
  const stores = options.stores.filter((store) => !isPeer(store) || store in versions);
  const turns: Turn[] = [];
  for (let round = 1; round <= rounds; round += 1) {
    for (const store of stores) {
      print(`\nround ${round}, ${store}, at ${process.uptime().toFixed(0)} s`);
      turns.push(await measureTurn(store, options));
    }
    // After every round, so that an interrupted run has results too.
    print(`\nMedians after ${round} of ${rounds} rounds:\n\n${reportOf(turns)}`);
    await writeResults(options.name, {
      benchmark: "s3",
      startedAt,
      machine,
      ...(options.onHardDisk && { disk: "a model of a hard disk" }),
      versions,
      measureMs,
      warmUpMs,
      settleMs,
      turns,
    });
  }
  return turns;
}

/** Returns the versions of the peers that are on the PATH, and reports the others. */
function installedPeers(stores: readonly StoreName[]): Readonly<Record<string, string>> {
  const versions: Record<string, string> = {};
  for (const store of stores.filter(isPeer)) {
    const { program, versionArgument } = peers[store];
    const version = versionOf(program, versionArgument);
    print(version === undefined ? `${store} is left out: ${program} is not on the PATH` : `${store} ${version}`);
    if (version !== undefined) versions[store] = version;
  }
  return versions;
}

/** Only one store runs at a time, on empty directories, so that none does background work while another is measured. */
async function measureTurn(name: StoreName, options: Options): Promise<Turn> {
  // Completes the removal of the previous store's data.
  spawnSync("sync", ["--file-system", options.directory]);
  await using store = await startStore(name, options);
  await sleep(options.settleMs);
  const measurements: Measurement[] = [];
  const turn = { store: name, idleMemoryBytes: proportionalMemoryBytes(store.pids), measurements };
  const evict = options.onHardDisk ? () => evictFiles(options.directory) : undefined;
  for await (const row of measureStore(store, options.loads, { ...options, evict, isPrecompiled: isPeer(name) })) {
    measurements.push(row);
    print(`  ${labelOf(row).padEnd(28)}${cellOf([turn], name, row)}${row.failed > 0 ? `, ${row.failed} failed` : ""}`);
  }
  return turn;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
