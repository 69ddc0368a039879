/**
 * A file system that encrypts what it writes, and reads both its own files and plain ones. Part of the storage format;
 * numbers are little-endian.
 *
 *      0  "QFSCRYPT"        8  u16  format, 1        10  u16  number of the data key        12  u32  0
 *     16  16 bytes: salt of the file                 32  16 bytes: HMAC of the preceding bytes
 *     48  for each 64 KiB of the content (the last part may be shorter): as many bytes, encrypted, and a tag of 16 bytes
 *
 * A plaintext file holds arbitrary user data and could start the same way, but the HMAC cannot be forged without the
 * data key. A file with a damaged header is read as plaintext, and its content then fails its checksums.
 */
import { Buffer } from "node:buffer";
import { createCipheriv, createDecipheriv } from "node:crypto";
import { assert, QuorumError } from "@quorumfs/core";
import { plainBuffers } from "@quorumfs/platform";
import type { FileSystem, OpenFile, ReadOptions } from "../content/file-system.js";
import { algorithm, type DataKeys, nonceOf, saltBytes, tagBytes } from "./data-keys.js";

const format = 1;
const magic = Buffer.from("QFSCRYPT");
const offsets = { format: 8, key: 10, salt: 16, mac: 32 } as const;
const headerBytes = 48;

/** The unit of encryption. Partial reads of a chunk start at a multiple of this. */
const blockBytes = 64 * 1024;
const storedBlockBytes = blockBytes + tagBytes;

/** The most blocks per read or write: enough for one message of chunk data, plus one for misalignment. */
const blocksMax = 5;

const storedBytesMax = headerBytes + blocksMax * storedBlockBytes;

export interface EncryptedFileSystem extends FileSystem {
  /** Whether a file is plain, or was written with an earlier data key. */
  isOutdated(path: string): Promise<boolean>;
  /**
   * Opens a file without verifying its blocks, so that a damaged file can be rewritten without losing the intact parts.
   */
  openUnchecked(path: string): Promise<OpenFile>;
}

/** @param options.newSalt returns a random salt for one file */
export function encryptedFileSystem(options: {
  readonly fileSystem: FileSystem;
  readonly keys: DataKeys;
  readonly newSalt: () => Uint8Array;
}): EncryptedFileSystem {
  const { fileSystem, keys, newSalt } = options;

  const headerOf = async (path: string): Promise<FileHeader | undefined> => {
    const file = await fileSystem.open(path);
    try {
      return await readHeader(file, keys);
    } finally {
      await file.close();
    }
  };

  const open = async (path: string, verifiesTags: boolean, readOptions?: ReadOptions): Promise<OpenFile> => {
    const file = await fileSystem.open(path, readOptions);
    try {
      const header = await readHeader(file, keys);
      return header ? new EncryptedReader({ file, key: header.key, verifiesTags }) : file;
    } catch (error) {
      await file.close().catch(() => undefined);
      throw error;
    }
  };

  return {
    openDirectory: (path) => fileSystem.openDirectory(path),
    rename: (path, newPath) => fileSystem.rename(path, newPath),
    link: (path, newPath) => fileSystem.link(path, newPath),
    inode: (path) => fileSystem.inode(path),
    unlink: (path) => fileSystem.unlink(path),
    makeDirectory: (path) => fileSystem.makeDirectory(path),
    removeDirectory: (path) => fileSystem.removeDirectory(path),
    list: (path) => fileSystem.list(path),
    space: (path) => fileSystem.space(path),
    create: async (path, createOptions) => {
      const header = newHeader(keys, newSalt());
      return new EncryptedWriter({ file: await fileSystem.create(path, createOptions), ...header });
    },
    open: (path, readOptions) => open(path, true, readOptions),
    openUnchecked: (path) => open(path, false),
    size: async (path) => {
      const [bytes, header] = [await fileSystem.size(path), await headerOf(path)];
      if (!header) return bytes;
      const stored = bytes - headerBytes;
      return stored - Math.ceil(stored / storedBlockBytes) * tagBytes;
    },
    isOutdated: async (path) => (await headerOf(path))?.number !== keys.current.number,
  };
}

interface FileHeader {
  /** The data key's number. */
  readonly number: number;
  readonly key: Buffer;
}

function newHeader(keys: DataKeys, salt: Uint8Array): { readonly header: Buffer; readonly key: Buffer } {
  const { number } = keys.current;
  const header = Buffer.alloc(headerBytes);
  header.set(magic);
  header.writeUInt16LE(format, offsets.format);
  header.writeUInt16LE(number, offsets.key);
  header.set(salt, offsets.salt);
  header.set(macOf(keys, number, header) ?? [], offsets.mac);
  return { header, key: fileKey(keys, number, header) };
}

async function readHeader(file: OpenFile, keys: DataKeys): Promise<FileHeader | undefined> {
  const header = Buffer.alloc(headerBytes);
  if ((await readAll(file, header, 0)) < headerBytes || !header.subarray(0, offsets.format).equals(magic))
    return undefined;
  const number = header.readUInt16LE(offsets.key);
  if (!macOf(keys, number, header)?.equals(header.subarray(offsets.mac))) return undefined;
  const storedFormat = header.readUInt16LE(offsets.format);
  if (storedFormat === format) return { number, key: fileKey(keys, number, header) };
  const message = `a content file has format ${storedFormat}, and this release knows only ${format}; start a newer release`;
  throw new QuorumError({ code: "unavailable", message });
}

