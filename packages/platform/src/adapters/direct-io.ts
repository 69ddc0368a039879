/**
 * Direct I/O on the user's files. Filling the page cache costs several times the CPU time of a direct read or write, in
 * a virtual machine up to twenty times, and pushes out what the machine's other programs use.
 */
import { closeSync, constants, openSync, read, statfsSync } from "node:fs";
import { promisify } from "node:util";
import { alignedBuffers, pageBytes } from "./buffer-pool.js";
import { isNodeError } from "./local-error.js";
import type { OpenFile } from "./quick-fs.js";

/** A direct call waits for the disk, which only a large one makes up for. */
export const directBytes = { min: 256 * 1024, max: 2 * 2 ** 20 };
/** ext4, XFS and overlayfs. On a share, each direct call would wait for a round trip. */
const directFileSystems = new Set([0xef53, 0x58465342, 0x794c7630]);

const readOnPool = promisify(read);

/**
 * Opens the same file again, whatever has become of its name. That takes microseconds.
 *
 * @returns a descriptor, which the caller closes; undefined if this file is better served by the page cache
 */
export function openDirectly({ fd }: Pick<OpenFile, "fd">, access: "O_RDONLY" | "O_WRONLY"): number | undefined {
  if (process.platform !== "linux") return undefined;
  const path = `/proc/self/fd/${fd}`;
  try {
    const isLocal = directFileSystems.has(statfsSync(path).type);
    return isLocal ? openSync(path, constants[access] | constants.O_DIRECT) : undefined;
  } catch {
    return undefined;
  }
}

/** Some files can be opened for direct I/O, and then refuse it. */
export function isDirectRefusal(error: unknown): boolean {
  return isNodeError(error) && error.code === "EINVAL";
}

/** All of a regular file that is needed only once. */
export async function readUncached(file: Pick<OpenFile, "fd" | "read" | "stat">): Promise<Buffer> {
  const bytes = Buffer.allocUnsafeSlow((await file.stat()).size);
  for (let at = bytes.length < directBytes.min ? 0 : await fillDirectly(file, bytes); at < bytes.length;) {
    const { bytesRead } = await file.read(bytes, at, bytes.length - at, at);
    if (bytesRead === 0) return bytes.subarray(0, at);
    at += bytesRead;
  }
  return bytes;
}

/** @returns how many of the first bytes it has read */
async function fillDirectly(file: Pick<OpenFile, "fd">, bytes: Buffer): Promise<number> {
  const direct = openDirectly(file, "O_RDONLY");
  if (direct === undefined) return 0;
  const pages = alignedBuffers.take(Math.min(directBytes.max, Math.ceil(bytes.length / pageBytes) * pageBytes));
  let at = 0;
  try {
    for (let bytesRead = pages.length; bytesRead === pages.length && at < bytes.length;) {
      ({ bytesRead } = await readOnPool(direct, pages, 0, pages.length, at));
      at += pages.copy(bytes, at, 0, bytesRead);
    }
  } catch (error) {
    if (!isDirectRefusal(error)) throw error;
  } finally {
    alignedBuffers.giveBack(pages);
    closeSync(direct);
  }
  return at;
}
