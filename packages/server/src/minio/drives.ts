/**
 * MinIO's drives, as a data directory, disks and peers.
 *
 * A single drive holds the data directory. Several are disks, none of which may be needed more than the others, so the
 * server works in a directory beside them that it can rebuild from any one. With several machines, that directory
 * has the votes of a SuperNode, and must outlast the recreation of all containers. So it is on one of the drives.
 */
import { hash } from "node:crypto";
import { join, resolve } from "node:path";
import { assert, checkBucketName, invalidArgument, isInternalBucket, unlessThrown } from "@quorumfs/core";
import {
  copyDirectoryName,
  isFromPeer,
  machineOf,
  newestCopy,
  parseServerCopy,
  type ServerCopy,
} from "../disks/server-copy.js";
import { expandRanges } from "./command.js";
import type { LocalFiles } from "./local-files.js";

/** The server's data directory within a drive. No bucket can have this name. */
export const storeName = "_quorumfs";

/** With fewer machines, only one SuperNode votes, and no other could give it back a store that was lost with a drive. */
export const peersToRebuildMin = 3;

const secondDriveAdvice = '; to use them all, follow "A second drive in each machine" in docs/guides/FROM-MINIO.md';

export interface Drives {
  readonly dataDirectory: string;
  /** All of this machine, whether they are used or not. */
  readonly paths: readonly string[];
  /** Those that were not mounted when the data directory was chosen. */
  readonly unmounted: readonly string[];
  /** Empty if only one drive is used. */
  readonly disks: readonly string[];
  /** Empty for a single machine. */
  readonly peers: readonly string[];
  /** The port in the drives' URLs, on which MinIO serves S3. */
  readonly port: string | undefined;
  readonly needsTls: boolean;
  /** Empty directories in the drive, which MinIO takes for buckets. */
  readonly buckets: readonly string[];
  /** The drive in which later directories become buckets too. Unset if the server makes directories of its own there. */
  readonly bucketDirectory: string | undefined;
  /** Whether MinIO would use erasure coding on them. */
  readonly hasParity: boolean;
  readonly notices: readonly string[];
}

/** @throws QuorumError `invalid_argument` if the directory has MinIO's data */
export function refuseMinioData(directory: string, files: LocalFiles): void {
  if (!files.list(directory)?.includes(".minio.sys")) return;
  throw invalidArgument(
    `${directory} holds MinIO's data, which QuorumFS cannot read and has not touched; start QuorumFS on an empty ` +
      "directory, and any MinIO or its fork Silo on this one, and copy everything with `quorumfs import URL`. " +
      'The steps and a Compose file are in docs/guides/FROM-MINIO.md, under "Only a volume is left"',
  );
}