function macOf(keys: DataKeys, number: number, header: Buffer): Buffer | undefined {
  return keys.derive(number, "file header", header.subarray(0, offsets.mac))?.subarray(0, headerBytes - offsets.mac);
}

function fileKey(keys: DataKeys, number: number, header: Buffer): Buffer {
  const key = keys.derive(number, "file", header.subarray(offsets.salt, offsets.salt + saltBytes));
  assert(key !== undefined, "a file whose header was checked has a data key");
  return key;
}

class EncryptedReader implements OpenFile {
  readonly #file: OpenFile;
  readonly #key: Buffer;
  readonly #verifiesTags: boolean;

  constructor(options: { readonly file: OpenFile; readonly key: Buffer; readonly verifiesTags: boolean }) {
    this.#file = options.file;
    this.#key = options.key;
    this.#verifiesTags = options.verifiesTags;
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    const firstBlock = Math.floor(position / blockBytes);
    const endBlock = Math.min(Math.ceil((position + target.length) / blockBytes), firstBlock + blocksMax);
    const memory = plainBuffers.take(storedBytesMax);
    try {
      const readBuffer = memory.subarray(0, (endBlock - firstBlock) * storedBlockBytes);
      const stored = readBuffer.subarray(
        0,
        await readAll(this.#file, readBuffer, headerBytes + firstBlock * storedBlockBytes),
      );
      let total = 0;
      for (let start = 0; start < stored.length; start += storedBlockBytes) {
        const block = firstBlock + start / storedBlockBytes;
        const plaintext = this.#decrypt(block, stored.subarray(start, start + storedBlockBytes));
        const part = plaintext.subarray(position + total - block * blockBytes).subarray(0, target.length - total);
        target.set(part, total);
        total += part.length;
      }
      return total;
    } finally {
      plainBuffers.giveBack(memory);
    }
  }

  write(): Promise<void> {
    throw new TypeError("the file is open for reading");
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  #decrypt(block: number, stored: Buffer): Buffer {
    const end = Math.max(0, stored.length - tagBytes);
    const decipher = createDecipheriv(algorithm, this.#key, nonceOf(block));
    const plaintext = decipher.update(stored.subarray(0, end));
    if (!this.#verifiesTags) return plaintext;
    try {
      decipher.setAuthTag(stored.subarray(end)).final();
      return plaintext;
    } catch (cause) {
      throw new QuorumError({ code: "corrupt", message: `block ${block} of a content file is damaged`, cause });
    }
  }
}

/** Appends only. The last block is written by `finish`. */
class EncryptedWriter implements OpenFile {
  readonly #file: OpenFile;
  readonly #key: Buffer;
  /** The file's header, which is written together with the first block. */
  readonly #header: Buffer;
  /** Content of the block that is not full yet. */
  readonly #partialBlock: Buffer[] = [];
  #partialBlockBytes = 0;
  #length = 0;
  #blockCount = 0;
  #storedBytes = 0;

  constructor(options: { readonly file: OpenFile; readonly header: Buffer; readonly key: Buffer }) {
    this.#file = options.file;
    this.#header = options.header;
    this.#key = options.key;
  }

  async write(fragments: readonly Uint8Array[], position: number): Promise<void> {
    assert(position === this.#length, "an encrypted file is written from its beginning to its end");
    const blocks: Uint8Array[][] = [];
    for (const fragment of fragments) {
      let start = 0;
      while (this.#partialBlockBytes + fragment.length - start >= blockBytes) {
        const end = start + blockBytes - this.#partialBlockBytes;
        blocks.push([...this.#partialBlock.splice(0), fragment.subarray(start, end)]);
        this.#partialBlockBytes = 0;
        start = end;
      }
      // Copy, because the caller reuses its buffer once this resolves.
      if (start < fragment.length) this.#partialBlock.push(Buffer.from(fragment.subarray(start)));
      this.#partialBlockBytes += fragment.length - start;
      this.#length += fragment.length;
    }
    while (blocks.length > 0) await this.#writeBlocks(blocks.splice(0, blocksMax));
  }

  read(): Promise<number> {
    throw new TypeError("the file is open for writing");
  }

  async finish(): Promise<void> {
    if (this.#partialBlockBytes > 0) await this.#writeBlocks([this.#partialBlock.splice(0)]);
    this.#partialBlockBytes = 0;
    await this.#file.finish?.();
  }

  sync(): Promise<void> {
    assert(this.#partialBlockBytes === 0, "an encrypted file is finished before it is synced");
    return this.#file.sync();
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  async #writeBlocks(blocks: readonly (readonly Uint8Array[])[]): Promise<void> {
    const memory = plainBuffers.take(storedBytesMax);
    try {
      let length = this.#storedBytes === 0 ? this.#header.copy(memory) : 0;
      for (const parts of blocks) {
        const cipher = createCipheriv(algorithm, this.#key, nonceOf(this.#blockCount));
        this.#blockCount += 1;
        for (const part of parts) length += cipher.update(part).copy(memory, length);
        cipher.final();
        length += cipher.getAuthTag().copy(memory, length);
      }
      await this.#file.write([memory.subarray(0, length)], this.#storedBytes);
      this.#storedBytes += length;
    } finally {
      plainBuffers.giveBack(memory);
    }
  }
}

async function readAll(file: OpenFile, target: Buffer, position: number): Promise<number> {
  let total = 0;
  while (total < target.length) {
    const bytesRead = await file.read(target.subarray(total), position + total);
    if (bytesRead === 0) break;
    total += bytesRead;
  }
  return total;
}
