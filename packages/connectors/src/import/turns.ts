/**
 * Keeps two imports from writing to one bucket. Conditions on the writes cannot do that: a key behind a delete marker is
 * as absent as one that was never written, so the slower import would add its versions a second time.
 *
 * The import that began last has the turn, and the other one stops. A lease would make a run wait for one that was killed.
 */
import { QuorumError, type Random } from "@quorumfs/core";
import { unlessMissing } from "../unless-missing.js";
import { type Destination, importsBucket, requireImportsBucket } from "./ledger.js";

export class Turns {
  readonly #destination: Destination;
  readonly #id: string;
  readonly #taken = new Set<string>();
  readonly #lost = new AbortController();

  constructor(destination: Destination, random: Random) {
    this.#destination = destination;
    this.#id = Buffer.from(random.bytes(16)).toString("hex");
  }

  /** Aborted once another import is known to have taken over a bucket. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** Takes over each bucket the first time, and is like {@link check} from then on. */
  async take(buckets: readonly string[]): Promise<void> {
    const { cluster, call } = this.#destination;
    for (const bucket of buckets) if (this.#taken.has(bucket)) await this.check(bucket);
    for (const bucket of buckets.filter((name) => !this.#taken.has(name))) {
      if (this.#taken.size === 0) await requireImportsBucket(this.#destination);
      await cluster.put(nameOf(bucket), Buffer.from(this.#id), call);
      this.#taken.add(bucket);
    }
  }

  /** @throws QuorumError `precondition_failed` if another import has taken over */
  async check(bucket: string): Promise<void> {
    const { cluster, call } = this.#destination;
    const holder = await unlessMissing(cluster.get(nameOf(bucket), call));
    if (holder && Buffer.from(holder.content).toString() !== this.#id) {
      const message = `another import has taken over bucket ${bucket}, so this one stops`;
      this.#lost.abort(new QuorumError({ code: "precondition_failed", message }));
    }
    this.lost.throwIfAborted();
  }
}

function nameOf(bucket: string): string {
  return `${importsBucket}/turns/${bucket}`;
}
