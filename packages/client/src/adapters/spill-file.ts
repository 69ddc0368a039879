/**
 * A spill file has no name, so it disappears with the process. It is encrypted with a key that exists only in memory,
 * because the cluster may be encrypted at rest while this disk is not.
 */
import { createCipheriv, randomBytes } from "node:crypto";
import { type FileHandle, open, unlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { noop } from "@quorumfs/core";
import { crc32c, withinFileLimit } from "@quorumfs/platform";
import type { SpillFile } from "../transfer/write/staging.js";

const cipherBlockBytes = 16;
// Decrypting allocates its output, so it works in slices.
const sliceBytes = 64 * 1024;
/** Each slow upload takes a descriptor. The last ones are left to a store in the same process. */
const firstReservedDescriptor = withinFileLimit(Infinity, { share: 7 / 8 });

export class DiskSpillFile implements SpillFile {
  readonly #directory: string;
  readonly #key = randomBytes(32);
  #handle: FileHandle | undefined;
  #size = 0;
  #checksum = 0;

  constructor(directory: string = tmpdir()) {
    this.#directory = directory;
  }

  async append(fragments: readonly Uint8Array[]): Promise<void> {
    const handle = await this.#open();
    const cipher = this.#cipherAt(this.#size);
    const encrypted = fragments.map((fragment) => cipher.update(fragment));
    const { bytesWritten } = await handle.writev(encrypted, this.#size);
    if (bytesWritten < fragments.reduce((sum, { length }) => sum + length, 0)) {
      throw new Error(`no space is left in ${this.#directory}`);
    }
    this.#size += bytesWritten;
    for (const fragment of fragments) this.#checksum = crc32c(fragment, this.#checksum);
  }

  async readInto(target: Uint8Array): Promise<void> {
    await this.#handle?.read(target, 0, target.length, 0);
    const cipher = this.#cipherAt(0);
    for (let at = 0; at < target.length; at += sliceBytes) {
      target.set(cipher.update(target.subarray(at, at + sliceBytes)), at);
    }
    if (crc32c(target) !== this.#checksum) throw new Error(`a temporary file in ${this.#directory} is damaged`);
  }

  close(): void {
    this.#handle?.close().catch(noop);
  }

  async #open(): Promise<FileHandle> {
    if (this.#handle) return this.#handle;
    const path = join(this.#directory, `quorumfs-spill-${randomBytes(12).toString("hex")}`);
    const handle = await open(path, "wx+", 0o600);
    try {
      await unlink(path);
      if (handle.fd >= firstReservedDescriptor) throw new Error("too many files are open; raise `ulimit -n`");
    } catch (error) {
      await handle.close();
      throw error;
    }
    return (this.#handle = handle);
  }

  /** In counter mode, encrypting and decrypting are the same operation, and can start at any position. */
  #cipherAt(position: number): { update(bytes: Uint8Array): Buffer } {
    const counter = Buffer.alloc(cipherBlockBytes);
    counter.writeUInt32BE(Math.floor(position / cipherBlockBytes), cipherBlockBytes - 4);
    const cipher = createCipheriv("aes-256-ctr", this.#key, counter);
    cipher.update(Buffer.alloc(position % cipherBlockBytes));
    return cipher;
  }
}
