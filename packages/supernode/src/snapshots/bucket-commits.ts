/**
 * Commits the changes of several buckets together. Each commit sends a whole view to every process, so with five for
 * each snapshot, those of all buckets would take a time that grows with the square of their number.
 */
import type { Semaphore } from "@quorumfs/core";
import type { Bucket } from "@quorumfs/proto";
import type { RequestLog } from "../cluster/request-log.js";

/** The changes of one commit do not see each other, so a limit for the whole cluster can be passed by this many. */
const bucketsMax = 32;

interface Change<Changed extends Bucket> {
  readonly name: string;
  readonly requestId: Uint8Array | undefined;
  /** Called while nothing else can change. What it throws fails only this change. */
  readonly prepare: () => Changed;
}

interface Waiting {
  readonly name: string;
  readonly requestId: Uint8Array | undefined;
  readonly prepare: () => { readonly bucket: Bucket; readonly done: () => void };
  readonly fail: (thrown: unknown) => void;
}

export class BucketCommits {
  readonly #changes: Semaphore;
  readonly #requests: RequestLog;
  readonly #waiting = new Set<Waiting>();
  #isCommitting = false;

  constructor({ changes, requests }: { readonly changes: Semaphore; readonly requests: RequestLog }) {
    this.#changes = changes;
    this.#requests = requests;
  }

  /** Resolves when the change is stored and published. Those of one bucket keep their order. */
  add<Changed extends Bucket>(change: Change<Changed>): Promise<Changed> {
    return new Promise((resolve, fail) => {
      const prepare = () => {
        const bucket = change.prepare();
        return { bucket, done: () => resolve(bucket) };
      };
      this.#waiting.add({ ...change, prepare, fail });
      if (!this.#isCommitting) void this.#commitAll();
    });
  }

  /** Takes one place at a time in the queue of the cluster's changes, so that others get their turn. */
  async #commitAll(): Promise<void> {
    this.#isCommitting = true;
    while (this.#waiting.size > 0) {
      await this.#changes
        .run(() => this.#commit())
        .catch((thrown: unknown) => {
          for (const { fail } of this.#waiting) fail(thrown);
          this.#waiting.clear();
        });
    }
    this.#isCommitting = false;
  }

  async #commit(): Promise<void> {
    const taken = new Map<string, Waiting & ReturnType<Waiting["prepare"]>>();
    for (const change of this.#waiting) {
      if (taken.size === bucketsMax) break;
      if (taken.has(change.name)) continue;
      this.#waiting.delete(change);
      try {
        taken.set(change.name, { ...change, ...change.prepare() });
      } catch (thrown) {
        change.fail(thrown);
      }
    }
    const all = [...taken.values()];
    if (all.length === 0) return;
    try {
      await this.#requests.apply(
        { buckets: all.map(({ bucket }) => bucket) },
        ...all.map(({ requestId }) => requestId),
      );
      for (const { done } of all) done();
    } catch (thrown) {
      for (const { fail } of all) fail(thrown);
    }
  }
}