/** @throws QuorumError `invalid_argument` */
export function drivesOf(patterns: readonly string[], files: LocalFiles, homeDirectory: string): Drives {
  const drives = patterns.flatMap(expandRanges).map(parseDrive);
  const distinct = <T>(of: (drive: Drive) => T): readonly T[] => [...new Set(drives.map(of))];
  const [hosts, paths] = [distinct(({ host }) => host), distinct(({ path }) => path)];
  const [first] = paths;
  if (first === undefined) throw invalidArgument("name a directory for the data, as in `server /data`");
  if (paths.length > 1 && paths.some((path) => path.includes(",")))
    throw invalidArgument("a drive's path cannot have a comma");
  const keys = drives.map(({ host, port, path }) => `${host}:${port}${path}`);
  const repeated = drives[keys.findIndex((key, index) => keys.indexOf(key) !== index)];
  if (repeated) throw invalidArgument(`the drive ${repeated.path} is named twice`);
  // In a container, a new directory of such a name would be on no volume.
  const unexpanded = paths.find((path) => /\{.*\}/.test(path) && !files.list(path));
  if (unexpanded !== undefined)
    throw invalidArgument(
      `the drive ${unexpanded} does not exist; replace its variable, or write a range like {1...4}`,
    );
  // Whatever lies on a bare mount point must not decide anything.
  const mounted = paths.filter((path) => !files.lacksDrive(path));
  for (const path of mounted) refuseMinioData(path, files);
  const peers = hosts.length > 1 ? hosts : [];
  const command = `quorumfs-server${peers.length > 0 ? ` --peers ${peers.join(",")} --secret-file FILE` : ""}`;
  const isUniform = distinct(({ host, path }) => host + path).length === hosts.length * paths.length;
  if (!isUniform || distinct(({ scheme, port }) => scheme + port).length > 1) {
    throw invalidArgument(
      `the machines differ in their drives or ports; start each with \`${command} --data-dir DIRECTORY\``,
    );
  }
  const has = (path: string, name: string) => files.list(path)?.includes(name) === true;
  const isOneVolume = new Set(paths.map((path) => files.volumeOf(path))).size === 1;
  const used = mounted.find((path) => has(path, copyDirectoryName));
  if (used !== undefined && paths.length === 1)
    throw invalidArgument(`${used} is one of several drives; list them all`);
  // A drive that has a whole store stays the only one. Several machines use one directory of a single file system.
  const single =
    mounted.find((path) => has(path, "cluster-id") || has(join(path, storeName), "cluster-id")) ??
    (paths.length === 1 || (peers.length > 0 && isOneVolume && used === undefined) ? first : undefined);
  // A server that was started with --data-dir keeps its files where they are.
  const isDataDirectory = single !== undefined && has(single, "cluster-id");
  const hasOwnFiles = single === undefined ? mounted.some((path) => has(path, "records")) : isDataDirectory;
  const drive = single ?? first;
  const folders = hasOwnFiles ? [] : foldersIn(drive, files);
  const unserved = folders.filter(({ isEmpty }) => !isEmpty);
  const store = single === undefined || isDataDirectory ? single : join(single, storeName);
  if (store !== undefined && mounted.includes(drive))
    refuseMixedDrives(
      store,
      mounted.filter((path) => path !== single),
      files,
    );
  const [dataDirectory, ...leftOver] =
    store === undefined && peers.length >= peersToRebuildMin
      ? dataDirectoriesAmong(mounted.length > 0 ? mounted : paths, files)
      : [store ?? join(files.stateDirectory(homeDirectory), `quorumfs-server-${hash("sha256", first).slice(0, 12)}`)];
  const canTakeDrives = peers.length >= peersToRebuildMin && !isOneVolume && !isDataDirectory;
  return {
    dataDirectory,
    paths,
    unmounted: paths.filter((path) => !mounted.includes(path)),
    disks: single === undefined ? paths : [],
    peers,
    port: drives[0]?.port || undefined,
    needsTls: drives[0]?.scheme === "https:",
    buckets: folders.flatMap(({ name, isEmpty }) => (isEmpty ? name : [])),
    bucketDirectory: isDataDirectory ? undefined : single,
    hasParity: peers.length > 0 || (single === undefined && paths.length > 2),
    notices: [
      ...leftOver.map(
        (path) =>
          `${path} is left over, since ${dataDirectory} is this machine's data directory; delete it once the cluster is healthy`,
      ),
      ...unserved.map(({ name }) => unservedNotice(join(drive, name))),
      ...(single === undefined && isOneVolume ? [`${paths.join(", ")} are on one file system, and fail together`] : []),
      ...(single !== undefined && paths.length > 1
        ? [`of ${paths.join(", ")}, only ${single} is used, without parity${canTakeDrives ? secondDriveAdvice : ""}`]
        : []),
    ],
  };
}

/** Otherwise a spare drive with another cluster's store would be served in place of all the others. */
function refuseMixedDrives(store: string, others: readonly string[], files: LocalFiles): void {
  for (const path of others) {
    const copy = copyIn(path, files);
    if (!copy || copy.clusterId === files.read(join(store, "cluster-id"))?.trim()) continue;
    throw invalidArgument(`${store} and ${path} belong to different clusters; remove or empty the foreign drive`);
  }
}

/** Where one of several machines keeps its data directory, if this is the drive that has it. */
export function dataDirectoryOn(drive: string): string {
  return join(drive, copyDirectoryName, "data");
}

/**
 * For one of several machines. Most drives decide which machine this is, so that a foreign one cannot take over.
 *
 * @returns the one to use, and those that are left over from a start without some drive
 */
