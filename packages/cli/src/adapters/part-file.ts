/** Downloads are written to a part file, `.NAME.TAG.part`, next to the target, and then renamed. */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { open, readlink, realpath, unlink } from "node:fs/promises";
import { basename, dirname, isAbsolute, join } from "node:path";
import type { QuorumError } from "@quorumfs/core";
import { isMissing, isNodeError, localError, quickFs, writeAll } from "@quorumfs/platform";

// File names are at most 255 bytes; this leaves room for the dot, the tag and `.part`.
const nameBytesMax = 200;
const nameDigestDigits = 16;

/** The part file's path, unique for each target: the end of a long name is replaced by a digest of the whole name. */
export function partPathOf(path: string, tag: string): string {
  return join(dirname(path), `.${shortenName(basename(path))}.${tag}.part`);
}

function shortenName(name: string): string {
  if (Buffer.byteLength(name) <= nameBytesMax) return name;
  const digest = createHash("sha256").update(name).digest("hex").slice(0, nameDigestDigits);
  let beginning = name;
  while (Buffer.byteLength(beginning) + 1 + digest.length > nameBytesMax) beginning = beginning.slice(0, -1);
  return `${beginning}~${digest}`;
}

/** Resolves a symbolic link, even a dangling one, so that its target is replaced and the link is kept. */
export async function resolveLink(path: string): Promise<string> {
  try {
    return (await quickFs.lstat(path)).isSymbolicLink() ? await realpath(path) : path;
  } catch (error) {
    if (!isMissing(error)) throw error;
  }
  const target = await readlink(path).catch(() => undefined);
  if (target === undefined) return path;
  return resolveLink(isAbsolute(target) ? target : join(await realpath(dirname(path)), target));
}

/**
 * Renames a finished part file to its target.
 *
 * @param move replaces `rename` in tests
 */
export async function putInPlace(part: string, path: string, move = quickFs.rename): Promise<void> {
  try {
    return await move(part, path);
  } catch (error) {
    if (!isNodeError(error) || error.code !== "EBUSY") throw error;
  }
  // A bind-mounted file, which is common in containers, cannot be replaced, so overwrite it in place.
  const handle = await open(path, "w");
  try {
    for await (const bytes of createReadStream(part)) await writeAll(handle, bytes as Buffer);
    await handle.sync();
  } finally {
    await handle.close();
  }
  await unlink(part);
}

export function directoryInTheWay(path: string): QuorumError {
  return localError(`cannot write ${path}`, Object.assign(new Error("is a directory"), { code: "EISDIR" }));
}

/** Runs `action`, and adds the file's name to any error. @throws QuorumError */
export async function withWriteError<T>(path: string, action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw localError(`cannot write ${path}`, error);
  }
}
