import { readdirSync, renameSync } from "node:fs";
import { readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { QuorumError } from "@quorumfs/core";
import { syncDirectory } from "./sync-directory.js";

/** The names of set-aside stores are this prefix and a number. */
export const setAsidePrefix = "set-aside-";
const namePattern = /^set-aside-(\d+)$/;

/** The result of setting a store aside. */
export interface SetAside {
  /** The store's new location. */
  readonly directory: string;
  /** Always empty: only an operator deletes a store. */
  readonly removed: readonly string[];
}

/** The stores that have been set aside in a data directory. */
export interface SetAsideStores {
  usage(): Promise<{ readonly stores: number; readonly bytes: number }>;
  /** Deletes all of them. */
  remove(): Promise<void>;
}

export function setAsideStoresIn(...directories: readonly string[]): SetAsideStores {
  const listIn = async (directory: string) =>
    (await readdir(directory)).filter((name) => namePattern.test(name)).map((name) => join(directory, name));
  const list = async () => (await Promise.all([...new Set(directories)].map(listIn))).flat();
  return {
    async usage() {
      const stores = await list();
      let bytes = 0;
      for (const store of stores) {
        for (const name of await readdir(store, { recursive: true })) bytes += (await stat(join(store, name))).size;
      }
      return { stores: stores.length, bytes };
    },
    async remove() {
      for (const store of await list()) await rm(store, { recursive: true, force: true });
    },
  };
}

/**
 * Moves a closed store aside: `dataDirectory/store` becomes `dataDirectory/set-aside-N`, with N increasing. The name
 * is durable when this returns.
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
    return { directory, removed: [] };
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `cannot set ${join(dataDirectory, store)} aside: ${reason}; move it away by hand`;
    throw new QuorumError({ code: "unavailable", message, cause });
  }
}
