import { isNodeError, localError, quickFs } from "@quorumfs/platform";
import type { FileMetadata } from "../transfer/file-metadata.js";

// Node.js truncates times to microseconds, and .123 as a double may be .1229999.
const halfMicrosecond = 5e-7;
const readableByOthers = 0o044;

/**
 * Sets the mode and time of a file.
 *
 * @returns false if the file system (FAT, some network shares) or the ownership of the file does not permit it
 */
export async function restoreMetadata(path: string, { mode, modifiedMs }: FileMetadata): Promise<boolean> {
  // Pass the time as a string, because Node.js replaces a negative number with the current time.
  const time = modifiedMs === undefined ? undefined : String(modifiedMs / 1000 + halfMicrosecond);
  try {
    const hasTime = time === undefined || (await isPermitted(quickFs.utimes(path, new Date(), time)));
    return (mode === undefined || (await isPermitted(quickFs.chmod(path, mode)))) && hasTime;
  } catch (error) {
    throw localError(`cannot set the mode and time of ${path}`, error);
  }
}

/**
 * Gives a part file the mode of the file that it will replace. A file system may refuse that, as long as no further
 * users can read the file then.
 */
export async function inheritMode(part: string, replacedMode: number): Promise<void> {
  try {
    await quickFs.chmod(part, replacedMode);
  } catch (error) {
    if (!isRefusal(error) || ((await quickFs.stat(part)).mode & ~replacedMode & readableByOthers) !== 0) throw error;
  }
}

async function isPermitted(change: Promise<void>): Promise<boolean> {
  try {
    await change;
    return true;
  } catch (error) {
    if (isRefusal(error)) return false;
    throw error;
  }
}

/** SMB shares answer with `EACCES`. */
function isRefusal(error: unknown): boolean {
  return isNodeError(error) && ["EPERM", "EACCES", "ENOTSUP", "ENOSYS"].includes(error.code ?? "");
}
