import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { lockDirectory } from "@quorumfs/platform";
import { setStoreAside } from "@quorumfs/storage";
import { decodeMember } from "../cluster/identity.js";
import { readIdentityCopy } from "../rebuild/adapters/rebuild.js";
import { mainStore, spareStore } from "../machine/adapters/machine-directory.js";
import { type NodeDirectories, storesDirectoryOf } from "../machine/adapters/metadata-directory.js";

/** Moves a node's closed stores into its quarantine. @returns where the main one is now */
export function setStoresAside(directories: {
  readonly dataDirectory: string;
  readonly storesDirectory: string;
}): string {
  const { dataDirectory, storesDirectory } = directories;
  setSpareAside(dataDirectory);
  return setStoreAside({ dataDirectory: storesDirectory, store: mainStore }).directory;
}

/** Must go before the main store, or the next run would restore that from it. */
function setSpareAside(dataDirectory: string): void {
  if (existsSync(join(dataDirectory, spareStore))) setStoreAside({ dataDirectory, store: spareStore });
}

/**
 * Lets the directory of a node that was declared lost join as a new one, which adopts the chunks that it needs.
 *
 * @returns false if its store belongs to none of these nodes
 * @throws QuorumError `unavailable` while a DataNode has the directory open
 */
export async function retireStore(
  directories: NodeDirectories,
  lost: { readonly clusterId: string; readonly nodes: readonly number[] },
): Promise<boolean> {
  const { dataDirectory } = directories;
  const storesDirectory = storesDirectoryOf(directories);
  const store = join(storesDirectory, mainStore);
  const row = (await readIdentityCopy(store))?.member;
  const member = row ? decodeMember(Buffer.from(row, "base64")) : undefined;
  if (member?.clusterId !== lost.clusterId || !lost.nodes.includes(member.nodeId)) return false;
  using cleanup = new DisposableStack();
  cleanup.defer(lockDirectory(dataDirectory, { stores: [store] }));
  // The cluster refuses a lost node's certificate. The store goes last, so that an interrupted call can be repeated.
  rmSync(join(dataDirectory, "tls"), { recursive: true, force: true });
  setSpareAside(dataDirectory);
  // A store in the metadata directory only loses its link, and stays there like that of a swapped disk.
  if (storesDirectory === dataDirectory) setStoreAside({ dataDirectory, store: mainStore });
  else rmSync(join(dataDirectory, mainStore));
  return true;
}
