/**
 * The key of `--encrypt-with`, as it protects the small files that hold secrets. Part of the storage format: a text
 * becomes one line, and a file that grows has one for each addition.
 *
 *     quorumfs-encrypted-1 CRC-32 BASE64        salt, nonce, ciphertext and tag; the checksum covers BASE64
 *
 * The line needs no data keys, so a copy of `authority/`, or one disk's `_server`, opens with the operator's key alone.
 * The checksum tells damage, which a second copy may repair, from a wrong key, with which nothing must be changed.
 */
import { readdir, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { noop, QuorumError } from "@quorumfs/core";
import { crc32Hex } from "../crc.js";
import { openValue, sealValue } from "../encryption/aead.js";
import { readKey } from "./key-source.js";
import { type PrivateFile, privateFile } from "./private-file.js";
import { systemRandom } from "./system-random.js";

export interface EncryptionSettings {
  /** Where the operator's key comes from: a file or a command. If empty, nothing is encrypted. */
  readonly encryptWith: string;
  /** Where the previous key comes from; empty if there is none. */
  readonly oldKey: string;
}

const format = "quorumfs-encrypted-1";
const encryptedLines = new RegExp(`^${format} (\\w{8}) (\\S+)$\\r?\\n?`, "gm");
const purpose = "secret file";

/** By source. The roles of a process share them, since a key's command may ask a person. */
const keysRead = new Map<string, Uint8Array>();

export class DiskKey {
  /** Writes plain text, and refuses what is encrypted. */
  static readonly none = new DiskKey(undefined, undefined);
  readonly current: Uint8Array | undefined;
  readonly old: Uint8Array | undefined;

  constructor(current: Uint8Array | undefined, old: Uint8Array | undefined) {
    this.current = current;
    this.old = old;
  }

  /** @throws QuorumError `invalid_argument`, `unavailable` */
  static async read({ encryptWith, oldKey }: EncryptionSettings): Promise<DiskKey> {
    if (encryptWith === "") return DiskKey.none;
    return new DiskKey(await readOnce(encryptWith), oldKey === "" ? undefined : await readOnce(oldKey));
  }

  /** For a command that runs beside a server: the key in the server's variables, unless `source` names another. */
  static inEnvironment(environment: NodeJS.ProcessEnv, source?: string): Promise<DiskKey> {
    const { QUORUMFS_ENCRYPT_WITH: encryptWith = "", QUORUMFS_OLD_KEY: oldKey = "" } = environment;
    return DiskKey.read({ encryptWith: source ?? encryptWith, oldKey });
  }

  /** Like {@link inEnvironment}, but reads no key for a plain text, since this user may not be allowed to. */
  static async forText(text: string, environment: NodeJS.ProcessEnv, source?: string): Promise<DiskKey> {
    return text.startsWith(format) ? DiskKey.inEnvironment(environment, source) : DiskKey.none;
  }

  encrypt(text: string): string {
    if (!this.current) return text;
    const sealed = sealValue(Buffer.from(text), { key: this.current, purpose, random: systemRandom() });
    return `${format} ${crc32Hex(sealed)} ${sealed}\n`;
  }

  /**
   * Lines that are plain or damaged stay as they are.
   *
   * @param path where the text is from, for the message
   * @throws QuorumError `permission_denied`
   */
  decrypt(text: string, path: string): string {
    return text.replaceAll(encryptedLines, (line, checksum: string, sealed: string) => {
      if (checksum !== crc32Hex(sealed)) return line;
      const plain = open(sealed, this.current) ?? open(sealed, this.old);
      if (plain) return plain.toString();
      throw this.refusal(path);
    });
  }

  /** Whether the text is stored as `encrypt` would store it now. */
  isCurrent(text: string): boolean {
    const [name, , sealed = "", ...rest] = text.split(" ");
    return !this.current || (name === format && rest.length === 0 && open(sealed, this.current) !== undefined);
  }

  /** The error for something that this key does not open. */
  refusal(path: string): QuorumError {
    const message = !this.current
      ? `${path} is encrypted; give its key with --encrypt-with, or in QUORUMFS_ENCRYPT_WITH`
      : this.old
        ? `${path} is encrypted with neither the key of --encrypt-with nor that of --old-key`
        : `${path} is encrypted with another key than that of --encrypt-with; ` +
          "give the right one, or name it with --old-key if this is a new one";
    return new QuorumError({ code: "permission_denied", message });
  }

  /** Comes before the first write, which a wrong key would make for good. @throws QuorumError `permission_denied` */
  async requireOpens(paths: readonly string[]): Promise<void> {
    for (const path of paths) this.decrypt((await privateFile(path).read().catch(noop)) ?? "", path);
  }

  /** Keeps a file encrypted. If `read` finds it plain, or under the old key, it encrypts it at once. */
  protect(file: PrivateFile): PrivateFile {
    const write = (text: string) => file.write(this.encrypt(text));
    return {
      path: file.path,
      write,
      read: async () => {
        const stored = await file.read();
        if (stored === undefined) return undefined;
        const text = this.decrypt(stored, file.path);
        // What is not UTF-8, such as a secret that PowerShell has saved, would not come back as it was.
        if (this.isCurrent(stored) || stored.includes("\0")) return text;
        // The file itself goes last, so that the next start does all this again after a crash.
        await this.clearRemainsOf(file.path);
        await write(text);
        return text;
      },
    };
  }

  /** Deletes the drafts that a crash has left of a file, and its damaged original. Does nothing without a key. */
  async clearRemainsOf(path: string): Promise<void> {
    const isRemains = (name: string) =>
      name.replace(/(\.copy)?\.(damaged|\d+-\d+\.new)$/, "/") === `${basename(path)}/`;
    const names = this.current ? await readdir(dirname(path)) : [];
    for (const name of names.filter(isRemains)) await rm(join(dirname(path), name), { force: true });
  }
}

async function readOnce(source: string): Promise<Uint8Array> {
  const key = keysRead.get(source) ?? (await readKey(source));
  keysRead.set(source, key);
  return key;
}

function open(sealed: string, key: Uint8Array | undefined): Buffer | undefined {
  return key && openValue(sealed, { key, purpose });
}
