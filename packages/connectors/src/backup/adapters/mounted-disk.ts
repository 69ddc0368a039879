/**
 * Keeps a backup out of the directory that an unmounted disk leaves behind. An empty directory alone proves nothing: the
 * disk may be new, or the old backup may have been moved away.
 */
import { rm } from "node:fs/promises";
import { noop, QuorumError } from "@quorumfs/core";
import { Drives, realPathOf } from "@quorumfs/platform";

interface MountOptions {
  /** Has a note for each mount point that has had a backup. Undefined if the user has no home. */
  readonly stateDirectory: string | undefined;
  readonly allowsUnmounted: boolean;
}

/** Checks nothing on a system without /proc. @throws QuorumError `precondition_failed` */
export async function requireMounted(directory: string, { stateDirectory, allowsUnmounted }: MountOptions) {
  const path = await realPathOf(directory);
  const drives = new Drives({ usual: stateDirectory === undefined ? [] : [stateDirectory] });
  const missing = drives.missingAt(path);
  if (missing && !allowsUnmounted) {
    const message = `no disk is mounted at ${missing.point}; mount it, or add --allow-unmounted to back up without it`;
    throw new QuorumError({ code: "precondition_failed", message });
  }
  for (const note of missing?.notes ?? []) await rm(note, { force: true }).catch(noop);
  await drives.remember(path);
}
