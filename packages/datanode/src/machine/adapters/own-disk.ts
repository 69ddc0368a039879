/** What a child of `--disks` does with its disk besides storing files: it inspects it first, and keeps probing it. */
import { existsSync, readFileSync, realpathSync, rmSync, statSync } from "node:fs";
import { rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { QuorumError } from "@quorumfs/core";
import { type DiskFacts, joinFile } from "../disks.js";
import { hasStore } from "./machine-directory.js";

/** @throws QuorumError `unavailable` */
export async function inspectDisk(path: string): Promise<DiskFacts> {
  try {
    const { dev, ino } = statSync(path, { bigint: true });
    return {
      volume: String(dev),
      inode: String(ino),
      isMountPoint: statSync(dirname(realpathSync(path)), { bigint: true }).dev !== dev,
      hasStore: hasStore(path),
      hasJoinFile: existsSync(join(path, joinFile)),
      writeFailure: await tryWrite(path),
    };
  } catch (cause) {
    throw new QuorumError({ code: "unavailable", message: `cannot use ${path}: ${reasonOf(cause)}`, cause });
  }
}

/** Why the disk that was inspected can no longer be used; undefined if it can. Never rejects, but may hang. */
export async function probeDisk(path: string, { volume }: DiskFacts): Promise<string | undefined> {
  try {
    if (String((await stat(path, { bigint: true })).dev) !== volume) return "it is no longer mounted";
    return await tryWrite(path);
  } catch (thrown) {
    return reasonOf(thrown);
  }
}

/** The token in the disk's join file; undefined if there is none. */
export function joinTokenOn(path: string): string | undefined {
  const file = join(path, joinFile);
  return (existsSync(file) && readFileSync(file, "utf8").trim()) || undefined;
}

/** The file allows one new store, and its token is a secret. */
export function removeJoinFile(path: string): void {
  rmSync(join(path, joinFile), { force: true });
}

/** @returns why it failed, unless the disk is only full: a full disk still serves reads and deletes */
async function tryWrite(path: string): Promise<string | undefined> {
  const file = join(path, "probe");
  try {
    await writeFile(file, "probe", { flush: true });
    await rm(file, { force: true });
    return undefined;
  } catch (thrown) {
    return thrown instanceof Error && "code" in thrown && thrown.code === "ENOSPC" ? undefined : reasonOf(thrown);
  }
}

function reasonOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}
