/**
 * Modes, owners, times and extended attributes, stored as attributes of the file. `mode` (octal: `0100644`) and `mtime`
 * (seconds since 1970) are shared with `quorumfs put --preserve`, rclone and s3fs. Values in other formats are ignored.
 */
import type { FileInfo } from "@quorumfs/client";
import { checkAttributes, type fileTypeBits, formatPosixMode, parsePosixMode, plaintextSizeOf } from "@quorumfs/core";
import { SystemError } from "./errno.js";

export type Attributes = Readonly<Record<string, string>>;
/** Changes to attributes; `undefined` removes one. */
export type Edits = Readonly<Record<string, string | undefined>>;

export type Kind = keyof typeof fileTypeBits;

export const nameBytesMax = 255;
export const setUid = 0o4000;
export const setGid = 0o2000;

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export interface Metadata extends Owner {
  /** The permission bits, without the file type. */
  readonly mode: number;
  readonly mtimeNs: bigint;
}

const defaultModes = { file: 0o644, directory: 0o755, symlink: 0o777 } as const;
const nsPerSecond = 1_000_000_000n;

export function nanoseconds(ms: number): bigint {
  return BigInt(Math.floor(ms)) * 1_000_000n;
}

export function sizeOf(file: FileInfo | undefined): number {
  return file ? plaintextSizeOf(file) : 0;
}

export function kindOfFile({ mode }: Attributes): Kind {
  return parsePosixMode(mode, "symlink") === undefined ? "file" : "symlink";
}

export function metadataOf(kind: Kind, attributes: Attributes, defaults: Omit<Metadata, "mode">): Metadata {
  const { mode, uid = "", gid = "", mtime = "" } = attributes;
  const [, sign, seconds, fraction = ""] = /^(-?)(\d{1,18})(?:\.(\d+))?$/.exec(mtime) ?? [];
  return {
    mode: parsePosixMode(mode, kind) ?? defaultModes[kind],
    uid: idOf(uid) ?? defaults.uid,
    gid: idOf(gid) ?? defaults.gid,
    mtimeNs: seconds ? BigInt(`${sign}${seconds}${fraction.padEnd(9, "0").slice(0, 9)}`) : defaults.mtimeNs,
  };
}

function idOf(text: string): number | undefined {
  return /^\d+$/.test(text) && Number(text) < 2 ** 32 - 1 ? Number(text) : undefined;
}

export function editsOf(kind: Kind, { mode, uid, gid, mtimeNs }: Partial<Metadata>): Edits {
  return {
    ...(mode !== undefined && { mode: formatPosixMode(mode, kind) }),
    ...(uid !== undefined && { uid: String(uid) }),
    ...(gid !== undefined && { gid: String(gid) }),
    ...(mtimeNs !== undefined && { mtime: secondsText(mtimeNs) }),
  };
}

function secondsText(ns: bigint): string {
  return ns < 0n ? `-${secondsText(-ns)}` : `${ns / nsPerSecond}.${String(ns % nsPerSecond).padStart(9, "0")}`;
}

export function merged(attributes: Attributes, edits: Edits): Attributes {
  const entries = Object.entries({ ...attributes, ...edits });
  return Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== undefined));
}

/** Like {@link merged}, but checks the limits. @throws SystemError `ENOSPC` if the attributes exceed them */
export function edited(attributes: Attributes, edits: Edits): Attributes {
  const result = merged(attributes, edits);
  try {
    checkAttributes(new Map(Object.entries(result)));
  } catch {
    throw new SystemError("ENOSPC");
  }
  return result;
}

/** Whether the attribute with this name is shown as an extended attribute. */
export function isExtended(name: string): boolean {
  return name.startsWith("user.") && !name.includes("\0");
}

/** The values of extended attributes are bytes. Percent-encoding keeps plain text readable for other clients. */
export function encodeValue(value: Buffer): string {
  const escape = (byte: string): string => `%${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;
  // Escapes `%` and every byte that is not printable ASCII.
  return value.toString("latin1").replace(/[^ -$&-~]/g, escape);
}

export function decodeValue(text: string): Buffer {
  const unescape = (_escape: string, hex: string): string => String.fromCharCode(parseInt(hex, 16));
  return Buffer.from(
    Buffer.from(text)
      .toString("latin1")
      .replace(/%([0-9a-f]{2})/gi, unescape),
    "latin1",
  );
}
