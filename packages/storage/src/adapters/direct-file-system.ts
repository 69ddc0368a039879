import { constants } from "node:fs";
import { DirectReader } from "../content/direct-reading.js";
import { DirectWriter } from "../content/direct-writing.js";
import type { FileSystem, OpenFile } from "../content/file-system.js";
import { systemCodeOf } from "../content/system-error.js";
import { createFlags, nodeFileSystem, openFile } from "./node-file-system.js";

/**
 * The operating system's files, with direct I/O on Linux for writes by default, and for the reads that ask for it. That
 * saves the CPU time for filling the page cache, and leaves the cache to data that is read again and again.
 */
export function directFileSystem(): FileSystem {
  if (process.platform !== "linux") return nodeFileSystem;
  return {
    ...nodeFileSystem,
    create: (path, options) => (options?.cached ? nodeFileSystem.create(path) : create(path)),
    open: (path, options) => (options?.bypassCache ? openUncached(path) : nodeFileSystem.open(path)),
  };
}

function create(path: string): Promise<OpenFile> {
  const openDirect = () => openFile(path, constants.O_WRONLY | constants.O_DIRECT);
  return openFile(path, createFlags, (file) => new DirectWriter({ file, openDirect }));
}

function openUncached(path: string): Promise<OpenFile> {
  const openCached = () => nodeFileSystem.open(path);
  const wrap = (file: OpenFile) => new DirectReader({ file, openCached });
  return openFile(path, constants.O_RDONLY | constants.O_DIRECT, wrap).catch((error: unknown) => {
    if (systemCodeOf(error) === "EINVAL") return openCached();
    throw error;
  });
}
