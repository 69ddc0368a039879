/**
 * All threads of a process share one pool, for files as well as for DNS, zlib and imports. A disk that hangs keeps each
 * pool thread that touches it, so a DataNode beside a gateway must leave some.
 */
import { commandScript } from "./installation.js";

const size = Number(process.env["UV_THREADPOOL_SIZE"] ?? 4) || 1;
/** For the gateway, and for what writes one call at a time: journals, tables, probes, logs, certificates and caches. */
const reserved = 24;
const sharedSize = reserved + 8;
/** At 1 ms for each read, these can use 16,000 IOPS. */
const forPagesMax = 16;
const keptForPages = 4;
const forChunksMin = 8;
const sizes = [
  // Lets 16 chunks be synced at once, which then share the flushes of a hard disk.
  ["quorumfs-server", reserved + 24 + forPagesMax],
  ["quorumfs-datanode", forChunksMin + forPagesMax],
] as const;

const forFiles = size >= sharedSize ? size - reserved : size;
const forChunks = Math.max(Math.min(forFiles, forChunksMin), forFiles - forPagesMax);

export const threadPool = {
  /** What a command's shell lines set beyond `serverRuntime`, for those who run its script with Node.js. */
  environmentOf: (script: string) => {
    const own = sizes.find(([command]) => script === commandScript(command))?.[1];
    return own ? { UV_THREADPOOL_SIZE: String(own) } : {};
  },
  isShareable: size >= sharedSize,
  /** How many of its threads are for chunk files. */
  forChunks,
  /**
   * The same for the main thread, which has no gateway to leave room for. A few stay free, so that records can be read
   * while the disk of the chunks is slow or hangs.
   */
  forChunksOnMainThread: size >= forChunksMin + keptForPages ? size - keptForPages : Infinity,
  /** How many may read pages of the tables. In a small pool, they are not set aside for that. */
  forPages: Math.max(2, forFiles - forChunks),
} as const;
