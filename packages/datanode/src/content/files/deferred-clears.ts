/**
 * The heads whose pending change is complete, but not yet cleared. A file's versions are mostly purged one after
 * another, and each purge replaces the last one's pending change. So waiting a moment saves the vote that clears it.
 */
import { type CancelSignal, CancelSource, type CancelTimer, type Clock } from "@quorumfs/core";

const delayMs = 1000;

export class DeferredClears {
  readonly #clock: Clock;
  readonly #byName = new Map<string, { readonly revision: number; readonly cancel: CancelTimer }>();
  readonly #closed = new CancelSource();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `clear` soon, unless the file is added or dropped before. @param clear must not throw */
  add(name: string, revision: number, clear: (signal: CancelSignal) => Promise<void>): void {
    this.drop(name);
    if (this.#closed.aborted) return;
    const cancel = this.#clock.after(delayMs, () => {
      void clear(this.#closed).then(() => this.has(name, revision) && this.drop(name));
    });
    this.#byName.set(name, { revision, cancel });
  }

  has(name: string, revision: number): boolean {
    return this.#byName.get(name)?.revision === revision;
  }

  drop(name: string): void {
    this.#byName.get(name)?.cancel();
    this.#byName.delete(name);
  }

  /** The files' next changes or listings do the rest, as after a crash. */
  close(): void {
    this.#closed.abort();
    for (const name of this.#byName.keys()) this.drop(name);
  }
}
