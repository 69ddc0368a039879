/** A start with `sudo`, or a copy that root has made, leaves files that the server's user cannot open. */
import { accessSync, constants, readdirSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { invalidArgument } from "@quorumfs/core";
import { isNodeError } from "./local-error.js";

/** Of one directory, the last by name. A large disk has thousands of subdirectories, and new chunks go to the last. */
const entriesMax = 64;
/** Other files are replaced as a whole, so it is enough that they can be read. */
const writtenInPlace = /^(lock|journal-\d|.*\.mdb)$/i;

/**
 * Checks a directory, the named paths in it, and their entries. Whatever else lies there need not be ours.
 *
 * @throws QuorumError `invalid_argument` if one belongs to another user, and this one may not use it
 */
export function requireOwnData(directory: string, names: readonly string[]): void {
  const named = names.map((name) => join(directory, name));
  for (const path of [directory, ...named.map(dirname), ...named, ...named.flatMap(entriesOf)]) {
    const owner = ownerIfForbidden(path);
    if (owner === undefined || owner === process.getuid?.()) continue;
    const chown = `chown -R ${process.getuid?.()}:${process.getgid?.()} ${directory}`;
    throw invalidArgument(`cannot use ${path}: it belongs to user ${owner}; start as that user, or run \`${chown}\``);
  }
}

function entriesOf(path: string): readonly string[] {
  try {
    const names = readdirSync(path).filter((name) => name !== "lost+found" && !name.startsWith("."));
    return names
      .sort()
      .slice(-entriesMax)
      .map((name) => join(path, name));
  } catch {
    return [];
  }
}

/** Any other fault is left to the code that opens the path. */
function ownerIfForbidden(path: string): number | undefined {
  let owner: number | undefined;
  try {
    const stats = statSync(path);
    owner = stats.uid;
    const isWritten = stats.isDirectory() || writtenInPlace.test(basename(path));
    accessSync(path, constants.R_OK | (isWritten ? constants.W_OK : 0));
    return undefined;
  } catch (error) {
    return isNodeError(error) && error.code === "EACCES" ? owner : undefined;
  }
}
