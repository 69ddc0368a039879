import { type ErrorCode, QuorumError } from "@quorumfs/core";
import { isNodeError } from "@quorumfs/platform";

/** The error numbers of Linux, as sent to the kernel. */
export const errnos = {
  EPERM: 1,
  ENOENT: 2,
  EINTR: 4,
  EIO: 5,
  EBADF: 9,
  EAGAIN: 11,
  EACCES: 13,
  EEXIST: 17,
  EINVAL: 22,
  EFBIG: 27,
  ENOSPC: 28,
  ERANGE: 34,
  EDEADLK: 35,
  ENAMETOOLONG: 36,
  ENOLCK: 37,
  ENOSYS: 38,
  ENOTEMPTY: 39,
  ENODATA: 61,
  EILSEQ: 84,
  ENOTSUP: 95,
  ESTALE: 116,
  EDQUOT: 122,
} as const;

export type Errno = keyof typeof errnos;

/** An expected failure of a system call. It is returned to the kernel without being logged. */
export class SystemError extends Error {
  override readonly name = "SystemError";
  readonly code: Errno;

  constructor(code: Errno) {
    super(code);
    this.code = code;
  }
}

const errnoOfCode: Partial<Record<ErrorCode, Errno>> = {
  invalid_argument: "EINVAL",
  not_found: "ENOENT",
  // `ifAbsent` is the only precondition whose failure reaches the kernel.
  precondition_failed: "EEXIST",
  resource_exhausted: "ENOSPC",
  permission_denied: "EACCES",
  cancelled: "EINTR",
};

export function errnoOf(thrown: unknown): Errno {
  if (thrown instanceof SystemError) return thrown.code;
  if (thrown instanceof QuorumError)
    return thrown.details.quotaExceeded ? "EDQUOT" : (errnoOfCode[thrown.code] ?? "EIO");
  return isNodeError(thrown) && (thrown.code === "ENOSPC" || thrown.code === "EDQUOT") ? "ENOSPC" : "EIO";
}

/** The error number, if the cluster has refused a write for lack of rights or of room. */
export function refusalOf(thrown: unknown): Errno | undefined {
  const errno = errnoOf(thrown);
  return errno === "EACCES" || errno === "EDQUOT" || errno === "ENOSPC" ? errno : undefined;
}
