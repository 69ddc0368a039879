import { QuorumError } from "@quorumfs/core";

/** The system error code, such as `ENOENT`. */
export function systemCodeOf(error: unknown): string | undefined {
  const code = typeof error === "object" && error !== null && "code" in error ? error.code : undefined;
  return typeof code === "string" ? code : undefined;
}

export function isMissing(error: unknown): boolean {
  return systemCodeOf(error) === "ENOENT";
}

// Disk full, quota exceeded, file too large, and too many open files in the process or the system.
const exhaustionCodes = new Set(["ENOSPC", "EDQUOT", "EFBIG", "EMFILE", "ENFILE"]);

/** Translates an out-of-resources error, which casts no doubt on stored data. Returns undefined for other errors. */
export function exhaustionOf(error: unknown): QuorumError | undefined {
  const code = systemCodeOf(error);
  if (code === undefined || !exhaustionCodes.has(code)) return undefined;
  const what = code === "EMFILE" || code === "ENFILE" ? "too many open files" : "the disk is full";
  return new QuorumError({ code: "resource_exhausted", message: `${what} (${code})`, cause: error });
}

/**
 * Whether the disk or the file system could not read a sector. The last two are failed checksums, on ext4 and XFS.
 * LMDB's numeric EIO does not count, because it also stands for a short write to a full volume.
 */
export function isUnreadable(error: unknown): boolean {
  const errno = typeof error === "object" && error !== null && "errno" in error ? error.errno : undefined;
  return systemCodeOf(error) === "EIO" || errno === -badMessageErrno || errno === -uncleanErrno;
}

/** Whether a read has failed because its file is missing, unreadable or damaged. */
export function isUnusable(error: unknown): boolean {
  return isMissing(error) || isUnreadable(error) || (error instanceof QuorumError && error.code === "corrupt");
}

// EBADMSG and EUCLEAN on Linux, for which Node.js has no names.
const badMessageErrno = 74;
const uncleanErrno = 117;
