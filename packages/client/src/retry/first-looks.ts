import type { ClusterView } from "../cluster/cluster-view.js";

/** Enough for the few keys that a program writes again and again, and too few to slow a stream of new files. */
const filesMax = 32;

/**
 * Chooses the files whose version is read before they are written.
 *
 * A file remembers its last eight mutations. If they do not reach back to the version that a client has seen, and its
 * first attempt goes unanswered, the outcome is unknown, even without another writer. That is likely during a rolling
 * upgrade: a new client has seen nothing, and a restarted DataNode has forgotten the older mutations. A read before
 * every write would double the cost of each new file, so only the first files after each change of the cluster get one.
 */
export class FirstLooks {
  readonly #names = new Set<string>();
  #revision: number | undefined;

  /** Whether to read this file now. */
  take(name: string, { revision }: Pick<ClusterView, "revision">): boolean {
    if (revision !== this.#revision) this.#names.clear();
    this.#revision = revision;
    if (this.#names.size >= filesMax || this.#names.has(name)) return false;
    this.#names.add(name);
    return true;
  }
}
