/**
 * Saves one of the two votes that it would take to open a file whose name the kernel has not cached.
 *
 * The kernel sends a LOOKUP and then an OPEN, and that LOOKUP looks the same as one for a `stat`. So while files are
 * being opened one after another, a lookup opens the file speculatively and tells the kernel not to cache the name.
 * Every `open` of that name must then begin with a lookup by the same thread, so the lookup's vote is recent enough for
 * the OPEN.
 */
import type { FileHandle } from "@quorumfs/client";
import type { CancelTimer, Clock } from "@quorumfs/core";
import type { Inode } from "./inode.js";

interface EarlyOpen {
  readonly inode: Inode;
  readonly handle: FileHandle;
  readonly cancelTimer: CancelTimer;
}

// How long an early handle waits for its OPEN, which follows at once if it comes at all.
const handleLifetimeMs = 250;
// Only a name's first two lookups, enough for a `stat` and an `open`, may open the file early. A name that is looked up
// more often gains more from the kernel's cache.
const lookupsMax = 2;

export class EarlyOpens {
  readonly #clock: Clock;
  readonly #byThread = new Map<number, EarlyOpen>();
  /** Whether the last file that was looked up was then opened. If so, the next one probably will be too. */
  #expectsOpen = false;
  #lastLookedUp: Inode | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call this at the start of every lookup. @returns whether the lookup should open the file */
  beginLookup(thread: number, known: Inode | undefined): boolean {
    const unused = this.#remove(thread);
    unused?.handle.close();
    if (unused && unused.inode !== known) this.#expectsOpen = false;
    // Threads of other PID namespaces all have the number 0.
    return this.#expectsOpen && thread !== 0 && (!known || (!known.isNameCached && known.lookups < lookupsMax));
  }

  /** Takes ownership of `handle`, which is defined if the lookup opened the file. */
  endLookup(thread: number, inode: Inode, handle: FileHandle | undefined): void {
    if (inode.kind !== "file") return handle?.close();
    this.#lastLookedUp = inode;
    if (!handle) return;
    const cancelTimer = this.#clock.after(handleLifetimeMs, () => {
      this.#remove(thread);
      handle.close();
      this.#expectsOpen = false;
    });
    this.#byThread.set(thread, { inode, handle, cancelTimer });
  }

  /** Whether this thread's last lookup opened the file. If so, the kernel must not cache the name. */
  has(thread: number): boolean {
    return this.#byThread.has(thread);
  }

  /** Returns the handle that the lookup before this OPEN has opened, if there is one. */
  take(thread: number, inode: Inode): FileHandle | undefined {
    if (inode === this.#lastLookedUp) this.#expectsOpen = true;
    const early = this.#remove(thread);
    // If the kernel has cached the name, the lookup may belong to an earlier system call, and its vote may be stale.
    if (early?.inode === inode && !inode.isNameCached) return early.handle;
    early?.handle.close();
    return undefined;
  }

  #remove(thread: number): EarlyOpen | undefined {
    const early = this.#byThread.get(thread);
    early?.cancelTimer();
    this.#byThread.delete(thread);
    return early;
  }
}
