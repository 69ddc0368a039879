import { constants } from "node:fs";
import { DirectWriting } from "../content/direct-writing.js";
import type { FileSystem } from "../content/file-system.js";
import { alignedBuffer } from "./aligned-buffer.js";
import { nodeFileSystem, openFile } from "./node-file-system.js";

const bufferBytes = 1024 * 1024;

/** Files that are written while all buffers are in use go through the page cache. */
const buffersMax = 24;

/**
 * The operating system's files, written with direct I/O on Linux. That saves the CPU time for filling the page cache, and
 * leaves the cache to data that is being read.
 */
export function directFileSystem(): FileSystem {
  if (process.platform !== "linux") return nodeFileSystem;
  const idle: Uint8Array[] = [];
  let inUse = 0;
  return {
    ...nodeFileSystem,
    create: async (path) => {
      const file = await nodeFileSystem.create(path);
      if (inUse === buffersMax) return file;
      const buffer = idle.pop() ?? alignedBuffer(bufferBytes);
      inUse += 1;
      return new DirectWriting({
        file,
        buffer,
        openDirect: () => openFile(path, constants.O_WRONLY | constants.O_DIRECT),
        release: () => {
          inUse -= 1;
          idle.push(buffer);
        },
      });
    },
  };
}
