import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { lockDirectory } from "@quorumfs/platform";
import { setStoreAside } from "@quorumfs/storage";
import { decodeMember } from "../../cluster/identity.js";
import { readIdentityCopy } from "../../rebuild/adapters/rebuild.js";
import { mainStore, spareStore } from "./machine-directory.js";

/** Moves a node's closed stores into its quarantine. @returns where the main one is now */
export function setStoresAside(directories: {
  readonly dataDirectory: string;
  readonly storesDirectory: string;
}): string {
  const { dataDirectory, storesDirectory } = directories;
  // First, or the next run would restore the main store from it.
  if (existsSync(join(dataDirectory, spareStore))) setStoreAside({ dataDirectory, store: spareStore });
  return setStoreAside({ dataDirectory: storesDirectory, store: mainStore }).directory;
}

/**
 * Lets the directory of a node that was declared lost join as a new one, which adopts the chunks that it needs.
 *
 * @returns false if its store belongs to none of these nodes
 * @throws QuorumError `unavailable` while a DataNode has the directory open
 */
export async function retireStore(
  dataDirectory: string,
  lost: { readonly clusterId: string; readonly nodes: readonly number[] },
): Promise<boolean> {
  const store = join(dataDirectory, mainStore);
  const row = (await readIdentityCopy(store))?.member;
  const member = row ? decodeMember(Buffer.from(row, "base64")) : undefined;
  if (member?.clusterId !== lost.clusterId || !lost.nodes.includes(member.nodeId)) return false;
  const unlock = lockDirectory(dataDirectory, { stores: [store] });
  try {
    // The cluster refuses a lost node's certificate. The store goes last, so that an interrupted call can be repeated.
    rmSync(join(dataDirectory, "tls"), { recursive: true, force: true });
    setStoresAside({ dataDirectory, storesDirectory: dataDirectory });
    return true;
  } finally {
    unlock();
  }
}
