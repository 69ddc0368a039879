/**
 * The file `ballast` holds room for a start on a full volume. A store has to write in order to open, and in order to
 * delete, so without it nobody could make room. Our reserve does not help once another program has taken it.
 *
 * Running processes get only half of it, since whatever has filled the volume may take that too. The rest goes when a
 * process starts, as it does after it could not write.
 *
 * A start also creates files, so the empty ones in `ballast.d` hold inodes in the same way.
 */
import { randomFillSync } from "node:crypto";
import { rmSync } from "node:fs";
import { mkdir, open, readdir, stat, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { type Log, noop, QuorumError } from "@quorumfs/core";
import { volumeSpace } from "@quorumfs/platform";

const fileName = "ballast";
const inodesName = "ballast.d";
/** For the locks, logs and sockets of several processes. */
const ballastInodes = 32;
/** Both segments of a journal, and as much again for the tables. */
const ballastBytesMax = 32 * 2 ** 20;
const fragmentBytes = 2 ** 20;
/** Also the time until the first check, so that writing the file does not slow the start. */
const checkEveryMs = 10_000;

function ballastBytesOf(totalBytes: number): number {
  return Math.min(ballastBytesMax, Math.floor(totalBytes / 16));
}

/** Deletes the directory's ballast if less than its size is free. Call it before a process starts. Never throws. */
export function releaseBallastIfFull(directory: string): void {
  try {
    const { freeBytes, totalBytes, inodes } = volumeSpace(directory);
    if (freeBytes < ballastBytesOf(totalBytes)) rmSync(join(directory, fileName), { force: true });
    if (inodes && inodes.free < ballastInodes) rmSync(join(directory, inodesName), { recursive: true, force: true });
  } catch {
    // The start will report what is wrong with the directory.
  }
}

/** Until this process ends, halves the directory's ballast when the volume is full, and completes it when there is room. */
export async function keepBallast(directory: string, log: Log): Promise<never> {
  for (let lastReason: string | undefined; ;) {
    await setTimeout(checkEveryMs, undefined, { ref: false });
    const reason = await adjustBallast(directory).catch((thrown: unknown) => QuorumError.from(thrown).message);
    if (reason !== undefined && reason !== lastReason) log.warn("ballast.missing", { directory, reason });
    if (reason === undefined && lastReason !== undefined) log.info("ballast.restored", { directory });
    lastReason = reason;
  }
}

/** @returns why it is not complete; undefined if it is */
async function adjustBallast(directory: string): Promise<string | undefined> {
  const path = join(directory, fileName);
  const { freeBytes, totalBytes } = volumeSpace(directory);
  const bytes = ballastBytesOf(totalBytes);
  const presentBytes = (await stat(path).catch(noop))?.size ?? 0;
  const halfBytes = Math.floor(bytes / 2);
  if (freeBytes < bytes / 16 && presentBytes > halfBytes) await truncate(path, halfBytes);
  else if (presentBytes >= bytes) return holdInodes(directory);
  // Twice its size must stay free, or the next start would release it again.
  if (freeBytes < 3 * bytes) return "the volume is nearly full; make room, or a start may fail once it is quite full";
  const file = await open(path, "a", 0o600);
  try {
    // One buffer for all fragments: the allocator would keep the memory of many.
    const fragment = Buffer.allocUnsafeSlow(fragmentBytes);
    // Random, because zeros take no room on a file system that compresses.
    for (let written = presentBytes; written < bytes; written += fragmentBytes) {
      await file.appendFile(randomFillSync(fragment).subarray(0, bytes - written));
    }
    await file.datasync();
  } finally {
    await file.close();
  }
  return holdInodes(directory);
}

/** @returns why it cannot; undefined if the inodes are held, or need not be */
async function holdInodes(directory: string): Promise<string | undefined> {
  const path = join(directory, inodesName);
  const { inodes } = volumeSpace(directory);
  if (!inodes || (await readdir(path).catch(() => [])).length >= ballastInodes) return undefined;
  if (inodes.free < 3 * ballastInodes)
    return "the volume has few inodes left; delete files, or a start may fail once it has none";
  await mkdir(path, { recursive: true, mode: 0o700 });
  for (let number = 0; number < ballastInodes; number += 1)
    await writeFile(join(path, String(number)), "", { mode: 0o600 });
  return undefined;
}
