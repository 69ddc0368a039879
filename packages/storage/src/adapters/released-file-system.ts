/**
 * The file system as this package exports it. Programs call it, and pass their own to `openContentFiles`, so it keeps
 * the shape that was released: a write takes one buffer, and may be partial. The store itself writes lists of pieces.
 */
import { Buffer } from "node:buffer";
import { link } from "node:fs/promises";
import type * as store from "../content/file-system.js";
import { nodeFileSystem as files } from "./node-file-system.js";

export interface OpenFile extends Omit<store.OpenFile, "write"> {
  /** Returns the number of bytes written. */
  write(bytes: Uint8Array, position: number): Promise<number>;
}

export interface FileSystem extends Omit<store.FileSystem, "create" | "open"> {
  /** Creates a file and opens it for writing. Fails if the file exists. */
  create(path: string): Promise<OpenFile>;
  /** Opens a file for reading. */
  open(path: string, options?: store.ReadOptions): Promise<OpenFile>;
  /** Creates a hard link. Never replaces an existing file. */
  link(path: string, newPath: string): Promise<void>;
}

/** The real file system. */
export const nodeFileSystem: FileSystem = {
  ...files,
  create: async (path) => writingBuffers(await files.create(path)),
  open: async (path) => writingBuffers(await files.open(path)),
  link,
};

/** Makes a program's file system one that the store can use. */
export function storeFileSystem(given: FileSystem | store.FileSystem): store.FileSystem {
  if (!("link" in given)) return given;
  return {
    create: async (path) => writingPieces(await given.create(path)),
    open: async (path, options) => writingPieces(await given.open(path, options)),
    openDirectory: (path) => given.openDirectory(path),
    rename: (path, newPath) => given.rename(path, newPath),
    unlink: (path) => given.unlink(path),
    makeDirectory: (path) => given.makeDirectory(path),
    removeDirectory: (path) => given.removeDirectory(path),
    list: (path) => given.list(path),
    size: (path) => given.size(path),
    space: (path) => given.space(path),
  };
}

function writingBuffers(file: store.OpenFile): OpenFile {
  const write = (bytes: Uint8Array, position: number) => file.write([bytes], position).then(() => bytes.length);
  return { ...allButWrite(file), write };
}

function writingPieces(file: OpenFile): store.OpenFile {
  const write = async (pieces: readonly Uint8Array[], position: number) => {
    const bytes = Buffer.concat(pieces);
    for (let total = 0; total < bytes.length;) {
      const written = await file.write(bytes.subarray(total), position + total);
      if (written === 0) throw new Error("the disk accepted no bytes");
      total += written;
    }
  };
  return { ...allButWrite(file), write };
}

function allButWrite(file: Omit<store.OpenFile, "write">): Omit<store.OpenFile, "write"> {
  return {
    read: (target, position) => file.read(target, position),
    finish: async () => file.finish?.(),
    sync: () => file.sync(),
    close: () => file.close(),
  };
}
