/**
 * Writes a ZIP file without compression, as in PKWARE's APPNOTE 6.3. An entry's CRC-32 follows its content, so that
 * each fragment can be passed on as it comes. The libraries for this read streams, and compute the CRC byte by byte.
 *
 * A reader of streams, such as Java's ZipInputStream, refuses such an entry unless its content shows where it ends. So
 * the content is a DEFLATE stream of uncompressed blocks (RFC 1951, 3.2.4), which costs five bytes for each block.
 */
import type { ByteSink, ByteSource } from "@quorumfs/core";
import { crc32 } from "@quorumfs/platform";

export interface ZipEntry {
  /** A folder's ends with a slash. */
  readonly name: string;
  readonly modifiedAt: Date;
  readonly size: number;
}

/** In a field of 32 bits, this says that the value is in a ZIP64 record. */
const overflow = 0xffff_ffff;
const zip64Version = 45;
const madeOnUnix = 0x0300;
const [hasDescriptor, hasUtf8Name] = [0x0008, 0x0800];
const [fileMode, folderMode] = [0o100_664, 0o040_775];
const [stored, deflated] = [0, 8];
const block = { headerBytes: 5, bytesMax: 0xffff };
/** Headers and content are gathered up to this size, since each write has its cost. */
const gatheredBytesMax = 256 * 1024;

/** Takes fewer than 65,535 entries, one at a time. After a failure, it must not be ended. */
export class ZipWriter {
  readonly #sink: ByteSink;
  readonly #directory: Buffer[] = [];
  readonly #gathered = Buffer.allocUnsafe(gatheredBytesMax);
  #gatheredBytes = 0;
  #offset = 0;

  constructor(sink: ByteSink) {
    this.#sink = sink;
  }

  /** @param content has `entry.size` bytes, or fails */
  async add(entry: ZipEntry, content: ByteSource): Promise<void> {
    const { size } = entry;
    const packedSize = size + block.headerBytes * Math.ceil(size / block.bytesMax);
    const [name, offset, isLarge] = [Buffer.from(entry.name), this.#offset, packedSize > overflow];
    // An empty entry must have no content at all, and its first header can say everything.
    const [flags, method] = size === 0 ? [hasUtf8Name, stored] : [hasUtf8Name | hasDescriptor, deflated];
    const start = [u16(zip64Version), u16(flags), u16(method), u32(dosTimeOf(entry.modifiedAt))];

    const localExtra = zip64Extra(isLarge ? [0, 0] : []);
    const localSize = u32(isLarge ? overflow : 0);
    const local = [u32(0x0403_4b50), ...start, u32(0), localSize, localSize, u16(name.length), u16(localExtra.length)];
    await this.#write(Buffer.concat([...local, name, localExtra]));
    const crc = await this.#writeBlocks(content, size);
    const sizes = [packedSize, size].map(isLarge ? u64 : u32);
    if (size > 0) await this.#write(Buffer.concat([u32(0x0807_4b50), u32(crc), ...sizes]));

    const extra = zip64Extra([size, packedSize, offset].filter((value) => value >= overflow));
    const mode = entry.name.endsWith("/") ? folderMode : fileMode;
    const head = [u32(0x0201_4b50), u16(madeOnUnix | zip64Version), ...start, u32(crc), u32(packedSize), u32(size)];
    // The comment's length, the disk's number, and the attributes other than the mode are zero.
    const tail = [u16(name.length), u16(extra.length), u64(0), u16(mode), u32(offset)];
    this.#directory.push(Buffer.concat([...head, ...tail, name, extra]));
  }

  async end(): Promise<void> {
    const [offset, count] = [this.#offset, this.#directory.length];
    for (const header of this.#directory) await this.#write(header);
    const [end, bytes] = [this.#offset, this.#offset - offset];
    if (end >= overflow) {
      const record = [u16(madeOnUnix | zip64Version), u16(zip64Version), ...[0, count, count, bytes, offset].map(u64)];
      const locator = [u32(0x0706_4b50), u32(0), u64(end), u32(1)];
      await this.#write(Buffer.concat([u32(0x0606_4b50), u64(Buffer.concat(record).length), ...record, ...locator]));
    }
    await this.#write(
      Buffer.concat([u32(0x0605_4b50), u32(0), u16(count), u16(count), u32(bytes), u32(offset), u16(0)]),
    );
    await this.#flush();
  }

  /** @returns the CRC-32 */
  async #writeBlocks(content: ByteSource, size: number): Promise<number> {
    let [crc, writtenBytes] = [0, 0];
    await content.writeTo(async (fragment) => {
      crc = crc32(fragment, crc);
      for (let at = 0; at < fragment.length;) {
        const bytesInBlock = writtenBytes % block.bytesMax;
        if (bytesInBlock === 0) await this.#write(blockHeader(size - writtenBytes));
        const part = fragment.subarray(at, at + block.bytesMax - bytesInBlock);
        await this.#write(part);
        at += part.length;
        writtenBytes += part.length;
      }
    });
    return crc;
  }

  /** Only borrows the bytes, of which there are at most as many as in a block. */
  async #write(bytes: Uint8Array): Promise<void> {
    if (this.#gatheredBytes + bytes.length > gatheredBytesMax) await this.#flush();
    this.#gathered.set(bytes, this.#gatheredBytes);
    this.#gatheredBytes += bytes.length;
    this.#offset += bytes.length;
  }

  async #flush(): Promise<void> {
    await this.#sink(this.#gathered.subarray(0, this.#gatheredBytes));
    this.#gatheredBytes = 0;
  }
}

function blockHeader(bytesLeft: number): Buffer {
  const length = Math.min(bytesLeft, block.bytesMax);
  const isLast = length === bytesLeft;
  return Buffer.concat([Buffer.of(Number(isLast)), u16(length), u16(length ^ 0xffff)]);
}

function zip64Extra(values: readonly number[]): Buffer {
  return Buffer.concat(values.length === 0 ? [] : [u16(1), u16(8 * values.length), ...values.map(u64)]);
}

/** In local time, as readers take it. The format has the years 1980 to 2107. */
function dosTimeOf(time: Date): number {
  const years = Math.min(127, Math.max(0, time.getFullYear() - 1980));
  const day = (years << 9) | ((time.getMonth() + 1) << 5) | time.getDate();
  return day * 2 ** 16 + ((time.getHours() << 11) | (time.getMinutes() << 5) | (time.getSeconds() >> 1));
}

function u16(value: number): Buffer {
  return Buffer.of(value & 0xff, value >> 8);
}

function u32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32LE(Math.min(value, overflow));
  return bytes;
}

function u64(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64LE(BigInt(value));
  return bytes;
}
