/**
 * A file system in which a new file can begin with the bytes of another, without storing them again. Part of the storage
 * format. Such a file `NAME` does not exist under its own name, but as two others:
 *
 *     NAME.link   a hard link to the file that has the bytes
 *     NAME.tail   u32 how many of those bytes count, u32 its complement (little-endian), then this file's own bytes
 *
 * So the file system counts the names, and frees the bytes with the last one. An ordinary file costs nothing extra: the
 * two parts are looked for only if `NAME` is missing. Reflinks would need no tail, but ext4 has none, and a second
 * ending for an encrypted file would reuse a nonce.
 */
import { Buffer } from "node:buffer";
import { noop, QuorumError } from "@quorumfs/core";
import { ignoreMissing } from "@quorumfs/platform";
import type { FileSystem, OpenFile, ReadOptions } from "./file-system.js";
import { isMissing, isUnusable } from "./system-error.js";

const partPattern = /\.(link|tail)$/;
const headerBytes = 8;

/** A tail is read whole when its file is opened. */
const tailBytesMax = 8192;

export const linkOf = (path: string): string => `${path}.link`;
export const tailOf = (path: string): string => `${path}.tail`;

/** The file that a directory entry belongs to. */
export function fileOfEntry(entry: string): string {
  return entry.replace(partPattern, "");
}

/** The files that the entries of a directory stand for. A crash may have left only one part of a file. */
export function filesOfEntries(entries: readonly string[]): readonly string[] {
  return entries.some((entry) => partPattern.test(entry)) ? [...new Set(entries.map(fileOfEntry))] : entries;
}

/** The first bytes of an existing file. */
export interface FileHead {
  readonly path: string;
  readonly bytes: number;
}

export interface LinkedFileSystem extends FileSystem {
  /**
   * Creates a file that begins with `head`. Positions in the open file count from the end of the head.
   *
   * @throws QuorumError `precondition_failed` if the link cannot be made, which casts no doubt on the disk
   */
  createLinked(path: string, head: FileHead): Promise<OpenFile>;
  /** Whether the bytes of a file have another name too. False if the file is gone. */
  isShared(path: string): Promise<boolean>;
}

/** @param options.mayLink asked with the path of the file that would get another name */
export function linkedFileSystem(
  inner: FileSystem,
  { mayLink = () => Promise.resolve(true) }: { readonly mayLink?: (path: string) => Promise<boolean> } = {},
): LinkedFileSystem {
  const link = async (path: string, newPath: string): Promise<void> => {
    if (!(await mayLink(path))) throw new Error("it is about to be rewritten");
    await inner.link(path, newPath);
  };
  return {
    ...methodsOf(inner),
    async createLinked(path, head) {
      await link(head.path, linkOf(path))
        .catch(ifMissing(() => link(linkOf(head.path), linkOf(path))))
        .catch((cause: unknown) => {
          throw new QuorumError({ code: "precondition_failed", message: "the file cannot be linked", cause });
        });
      try {
        return withHeader(await inner.create(tailOf(path), { cached: true }), head.bytes);
      } catch (error) {
        await inner.unlink(linkOf(path)).catch(noop);
        throw error;
      }
    },
    async isShared(path) {
      const inode = await inner
        .inode(linkOf(path))
        .catch(ifMissing(() => inner.inode(path)))
        .catch(ignoreMissing);
      return inode !== undefined && inode.names > 1;
    },
    open: (path, options) => inner.open(path, options).catch(ifMissing(() => openLinked(inner, path, options))),
    size: (path) => inner.size(path).catch(ifMissing(() => sizeOfLinked(inner, path))),
    list: async (path) => filesOfEntries(await inner.list(path)),
    unlink: (path) => inner.unlink(path).catch(ifMissing(() => onBothParts((part) => inner.unlink(part(path))))),
    rename: (path, newPath) =>
      inner
        .rename(path, newPath)
        .catch(ifMissing(() => onBothParts((part) => inner.rename(part(path), part(newPath))))),
  };
}

function methodsOf(inner: FileSystem) {
  return {
    create: inner.create.bind(inner),
    openDirectory: inner.openDirectory.bind(inner),
    link: inner.link.bind(inner),
    inode: inner.inode.bind(inner),
    makeDirectory: inner.makeDirectory.bind(inner),
    removeDirectory: inner.removeDirectory.bind(inner),
    space: inner.space.bind(inner),
  };
}

function ifMissing<T>(otherwise: () => Promise<T>): (error: unknown) => Promise<T> {
  return (error) => {
    if (isMissing(error)) return otherwise();
    throw error;
  };
}

/** Fails as missing only if both parts are. */
function onBothParts(action: (part: (path: string) => string) => Promise<void>): Promise<void> {
  return action(linkOf).then(
    () => action(tailOf).catch(ignoreMissing),
    ifMissing(() => action(tailOf)),
  );
}

/** The header goes with the first write. */
function withHeader(file: OpenFile, headBytes: number): OpenFile {
  const header = Buffer.alloc(headerBytes);
  header.writeUInt32LE(~headBytes >>> 0, header.writeUInt32LE(headBytes));
  return {
    write: (fragments, position) =>
      position === 0 ? file.write([header, ...fragments], 0) : file.write(fragments, headerBytes + position),
    read: (target, position) => file.read(target, headerBytes + position),
    finish: async () => file.finish?.(),
    sync: () => file.sync(),
    close: () => file.close(),
  };
}

interface Tail {
  readonly headBytes: number;
  readonly bytes: Buffer;
}

/** @throws QuorumError `corrupt` */
async function readTail(inner: FileSystem, path: string): Promise<Tail> {
  const stored = Buffer.allocUnsafe(headerBytes + tailBytesMax);
  const file = await inner.open(tailOf(path));
  const length = await file.read(stored, 0).finally(() => file.close({ hasName: true }));
  if (length < headerBytes || stored.readInt32LE(0) !== ~stored.readInt32LE(4))
    throw new QuorumError({ code: "corrupt", message: "the tail of a linked content file is damaged" });
  return { headBytes: stored.readUInt32LE(0), bytes: Buffer.from(stored.subarray(headerBytes, length)) };
}

/** A file with a missing or damaged part, as a crash can leave it, is still listed. So it has a size too: 0. */
async function sizeOfLinked(inner: FileSystem, path: string): Promise<number> {
  try {
    const { headBytes, bytes } = await readTail(inner, path);
    const linkedBytes = await inner.size(linkOf(path));
    return linkedBytes < headBytes ? linkedBytes : headBytes + bytes.length;
  } catch (error) {
    if (!isUnusable(error)) throw error;
    // This fails as missing only if both parts are.
    await inner.inode(linkOf(path)).catch(ifMissing(() => inner.inode(tailOf(path))));
    return 0;
  }
}

async function openLinked(inner: FileSystem, path: string, options: ReadOptions | undefined): Promise<OpenFile> {
  const { headBytes, bytes } = await readTail(inner, path);
  const head = await inner.open(linkOf(path), options);
  return {
    async read(target, position) {
      if (position >= headBytes) return bytes.subarray(position - headBytes).copy(target);
      // The whole target, since direct I/O needs whole pages.
      return Math.min(await head.read(target, position), headBytes - position);
    },
    write() {
      throw new TypeError("the file is open for reading");
    },
    async sync() {
      const tail = await inner.open(tailOf(path));
      await tail.sync().finally(() => tail.close());
    },
    close: (closeOptions) => head.close(closeOptions),
  };
}
