/**
 * The data directory of a machine. The first process uses the directory itself, so the directory of a single DataNode
 * needs no conversion. The others use `process-2`, `process-3` and so on inside it.
 */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { checkMachineName, QuorumError } from "@quorumfs/core";
import { privateFile } from "@quorumfs/platform";
import { processesMax } from "../process-count.js";

/** @param number from 1 */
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
 * The name of a machine that was not given one, kept in the file `machine`. It has a random suffix because host names
 * need not be unique: cloned virtual machines share theirs.
 *
 * @returns undefined if there is none yet and `create` is false
 * @throws QuorumError `unavailable`
 */
export async function storedMachineName(
  dataDirectory: string,
  { create }: { readonly create: boolean },
): Promise<string | undefined> {
  const file = privateFile(join(dataDirectory, "machine"));
  if (!create && !existsSync(file.path)) return undefined;
  try {
    const stored = (await file.read())?.trim();
    const host = /[A-Za-z0-9][\w-]{0,40}/.exec(hostname())?.[0] ?? "machine";
    const name = stored ?? `${host}-${randomBytes(3).toString("hex")}`;
    checkMachineName(name);
    if (stored === undefined) await file.write(`${name}\n`);
    return name;
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new QuorumError({ code: "unavailable", message: `cannot use ${file.path}: ${reason}`, cause });
  }
}
