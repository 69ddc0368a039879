import { readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { QuorumError } from "@quorumfs/core";
import { syncDirectory } from "./sync-directory.js";

/** Keeps enough stores to recover from a mistake, while bounding disk usage. */
const keptMax = 3;

/** The names of set-aside stores are this prefix and a number. */
export const setAsidePrefix = "set-aside-";
const namePattern = /^set-aside-(\d+)$/;

/** The result of setting a store aside. */
export interface SetAside {
  /** The store's new location. */
  readonly directory: string;
  /** Older stores that were deleted to make room. */
  readonly removed: readonly string[];
}

/**
 * Moves a closed store aside: `dataDirectory/store` becomes `dataDirectory/set-aside-N`, with N increasing. The name
 * is durable when this returns. Only the newest three are kept.
 *
 * @throws QuorumError `unavailable`
 */
export function setStoreAside(options: { readonly dataDirectory: string; readonly store: string }): SetAside {
  const { dataDirectory, store } = options;
  try {
    const numbers = readdirSync(dataDirectory)
      .map((name) => Number(namePattern.exec(name)?.[1] ?? 0))
      .filter((number) => number > 0)
      .sort((a, b) => a - b);
    const directory = join(dataDirectory, `set-aside-${(numbers.at(-1) ?? 0) + 1}`);
    renameSync(join(dataDirectory, store), directory);
    syncDirectory(dataDirectory);
    const removed = numbers
      .slice(0, Math.max(0, numbers.length + 1 - keptMax))
      .map((number) => join(dataDirectory, `set-aside-${number}`));
    for (const old of removed) rmSync(old, { recursive: true, force: true });
    return { directory, removed };
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `cannot set ${join(dataDirectory, store)} aside: ${reason}; move it away by hand`;
    throw new QuorumError({ code: "unavailable", message, cause });
  }
}
