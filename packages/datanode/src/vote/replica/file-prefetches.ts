import { type BucketId, noop } from "@quorumfs/core";
import { nameOf } from "../../store/records/file-name.js";
import type { ReplicaState } from "./replica-state.js";

/** Each may hold a file's content. Further requests read with a blocking call, which keeps more from arriving. */
const waitingMax = 1024;

/** Fetches the rows of files before their votes. The requests for one file go on in the order in which they came. */
export class FilePrefetches {
  readonly #state: Pick<ReplicaState, "files" | "holds">;
  /** By file name: what the last request waits for. */
  readonly #last = new Map<string, Promise<void>>();
  #waiting = 0;

  constructor(state: Pick<ReplicaState, "files" | "holds">) {
    this.#state = state;
  }

  prefetch(bucket: BucketId, path: string, withContent: boolean): Promise<void> | undefined {
    const { files } = this.#state;
    if (this.#waiting === 0 && !files.records.prefetcher) return undefined;
    if (this.#waiting >= waitingMax || !this.#state.holds(bucket, path)) return undefined;
    const name = nameOf(bucket, path);
    const fetch = (): Promise<void> | undefined => files.prefetch({ name, bucket, path }, { withContent });
    const fetching = (this.#last.get(name)?.then(fetch) ?? fetch())?.catch(noop);
    if (!fetching) return undefined;
    this.#waiting += 1;
    this.#last.set(name, fetching);
    void fetching.then(() => {
      this.#waiting -= 1;
      if (this.#last.get(name) === fetching) this.#last.delete(name);
    });
    return fetching;
  }
}
