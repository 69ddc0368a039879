/** The installation root. packages/ has the same layout in a clone and in the published package. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const installationRoot = new URL("../../../../", import.meta.url);

/** The package that provides each command. */
const commands = {
  quorumfs: "cli",
  "quorumfs-catalog": "catalog",
  "quorumfs-datanode": "datanode",
  "quorumfs-local": "local-cluster",
  "quorumfs-s3": "s3-gateway",
  "quorumfs-s3-thread": "server",
  "quorumfs-server": "server",
  "quorumfs-storage": "server",
  "quorumfs-supernode": "server",
  "quorumfs-workload": "workload-generator",
} as const;

export type CommandName = keyof typeof commands;

/** The version of QuorumFS that this process runs. */
export function installedVersion(): string {
  const content: unknown = JSON.parse(readFileSync(new URL("package.json", installationRoot), "utf8"));
  const version = typeof content === "object" && content !== null && "version" in content ? content.version : undefined;
  return typeof version === "string" ? version : "unknown";
}

/** The script behind one of our commands, to be run with Node.js. */
export function commandScript(command: CommandName): string {
  return fileURLToPath(new URL(`packages/${commands[command]}/bin/${command}.js`, installationRoot));
}

/**
 * Node.js options and environment variables for servers. A running process cannot change them, so each server's script
 * in `bin/` repeats them in its first lines. A variable that the user has set takes precedence.
 */
export const serverRuntime = {
  // V8 counts I/O buffers as heap growth, and would run a full collection of a 20 MiB heap for every 15 MiB received.
  // This option raises that threshold without allocating anything up front.
  // V8 would let the young generation grow further, which takes memory and saves no time.
  // At half of this size, requests outlive it when 256 are in flight, which costs a DataNode 15 % more CPU time.
  // With the trap handler, each WebAssembly memory reserves 10 GiB of address space. Erasure coding has one, and so has
  // each S3 upload with certain checksums, which is too much for `ulimit -v` and for kernels with 39 bits.
  nodeOptions: ["--initial-old-space-size=64", "--max-semi-space-size=16", "--disable-wasm-trap-handler"],
  environment: {
    // fsync runs on the libuv thread pool, and a DataNode has many in flight.
    UV_THREADPOOL_SIZE: "8",
    // By default glibc gives each thread its own arena, and each arena stays at the peak size that V8's compiler or
    // LMDB ever needed. A single arena saves a little more, but costs about 10 % more CPU time on a busy machine.
    MALLOC_ARENA_MAX: "2",
  },
} as const;

/** What the processes that we start get instead under a small memory limit. They are slower, and half the size. */
export const frugalRuntime = {
  nodeOptions: ["--max-semi-space-size=1", "--optimize-for-size", "--disable-wasm-trap-handler"],
  environment: {
    ...serverRuntime.environment,
    MALLOC_ARENA_MAX: "1",
    // glibc would raise this threshold as it goes, and then keep the memory of freed buffers.
    MALLOC_MMAP_THRESHOLD_: "65536",
  },
} as const;

/** The directory with the console's built page. */
export function consolePageDirectory(): string {
  return fileURLToPath(new URL("packages/console/web/dist", installationRoot));
}
