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
import { type FileSystem, type OpenFile, type ReadOptions, writeAll } from "../content/file-system.js";
import { algorithm, type DataKeys, nonceBytes, saltBytes, tagBytes } from "./data-keys.js";

const format = 1;
const magic = Buffer.from("QFSCRYPT");
const at = { format: 8, key: 10, salt: 16, mac: 32 } as const;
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

  const open = async (path: string, isChecked: boolean, reading?: ReadOptions): Promise<OpenFile> => {
    const file = await fileSystem.open(path, reading);
    try {
      const header = await readHeader(file, keys);
      return header ? new EncryptedReading({ file, key: header.key, isChecked }) : file;
    } catch (error) {
      await file.close().catch(() => undefined);
      throw error;
    }
  };

  return {
    openDirectory: (path) => fileSystem.openDirectory(path),
    link: (path, newPath) => fileSystem.link(path, newPath),
    rename: (path, newPath) => fileSystem.rename(path, newPath),
    unlink: (path) => fileSystem.unlink(path),
    makeDirectory: (path) => fileSystem.makeDirectory(path),
    removeDirectory: (path) => fileSystem.removeDirectory(path),
    list: (path) => fileSystem.list(path),
    space: (path) => fileSystem.space(path),
    create: async (path) => {
      const header = newHeader(keys, newSalt());
      return new EncryptedWriting({ file: await fileSystem.create(path), ...header });
    },
    open: (path, reading) => open(path, true, reading),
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
  header.writeUInt16LE(format, at.format);
  header.writeUInt16LE(number, at.key);
  header.set(salt, at.salt);
  header.set(macOf(keys, number, header) ?? [], at.mac);
  return { header, key: fileKey(keys, number, header) };
}

async function readHeader(file: OpenFile, keys: DataKeys): Promise<FileHeader | undefined> {
  const header = Buffer.alloc(headerBytes);
  if ((await readAll(file, header, 0)) < headerBytes || !header.subarray(0, at.format).equals(magic)) return undefined;
  const number = header.readUInt16LE(at.key);
  if (!macOf(keys, number, header)?.equals(header.subarray(at.mac))) return undefined;
  const found = header.readUInt16LE(at.format);
  if (found === format) return { number, key: fileKey(keys, number, header) };
  const message = `a content file has format ${found}, and this release knows only ${format}; start a newer release`;
  throw new QuorumError({ code: "unavailable", message });
}

function macOf(keys: DataKeys, number: number, header: Buffer): Buffer | undefined {
  return keys.derive(number, "file header", header.subarray(0, at.mac))?.subarray(0, headerBytes - at.mac);
}

function fileKey(keys: DataKeys, number: number, header: Buffer): Buffer {
  const key = keys.derive(number, "file", header.subarray(at.salt, at.salt + saltBytes));
  assert(key !== undefined, "a file whose header was checked has a data key");
  return key;
}

class EncryptedReading implements OpenFile {
  readonly #file: OpenFile;
  readonly #key: Buffer;
  readonly #isChecked: boolean;

  constructor(options: { readonly file: OpenFile; readonly key: Buffer; readonly isChecked: boolean }) {
    this.#file = options.file;
    this.#key = options.key;
    this.#isChecked = options.isChecked;
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    const first = Math.floor(position / blockBytes);
    const behind = Math.min(Math.ceil((position + target.length) / blockBytes), first + blocksMax);
    const memory = plainBuffers.take(storedBytesMax);
    try {
      const wanted = memory.subarray(0, (behind - first) * storedBlockBytes);
      const stored = wanted.subarray(0, await readAll(this.#file, wanted, headerBytes + first * storedBlockBytes));
      let done = 0;
      for (let start = 0; start < stored.length; start += storedBlockBytes) {
        const block = first + start / storedBlockBytes;
        const text = this.#decrypt(block, stored.subarray(start, start + storedBlockBytes));
        const part = text.subarray(position + done - block * blockBytes).subarray(0, target.length - done);
        target.set(part, done);
        done += part.length;
      }
      return done;
    } finally {
      plainBuffers.giveBack(memory);
    }
  }

  write(): Promise<number> {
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
    const text = decipher.update(stored.subarray(0, end));
    if (!this.#isChecked) return text;
    try {
      decipher.setAuthTag(stored.subarray(end)).final();
      return text;
    } catch (cause) {
      throw new QuorumError({ code: "corrupt", message: `block ${block} of a content file is damaged`, cause });
    }
  }
}

/** Appends only. The last block is written by `finish`. */
class EncryptedWriting implements OpenFile {
  readonly #file: OpenFile;
  readonly #key: Buffer;
  /** The file's header, which is written together with the first block. */
  readonly #header: Buffer;
  /** Content of the block that is not full yet. */
  readonly #rest: Buffer[] = [];
  #restBytes = 0;
  #length = 0;
  #blocks = 0;
  #storedBytes = 0;

  constructor(options: { readonly file: OpenFile; readonly header: Buffer; readonly key: Buffer }) {
    this.#file = options.file;
    this.#header = options.header;
    this.#key = options.key;
  }

  async write(bytes: Uint8Array, position: number): Promise<number> {
    assert(position === this.#length, "an encrypted file is written from its beginning to its end");
    const taken = bytes.subarray(0, (blocksMax - 1) * blockBytes);
    const blocks: Uint8Array[][] = [];
    let start = 0;
    while (this.#restBytes + taken.length - start >= blockBytes) {
      const end = start + blockBytes - this.#restBytes;
      blocks.push([...this.#rest.splice(0), taken.subarray(start, end)]);
      this.#restBytes = 0;
      start = end;
    }
    if (start < taken.length) {
      // Copy, because the caller reuses its buffer once this resolves.
      this.#rest.push(Buffer.from(taken.subarray(start)));
      this.#restBytes += taken.length - start;
    }
    this.#length += taken.length;
    if (blocks.length > 0) await this.#writeBlocks(blocks);
    return taken.length;
  }

  read(): Promise<number> {
    throw new TypeError("the file is open for writing");
  }

  async finish(): Promise<void> {
    if (this.#restBytes > 0) await this.#writeBlocks([this.#rest.splice(0)]);
    this.#restBytes = 0;
    await this.#file.finish?.();
  }

  sync(): Promise<void> {
    assert(this.#restBytes === 0, "an encrypted file is finished before it is synced");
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
        const cipher = createCipheriv(algorithm, this.#key, nonceOf(this.#blocks));
        this.#blocks += 1;
        for (const part of parts) length += cipher.update(part).copy(memory, length);
        cipher.final();
        length += cipher.getAuthTag().copy(memory, length);
      }
      await writeAll(this.#file, memory.subarray(0, length), this.#storedBytes);
      this.#storedBytes += length;
    } finally {
      plainBuffers.giveBack(memory);
    }
  }
}

function nonceOf(block: number): Buffer {
  const nonce = Buffer.alloc(nonceBytes);
  nonce.writeUIntLE(block, 0, 6);
  return nonce;
}

async function readAll(file: OpenFile, target: Buffer, position: number): Promise<number> {
  let done = 0;
  while (done < target.length) {
    const taken = await file.read(target.subarray(done), position + done);
    if (taken === 0) break;
    done += taken;
  }
  return done;
}
