import {
  type BigIntStats,
  close,
  closeSync,
  constants,
  fdatasync,
  fsync,
  link,
  mkdir,
  open,
  openSync,
  read,
  readdir,
  rename,
  rmdir,
  stat,
  type Stats,
  unlink,
  writev,
} from "node:fs";
import { isMainThread } from "node:worker_threads";
import { threadPool, volumeSpace } from "@quorumfs/platform";
import type { BlockingCalls } from "../blocking-calls.js";
import {
  done,
  type FileSystem,
  lengthOf,
  type OpenDirectory,
  type OpenFile,
  fragmentsAfter,
} from "../content/file-system.js";

export const createFlags = constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL;

/** The real file system. Uses raw descriptors, because `FileHandle` costs several times as much per small operation. */
export const nodeFileSystem: FileSystem = {
  create: (path) => openFile(path, createFlags),
  open: (path) => openFile(path, constants.O_RDONLY),
  openDirectory: async (path) => {
    // Windows cannot fsync a directory; it keeps directory entries consistent by itself.
    if (process.platform === "win32") return nothingToSync;
    return opened(path, constants.O_RDONLY, (descriptor) => new NodeDirectory(descriptor));
  },
  rename: (path, newPath) => inPool((end) => rename(path, newPath, end)),
  link: (path, newPath) => inPool((end) => link(path, newPath, end)),
  async inode(path) {
    const { ino, nlink } = await inPool<BigIntStats>((end) => stat(path, { bigint: true }, end));
    return { number: ino, names: Number(nlink) };
  },
  unlink: (path) => inPool((end) => unlink(path, end)),
  makeDirectory: (path) => inPool((end) => mkdir(path, end)),
  removeDirectory: (path) => inPool((end) => rmdir(path, end)),
  list: (path) => inPool((end) => readdir(path, end)),
  size: async (path) => (await inPool<Stats>((end) => stat(path, end))).size,
  space: volumeSpace,
};

export function openFile(path: string, flags: number, wrap = (file: OpenFile) => file): Promise<OpenFile> {
  return opened(path, flags, (descriptor) => wrap(new NodeFile(descriptor, (flags & constants.O_WRONLY) !== 0)));
}

/** Opens files for cached reads on the main thread while the disk is fast, as the pages of the tables are read. */
export function withBlockingOpens(fileSystem: FileSystem, blocking: BlockingCalls): FileSystem {
  const openNow = async (path: string): Promise<OpenFile> => {
    const fromMs = performance.now();
    try {
      return new NodeFile(openSync(path, constants.O_RDONLY), false);
    } finally {
      blocking.record({ fromMs, untilMs: performance.now() });
    }
  };
  return {
    ...fileSystem,
    open: (path, options) =>
      options?.bypassCache || !blocking.isAllowed(performance.now()) ? fileSystem.open(path, options) : openNow(path),
  };
}

const nothingToSync: OpenDirectory = { sync: async () => undefined, close: async () => undefined };

class NodeFile implements OpenFile {
  readonly #descriptor: number;
  readonly #isForWriting: boolean;

  constructor(descriptor: number, isForWriting: boolean) {
    this.#descriptor = descriptor;
    this.#isForWriting = isForWriting;
  }

  write(fragments: readonly Uint8Array[], position: number): Promise<void> {
    return inPool((end) => writeAll(this.#descriptor, fragments, position, end));
  }

  read(target: Uint8Array, position: number): Promise<number> {
    return inPool((end) => read(this.#descriptor, target, 0, target.byteLength, position, end));
  }

  sync(): Promise<void> {
    // Windows refuses to sync a file that is open for reading, which must not count as a failed disk.
    if (process.platform === "win32" && !this.#isForWriting) return done;
    return inPool((end) => fdatasync(this.#descriptor, end));
  }

  /** The thread pool costs more than the call. A file that is being written still has its name. */
  close({ hasName } = { hasName: this.#isForWriting }): Promise<void> {
    if (!hasName) return inPool((end) => close(this.#descriptor, end));
    try {
      closeSync(this.#descriptor);
      return done;
    } catch (cause) {
      return Promise.reject(new Error("a file could not be closed", { cause }));
    }
  }
}

class NodeDirectory implements OpenDirectory {
  readonly #descriptor: number;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  sync(): Promise<void> {
    return inPool((end) => fsync(this.#descriptor, end));
  }

  close(): Promise<void> {
    return inPool((end) => close(this.#descriptor, end));
  }
}

type End = (error: Error | null) => void;

export function writeAll(descriptor: number, fragments: readonly Uint8Array[], position: number, end: End): void {
  const length = lengthOf(fragments);
  if (length === 0) return end(null);
  writev(descriptor, fragments, position, (error, written) => {
    if (error || written === length) end(error);
    else if (written === 0) end(new Error("the disk accepted no bytes"));
    else writeAll(descriptor, fragmentsAfter(fragments, written), position + written, end);
  });
}

function opened<T>(path: string, flags: number, wrap: (descriptor: number) => T): Promise<T> {
  return inPool((end) =>
    open(path, flags, 0o644, (error, descriptor) => end(error, error ? undefined : wrap(descriptor))),
  );
}

let freeThreads = isMainThread ? threadPool.forChunksOnMainThread : threadPool.forChunks;
const waiting: (() => void)[] = [];

/** Makes a call that takes a thread of the pool. */
function inPool<T = void>(start: (end: (error: Error | null, value?: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    const end = (error: Error | null, value?: T): void => {
      freeThreads += 1;
      waiting.shift()?.();
      if (error) reject(error);
      else resolve(value as T);
    };
    const begin = (): void => {
      freeThreads -= 1;
      try {
        start(end);
      } catch (thrown) {
        process.nextTick(end, thrown);
      }
    };
    if (freeThreads > 0) begin();
    else waiting.push(begin);
  });
}
