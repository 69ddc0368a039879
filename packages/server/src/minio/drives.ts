/**
 * MinIO's drives, as a data directory and peers.
 *
 * MinIO spreads parity over the drives of one machine, whereas QuorumFS keeps one copy on a machine. So several disks
 * are refused, instead of silently losing that protection. Directories on one file system fail together anyway.
 */
import { join, resolve } from "node:path";
import { checkBucketName, invalidArgument } from "@quorumfs/core";
import { expandRanges } from "./command.js";
import type { LocalFiles } from "./local-files.js";

/** The server's data directory within a drive. No bucket can have this name. */
export const storeName = "_quorumfs";

export interface Drives {
  readonly dataDirectory: string;
  /** Empty for a single machine. */
  readonly peers: readonly string[];
  /** The port in the drives' URLs, on which MinIO serves S3. */
  readonly port: string | undefined;
  readonly needsTls: boolean;
  /** Empty directories in the drive, which MinIO takes for buckets. */
  readonly buckets: readonly string[];
  readonly notices: readonly string[];
}

/** @throws QuorumError `invalid_argument` if the directory has MinIO's data */
export function refuseMinioData(directory: string, files: LocalFiles): void {
  if (!files.list(directory)?.includes(".minio.sys")) return;
  throw invalidArgument(
    `${directory} holds MinIO's data, which QuorumFS cannot read and has not touched; keep MinIO running on it, ` +
      "start QuorumFS on an empty directory, and copy everything with `quorumfs import URL`",
  );
}

/** @throws QuorumError `invalid_argument` */
export function drivesOf(patterns: readonly string[], files: LocalFiles): Drives {
  const drives = patterns.flatMap(expandRanges).map(parseDrive);
  const distinct = <T>(of: (drive: Drive) => T): readonly T[] => [...new Set(drives.map(of))];
  const [hosts, paths] = [distinct(({ host }) => host), distinct(({ path }) => path)];
  const [first] = paths;
  if (first === undefined) throw invalidArgument("name a directory for the data, as in `server /data`");
  for (const path of paths) refuseMinioData(path, files);
  const peers = hosts.length > 1 ? hosts : [];
  const command = `quorumfs-server${peers.length > 0 ? ` --peers ${peers.join(",")} --secret-file FILE` : ""}`;
  const isUniform = distinct(({ host, path }) => host + path).length === hosts.length * paths.length;
  if (!isUniform || distinct(({ scheme, port }) => scheme + port).length > 1) {
    throw invalidArgument(
      `the machines differ in their drives or ports; start each with \`${command} --data-dir DIRECTORY\``,
    );
  }
  if (new Set(paths.map((path) => files.volumeOf(path))).size > 1) {
    throw invalidArgument(
      "QuorumFS keeps copies and parity on different machines, never on the disks of one; to use all disks on these " +
        `terms, run \`${command} --data-dir DIRECTORY --disks ${paths.join(",")}\``,
    );
  }
  // A server that was started with --data-dir keeps its files where they are.
  const isDataDirectory = files.list(first)?.includes("cluster-id") === true;
  const folders = isDataDirectory ? [] : (files.list(first) ?? []).filter(isBucketName);
  const entriesIn = (name: string) => files.list(join(first, name))?.length;
  const unserved = folders.filter((name) => (entriesIn(name) ?? 0) > 0);
  return {
    dataDirectory: isDataDirectory ? first : join(first, storeName),
    peers,
    port: drives[0]?.port || undefined,
    needsTls: drives[0]?.scheme === "https:",
    buckets: folders.filter((name) => entriesIn(name) === 0),
    notices: [
      ...unserved.map((name) => `the files in ${join(first, name)} are not served; upload them with an S3 client`),
      ...(paths.length > 1
        ? [`${paths.join(", ")} are on one file system; only ${first} is used, without parity`]
        : []),
      ...(peers.length > 0 ? ["objects are stored as full copies; see `quorumfs bucket set --store` for parity"] : []),
    ],
  };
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

function isBucketName(name: string): boolean {
  try {
    checkBucketName(name);
    return true;
  } catch {
    return false;
  }
}
