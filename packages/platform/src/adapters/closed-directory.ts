/**
 * Keeps the other users of the machine out of what a server stores.
 *
 * A mode that lets everybody in is taken for the system's default, which nobody has chosen. The group is shut out with
 * them, unless it may write: that is how Kubernetes' `fsGroup` and arbitrary user ids get at a volume. A mode that
 * keeps the others out already, such as 0750 for a backup's group, stays.
 */
import { chmodSync, constants, lstatSync, mkdirSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";

const { S_IRWXG, S_IRWXO, S_IWGRP } = constants;
const stickyBit = 0o1000;
const modeBits = 0o7777;

/** What the servers keep at the top of a data directory or a disk. Copies and drafts have a suffix after a dot. */
const dataNames = [
  ...["lock", "LOCK", "ballast", "logs", "tls", "cluster", "cluster-id", "secret", "sockets", "webhooks", "mirror"],
  ...["supernode(-\\w+)?", "datanode(-\\d+)?", "s3", "_server", "encryption", "\\.quorumfs-drives-\\d+"],
  ...["control", "control-copy", "authority", "admin-login", "joining"],
  ...["records", "spare-records", "chunks", "audit", "set-aside-\\d+", "process-\\d+", "data-keys", "data-dir"],
  ...["machine", "disk-roster", "join", "probe", "access-keys", "bucket-settings", "issuer-keys"],
];
const dataName = new RegExp(`^(${dataNames.join("|")})(\\.|$)`);

/** Closes whatever this process and its children create from now on. Only the main thread can call it. */
export function closeNewFiles(): void {
  const mask = process.umask(0o077);
  process.umask(~closed(~mask & 0o777) & 0o777);
}

/**
 * Creates a data directory if needed, and closes it. If other programs store there too, as on a shared disk or in /tmp, or if it belongs to
 * another user, as the top of a volume often does, only our entries in it are closed.
 */
export function closeDataDirectory(directory: string): void {
  mkdirSync(directory, { recursive: true });
  const isShared =
    (statSync(directory).mode & stickyBit) !== 0 ||
    readdirSync(directory).some((name) => !dataName.test(name) && name !== "lost+found");
  if (isShared || !close(directory)) closeEntries(directory, (name) => dataName.test(name));
}

/** Closes a directory in which everything is ours, or else its entries. */
export function closeDirectory(directory: string): void {
  if (!close(directory)) closeEntries(directory, () => true);
}

/** Closes those of this user's entries in a directory that `isOurs` names. */
export function closeEntries(directory: string, isOurs: (name: string) => boolean): void {
  for (const name of readdirSync(directory).filter(isOurs)) {
    const path = join(directory, name);
    // Another user's link could lead anywhere.
    if (lstatSync(path, { throwIfNoEntry: false })?.uid === process.geteuid?.()) close(path);
  }
}

/** @returns false if the mode cannot be changed: the path is another user's, or its file system has no modes */
function close(path: string): boolean {
  try {
    const mode = statSync(path).mode & modeBits;
    if (closed(mode) !== mode) chmodSync(path, closed(mode));
    return true;
  } catch {
    return false;
  }
}

function closed(mode: number): number {
  if ((mode & S_IRWXO) === 0) return mode;
  return mode & ~S_IRWXO & ((mode & S_IWGRP) === 0 ? ~S_IRWXG : ~0);
}
