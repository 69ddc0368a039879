/**
 * The data directory of a machine. The first process uses the directory itself, so the directory of a single DataNode
 * needs no conversion. The others use `process-2`, `process-3` and so on inside it. With `--disks`, it holds
 * no store, only the machine's name and the roster.
 */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { checkMachineName, noop, QuorumError } from "@quorumfs/core";
import { doubledFile } from "@quorumfs/platform";
import type { RosterEntry } from "../disks.js";
import { processesMax } from "../process-count.js";

/** Directory of a node's store, relative to its data directory. */
export const mainStore = "records";

/** Directory of a node's spare records, which is always beside its chunks. */
export const spareStore = "spare-records";

/** Whether a node has its store here, or can restore it. */
export function hasStore(directory: string): boolean {
  return existsSync(join(directory, mainStore)) || existsSync(join(directory, spareStore));
}

/** @param number the process's number, starting at 1 */
export function processDirectory(dataDirectory: string, number: number): string {
  return number === 1 ? dataDirectory : join(dataDirectory, `process-${number}`);
}

/** The highest number of a process that has a directory; at least 1. */
export function countStores(dataDirectory: string): number {
  let number = processesMax;
  while (number > 1 && !existsSync(processDirectory(dataDirectory, number))) number -= 1;
  return number;
}

/**
 * The generated machine name, used without `--machine` and stored in the file `machine`. It has a random suffix because
 * host names need not be unique: cloned virtual machines share theirs.
 *
 * @returns undefined if there is none yet and `create` is false
 * @throws QuorumError `unavailable`
 */
export async function storedMachineName(
  dataDirectory: string,
  { create }: { readonly create: boolean },
): Promise<string | undefined> {
  const file = doubledFile(join(dataDirectory, "machine"));
  if (!create && ![file.path, `${file.path}.copy`].some(existsSync)) return undefined;
  try {
    const stored = (await file.read())?.trim();
    const host = /[A-Za-z0-9][\w-]{0,40}/.exec(hostname())?.[0] ?? "machine";
    const name = stored ?? `${host}-${randomBytes(3).toString("hex")}`;
    checkMachineName(name);
    if (stored === undefined) await file.write(`${name}\n`);
    return name;
  } catch (cause) {
    throw cannotUse(file.path, cause);
  }
}

export interface RosterFile {
  readonly path: string;
  /** Returns an empty list if there is no file. @throws QuorumError `unavailable` */
  read(): Promise<readonly RosterEntry[]>;
  /** Writes take effect in the order of the calls. @throws QuorumError `unavailable` */
  write(roster: readonly RosterEntry[]): Promise<void>;
}

/** The file `disk-roster`, with a line for each disk: `2 mount /mnt/b`, or `2 new /mnt/b` before its first use. */
export function rosterFile(dataDirectory: string): RosterFile {
  const file = doubledFile(join(dataDirectory, "disk-roster"), { isRemovable: true });
  const fail = (cause: unknown) => Promise.reject(cannotUse(file.path, cause));
  let lastWrite = Promise.resolve();
  return {
    path: file.path,
    read: async () => (existsSync(file.path) ? file.read().then(parseRoster).catch(fail) : []),
    write(roster) {
      const text = roster.map(({ number, usedAs = "new", path }) => `${number} ${usedAs} ${path}\n`).join("");
      const write = async () => ((await file.read()) === text ? undefined : file.write(text));
      return (lastWrite = lastWrite.catch(noop).then(write).catch(fail));
    },
  };
}

export function parseRoster(text = ""): readonly RosterEntry[] {
  return text
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => {
      const [, number, usedAs, path] = /^([1-9]\d?) (new|mount|directory) (.+)$/.exec(line) ?? [];
      if (path === undefined) throw new Error(`the line ${JSON.stringify(line)} is not valid`);
      return { number: Number(number), path, ...((usedAs === "mount" || usedAs === "directory") && { usedAs }) };
    });
}

function cannotUse(path: string, cause: unknown): QuorumError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new QuorumError({ code: "unavailable", message: `cannot use ${path}: ${reason}`, cause });
}
