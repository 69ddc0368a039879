/**
 * `flock` and `fcntl` locks among the processes of this machine. The kernel could keep them, but it ties them to an
 * inode, and an open file gets a new inode when another machine rewrites it. These locks also hold for the file's path.
 */
import { SystemError } from "./errno.js";
import type { OpenFile } from "./open-files.js";

export interface Lock {
  /** The two families do not see each other. */
  readonly family: "flock" | "fcntl";
  readonly type: "read" | "write" | "unlock";
  /** The kernel's id for the process or the open file that holds the lock. */
  readonly owner: bigint;
  readonly pid: number;
  readonly first: bigint;
  readonly last: bigint;
}

interface FileLock extends Lock {
  readonly file: OpenFile;
  /** Undefined once the file has been deleted or replaced through this mount. */
  path: string | undefined;
}

// Each call goes through all locks.
const locksMax = 10_000;

export class LocalLocks {
  #held: FileLock[] = [];
  /** Each lock that is waited for, with the function that makes its call try again. */
  readonly #waiting = new Map<FileLock, () => void>();

  /** A lock that is in the way of this one, if there is any. */
  test(file: OpenFile, lock: Lock): Lock | undefined {
    return this.#conflicts(fileLock(file, lock))[0];
  }

  /**
   * Takes, changes or releases a lock.
   *
   * @param signal if given, the call waits for the lock until it aborts
   * @throws SystemError `EAGAIN`, `EDEADLK`, `EINTR`, `ENOLCK`
   */
  async set(file: OpenFile, request: Lock, signal?: AbortSignal): Promise<void> {
    const lock = fileLock(file, request);
    if (lock.type === "unlock") return this.#unlock(lock);
    // As in Linux, `flock` gives up the old lock first, so that two readers can both ask to become writers.
    if (lock.family === "flock") this.#unlock(lock);
    while (this.#conflicts(lock).length > 0) {
      if (!signal) throw new SystemError("EAGAIN");
      if (lock.family === "fcntl" && this.#wouldDeadlock(lock)) throw new SystemError("EDEADLK");
      await this.#awaitChange(lock, signal);
    }
    if (this.#held.length >= locksMax) throw new SystemError("ENOLCK");
    this.#unlock(lock);
    this.#held.push(lock);
  }

  /** A process loses its `fcntl` locks on a file when it closes any descriptor of it. */
  onClose({ inode }: OpenFile, owner: bigint): void {
    this.#drop((held) => held.owner === owner && held.file.inode === inode);
  }

  /** Call when the last descriptor of an open file is gone. */
  onRelease(file: OpenFile): void {
    this.#drop((held) => held.file === file);
  }

  /** Call when this mount has renamed a file or, without `to`, has deleted or replaced it. */
  onMove({ from, to }: { readonly from: string; readonly to?: string }): void {
    for (const lock of [...this.#held, ...this.#waiting.keys()]) if (lock.path === from) lock.path = to;
  }

  #conflicts(lock: FileLock): FileLock[] {
    return this.#held.filter(
      (held) => held.owner !== lock.owner && overlap(held, lock) && (held.type === "write" || lock.type === "write"),
    );
  }

  #wouldDeadlock(lock: FileLock): boolean {
    const awaited = new Set(this.#conflicts(lock).map(({ owner }) => owner));
    for (const owner of awaited) {
      const wanted = [...this.#waiting.keys()].filter((other) => other.owner === owner);
      for (const held of wanted.flatMap((other) => this.#conflicts(other))) awaited.add(held.owner);
    }
    return awaited.has(lock.owner);
  }

  async #awaitChange(lock: FileLock, signal: AbortSignal): Promise<void> {
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        this.#waiting.delete(lock);
        signal.removeEventListener("abort", wake);
        resolve();
      };
      this.#waiting.set(lock, wake);
      signal.addEventListener("abort", wake);
    });
    if (signal.aborted) throw new SystemError("EINTR");
  }

  /** Cuts a range out of its owner's locks. */
  #unlock(range: FileLock): void {
    for (const held of this.#drop((other) => other.owner === range.owner && overlap(other, range))) {
      if (held.first < range.first) this.#held.push({ ...held, last: range.first - 1n });
      if (held.last > range.last) this.#held.push({ ...held, first: range.last + 1n });
    }
  }

  #drop(isDropped: (held: FileLock) => boolean): FileLock[] {
    const dropped = this.#held.filter(isDropped);
    this.#held = this.#held.filter((held) => !isDropped(held));
    if (dropped.length > 0) for (const wake of this.#waiting.values()) wake();
    return dropped;
  }
}

function fileLock(file: OpenFile, lock: Lock): FileLock {
  return { ...lock, file, path: file.inode.isRemoved ? undefined : file.inode.path };
}

function overlap(a: FileLock, b: FileLock): boolean {
  const isSameFile = a.file.inode === b.file.inode || (a.path !== undefined && a.path === b.path);
  return isSameFile && a.family === b.family && a.first <= b.last && b.first <= a.last;
}
