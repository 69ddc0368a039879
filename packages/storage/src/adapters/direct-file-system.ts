import { constants } from "node:fs";
import { DirectReader } from "../content/direct-reading.js";
import { DirectWriter } from "../content/direct-writing.js";
import type { FileSystem, OpenFile } from "../content/file-system.js";
import { systemCodeOf } from "../content/system-error.js";
import { nodeFileSystem, openFile } from "./node-file-system.js";

/**
 * The operating system's files, with direct I/O on Linux for all writes and for the reads that ask for it. That saves
 * the CPU time for filling the page cache, and leaves the cache to data that is read again and again.
 */
export function directFileSystem(): FileSystem {
  if (process.platform !== "linux") return nodeFileSystem;
  return {
    ...nodeFileSystem,
    create,
    open: (path, options) => (options?.bypassCache ? openUncached(path) : nodeFileSystem.open(path)),
  };
}

function create(path: string): Promise<OpenFile> {
  const openDirect = () => openFile(path, constants.O_WRONLY | constants.O_DIRECT);
  return nodeFileSystem.create(path).then((file) => new DirectWriter({ file, openDirect }));
}

async function openUncached(path: string): Promise<OpenFile> {
  const openCached = () => nodeFileSystem.open(path);
  try {
    return new DirectReader({ file: await openFile(path, constants.O_RDONLY | constants.O_DIRECT), openCached });
  } catch (error) {
    if (systemCodeOf(error) === "EINVAL") return openCached();
    throw error;
  }
}
