/**
 * All threads of a process share one pool, for files as well as for DNS, zlib and imports. A disk that hangs keeps each
 * pool thread that touches it, so a DataNode beside a gateway must leave some.
 */
import { commandScript } from "./installation.js";

const size = Number(process.env["UV_THREADPOOL_SIZE"] ?? 4) || 1;
/** For the gateway, and for what writes one call at a time: journals, tables, probes, logs, certificates and caches. */
const reserved = 24;
const sharedSize = reserved + 8;
/** Lets 16 chunks be synced at once, which then share the flushes of a hard disk. */
const serverSize = reserved + 24;

export const threadPool = {
  /** What a command's shell lines set beyond `serverRuntime`, for those who run its script with Node.js. */
  environmentOf: (script: string) =>
    script === commandScript("quorumfs-server") ? { UV_THREADPOOL_SIZE: String(serverSize) } : {},
  isShareable: size >= sharedSize,
  /** How many of its threads are for chunk files. */
  forChunks: size >= sharedSize ? size - reserved : size,
} as const;
