import { CancelSource } from "@quorumfs/core";

/**
 * The cancellation signals of the requests that `serveLane` is running, by request id.
 *
 * A Map would waste memory. Each time V8 rehashes one, the old table keeps its entries alive until the next full
 * garbage collection; in measurements, that affected every second request. Few requests run at once, so scanning an
 * array of numbers is just as fast.
 */
export class CancelTable {
  readonly #ids: number[] = [];
  readonly #sources: CancelSource[] = [];

  get(id: number): CancelSource | undefined {
    const index = this.#ids.lastIndexOf(id);
    return index < 0 ? undefined : this.#sources[index];
  }

  add(id: number): CancelSource {
    const source = new CancelSource();
    this.#ids.push(id);
    this.#sources.push(source);
    return source;
  }

  delete(id: number): void {
    const index = this.#ids.indexOf(id);
    if (index < 0) return;
    const lastId = this.#ids.pop();
    const lastSource = this.#sources.pop();
    // Order does not matter, so the last entry fills the gap.
    if (index === this.#ids.length || lastId === undefined || lastSource === undefined) return;
    this.#ids[index] = lastId;
    this.#sources[index] = lastSource;
  }

  /** Aborts and removes all signals. */
  abortAll(reason: unknown): void {
    this.#ids.length = 0;
    for (const source of this.#sources.splice(0)) source.abort(reason);
  }
}
