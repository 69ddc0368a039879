/** How a child process learns of its parent. */
import { closeSync, existsSync, readdirSync, readlinkSync } from "node:fs";
import { noop } from "@quorumfs/core";
import type { MessageChannelEnd } from "../messages.js";

/** Set by the parent, which holds the other end of our stdin. Not meant for users, so these have no flags. */
export const exitWithParentVariable = "QUORUMFS_EXIT_WITH_PARENT";
/** The parent sends orders, the first of which has our settings. */
export const waitForParentVariable = "QUORUMFS_WAIT_FOR_PARENT";

export function hasParent(): boolean {
  return process.env[exitWithParentVariable] === "1";
}

/**
 * LMDB lets children inherit its file. Once the parent has replaced that by a smaller copy, they would keep all its
 * blocks in use. Call this before the process opens a store of its own. Works only on Linux.
 */
export function closeInheritedStores(): void {
  const directory = "/proc/self/fd";
  for (const name of existsSync(directory) ? readdirSync(directory) : []) {
    try {
      if (/\/data\.mdb( \(deleted\))?$/.test(readlinkSync(`${directory}/${name}`))) closeSync(Number(name));
    } catch {
      // It has been closed meanwhile, as that of the listing has.
    }
  }
}

/**
 * @param onGone called when the parent has died, even by kill -9
 * @returns the channel to a parent that sends orders
 */
export function followParent(onGone: () => void): MessageChannelEnd | undefined {
  if (hasParent()) process.stdin.once("end", onGone).once("error", onGone).resume();
  const takesOrders = process.send && process.env[waitForParentVariable] === "1";
  return takesOrders ? { events: process, post: (message) => process.send?.(message, noop) } : undefined;
}