function dataDirectoriesAmong(paths: readonly string[], files: LocalFiles): readonly [string, ...string[]] {
  const drives = paths.map((path) => {
    const home = dataDirectoryOn(path);
    const isUsed = files.list(path)?.includes(copyDirectoryName) === true;
    const hasHome = files.list(home)?.includes("cluster-id") === true;
    // The copy on a peer's drive is overwritten here, but the one in its data directory still tells whose it was.
    return { home, isUsed, hasHome, copy: copyIn(home, files) ?? copyIn(path, files) };
  });
  const copies = drives.flatMap(({ copy }) => copy ?? []);
  const newest = newestCopy(copies, "");
  // Without a data directory to mistake, the disks' own check reports a tie, unless --data-dir decides it.
  if (newest === "tie" && drives.some(({ hasHome }) => hasHome))
    throw invalidArgument(`${paths.join(", ")} belong to different clusters; remove or empty the foreign drive`);
  const own = drives.filter(
    ({ copy }) => !copy || newest === "tie" || (copy.clusterId === newest?.clusterId && !isFromPeer(copy, copies)),
  );
  const homes = bestFirst(
    own.flatMap(({ home, hasHome }) => (hasHome ? home : [])),
    files,
  );
  if (homes.length > 0 && new Set(own.flatMap(({ copy }) => (copy && machineOf(copy)) ?? [])).size > 1)
    throw invalidArgument(`${paths.join(", ")} belong to different machines; remove or empty the foreign drive`);
  // If its drive is gone, it is rebuilt on one that is in use, since an empty path may lack its mount.
  const drive = own.find(({ copy }) => copy) ?? own.find(({ isUsed }) => isUsed) ?? own[0];
  assert(drive !== undefined, "the drive with the newest copy is this machine's");
  return [homes[0] ?? drive.home, ...homes.slice(1)];
}

/**
 * A rebuilt directory has replaced the earlier one only if its SuperNode has joined. Until then, the earlier one may have
 * the cluster's last store. Otherwise the later start counts, which has left its trace by taking the lock. A wrong clock
 * does no harm there: a SuperNode that has been replaced learns of it, and joins anew.
 */
function bestFirst(homes: readonly string[], files: LocalFiles): readonly string[] {
  const hasJoined = (home: string) => {
    const names = files.list(join(home, "supernode")) ?? [];
    return names.includes("control") && !names.includes("joining");
  };
  return homes.toSorted((a, b) => +hasJoined(b) - +hasJoined(a) || files.changedAtMs(b) - files.changedAtMs(a));
}

/** A drive that cannot be read has no copy, and must not stop the start. */
function copyIn(directory: string, files: LocalFiles): ServerCopy | undefined {
  return unlessThrown(() => parseServerCopy(files.read(join(directory, copyDirectoryName, "files")) ?? ""));
}

/** The directories that have the name of a bucket. Hidden files such as `.gitkeep` are only placeholders. */
export function foldersIn(drive: string, files: LocalFiles): { readonly name: string; readonly isEmpty: boolean }[] {
  return (files.list(drive) ?? []).filter(isBucketName).flatMap((name) => {
    const entries = files.list(join(drive, name));
    return entries ? { name, isEmpty: entries.every((entry) => entry.startsWith(".")) } : [];
  });
}

export function unservedNotice(directory: string): string {
  return `the files in ${directory} are not served; upload them with an S3 client`;
}

type Drive = Readonly<Record<"scheme" | "host" | "port" | "path", string>>;

function parseDrive(text: string): Drive {
  if (!text.includes("://")) return { scheme: "", host: "", port: "", path: resolve(text) };
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (!url || !/^https?:$/.test(url.protocol) || url.pathname === "/") {
    throw invalidArgument(`the drive ${text} is not valid; write it like http://host1/data`);
  }
  return { scheme: url.protocol, host: url.hostname, port: url.port, path: resolve(decodeURI(url.pathname)) };
}

/** A hidden directory, such as `.snapshots`, is another program's. */
function isBucketName(name: string): boolean {
  return unlessThrown(() => !isInternalBucket(checkBucketName(name))) ?? false;
}
