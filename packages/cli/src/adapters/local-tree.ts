/**
 * Walks a directory in byte order of the paths, which is the order of listings, so that two trees can be compared while
 * both are being read. Holds the names of one directory per level, never the whole tree.
 */
import type { Dirent, Stats } from "node:fs";
import { join } from "node:path";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { localError, quickFs } from "@quorumfs/platform";
import type { Links, LocalEntry, LocalFile } from "../transfer/local-file.js";
import type { PathFilter } from "../transfer/path-filter.js";

// Enough to hide the latency of file system calls without flooding the thread pool.
const statsAtOnce = 32;

interface Walk {
  readonly root: string;
  readonly links: Links;
  readonly filter: PathFilter;
}

interface Directory {
  readonly path: string;
  /** Relative to the root: empty, or ending with a slash. */
  readonly relative: string;
  /** Device and inode of each ancestor and, last, of this directory. Used to detect link cycles. */
  readonly identities: readonly string[];
}

interface Child {
  /** The name, with a trailing slash for directories, so that sorting siblings gives the byte order of whole paths. */
  readonly key: Buffer;
  readonly isDirectory: boolean;
}

/** All files below a directory. @throws QuorumError if the directory itself cannot be read */
export async function* walkLocal(walk: Walk): AsyncGenerator<LocalEntry, void, undefined> {
  const rootStats = await tryStat(walk.root, quickFs.stat);
  if (rootStats instanceof QuorumError) throw rootStats;
  yield* walkDirectory(walk, { path: walk.root, relative: "", identities: [identityOf(rootStats)] });
}

async function* walkDirectory(walk: Walk, directory: Directory): AsyncGenerator<LocalEntry, void, undefined> {
  const children = await childrenOf(walk, directory);
  for (let at = 0; at < children.length; at += statsAtOnce) {
    const batch = children.slice(at, at + statsAtOnce);
    const statCalls = batch.map(async (child) => ({
      child,
      stats: await tryStat(pathOf(directory, child), statFor(walk)),
    }));
    for (const { child, stats } of await Promise.all(statCalls)) yield* entriesOf(walk, directory, child, stats);
  }
}

async function childrenOf(walk: Walk, { path, relative }: Directory): Promise<readonly Child[]> {
  let dirents: Dirent<Buffer>[];
  try {
    dirents = await quickFs.entries(path);
  } catch (error) {
    throw localError(`cannot read ${path}`, error);
  }
  const children: Child[] = [];
  for (const entry of dirents) {
    const isLink = entry.isSymbolicLink();
    if (isLink && walk.links === "skip") continue;
    const isDirectory =
      entry.isDirectory() || (isLink && walk.links === "follow" && (await leadsToDirectory(path, entry)));
    const name = relative + entry.name.toString("utf8");
    if (!(isDirectory ? walk.filter.enters(`${name}/`) : walk.filter.accepts(name))) continue;
    children.push({ key: isDirectory ? Buffer.concat([entry.name, slash]) : entry.name, isDirectory });
  }
  return children.sort((a, b) => Buffer.compare(a.key, b.key));
}

const slash = Buffer.from("/");

async function leadsToDirectory(directory: string, { name }: Dirent<Buffer>): Promise<boolean> {
  const stats = await tryStat(join(directory, name.toString("utf8")), quickFs.stat);
  return !(stats instanceof QuorumError) && stats.isDirectory();
}

async function* entriesOf(
  walk: Walk,
  directory: Directory,
  child: Child,
  stats: Stats | QuorumError,
): AsyncGenerator<LocalEntry, void, undefined> {
  const path = pathOf(directory, child);
  const relative = directory.relative + child.key.toString("utf8");
  if (!Buffer.from(child.key.toString("utf8"), "utf8").equals(child.key)) {
    yield {
      kind: "problem",
      relative: undefined,
      problem: invalidArgument(`${path} cannot be stored: its name is not UTF-8`),
    };
  } else if (stats instanceof QuorumError) {
    yield { kind: "problem", relative, problem: stats };
  } else if (!child.isDirectory) {
    yield entryOf({ path, relative }, stats);
  } else if (directory.identities.includes(identityOf(stats))) {
    yield {
      kind: "problem",
      relative,
      problem: invalidArgument(`${path} is a symbolic link to a directory that contains it`),
    };
  } else {
    const identities = [...directory.identities, identityOf(stats)];
    try {
      yield* walkDirectory(walk, { path, relative, identities });
    } catch (error) {
      yield { kind: "problem", relative, problem: localError(`cannot read ${path}`, error) };
    }
  }
}

function entryOf({ path, relative }: { path: string; relative: string }, stats: Stats): LocalEntry {
  if (stats.isFile()) return { kind: "file", file: localFileOf(path, relative, stats) };
  const isSpecial = !stats.isSymbolicLink();
  const reason = isSpecial ? "is not a regular file" : "is a symbolic link; add --links follow or --links skip";
  return { kind: "problem", relative, problem: invalidArgument(`${path} ${reason}`), isSpecial };
}

export function localFileOf(path: string, relative: string, stats: Stats): LocalFile {
  const { dev: device, ino: inode, mode, mtimeMs: modifiedMs, ctimeMs: changedMs } = stats;
  return { path, relative, size: stats.isFile() ? stats.size : undefined, mode, modifiedMs, changedMs, device, inode };
}

async function tryStat(path: string, statCall: (path: string) => Promise<Stats>): Promise<Stats | QuorumError> {
  try {
    return await statCall(path);
  } catch (error) {
    return localError(`cannot access ${path}`, error);
  }
}

function statFor({ links }: Walk): (path: string) => Promise<Stats> {
  return links === "follow" ? quickFs.stat : quickFs.lstat;
}

function pathOf(directory: Directory, { key, isDirectory }: Child): string {
  const name = isDirectory ? key.subarray(0, -1) : key;
  return join(directory.path, name.toString("utf8"));
}

function identityOf({ dev, ino }: Stats): string {
  return `${dev}:${ino}`;
}
