/**
 * The mode and modification time of a local file, stored as the attributes `mode` (octal: `0100644`) and `mtime`
 * (seconds since 1970). rclone and s3fs read them too.
 */
import { formatPosixMode, parsePosixMode } from "@quorumfs/core";
import { contentTypeOfName } from "@quorumfs/platform";
import type { Settings } from "@quorumfs/service/settings";

export interface FileMetadata {
  /** Only the permission bits count: a user who can write to a bucket must not be able to plant a setuid program. */
  readonly mode?: number;
  readonly modifiedMs?: number;
}

export const permissionBits = 0o777;

export const preserveOption = {
  preserve: {
    alias: "p",
    type: "boolean",
    describe: "Keep modes and modification times; --no-preserve turns this off",
    defaultDescription: "on for directories",
  },
} satisfies Settings;

export function metadataAttributes({ mode, modifiedMs }: FileMetadata): Record<string, string> {
  return {
    ...(mode !== undefined && { mode: formatPosixMode(mode & permissionBits, "file") }),
    ...(modifiedMs !== undefined && { mtime: (modifiedMs / 1000).toFixed(6) }),
  };
}

/** The content type of the first name whose extension is known, unless the user has given one. */
export function typeAttribute(
  names: readonly string[],
  given: Readonly<Record<string, string>> = {},
): Record<string, string> {
  if (Object.keys(given).some((attribute) => attribute.toLowerCase() === "content-type")) return {};
  const type = names.map(contentTypeOfName).find((one) => one !== undefined);
  return type === undefined ? {} : { "content-type": type };
}

/** Ignores values in other formats: programs may use these names for their own purposes. */
export function metadataOf({ mode, mtime = "" }: Readonly<Record<string, string>>): FileMetadata {
  const bits = parsePosixMode(mode, "file");
  return {
    ...(bits !== undefined && { mode: bits & permissionBits }),
    ...(/^-?\d{1,10}(\.\d+)?$/.test(mtime) && { modifiedMs: Number(mtime) * 1000 }),
  };
}

/** Compares the fields that both sides have. Times are compared to the millisecond. */
export function metadataDiffers(a: FileMetadata, b: FileMetadata): boolean {
  if (a.mode !== undefined && b.mode !== undefined && ((a.mode ^ b.mode) & permissionBits) !== 0) return true;
  return a.modifiedMs !== undefined && b.modifiedMs !== undefined && Math.abs(a.modifiedMs - b.modifiedMs) >= 1;
}
