/** `npm run bench -- aged`: S3 requests to a store that is much larger than its server's memory. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { lockDirectory } from "@quorumfs/platform";
import { checkRoom } from "../disk-room.js";
import { describeMachine } from "../machine.js";
import { versionOf } from "../peer-processes.js";
import { writeResults } from "../results-file.js";
import { canModelHardDisk, createImage, type DiskName, diskNames, mountImage } from "../s3/hard-disk.js";
import { isInNamespace, rerunInNamespace } from "../s3/namespace.js";
import { chosen } from "../s3/s3.js";
import { generate } from "./generate.js";
import { type JobFigures, measureJob, warmGets } from "./job-figures.js";
import { jobs } from "./jobs.js";
import { Machine } from "./machine.js";
import { MemoryLimit } from "../memory-limit.js";
import { measureRows, type Plan, type Row, rowNames } from "./rows.js";
import { startServer, type StoreName, storeNames } from "./server.js";
import { startThree } from "./three-servers.js";

const jobNames = Object.keys(jobs);

const usage = `npm run bench -- aged [options]

Measures one server with a large store, under a memory limit and with cold caches. Each store is generated once, as an
ext4 image, and kept for later runs. Needs root, FUSE, loop devices, gcc, pkg-config and libfuse3-dev.

  --objects N,...    sizes of the stores (default 200000); a million take 7 GB, and 16 GB in MinIO, which gets
                     only the first size
  --stores A,B,...   some of ${storeNames.join()} (default quorumfs, and minio without --jobs)
  --three            three servers with TLS on one volume, each with its own limit; they are filled through S3
  --disks A,B,...    some of ${diskNames.join()} (default: all); cloud takes 1 ms a request, and many at once
  --rows A,B,...     some of ${rowNames.join()} (default: all); delete needs put
  --jobs A,B,...     instead of the rows, measure warm GETs during these jobs, on a copy of the image: all, quick (all but
                     rebuild), or some of ${jobNames.join()}
  --memory MIB       the server's limit, including its page cache (default 512)
  --clients N        requests in flight (default 32)
  --rounds N         how often each store takes its turn (default 1)
  --seconds N        measured time of each row or job (default 5)
  --warm-up N        seconds of load after each start (default 10)
  --baseline DIR     a built clone of another commit, which runs as the store "baseline"
  --directory DIR    where the images are kept (default: quorumfs-aged in the system's temporary directory)
  --generate-only    make the images that are missing, and measure nothing
  --name NAME        write bench/results/NAME.json (default: aged)
`;

interface Options extends Plan {
  readonly sizes: readonly number[];
  readonly stores: readonly StoreName[];
  readonly isThree: boolean;
  readonly disks: readonly DiskName[];
  readonly jobs: readonly string[];
  readonly rounds: number;
  readonly memoryBytes: number;
  readonly baseline: string | undefined;
  readonly directory: string;
  readonly name: string;
}

interface Turn {
  readonly store: StoreName;
  readonly objects: number;
  readonly disk: DiskName;
}

export async function benchAged(args: readonly string[]): Promise<void> {
  const options = parseOptions(args);
  if (typeof options === "string") {
    process.stderr.write(options === "help" ? usage : `${options}\n\n${usage}`);
    process.exitCode = options === "help" ? 0 : 2;
  } else if (isInNamespace) await measureAll(options);
  else process.exitCode = await rerunInNamespace(["--mount"]);
}

/** Returns the options, an error message, or `help`. */
function parseOptions(args: readonly string[]): Options | string {
  const { values } = parseArgs({
    args: [...args],
    options: {
      objects: { type: "string", default: "200000" },
      stores: { type: "string" },
      three: { type: "boolean", default: false },
      disks: { type: "string", default: diskNames.join() },
      rows: { type: "string", default: rowNames.join() },
      jobs: { type: "string" },
      memory: { type: "string", default: "512" },
      clients: { type: "string", default: "32" },
      rounds: { type: "string", default: "1" },
      seconds: { type: "string", default: "5" },
      "warm-up": { type: "string", default: "10" },
      baseline: { type: "string" },
      directory: { type: "string", default: join(tmpdir(), "quorumfs-aged") },
      "generate-only": { type: "boolean", default: false },
      name: { type: "string", default: "aged" },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) return "help";
  const { baseline, name, three: isThree } = values;
  const sizes = values.objects.split(",").map(Number);
  const [memoryMib, clients, rounds] = [Number(values.memory), Number(values.clients), Number(values.rounds)];
  if (![...sizes, memoryMib, clients, rounds].every((number) => Number.isInteger(number) && number > 0))
    return "--objects, --memory, --clients and --rounds must be whole numbers above 0";
  const [measureMs, warmUpMs] = [Number(values.seconds) * 1000, Number(values["warm-up"]) * 1000];
  if (!(measureMs > 0 && warmUpMs >= 0)) return "--seconds must be above 0, and --warm-up at least 0";
  const stores = chosen(storeNames, values.stores ?? (values.jobs ? "quorumfs" : "quorumfs,minio"));
  const disks = values["generate-only"] ? [] : chosen(diskNames, values.disks);
  const rows = chosen(rowNames, values.rows);
  const wanted = chosenJobs(values.jobs);
  if (!stores || !disks || !rows || !wanted) return "--stores, --disks, --rows or --jobs has an unknown name";
  const plan = { rows, jobs: wanted, clients, measureMs, warmUpMs, memoryBytes: memoryMib * 2 ** 20 };
  const options = {
    ...plan,
    rounds,
    sizes,
    stores,
    isThree,
    disks,
    baseline,
    directory: resolve(values.directory),
    name,
  };
  return obstacleTo(options) ?? options;
}

function obstacleTo({ jobs: wanted, stores, isThree, rows, baseline }: Options): string | undefined {
  if (wanted.length > 0 && (isThree || stores.includes("minio"))) return "--three and the store minio have no --jobs";
  if (isThree && stores.some((store) => store !== "quorumfs" && store !== "minio"))
    return "--three has only the stores quorumfs and minio";
  if (rows.includes("delete") && !rows.includes("put")) return "the row delete needs the row put";
  if (stores.includes("baseline") && baseline === undefined) return "the store baseline needs --baseline";
  if (stores.includes("minio") && !versionOf("minio")) return "minio is not on the PATH; choose other --stores";
  return canModelHardDisk() ? undefined : "this needs root, FUSE, loop devices, gcc, pkg-config and libfuse3-dev";
}

function chosenJobs(list: string | undefined): readonly string[] | undefined {
  if (list === undefined) return [];
  if (list === "quick") return jobNames.filter((name) => name !== "rebuild");
  return list === "all" ? jobNames : chosen(jobNames, list);
}

async function measureAll(options: Options): Promise<void> {
  const { sizes, stores, disks, clients, measureMs, warmUpMs, memoryBytes } = options;
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
  const kinds = sizes.flatMap((objects) =>
    stores.filter((store) => store !== "minio" || objects === sizes[0]).map((store) => ({ store, objects })),
  );
  for (const kind of kinds) await generateIfMissing(kind, options);
  const about = { benchmark: "aged", startedAt: new Date().toISOString(), machine: describeMachine() };
  const versions = stores.includes("minio") ? { MinIO: versionOf("minio") } : {};
  const turns = [];
  const round = disks.flatMap((disk) => kinds.map((kind) => ({ ...kind, disk })));
  for (const turn of Array.from({ length: options.rounds }, () => round).flat()) {
    turns.push({ ...turn, ...(await (options.jobs.length > 0 ? measureJobs : measureTurn)(turn, options)) });
    // After every turn, so that an interrupted run has results too.
    await writeResults(options.name, { ...about, versions, memoryBytes, clients, measureMs, warmUpMs, turns });
  }
}

function imageOf({ store, objects }: Omit<Turn, "disk">, { directory, isThree }: Options): string {
  return join(directory, `${store}${isThree ? "-three" : ""}-${objects}.ext4`);
}

async function generateIfMissing({ store, objects }: Omit<Turn, "disk">, options: Options): Promise<void> {
  const { directory, baseline, isThree } = options;
  const image = imageOf({ store, objects }, options);
  if (existsSync(image)) return;
  print(`generating ${image}`);
  const draft = `${image}.new`;
  mkdirSync(directory, { recursive: true });
  rmSync(draft, { force: true });
  const bytes = objects * (store === "minio" ? 16_000 : 7000) * (isThree ? 3 : 1);
  await checkRoom(directory, bytes, "use fewer --objects or another --directory");
  // The image is sparse. Its size leaves room for a rebuild, and gives MinIO enough inodes.
  createImage(draft, 3 * bytes + 4 * 2 ** 30);
  {
    using volume = mountImage(draft, "unsynced");
    await generate(store, { volume: volume.path, objects, baseline, isThree });
  }
  spawnSync("sync", [draft]);
  renameSync(draft, image);
}

async function measureTurn(turn: Turn, options: Options): Promise<{ startMs: number; rows: readonly Row[] }> {
  const { store: name, objects, disk } = turn;
  using limit = new MemoryLimit(options.memoryBytes);
  using second = new MemoryLimit(options.memoryBytes);
  using third = new MemoryLimit(options.memoryBytes);
  const limits = [limit, second, third];
  const launchers = limits.map(({ launcher }) => launcher);
  using volume = mountImage(imageOf(turn, options), disk);
  const sinceMs = performance.now();
  await using store = await (options.isThree
    ? startThree(name, volume.path, launchers)
    : startServer(name, { ...options, volume: volume.path, launcher: limit.launcher }));
  const startMs = performance.now() - sinceMs;
  print(`\n${name}, ${objects} objects, ${disk} disk: ready after ${(startMs / 1000).toFixed(1)} s`);
  printCells(["", "per s", "p99 ms", "CPU µs", "reads", "in flight", "blocking", "own MiB", "failed"]);
  const evict = (): void => {
    spawnSync("sync", ["--file-system", volume.path]);
    for (const one of limits) one.evict();
  };
  const rows: Row[] = [];
  for await (const row of measureRows(store, { ...options, objects, statPath: volume.statPath, evict })) {
    rows.push(row);
    printCells([
      row.row,
      ...[row.perSecond, row.p99Ms, row.serverMicroseconds].map((figure) => figure.toFixed(0)),
      ...[row.readsPerRequest, row.readsInFlight].map((figure) => figure.toFixed(1)),
      ...[row.blockingReads, row.anonymousBytes / 2 ** 20, row.failed].map((figure) => figure.toFixed(0)),
    ]);
    if (row.firstError === undefined) continue;
    print(row.firstError);
    process.exitCode = 1;
  }
  return { startMs, rows };
}

async function measureJobs(turn: Turn, options: Options): Promise<{ jobs: Record<string, JobFigures> }> {
  const { store: name, objects, disk } = turn;
  using limit = new MemoryLimit(options.memoryBytes);
  using copy = await copyOf(imageOf(turn, options), options);
  using volume = mountImage(copy.path, disk);
  await using machine = new Machine({ name, objects, limit, volume: volume.path, baseline: options.baseline });
  await machine.start();
  await machine.logIn("127.0.0.1");
  await warmGets(machine, options.warmUpMs);
  print(`\n${name}, ${objects} objects, ${disk} disk`);
  const width = Math.max(...jobNames.map(({ length }) => length));
  printCells([
    "".padEnd(width),
    "begin s",
    "CPU s",
    "peak MiB",
    "others MiB",
    "p99 ms",
    "max ms",
    "blocking",
    "failed",
  ]);
  const results: Record<string, JobFigures> = {};
  for (const [title, job] of Object.entries(jobs)) {
    if (!options.jobs.includes(title)) continue;
    const row = await measureJob(machine, job, options.measureMs);
    results[title] = row;
    printCells([
      title.padEnd(width),
      ...[row.beginMs, row.serverMs].map((ms) => (ms / 1000).toFixed(1)),
      ...[row.peakAnonymousBytes, row.othersPeakAnonymousBytes].map((bytes) => (bytes / 2 ** 20).toFixed(0)),
      ...[row.p99Ms, row.slowestMs, row.blockingReads, row.failed].map((figure) => figure.toFixed(0)),
    ]);
    if (row.firstError === undefined) continue;
    print(row.firstError);
    process.exitCode = 1;
  }
  return { jobs: results };
}

async function copyOf(image: string, options: Options): Promise<Disposable & { readonly path: string }> {
  const path = `${image}.copy-${process.pid}`;
  // A rebuild writes the store once more.
  const bytes = statSync(image).blocks * 512 * (options.jobs.includes("rebuild") ? 2 : 1);
  await checkRoom(options.directory, bytes, "the jobs work on a copy of the image");
  const remove = (): void => rmSync(path, { force: true });
  process.once("exit", remove);
  // The lock of `mountImage`: a copy of a mounted image would be torn.
  mkdirSync(`${image}.mount`, { recursive: true });
  const unlock = lockDirectory(`${image}.mount`);
  execFileSync("cp", ["--reflink=auto", image, path]);
  unlock();
  execFileSync("sync", [path]);
  return { path, [Symbol.dispose]: remove };
}

function printCells(cells: readonly string[]): void {
  print(cells.map((cell) => (cell === "NaN" ? "-" : cell).padStart(11)).join(""));
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
