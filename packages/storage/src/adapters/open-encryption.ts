import { join } from "node:path";
import { denied, type Log } from "@quorumfs/core";
import type { DiskKey } from "@quorumfs/platform";
import { hasDataKeys, KeyRing } from "./key-ring.js";
import { isEncrypted, requireRoomToEncrypt } from "./open-tables.js";

/**
 * The keys of a node's data.
 *
 * @param options.mainStore name of the directory of records
 * @param options.storesDirectory where that directory is; default: in the data directory
 * @returns undefined if the node does not encrypt
 * @throws QuorumError `permission_denied`: the data is encrypted, and the key is missing or wrong;
 *   `unavailable`, `corrupt`; `resource_exhausted`: there is no room to begin, and nothing was changed
 */
export function openEncryption(
  { current: key, old: oldKey }: DiskKey,
  options: {
    readonly dataDirectory: string;
    readonly storesDirectory?: string;
    readonly mainStore: string;
    readonly log: Log;
  },
): KeyRing | undefined {
  const { dataDirectory, storesDirectory = dataDirectory, mainStore, log } = options;
  const isStoreEncrypted = isEncrypted(join(storesDirectory, mainStore));
  const isPlain = !isStoreEncrypted && !hasDataKeys(dataDirectory);
  if (!key) {
    if (isPlain) return undefined;
    throw denied(`the data in ${dataDirectory} is encrypted; start the node with --encrypt-with and its key`);
  }
  // Once there are keys, the node no longer starts without them.
  if (isPlain) requireRoomToEncrypt(join(storesDirectory, mainStore));
  return KeyRing.open({
    dataDirectory,
    storesDirectory,
    isEncrypted: isStoreEncrypted,
    key,
    oldKey,
    log,
  });
}
