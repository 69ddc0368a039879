/**
 * Opens a SuperNode's store, `control/`. A SuperNode on its own has the only copy of keys and policies, and a part of
 * them is no good: a lost Deny lets the wrong people in. So it keeps a second copy in `control-copy/`, and at each start
 * rebuilds the one that is damaged or behind from the other.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { type Clock, type Disk, type Log, QuorumError } from "@quorumfs/core";
import type { DiskKey } from "@quorumfs/platform";
import {
  adoptStore,
  hasLostCommits,
  type KeyRing,
  lostCommitsWrite,
  markIfRestored,
  openLmdbDisk,
  type Rewritable,
  setAsideStoresIn,
  setStoreAside,
} from "@quorumfs/storage";
import { asTables, compareAges, type Contents, contentsOf, isWhole } from "../contents.js";
import { CopiedDisk } from "./copied-disk.js";
import { CopyFile, isUnreadable } from "./copy-file.js";
import { DiskCopies } from "./disk-copies.js";

export const storeName = "control";
const copyName = "control-copy";

export interface StoreOptions {
  /** The caller must hold its lock. */
  readonly dataDirectory: string;
  /** Directories on other disks for further copies. Those found there count only if they are of `clusterId`. */
  readonly disks?: { readonly directories: readonly string[]; readonly clusterId: string | undefined };
  /** Encrypts the copies. */
  readonly diskKey?: DiskKey | undefined;
  /** Encrypts the store. */
  readonly keyRing?: KeyRing | undefined;
  /** Called if damage is found later. The process must stop, and its next start rebuilds the store. */
  readonly onDamage: (error: QuorumError) => void;
  readonly clock: Clock;
  readonly log: Log;
}

export interface OpenStore {
  readonly disk: Disk;
  /** Set if the store had to be rebuilt: what to tell the operator. */
  readonly repair: string | undefined;
}

/** @throws QuorumError `corrupt` if the store is damaged and has no copy; `unavailable` if it is in use */
export async function openStore(options: StoreOptions): Promise<OpenStore> {
  const { dataDirectory, keyRing, log } = options;
  mkdirSync(join(dataDirectory, copyName), { recursive: true });
  const file = new CopyFile(copyPathIn(dataDirectory), options.diskKey);
  let store: Disk | undefined;
  try {
    const rows = await file.read();
    if (rows === "damaged") log.warn("supernode.copy-damaged", { file: file.path });
    let copy = typeof rows === "string" ? undefined : contentsOf(asTables(rows));
    const diskCopies = new DiskCopies({ ...options, directories: options.disks?.directories ?? [] });
    const ofDisks = await diskCopies.newest(options.disks?.clusterId);
    if (ofDisks && (!copy || compareAges(ofDisks, copy) > 0)) copy = ofDisks;
    let found = await openWhole(options);
    let repair: string | undefined;
    if (typeof found === "string") {
      if (!copy) throw lostError(dataDirectory, `is damaged (${found})`);
      const { directory } = setStoreAside({ dataDirectory, store: storeName });
      repair = `the SuperNode's store was damaged (${found}), and was rebuilt from its copy; the old one is in ${directory}`;
      found = await openWhole(options);
      if (typeof found === "string") throw lostError(dataDirectory, `cannot be created (${found})`);
    } else if (!found.contents.identity && copy?.identity && copy !== ofDisks) {
      repair = "the SuperNode's store was missing or empty, and was rebuilt from its copy";
    }
    const { contents } = found;
    store = found.store;
    if (!contents.identity && rows === "damaged" && !copy) throw lostError(dataDirectory, "is empty");
    if (contents.identity && copy?.identity && copy.identity.clusterId !== contents.identity.clusterId) {
      await file.moveTo(`${file.path}-of-${copy.identity.clusterId}`);
      copy = undefined;
    }
    const disk = new CopiedDisk({ ...options, store, file, diskCopies });
    // The copy has every commit that was acknowledged, also those of a journal that is gone.
    if (!copy || compareAges(copy, contents) < 0) await disk.start(contents, []);
    else await disk.start(copy, hasLostCommits(store) ? [lostCommitsWrite(store, false)] : []);
    await file.encryptRemains();
    if (keyRing && (!keyRing.isComplete || keyRing.plainStores().length > 0)) {
      // They are damaged, have been rebuilt, and would give away the secrets without the key or with the old one.
      await setAsideStoresIn(dataDirectory).remove();
      keyRing.complete();
    }
    if (repair !== undefined) log.error("supernode.repaired", { reason: repair });
    return { disk, repair };
  } catch (error) {
    await store?.close();
    throw error;
  }
}

export function copyPathIn(dataDirectory: string): string {
  return join(dataDirectory, copyName, "rows");
}

/** @returns what is wrong with the store, if it is damaged */
async function openWhole(options: StoreOptions): Promise<{ store: Disk; contents: Contents } | string> {
  const { dataDirectory, keyRing, log } = options;
  let store: (Disk & Rewritable) | undefined;
  let isOpen = false;
  try {
    const onDamage = (error: QuorumError) => isOpen && options.onDamage(error);
    const directory = join(dataDirectory, storeName);
    markIfRestored(directory);
    store = openLmdbDisk({ directory, keys: keyRing?.keys, log, onDamage });
    adoptStore(directory);
    // The store is small, so what is plain, or under an old key, is encrypted before the SuperNode serves.
    for (let step = await store.rewriteSome(); step;) step = await store.rewriteSome();
    const contents = contentsOf(store);
    // This row is not copied, and may be the damaged one.
    hasLostCommits(store);
    isOpen = isWhole(contents);
    return isOpen ? { store, contents } : "its rows are not those that were written";
  } catch (thrown) {
    const { code, message, cause } = QuorumError.from(thrown);
    // What follows a semicolon is advice for a store that has no copy.
    if (code === "corrupt" || isUnreadable(cause)) return message.replace(/;.*/, "");
    throw thrown;
  } finally {
    if (!isOpen) await store?.close();
  }
}

/** @param what completes a sentence that begins with the store */
export function lostError(dataDirectory: string, what: string): QuorumError {
  const message =
    `the SuperNode's store in ${dataDirectory} ${what}, and has no intact copy. The DataNodes' files are not affected. ` +
    `Restore that directory from a backup, or move ${storeName} and ${copyName} out of it, keep them, and start once ` +
    "with --reseed-from and the HOST:PORT of each DataNode, which brings back the buckets, but no keys or policies. " +
    "A gateway then needs its tls/ deleted; first copy its file access-keys, from which RECOVERY.md restores the keys. " +
    "One of several SuperNodes needs only --join instead";
  return new QuorumError({ code: "corrupt", message });
}
