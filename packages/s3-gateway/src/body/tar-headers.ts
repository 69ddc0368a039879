/** The headers of a tar archive in the formats ustar, PAX and GNU (POSIX.1, utility `pax`). */
import { S3Error } from "../s3-error.js";

export const blockBytes = 512;

/** More than an object can have metadata. */
const recordsMax = 256;
const space = 0x20;
const newline = 0x0a;

export interface TarHeader {
  readonly name: Buffer;
  /** The type flag, such as `0` for a file. */
  readonly type: string;
  readonly size: number;
}

/** @throws S3Error `InvalidArgument` */
export function parseHeader(block: Buffer): TarHeader {
  const magic = block.toString("latin1", 257, 265);
  const isPosix = magic.startsWith("ustar\0");
  const checksum = block.reduce((sum, byte, at) => sum + (at >= 148 && at < 156 ? space : byte), 0);
  if ((!isPosix && magic !== "ustar  \0") || checksum !== numberIn(block.subarray(148, 156))) throw damagedArchive();
  const [name, folder] = [untilNul(block.subarray(0, 100)), untilNul(block.subarray(345, 500))];
  return {
    name: isPosix && folder.length > 0 ? Buffer.concat([folder, Buffer.from("/"), name]) : name,
    type: block.toString("latin1", 156, 157),
    size: numberIn(block.subarray(124, 136)),
  };
}

/** Each record of an extended header is `LENGTH NAME=VALUE\n`. @throws S3Error `InvalidArgument` */
export function parseRecords(bytes: Buffer): ReadonlyMap<string, Buffer> {
  const records = new Map<string, Buffer>();
  for (let rest = bytes, count = 1; rest.length > 0; count += 1) {
    if (count > recordsMax) throw new S3Error("InvalidArgument", "A file has too many extended headers.");
    const nameAt = rest.indexOf(space) + 1;
    const length = parseDecimal(rest.subarray(0, Math.max(0, nameAt - 1)));
    const equalsAt = rest.subarray(0, length).indexOf("=", nameAt);
    if (equalsAt < 0 || rest[length - 1] !== newline) throw damagedArchive();
    records.set(rest.toString("utf8", nameAt, equalsAt), rest.subarray(equalsAt + 1, length - 1));
    rest = rest.subarray(length);
  }
  return records;
}

/** @throws S3Error `InvalidArgument` */
export function parseDecimal(bytes: Buffer): number {
  const text = bytes.toString("latin1");
  if (!/^\d{1,15}$/.test(text)) throw damagedArchive();
  return Number(text);
}

/** Octal, or big-endian after GNU's mark for large numbers. */
function numberIn(field: Buffer): number {
  if (field[0] === 0x80) return field.subarray(1).reduce((number, byte) => number * 256 + byte, 0);
  const digits = field.toString("latin1").replaceAll("\0", " ").trim();
  if (!/^[0-7]*$/.test(digits)) throw damagedArchive();
  return parseInt(`0${digits}`, 8);
}

export function untilNul(bytes: Buffer): Buffer {
  const end = bytes.indexOf(0);
  return end < 0 ? bytes : bytes.subarray(0, end);
}

export function damagedArchive(cause?: unknown): S3Error {
  return new S3Error("InvalidArgument", "The body is not a tar archive, or it is incomplete or damaged.", { cause });
}
