/**
 * Walks a directory in byte order of the paths, which is the order of listings, so that two trees can be compared while
 * both are being read. Holds the names of one directory per level, never the whole tree.
 *
 * Files come in batches, because passing one through the generators of all its ancestors costs more than its `stat`.
 */
import { isUtf8 } from "node:buffer";
import type { Dirent, Stats } from "node:fs";
import { join } from "node:path";
import { comparePaths, invalidArgument, QuorumError } from "@quorumfs/core";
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
  readonly path: string;
  /** Relative to the root, and with a trailing slash for a directory, so that siblings sort as whole paths do. */
  readonly relative: string;
  readonly isDirectory: boolean;
  readonly hasValidName: boolean;
}

type Batches = AsyncGenerator<readonly LocalEntry[], void, undefined>;

/** All files below a directory. @throws QuorumError if the directory itself cannot be read */
export async function* walkLocal(walk: Walk): Batches {
  const rootStats = await tryStat(walk.root);
  if (rootStats instanceof QuorumError) throw rootStats;
  yield* walkDirectory(walk, { path: walk.root, relative: "", identities: [identityOf(rootStats)] });
}

async function* walkDirectory(walk: Walk, directory: Directory): Batches {
  const children = await childrenOf(walk, directory);
  const statCall = walk.links === "follow" ? quickFs.stat : quickFs.lstat;
  const withStats = (child: Child) =>
    statCall(child.path).then(
      (stats) => ({ child, stats }),
      (error: unknown) => ({ child, stats: accessError(child.path, error) }),
    );
  for (let at = 0; at < children.length; at += statsAtOnce) {
    let batch: LocalEntry[] = [];
    for (const { child, stats } of await Promise.all(children.slice(at, at + statsAtOnce).map(withStats))) {
      const { path, relative } = child;
      if (!child.hasValidName) {
        const problem = invalidArgument(`${path} cannot be stored: its name is not UTF-8`);
        batch.push({ kind: "problem", relative: undefined, problem });
      } else if (stats instanceof QuorumError) batch.push({ kind: "problem", relative, problem: stats });
      else if (!child.isDirectory) batch.push(entryOf(child, stats));
      else if (directory.identities.includes(identityOf(stats))) {
        const problem = invalidArgument(`${path} is a symbolic link to a directory that contains it`);
        batch.push({ kind: "problem", relative, problem });
      } else {
        if (batch.length > 0) yield batch;
        batch = [];
        try {
          yield* walkDirectory(walk, { path, relative, identities: [...directory.identities, identityOf(stats)] });
        } catch (error) {
          batch.push({ kind: "problem", relative, problem: localError(`cannot read ${path}`, error) });
        }
      }
    }
    if (batch.length > 0) yield batch;
  }
}

async function childrenOf(walk: Walk, directory: Directory): Promise<readonly Child[]> {
  let dirents: Dirent<Buffer>[];
  try {
    dirents = await quickFs.entries(directory.path);
  } catch (error) {
    throw localError(`cannot read ${directory.path}`, error);
  }
  // What `join` would put before each name.
  const prefix = join(directory.path, "x").slice(0, -1);
  const children: Child[] = [];
  for (const entry of dirents) {
    const isLink = entry.isSymbolicLink();
    if (isLink && walk.links === "skip") continue;
    const name = entry.name.toString();
    const path = prefix + name;
    const isDirectory = entry.isDirectory() || (isLink && walk.links === "follow" && (await leadsToDirectory(path)));
    const relative = directory.relative + name + (isDirectory ? "/" : "");
    if (!(isDirectory ? walk.filter.enters(relative) : walk.filter.accepts(relative))) continue;
    children.push({ path, relative, isDirectory, hasValidName: !name.includes("\uFFFD") || isUtf8(entry.name) });
  }
  return children.sort((a, b) => comparePaths(a.relative, b.relative));
}

async function leadsToDirectory(path: string): Promise<boolean> {
  const stats = await tryStat(path);
  return !(stats instanceof QuorumError) && stats.isDirectory();
}

function entryOf({ path, relative }: Child, stats: Stats): LocalEntry {
  if (stats.isFile()) return { kind: "file", file: localFileOf(path, relative, stats) };
  const isSpecial = !stats.isSymbolicLink();
  const reason = isSpecial ? "is not a regular file" : "is a symbolic link; add --links follow or --links skip";
  return { kind: "problem", relative, problem: invalidArgument(`${path} ${reason}`), isSpecial };
}

export function localFileOf(path: string, relative: string, stats: Stats): LocalFile {
  const { dev: device, ino: inode, mode, mtimeMs: modifiedMs, ctimeMs: changedMs } = stats;
  return { path, relative, size: stats.isFile() ? stats.size : undefined, mode, modifiedMs, changedMs, device, inode };
}

function tryStat(path: string): Promise<Stats | QuorumError> {
  return quickFs.stat(path).catch((error: unknown) => accessError(path, error));
}

function accessError(path: string, cause: unknown): QuorumError {
  return localError(`cannot access ${path}`, cause);
}

function identityOf({ dev, ino }: Stats): string {
  return `${dev}:${ino}`;
}
