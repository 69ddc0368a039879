/**
 * When the entries of directories last changed, as far as this mount has seen. Programs such as Python and git list a
 * directory again only if its time has changed. Storing that time would add a version and an event to every save, so
 * each mount works it out from its own calls and from the change feed.
 */
import { LRUCache } from "lru-cache";

// About 15 MiB. Beyond this, the directory that changed longest ago shows its stored time again.
const directoriesMax = 100_000;
// The smallest step that a time in floating-point seconds still shows.
const stepNs = 1000n;

export class DirectoryTimes {
  readonly #changedAtNs = new LRUCache<string, bigint>({ max: directoriesMax });

  get(directory: string): bigint | undefined {
    return this.#changedAtNs.peek(directory);
  }

  /** The time always advances, although changes come out of order and from several clocks. */
  advance(directory: string, atNs: bigint): void {
    const lastNs = this.get(directory) ?? 0n;
    this.#changedAtNs.set(directory, (atNs > lastNs ? atNs : lastNs) + stepNs);
  }

  forget(directory: string): void {
    this.#changedAtNs.delete(directory);
  }
}
