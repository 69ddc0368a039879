import { type Log, noop } from "@quorumfs/core";
import type { DiskKey } from "@quorumfs/platform";
import { type KeyRing, openEncryption } from "@quorumfs/storage";
import { privateKeyFile } from "../../authority/adapters/authority-files.js";
import { adminLoginFile } from "../../authority/adapters/open-tls.js";
import type { BinaryConfig } from "../../config.js";
import { copyPathIn, storeName } from "./open-store.js";

/**
 * Checks the operator's key against all that a SuperNode has stored, and only then encrypts its small files with it.
 *
 * @returns the data keys of its store; undefined without encryption
 * @throws QuorumError `permission_denied`: the key is missing or wrong, and nothing was changed
 */
export async function openKeys(
  { dataDirectory, tls }: BinaryConfig,
  { diskKey, log }: { readonly diskKey: DiskKey; readonly log: Log },
): Promise<KeyRing | undefined> {
  const privateKey = privateKeyFile(tls.directory, { diskKey, log });
  await diskKey.requireOpens([privateKey.path, copyPathIn(dataDirectory)]);
  const keyRing = openEncryption(diskKey, { dataDirectory, mainStore: storeName, log });
  if (!keyRing) return undefined;
  // The caller holds the directory's lock.
  keyRing.close();
  await privateKey.read();
  // The SuperNode works without this file.
  await adminLoginFile(dataDirectory, diskKey).read().catch(noop);
  return keyRing;
}
