/**
 * The directory layout of an encrypted store:
 *
 *     data.mdb      a text notice, which shows that the store is encrypted even if encrypted/ is lost
 *     encrypted/    the store
 *     plain/        the original store, during the migration
 */
import { existsSync, linkSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { denied, formatBytes, QuorumError } from "@quorumfs/core";
import { volumeSpace } from "@quorumfs/platform";
import { isUnreadable } from "../content/system-error.js";
import type { DataKeys } from "../encryption/data-keys.js";
import type { DamageLocation } from "../lmdb/tree-page.js";
import { EncryptedTables } from "./encrypted-tables.js";
import type { PackTree } from "./in-place-shrink.js";
import { isCheckedAtStart, markDamaged } from "./lmdb-page-file.js";
import { type DamageOptions, LmdbTables, type Tables } from "./lmdb-tables.js";
import { isMoveComplete, MovingTables } from "./moving-tables.js";
import { removeUnfinishedCopy, ShrinkingTables } from "./shrinking-tables.js";
import { syncDirectory } from "./sync-directory.js";

/** An encrypted store is a third larger; the rest is headroom for writes during the migration. */
const growthMax = 1.5;

const notice =
  "This store of a QuorumFS DataNode is encrypted. Do not move or delete it.\n" +
  "Start the node with a release that knows --encrypt-with, and with the key.\n";

interface OpenOptions extends DamageOptions {
  readonly directory: string;
  /** Undefined for a plaintext store. */
  readonly keys: DataKeys | undefined;
  /** Whether the store gives space back by itself. Default: true. */
  readonly shrinks?: boolean;
}

/**
 * Opens or creates a store's tables.
 * @throws QuorumError
 */
export function openTables(options: OpenOptions): Tables {
  const { directory, keys } = options;
  if (!keys) {
    if (isEncrypted(directory)) throw keyNeededError(directory);
    return openLmdb(directory, options);
  }
  // A copy from before the store was encrypted holds plaintext.
  removeUnfinishedCopy(directory);
  const plainDirectory = join(directory, "plain");
  if (!isEncrypted(directory)) setPlainAside(directory, plainDirectory);
  // Anything longer may be a store, and is never overwritten.
  else if (!hasNotice(directory) && bytesIn(directory) <= notice.length) writeNotice(directory);
  const encryptedDirectory = join(directory, "encrypted");
  mkdirSync(encryptedDirectory, { recursive: true });
  const encrypted = openEncrypted(encryptedDirectory, keys, options);
  const dropPlain = (): void => rmSync(plainDirectory, { recursive: true, force: true });
  try {
    if (!existsSync(plainDirectory) || isMoveComplete(encrypted)) {
      dropPlain();
      return encrypted;
    }
    return new MovingTables({
      plain: new LmdbTables(plainDirectory, options),
      encrypted,
      requireRoom: () => requireRoomToEncrypt(directory),
      onMoved: dropPlain,
    });
  } catch (error) {
    // Nothing is pending, so the store closes immediately.
    void encrypted.close();
    throw error;
  }
}

export function isEncrypted(directory: string): boolean {
  // Damage to the notice must not matter.
  return existsSync(join(directory, "encrypted", "data.mdb")) || hasNotice(directory);
}

function hasNotice(directory: string): boolean {
  const path = join(directory, "data.mdb");
  try {
    return existsSync(path) && statSync(path).size === notice.length && readFileSync(path, "utf8") === notice;
  } catch (error) {
    if (isUnreadable(error)) return false;
    throw error;
  }
}

export function keyNeededError(directory: string): QuorumError {
  return denied(`${directory} is encrypted; start the node with --encrypt-with and its key`);
}

function openLmdb(directory: string, options: OpenOptions & { readonly packTree?: PackTree }): ShrinkingTables {
  const tables = new ShrinkingTables(directory, options);
  return options.shrinks === false ? tables : tables.start();
}

/** Damage to our own tree is treated like damage to LMDB's pages. */
function openEncrypted(directory: string, keys: DataKeys, options: OpenOptions): EncryptedTables {
  const path = join(directory, "data.mdb");
  const isChecked = isCheckedAtStart(path);
  let tables: EncryptedTables;
  const lmdb = openLmdb(directory, { ...options, packTree: () => tables.pack() });
  let damage: QuorumError | undefined;
  const onDamage = (cause: QuorumError, location: DamageLocation): QuorumError => {
    if (damage) return damage;
    damage = markDamaged(path, cause, location);
    options.onDamage?.(damage);
    return damage;
  };
  try {
    tables = new EncryptedTables({ lmdb, keys, onDamage });
    if (isChecked) tables.check();
    return tables;
  } catch (error) {
    void lmdb.close();
    throw error;
  }
}

/**
 * Running out of space mid-migration would stop the node.
 *
 * @param directory of a store that is plain, being migrated, or missing
 * @throws QuorumError `resource_exhausted`
 */
export function requireRoomToEncrypt(directory: string): void {
  const hasBegun = isEncrypted(directory);
  const neededBytes =
    bytesIn(join(directory, hasBegun ? "plain" : ".")) * growthMax - bytesIn(join(directory, "encrypted"));
  if (neededBytes <= 0) return;
  const { freeBytes } = volumeSpace(directory);
  if (freeBytes >= neededBytes) return;
  const advice = hasBegun ? "it continues when there is room" : "make room, or start the node without --encrypt-with";
  const message =
    `encrypting the records in ${directory} takes ${formatBytes(neededBytes)} for a while, ` +
    `and only ${formatBytes(freeBytes)} are free; ${advice}`;
  throw new QuorumError({ code: "resource_exhausted", message });
}

/** Atomically replaces `data.mdb` with the notice, after linking it under its new name. */
function setPlainAside(directory: string, plainDirectory: string): void {
  const path = join(directory, "data.mdb");
  if (existsSync(path) && statSync(path).size > 0) {
    // A link left by an earlier crash points to the same file, so it is safe to remove.
    rmSync(plainDirectory, { recursive: true, force: true });
    mkdirSync(plainDirectory, { recursive: true });
    linkSync(path, join(plainDirectory, "data.mdb"));
    syncDirectory(plainDirectory);
    syncDirectory(directory);
  }
  writeNotice(directory);
}

function bytesIn(directory: string): number {
  return statSync(join(directory, "data.mdb"), { throwIfNoEntry: false })?.size ?? 0;
}

function writeNotice(directory: string): void {
  const path = join(directory, "data.mdb");
  const draft = `${path}.new`;
  writeFileSync(draft, notice, { flush: true });
  renameSync(draft, path);
  for (const name of ["lock.mdb", "ballast"]) rmSync(join(directory, name), { force: true });
  syncDirectory(directory);
  syncDirectory(dirname(directory));
}
