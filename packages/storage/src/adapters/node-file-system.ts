import { close, fdatasync, fsync, open, type OpenMode, read, write } from "node:fs";
import { link, mkdir, readdir, rename, rmdir, stat, unlink } from "node:fs/promises";
import { volumeSpace } from "@quorumfs/platform";
import type { FileSystem, OpenDirectory, OpenFile } from "../content/file-system.js";

/** The real file system. Uses raw descriptors, because `FileHandle` costs several times as much per small operation. */
export const nodeFileSystem: FileSystem = {
  create: (path) => openFile(path, "wx"),
  open: (path) => openFile(path, "r"),
  openDirectory: async (path) => {
    // Windows cannot fsync a directory; it keeps directory entries consistent by itself.
    if (process.platform === "win32") return nothingToSync;
    return new NodeDirectory(await descriptorOf(path, "r"));
  },
  link,
  rename,
  unlink,
  makeDirectory: (path) => mkdir(path),
  removeDirectory: rmdir,
  list: (path) => readdir(path),
  size: async (path) => (await stat(path)).size,
  space: volumeSpace,
};

export async function openFile(path: string, flags: OpenMode): Promise<OpenFile> {
  return new NodeFile(await descriptorOf(path, flags));
}

const nothingToSync: OpenDirectory = { sync: async () => undefined, close: async () => undefined };

class NodeFile implements OpenFile {
  readonly #descriptor: number;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  write(bytes: Uint8Array, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      write(this.#descriptor, bytes, 0, bytes.byteLength, position, (error, written) => {
        if (error) reject(error);
        else resolve(written);
      });
    });
  }

  read(target: Uint8Array, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      read(this.#descriptor, target, 0, target.byteLength, position, (error, bytesRead) => {
        if (error) reject(error);
        else resolve(bytesRead);
      });
    });
  }

  sync(): Promise<void> {
    return promisified((done) => fdatasync(this.#descriptor, done));
  }

  close(): Promise<void> {
    return promisified((done) => close(this.#descriptor, done));
  }
}

class NodeDirectory implements OpenDirectory {
  readonly #descriptor: number;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  sync(): Promise<void> {
    return promisified((done) => fsync(this.#descriptor, done));
  }

  close(): Promise<void> {
    return promisified((done) => close(this.#descriptor, done));
  }
}

function descriptorOf(path: string, flags: OpenMode): Promise<number> {
  return new Promise((resolve, reject) => {
    open(path, flags, 0o644, (error, descriptor) => {
      if (error) reject(error);
      else resolve(descriptor);
    });
  });
}

function promisified(start: (done: (error: Error | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    start((error) => {
      if (error) reject(error);
      else resolve();
    });
  });
}
