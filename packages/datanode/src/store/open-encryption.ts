import { join } from "node:path";
import { type Log, QuorumError } from "@quorumfs/core";
import { readKey } from "@quorumfs/platform";
import { hasDataKeys, isEncrypted, KeyRing, requireRoomToEncrypt } from "@quorumfs/storage";

export interface EncryptionSettings {
  /** Where the operator's key comes from: a file or a command. If empty, the node does not encrypt. */
  readonly encryptWith: string;
  /** Where the previous key comes from; empty if there is none. */
  readonly oldKey: string;
}

/**
 * The keys of a node's data.
 *
 * @param options.store name of the directory of records
 * @param options.storesDirectory where that directory is; default: in the data directory
 * @returns undefined if the node does not encrypt
 * @throws QuorumError `permission_denied`: the data is encrypted, and the key is missing or wrong; `invalid_argument`,
 *   `unavailable`, `corrupt`; `resource_exhausted`: there is no room to begin, and nothing was changed
 */
export async function openEncryption(
  { encryptWith, oldKey }: EncryptionSettings,
  options: {
    readonly dataDirectory: string;
    readonly storesDirectory?: string;
    readonly mainStore: string;
    readonly log: Log;
  },
): Promise<KeyRing | undefined> {
  const { dataDirectory, storesDirectory = dataDirectory, mainStore, log } = options;
  const isStoreEncrypted = isEncrypted(join(storesDirectory, mainStore));
  const isPlain = !isStoreEncrypted && !hasDataKeys(dataDirectory);
  if (encryptWith === "") {
    if (isPlain) return undefined;
    const message = `the data in ${dataDirectory} is encrypted; start the node with --encrypt-with and its key`;
    throw new QuorumError({ code: "permission_denied", message });
  }
  // Once there are keys, the node no longer starts without them.
  if (isPlain) requireRoomToEncrypt(join(storesDirectory, mainStore));
  return KeyRing.open({
    dataDirectory,
    storesDirectory,
    isEncrypted: isStoreEncrypted,
    key: await readKey(encryptWith),
    oldKey: oldKey === "" ? undefined : await readKey(oldKey),
    log,
  });
}
