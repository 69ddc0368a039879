/**
 * Lets the `open` of a name that the kernel has not cached cost one vote instead of two.
 *
 * The kernel sends a LOOKUP and then an OPEN, and nothing tells such a LOOKUP from that of a `stat`. So while files are being
 * opened one after another, a lookup opens the file early, and forbids the kernel to cache the name. Every `open` of that
 * name must then begin with a lookup by the same thread, whose vote is therefore recent enough for the OPEN.
 */
import type { FileHandle } from "@quorumfs/client";
import type { CancelTimer, Clock } from "@quorumfs/core";
import type { Inode } from "./inode.js";

interface EarlyOpen {
  readonly inode: Inode;
  readonly handle: FileHandle;
  readonly cancelTimer: CancelTimer;
}

// The OPEN follows at once, if it comes at all.
const keptMs = 250;
// Enough for a `stat` and an `open`. A name that is asked for more often is better cached.
const lookupsMax = 2;

export class EarlyOpens {
  readonly #clock: Clock;
  readonly #byThread = new Map<number, EarlyOpen>();
  /** The last file that was looked up was then opened. */
  #isExpected = false;
  #lookedUp: Inode | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Must begin every lookup. @returns whether the lookup should open the file */
  beginLookup(thread: number, known: Inode | undefined): boolean {
    const unused = this.#remove(thread);
    unused?.handle.close();
    if (unused && unused.inode !== known) this.#isExpected = false;
    // Threads of other PID namespaces all have the number 0.
    return this.#isExpected && thread !== 0 && (!known || (!known.isNameCached && known.lookups < lookupsMax));
  }

  /** Takes over the handle, if the lookup has opened the file. */
  endLookup(thread: number, inode: Inode, handle: FileHandle | undefined): void {
    if (inode.kind !== "file") return handle?.close();
    this.#lookedUp = inode;
    if (!handle) return;
    const cancelTimer = this.#clock.after(keptMs, () => {
      this.#remove(thread);
      handle.close();
      this.#isExpected = false;
    });
    this.#byThread.set(thread, { inode, handle, cancelTimer });
  }

  /** Whether the kernel must not cache the name that this thread has just looked up. */
  has(thread: number): boolean {
    return this.#byThread.has(thread);
  }

  /** The handle for an OPEN, if its own lookup has left one. */
  take(thread: number, inode: Inode): FileHandle | undefined {
    if (inode === this.#lookedUp) this.#isExpected = true;
    const early = this.#remove(thread);
    // With a cached name, the lookup may have been part of an earlier system call.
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
