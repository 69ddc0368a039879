/** Disk checks of a child process under `--disks`: an inspection before it starts, and regular probes afterwards. */
import { existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { readdir, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type Clock, pause, QuorumError, within } from "@quorumfs/core";
import { type DiskKey, Drives, missingText, realPathOf } from "@quorumfs/platform";
import { type DiskFacts, joinFile } from "../disks.js";
import { hasStore, mainStore } from "./machine-directory.js";

const probeEveryMs = 10_000;

/** Twice the time that Linux gives a SCSI or NVMe command before it resets the device. A busy disk answers sooner. */
const hangsAfterMs = 60_000;

/** @throws QuorumError `unavailable` */
export async function inspectDisk(path: string): Promise<DiskFacts> {
  const realPath = await realPathOf(path);
  const drives = new Drives();
  const missing = drives.missingAt(realPath);
  if (missing) throw new QuorumError({ code: "unavailable", message: missingText(missing) });
  await drives.remember(realPath);
  try {
    const { dev, ino } = statSync(path, { bigint: true });
    return {
      volume: String(dev),
      inode: String(ino),
      isMountPoint: statSync(dirname(realPath), { bigint: true }).dev !== dev,
      hasStore: hasStore(path),
      hasJoinFile: existsSync(join(path, joinFile)),
      writeFailure: await tryWrite(path),
    };
  } catch (cause) {
    throw new QuorumError({ code: "unavailable", message: `cannot use ${path}: ${reasonOf(cause)}`, cause });
  }
}

/** Why the disk that was inspected can no longer be used; undefined if it can. Never rejects, but may hang. */
export async function probeDisk(
  path: string,
  { volume, hasStore: hadStore }: Pick<DiskFacts, "volume" | "hasStore">,
): Promise<string | undefined> {
  try {
    if (String((await stat(path, { bigint: true })).dev) !== volume) return "it is no longer mounted";
    if (hadStore && !(await readdir(path)).includes(mainStore)) return "it has been emptied";
    return await tryWrite(path);
  } catch (thrown) {
    return reasonOf(thrown);
  }
}

/**
 * Notices a disk that fails while its DataNode runs. Otherwise a node whose disk hangs, or an idle one whose disk is
 * gone, could keep sending heartbeats, and the cluster would never rebuild its files.
 *
 * @param probe resolves with a reason if the disk has failed
 * @returns that reason, once the disk fails or hangs
 */
export async function waitForDiskFailure(probe: () => Promise<string | undefined>, clock: Clock): Promise<string> {
  for (;;) {
    await pause(clock, probeEveryMs);
    const reason = await within(clock, hangsAfterMs, probe(), `it has not answered for ${hangsAfterMs / 1000} s`);
    if (reason !== undefined) return reason;
  }
}

/** The token in the disk's join file; undefined if there is none. */
export function joinTokenOn(path: string, diskKey: DiskKey): string | undefined {
  const file = join(path, joinFile);
  return (existsSync(file) && diskKey.decrypt(readFileSync(file, "utf8"), file).trim()) || undefined;
}

/** The join file must not stay: it permits only one new store, and its token is a secret. */
export function removeJoinFile(path: string): void {
  rmSync(join(path, joinFile), { force: true });
}

/** @returns why the write failed, unless the disk is only full: a full disk still serves reads and deletes */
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
