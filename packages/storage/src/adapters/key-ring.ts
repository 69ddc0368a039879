import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Log, QuorumError, unavailable } from "@quorumfs/core";
import { lockDirectory } from "@quorumfs/platform";
import { isMissing, systemCodeOf } from "../content/system-error.js";
import { dataKeyBytes, DataKeys, nonceBytes } from "../encryption/data-keys.js";
import { newestKeyNumber, type StoredKeys, unwrapKeys, wrapKeys } from "../encryption/wrapped-keys.js";
import { isEncrypted } from "./open-tables.js";
import { setAsidePrefix } from "./set-aside.js";
import { syncDirectory } from "./sync-directory.js";

/** The second file is a backup of the first: without these few bytes, all data is lost. */
const fileNames = ["data-keys.json", "data-keys.copy.json"] as const;

export interface KeyRingOptions {
  /** The directory of the keys, and of the node's stores. */
  readonly dataDirectory: string;
  /** A further directory with stores of the node. */
  readonly storesDirectory?: string | undefined;
  /** Whether any store is encrypted. If so, the data keys must exist. */
  readonly isEncrypted: boolean;
  /** The operator's key, 32 bytes. */
  readonly key: Uint8Array;
  /** The previous operator key, in case the data keys are still wrapped with it. */
  readonly oldKey?: Uint8Array | undefined;
  readonly log: Log;
}

/** The data keys of a node, in its data directory. */
export class KeyRing {
  readonly #options: KeyRingOptions;
  readonly #unlock: () => void;
  #stored: StoredKeys;

  private constructor(options: KeyRingOptions, stored: StoredKeys, unlock: () => void) {
    this.#options = options;
    this.#stored = stored;
    this.#unlock = unlock;
  }

  /**
   * Reads the data keys, or creates the first one. If the operator key has changed, rewraps them and adds a new data
   * key, so that the old key and an old copy of the file cannot decrypt new data.
   *
   * @throws QuorumError `permission_denied`: wrong key; `corrupt`; `unavailable`
   */
  static open(options: KeyRingOptions): KeyRing {
    const unlock = lockDirectory(options.dataDirectory);
    try {
      const texts = fileNames.map((name) => readIfExists(join(options.dataDirectory, name)));
      const stored = keysFrom(texts, options);
      const ring = new KeyRing(options, stored, unlock);
      // Rewrite both files if they differ: a crash between the two writes leaves the second stale, and either may be
      // damaged.
      if (texts[0] !== texts[1] || stored.isNew) ring.#write();
      return ring;
    } catch (error) {
      unlock();
      throw error;
    }
  }

  get keys(): DataKeys {
    return new DataKeys(this.#stored.dataKeys);
  }

  /** Whether everything is encrypted with the current data key. */
  get isComplete(): boolean {
    return this.#stored.isComplete;
  }

  /**
   * Records that everything is encrypted with the current data key, and drops the older keys, unless a store that was
   * set aside may need them.
   */
  complete(): void {
    const { dataKeys } = this.#stored;
    this.#stored = {
      dataKeys: this.#setAsideStores().some(isEncrypted) ? dataKeys : dataKeys.slice(-1),
      isComplete: true,
    };
    this.#write();
  }

  /**
   * Unencrypted stores that were moved to `set-aside-N` before encryption was enabled. The operator should delete them.
   */
  plainStores(): readonly string[] {
    return this.#setAsideStores().filter((directory) => !isEncrypted(directory));
  }

  #setAsideStores(): readonly string[] {
    const { dataDirectory, storesDirectory = dataDirectory } = this.#options;
    return [...new Set([dataDirectory, storesDirectory])].flatMap((directory) =>
      readdirSync(directory)
        .filter((name) => name.startsWith(setAsidePrefix))
        .map((name) => join(directory, name)),
    );
  }

  /** Idempotent. */
  close(): void {
    this.#unlock();
  }

  #write(): void {
    const { dataDirectory, key } = this.#options;
    const text = wrapKeys(this.#stored, { key, newNonce: () => randomBytes(nonceBytes) });
    mkdirSync(dataDirectory, { recursive: true });
    for (const name of fileNames) {
      const draft = join(dataDirectory, `${name}.new`);
      writeFileSync(draft, text, { mode: 0o600, flush: true });
      renameSync(draft, join(dataDirectory, name));
      syncDirectory(dataDirectory);
    }
    syncDirectory(dirname(dataDirectory));
  }
}

