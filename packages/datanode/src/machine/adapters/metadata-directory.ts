/**
 * `--metadata-dir`: a node's store on another volume than its chunks. One random id ties the two directories together.
 *
 *     DATA/records              a file with the id, where the store would be
 *     METADATA/ID/records/      the store, beside those that were set aside
 *     METADATA/ID/data-dir      the path of DATA at the last start, to notice a disk that is not mounted
 *
 * The id, and not a path or a process's number, finds the store, so disks and services can share one METADATA.
 *
 * A store moves in these steps, each durable before the next. It has moved after the third: before it, a crash only
 * costs the copy, and after it the next start takes the remaining steps.
 *
 * 1. write DATA/records.link
 * 2. copy the store to METADATA/ID.new
 * 3. rename DATA/records to records.moved
 * 4. rename records.link to records, and ID.new to ID
 * 5. delete records.moved
 */
import { randomBytes } from "node:crypto";
import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync, renameSync, statSync } from "node:fs";
import { copyFile, mkdir, open, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { formatBytes, invalidArgument, type Log, QuorumError, unlessThrown } from "@quorumfs/core";
import { privateFile, volumeSpace } from "@quorumfs/platform";
import { lockDirectory, syncDirectory } from "@quorumfs/storage";
import { contains } from "../disks.js";
import { mainStore, spareStore } from "./machine-directory.js";

const idPattern = /^[0-9a-f]{32}$/;

export interface NodeDirectories {
  readonly dataDirectory: string;
  /** Undefined without `--metadata-dir`. */
  readonly metadataDirectory: string | undefined;
}

export interface StoreLocationOptions extends NodeDirectories {
  /** Whether an empty data directory is known to be a new disk, and not one that is not mounted. */
  readonly mayBeNew: boolean;
  readonly log: Log;
}

type Directories = StoreLocationOptions & { readonly metadataDirectory: string };

/** What the data directory says about a store that is elsewhere. */
interface Link {
  readonly id: string;
  /** Where the store was put, for messages. */
  readonly metadataDirectory: string;
}

/**
 * Finds the directory that holds a node's store. With a metadata directory, it first moves the store there if necessary.
 *
 * @throws QuorumError `invalid_argument`: the flag is missing or unusable; `unavailable`: one of the directories lacks
 *   its part, or the move failed; `resource_exhausted`: the store does not fit; `corrupt`
 */
export async function locateStore(options: StoreLocationOptions): Promise<string> {
  const { dataDirectory, metadataDirectory } = options;
  try {
    if (metadataDirectory !== undefined) return await pair({ ...options, metadataDirectory });
    const link = linkOf(dataDirectory);
    if (!link) return dataDirectory;
    throw invalidArgument(
      `the records of ${dataDirectory} are in a metadata directory; start with --metadata-dir ${link.metadataDirectory}`,
    );
  } catch (cause) {
    if (cause instanceof QuorumError) throw cause;
    const message = `cannot use the records of ${dataDirectory}: ${QuorumError.from(cause).message}`;
    throw new QuorumError({ code: "unavailable", message, cause });
  }
}

/** Where the store is now. Unlike {@link locateStore}, it changes nothing. @throws QuorumError `corrupt` */
export function storesDirectoryOf({ dataDirectory, metadataDirectory }: NodeDirectories): string {
  const link = linkOf(dataDirectory);
  return link && metadataDirectory ? join(metadataDirectory, link.id) : dataDirectory;
}

async function pair(directories: Directories): Promise<string> {
  const { dataDirectory, metadataDirectory, log } = directories;
  // It is never created: the directory may be missing because its volume is.
  if (!existsSync(metadataDirectory)) {
    const message = `--metadata-dir ${metadataDirectory} does not exist; mount its volume or, at the first start, create it`;
    throw new QuorumError({ code: "unavailable", message });
  }
  if (!existsSync(join(dataDirectory, mainStore)) && !linkOf(dataDirectory)) requireNoEarlierStore(directories);
  using cleanup = new DisposableStack();
  cleanup.defer(lockDirectory(dataDirectory));
  if (contains(realpathSync(dataDirectory), realpathSync(metadataDirectory))) {
    throw invalidArgument(`--metadata-dir ${metadataDirectory} is inside ${dataDirectory}; choose one outside it`);
  }
  const { id } = linkOf(dataDirectory) ?? (await begin(directories));
  const home = await complete(id, directories);
  for (const directory of storesMadeFor(directories).filter((other) => other !== home)) {
    log.warn("metadata.store-unused", { directory, reason: `an earlier disk at ${dataDirectory} has left it` });
  }
  return home;
}

/** An empty node would take the place of the one whose disk is only not mounted. */
function requireNoEarlierStore(directories: Directories): void {
  const [earlier] = directories.mayBeNew ? [] : storesMadeFor(directories);
  if (earlier === undefined) return;
  const { dataDirectory, metadataDirectory } = directories;
  const message =
    `${earlier} holds the records of ${dataDirectory}, which is empty or another directory now; mount its disk or, ` +
    `if that is lost, move ${earlier} out of --metadata-dir to join as a new node. If only the file ` +
    `${join(dataDirectory, mainStore)} is gone, create it with the lines "id ${basename(earlier)}" and "in ${metadataDirectory}"`;
  throw new QuorumError({ code: "unavailable", message });
}

function storesMadeFor({ dataDirectory, metadataDirectory }: Directories): readonly string[] {
  return readdirSync(metadataDirectory)
    .filter((name) => idPattern.test(name))
    .map((name) => join(metadataDirectory, name))
    .filter((home) => dataDirectoryOf(home) === dataDirectory);
}

/** Undefined if it cannot be read, for example because it belongs to another user's service. */
function dataDirectoryOf(home: string): string | undefined {
  return unlessThrown(() => readFileSync(join(home, "data-dir"), "utf8").replace(/\n$/, ""));
}

/** Steps 1 to 3. A new node has nothing to copy, and its link takes effect at once. */
async function begin({ dataDirectory, metadataDirectory, log }: Directories): Promise<Link> {
  const { records, draft, moved } = pathsIn(dataDirectory);
  const discardCopy = async ({ id }: Link) => {
    await rm(join(metadataDirectory, `${id}.new`), { recursive: true, force: true });
    await rm(draft);
  };
  // A symbolic link to a volume that is not mounted counts too, and cannot be locked.
  const hasRecords = lstatSync(records, { throwIfNoEntry: false }) !== undefined;
  using cleanup = new DisposableStack();
  if (hasRecords) cleanup.defer(lockDirectory(records));
  if (existsSync(draft)) await discardCopy(readLink(draft));
  // Its presence would make an unfinished copy count as complete.
  if (existsSync(moved)) throw invalidArgument(`${moved} is left from an earlier move; move it elsewhere`);
  const link = { id: randomBytes(16).toString("hex"), metadataDirectory };
  const copy = join(metadataDirectory, `${link.id}.new`);
  await privateFile(draft).write(linkText(link));
  try {
    await mkdir(copy, { mode: 0o700 });
    if (hasRecords) await copyStore({ from: records, to: join(copy, mainStore), log });
    for (const directory of [copy, metadataDirectory]) syncDirectory(directory);
  } catch (error) {
    await discardCopy(link);
    throw error;
  }
  if (hasRecords) rename(records, moved);
  else rename(draft, records);
  return link;
}

/** Steps 4 and 5, as far as they are left. @returns the directory that holds the store */
async function complete(id: string, { dataDirectory, metadataDirectory, log }: Directories): Promise<string> {
  const { records, draft, moved } = pathsIn(dataDirectory);
  const home = join(metadataDirectory, id);
  if (!existsSync(home) && !existsSync(`${home}.new`)) {
    const ifLost = existsSync(moved)
      ? `rename ${moved} to ${mainStore}`
      : existsSync(join(dataDirectory, spareStore))
        ? `run "rm ${records}", and the next start restores the large files`
        : `delete the file ${records}, and any tls/ beside it, to join as a new node`;
    const message =
      `the records of ${dataDirectory} are not in ${metadataDirectory}, which has no directory ${id}; ` +
      `mount its volume, correct --metadata-dir or, if they are lost, ${ifLost}`;
    throw new QuorumError({ code: "unavailable", message });
  }
  if (!existsSync(records)) rename(draft, records);
  if (!existsSync(home)) rename(`${home}.new`, home);
  if (dataDirectoryOf(home) !== dataDirectory) await privateFile(join(home, "data-dir")).write(`${dataDirectory}\n`);
  if (existsSync(moved)) {
    await rm(moved, { recursive: true });
    log.info("metadata.moved", { from: records, to: join(home, mainStore) });
  }
  return home;
}

async function copyStore({ from, to, log }: { from: string; to: string; log: Log }): Promise<void> {
  const entries = readdirSync(from, { recursive: true, encoding: "utf8" })
    .filter((name) => basename(name) !== "LOCK")
    .map((name) => ({ name, stats: statSync(join(from, name)) }));
  const bytes = entries.reduce((sum, { stats }) => sum + stats.size, 0);
  const { freeBytes, totalBytes } = volumeSpace(dirname(to));
  if (totalBytes > 0 && freeBytes < bytes) {
    const message = `${from} takes ${formatBytes(bytes)}, and --metadata-dir has only ${formatBytes(freeBytes)} free; nothing was moved`;
    throw new QuorumError({ code: "resource_exhausted", message });
  }
  log.info("metadata.moving", { from, bytes });
  const directories = [to, ...entries.filter(({ stats }) => stats.isDirectory()).map(({ name }) => join(to, name))];
  for (const directory of directories) await mkdir(directory, { recursive: true });
  for (const { name } of entries.filter(({ stats }) => !stats.isDirectory())) {
    await copyFile(join(from, name), join(to, name));
    await using file = await open(join(to, name), "r+");
    await file.sync();
  }
  for (const directory of directories) syncDirectory(directory);
}

/** Undefined while the store is in the data directory, or there is none. */
function linkOf(dataDirectory: string): Link | undefined {
  const { records, draft, moved } = pathsIn(dataDirectory);
  if (existsSync(records)) return statSync(records).isFile() ? readLink(records) : undefined;
  return existsSync(moved) && existsSync(draft) ? readLink(draft) : undefined;
}

function linkText({ id, metadataDirectory }: Link): string {
  return `The records of this QuorumFS DataNode are in its --metadata-dir.\nid ${id}\nin ${metadataDirectory}\n`;
}

function readLink(path: string): Link {
  const [, id, metadataDirectory] = /^id ([0-9a-f]{32})\nin (.+)$/m.exec(readFileSync(path, "utf8")) ?? [];
  if (id !== undefined && metadataDirectory !== undefined) return { id, metadataDirectory };
  const message = `${path} is damaged; it needs the lines "id ID" and "in DIR", where DIR/ID is this node's directory in --metadata-dir`;
  throw new QuorumError({ code: "corrupt", message });
}

function pathsIn(dataDirectory: string) {
  const records = join(dataDirectory, mainStore);
  return { records, draft: `${records}.link`, moved: `${records}.moved` };
}

function rename(from: string, to: string): void {
  renameSync(from, to);
  syncDirectory(dirname(to));
}
