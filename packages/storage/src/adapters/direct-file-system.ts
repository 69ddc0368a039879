import { constants } from "node:fs";
import { alignmentBytes, DirectReading } from "../content/direct-reading.js";
import { DirectWriting } from "../content/direct-writing.js";
import type { FileSystem, OpenFile } from "../content/file-system.js";
import { systemCodeOf } from "../content/system-error.js";
import { alignedBuffer, startsAligned } from "./aligned-buffer.js";
import { nodeFileSystem, openFile } from "./node-file-system.js";

const bufferBytes = 1024 * 1024;

/** Files that are written while all buffers are in use go through the page cache. */
const buffersMax = 24;

/**
 * The operating system's files, with direct I/O on Linux for all writes and for the reads that ask for it. That saves the CPU
 * time for filling the page cache, and leaves the cache to data that is read again and again.
 */
export function directFileSystem(): FileSystem {
  if (process.platform !== "linux") return nodeFileSystem;
  const buffers = new Buffers();
  return {
    ...nodeFileSystem,
    create: (path) => create(path, buffers),
    open: (path, options) => (options?.bypassCache ? openDirect(path, buffers) : nodeFileSystem.open(path)),
  };
}

async function create(path: string, buffers: Buffers): Promise<OpenFile> {
  const file = await nodeFileSystem.create(path);
  if (buffers.inUse >= buffersMax) return file;
  const buffer = buffers.take();
  return new DirectWriting({
    file,
    buffer,
    openDirect: () => openFile(path, constants.O_WRONLY | constants.O_DIRECT),
    release: () => buffers.giveBack(buffer),
  });
}

async function openDirect(path: string, buffers: Buffers): Promise<OpenFile> {
  const openCached = () => nodeFileSystem.open(path);
  try {
    return new DirectReading({
      file: await openFile(path, constants.O_RDONLY | constants.O_DIRECT),
      openCached,
      isAligned: (memory) => startsAligned(memory, alignmentBytes),
      withBuffer: (use) => {
        const buffer = buffers.take();
        return use(buffer).finally(() => buffers.giveBack(buffer));
      },
    });
  } catch (error) {
    if (systemCodeOf(error) === "EINVAL") return openCached();
    throw error;
  }
}

class Buffers {
  readonly #idle: Uint8Array[] = [];
  inUse = 0;

  take(): Uint8Array {
    this.inUse += 1;
    return this.#idle.pop() ?? alignedBuffer(bufferBytes);
  }

  giveBack(buffer: Uint8Array): void {
    this.inUse -= 1;
    if (this.inUse + this.#idle.length < buffersMax) this.#idle.push(buffer);
  }
}
