import { chmod, utimes } from "node:fs/promises";
import { isNodeError, localError } from "@quorumfs/platform";
import type { FileMetadata } from "../transfer/file-metadata.js";

// Node.js truncates times to microseconds, and .123 as a double may be .1229999.
const halfMicrosecond = 5e-7;

/**
 * Sets the mode and time of a file.
 *
 * @returns false if the file system (FAT, some network shares) or the ownership of the file does not permit it
 */
export async function restoreMetadata(path: string, { mode, modifiedMs }: FileMetadata): Promise<boolean> {
  try {
    // Pass the times as strings, because Node.js replaces a negative number with the current time.
    if (modifiedMs !== undefined) await utimes(path, new Date(), String(modifiedMs / 1000 + halfMicrosecond));
    if (mode !== undefined) await chmod(path, mode);
    return true;
  } catch (error) {
    if (isNodeError(error) && ["EPERM", "ENOTSUP", "ENOSYS"].includes(error.code ?? "")) return false;
    throw localError(`cannot set the mode and time of ${path}`, error);
  }
}