/** Returns the stored keys, plus a new data key after a rotation. For a new node, returns its first data key. */
function keysFrom(
  texts: readonly (string | undefined)[],
  { dataDirectory, isEncrypted, key, oldKey, log }: KeyRingOptions,
): StoredKeys & { readonly isNew: boolean } {
  const stored = unwrapNewestIntact(texts, key);
  if (typeof stored === "object") return { ...stored, isNew: false };
  const previousKeys = oldKey && unwrapNewestIntact(texts, oldKey);
  if (typeof previousKeys === "object") {
    const next = nextKey(previousKeys);
    log.info("encryption.key-rotated", { dataKey: next.number });
    return { dataKeys: [...previousKeys.dataKeys, next], isComplete: false, isNew: true };
  }
  if (stored === "another key") throw wrongKeyError(dataDirectory, oldKey !== undefined);
  if (isEncrypted || texts.some((text) => text !== undefined)) throw keysLostError(dataDirectory);
  log.info("encryption.enabled", { dataDirectory });
  return { dataKeys: [nextKey()], isComplete: false, isNew: true };
}

/**
 * Reads a node's data keys without taking a lock or changing a file.
 *
 * @param key the operator's
 * @throws QuorumError `unavailable`: a later release has written them
 */
export function readDataKeys(dataDirectory: string, key: Uint8Array): DataKeys | "another key" | "damaged" {
  const texts = fileNames.map((name) => readIfExists(join(dataDirectory, name)));
  const stored = unwrapNewestIntact(texts, key) ?? "damaged";
  return typeof stored === "object" ? new DataKeys(stored.dataKeys) : stored;
}

/** Whether there are data keys in a data directory. */
export function hasDataKeys(dataDirectory: string): boolean {
  return fileNames.some((name) => readIfExists(join(dataDirectory, name)) !== undefined);
}

/** Both files are rewritten from the result, so one that was restored from before a rotation must not win. */
function unwrapNewestIntact(
  texts: readonly (string | undefined)[],
  key: Uint8Array,
): StoredKeys | "another key" | undefined {
  const results = texts
    .filter((text) => text !== undefined)
    .sort((a, b) => newestKeyNumber(b) - newestKeyNumber(a))
    .map((text) => unwrapKeys(text, key));
  // An unknown format in only one of the files is damage.
  const stored = results.filter((result) => result !== "another format").find((result) => result !== undefined);
  if (stored || !results.includes("another format")) return stored;
  throw unavailable("the file of data keys has a format that this release does not know; start a newer release");
}

function nextKey(previousKeys?: StoredKeys): { readonly number: number; readonly bytes: Uint8Array } {
  return { number: (previousKeys?.dataKeys.at(-1)?.number ?? 0) + 1, bytes: randomBytes(dataKeyBytes) };
}

function readIfExists(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (isMissing(error)) return undefined;
    // An unreadable file counts as damaged, so that the other one is used.
    if (systemCodeOf(error) === "EIO") return "";
    throw error;
  }
}

function wrongKeyError(dataDirectory: string, hasOldKey: boolean): QuorumError {
  const message = hasOldKey
    ? `the data in ${dataDirectory} is encrypted with neither the key of --encrypt-with nor that of --old-key`
    : `the data in ${dataDirectory} is encrypted with another key than that of --encrypt-with; ` +
      "give the right one, or name it with --old-key if this is a new one";
  return new QuorumError({ code: "permission_denied", message });
}

function keysLostError(dataDirectory: string): QuorumError {
  const message =
    `the data in ${dataDirectory} is encrypted, and its keys are missing or damaged: ` +
    `restore ${fileNames[0]} from a backup. Use an empty data directory only if other DataNodes have the files`;
  return new QuorumError({ code: "corrupt", message });
}
