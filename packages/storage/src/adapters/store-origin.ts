/**
 * Tells a store's own files from copies of them. A copy of a running store may open although it is torn, and writes
 * would then destroy rows that a rebuild can save.
 *
 * The file `origin` describes itself: when it was changed and created, and its inode. A plain `cp` alters the first, and
 * a tool that keeps times the others. A rename, `chown` or snapshot of the volume alters none. Each start and stop
 * creates the file anew, so that an earlier one does not fit if `cp -a` writes it over the original.
 */
import { randomUUID } from "node:crypto";
import {
  closeSync,
  fstatSync,
  fsyncSync,
  futimesSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { checkedAtStartBytesMax, markDamaged, readMark, tablePathsIn } from "./lmdb-page-file.js";
import { syncDirectory } from "./sync-directory.js";

const originName = "origin";
/** The coarsest file systems keep times to two seconds. */
const timeStepMs = 2000;

/** Has a store checked whole before its first write, unless it is known to be no copy. Call it before opening one. */
export function markIfRestored(directory: string): void {
  const tables = tablePathsIn(directory).flatMap((path) => {
    const stats = statSync(path, { throwIfNoEntry: false });
    return stats ? { path, stats } : [];
  });
  const originPath = join(directory, originName);
  const origin = statSync(originPath, { throwIfNoEntry: false });
  // `rsync -a` onto the original skips `origin`, but leaves later files that are older than their creation.
  const isReplaced = tables.some(
    ({ stats }) => hasBirthTime(stats) && stats.birthtimeMs > Math.max(stats.mtimeMs, origin?.birthtimeMs ?? 0),
  );
  if (!isReplaced && readOrigin(directory) !== undefined) return;
  const isCopy = isReplaced || origin !== undefined;
  for (const { path, stats } of tables) {
    // In a copy, mending the place that a mark names is not enough.
    if (stats.size > checkedAtStartBytesMax && (isCopy || !readMark(path)))
      markDamaged(path, new Error("it may be a copy, and torn"));
  }
  if (isReplaced) rmSync(originPath, { force: true });
}

/**
 * Accepts the files of a store as its own. Call it once the store has opened, and when it has closed.
 *
 * @returns an id that stays the same until they are copied
 */
export function adoptStore(directory: string): string {
  const id = readOrigin(directory) ?? randomUUID();
  try {
    writeOrigin(directory, id);
  } catch {
    // As on a full volume. At worst, the next start takes the store for a copy, which is safe.
  }
  return id;
}

function writeOrigin(directory: string, id: string): void {
  const draft = join(directory, `${originName}.new`);
  rmSync(draft, { force: true });
  const descriptor = openSync(draft, "wx", 0o600);
  try {
    const { birthtimeMs, ino } = fstatSync(descriptor);
    // Rounded up, since macOS moves the creation back to an earlier time of change.
    const changedAt = new Date(Math.ceil(Date.now() / timeStepMs) * timeStepMs);
    writeSync(descriptor, `${id} ${changedAt.getTime()} ${birthtimeMs} ${ino}\n`);
    futimesSync(descriptor, changedAt, changedAt);
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
  renameSync(draft, join(directory, originName));
  syncDirectory(directory);
}

/** @returns undefined unless the file is the one that {@link writeOrigin} wrote */
function readOrigin(directory: string): string | undefined {
  const path = join(directory, originName);
  try {
    const [id, ...numbers] = readFileSync(path, "utf8").split(" ");
    const [mtimeMs, birthtimeMs, ino] = numbers.map(Number);
    const stats = statSync(path);
    // Inodes come second, because they are reused, and some file systems number them anew at each mount.
    const isSameFile = [stats, statSync(directory)].some(hasBirthTime)
      ? stats.birthtimeMs === birthtimeMs
      : stats.ino === ino;
    return isSameFile && stats.mtimeMs === mtimeMs ? id : undefined;
  } catch {
    return undefined;
  }
}

/** Where the time of creation is unknown, Node.js gives 0, or that of the last change of status. */
function hasBirthTime({ birthtimeMs, ctimeMs }: Stats): boolean {
  return birthtimeMs !== 0 && birthtimeMs !== ctimeMs;
}
