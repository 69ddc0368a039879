/** How a child process learns of its parent. */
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
 * @param onGone called when the parent has died, even by kill -9
 * @returns the channel to a parent that sends orders
 */
export function followParent(onGone: () => void): MessageChannelEnd | undefined {
  if (hasParent()) process.stdin.once("end", onGone).once("error", onGone).resume();
  const takesOrders = process.send && process.env[waitForParentVariable] === "1";
  return takesOrders ? { events: process, post: (message) => process.send?.(message, noop) } : undefined;
}
