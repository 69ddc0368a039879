/**
 * Keeps two imports from writing to one bucket. Conditions on the writes cannot do that: a key behind a delete marker is
 * as absent as one that was never written, so the slower import would add its versions a second time.
 *
 * The import that began last has the turn, and the other one stops. A lease would make a run wait for one that was killed.
 *
 * When an import ends, the turn passes to the applications. A later run would purge what the old store has lost since.
 */
import { QuorumError, type Random } from "@quorumfs/core";
import { unlessMissing } from "../unless-missing.js";
import { type Destination, ensureBucket } from "../stored-json.js";
import { importsBucket } from "./ledger.js";

export class Turns {
  readonly #destination: Destination;
  readonly #id: string;
  readonly #taken = new Set<string>();
  readonly #lost = new AbortController();

  constructor(destination: Destination, random: Random) {
    this.#destination = destination;
    this.#id = random.bytes(16).toHex();
  }

  /** Aborted once another import is known to have taken over a bucket. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /**
   * Takes over each bucket the first time, and is like {@link check} from then on.
   *
   * @throws QuorumError `precondition_failed` if the import of one has ended, unless `again` is set
   */
  async take(buckets: readonly string[], { again }: { readonly again: boolean }): Promise<void> {
    const { cluster, call } = this.#destination;
    for (const bucket of buckets) {
      if (this.#taken.has(bucket)) await this.check(bucket);
      else if (!again) await this.#refuseIfEnded(bucket);
    }
    for (const bucket of buckets.filter((name) => !this.#taken.has(name))) {
      if (this.#taken.size === 0) await ensureBucket(this.#destination, importsBucket);
      await cluster.put(nameOf(bucket), Buffer.from(this.#id), call);
      this.#taken.add(bucket);
    }
  }

  /** @throws QuorumError `precondition_failed` if another import has taken over */
  async check(bucket: string): Promise<void> {
    const holder = await this.#holderOf(bucket);
    if (holder !== undefined && holder !== this.#id) {
      const message = `another import has taken over bucket ${bucket}, so this one stops`;
      this.#lost.abort(new QuorumError({ code: "precondition_failed", message }));
    }
    this.lost.throwIfAborted();
  }

  /** Records that the import of these buckets has ended. */
  async end(buckets: readonly string[]): Promise<void> {
    const { cluster, call } = this.#destination;
    for (const bucket of buckets) {
      await this.check(bucket);
      await cluster.put(nameOf(bucket), Buffer.from(await this.#endMarkOf(bucket)), call);
    }
  }

  async #refuseIfEnded(bucket: string): Promise<void> {
    const holder = await this.#holderOf(bucket);
    if (holder === undefined || holder !== (await unlessMissing(this.#endMarkOf(bucket)))) return;
    const message =
      `the import of bucket ${bucket} has ended; another run would purge what the source has lost since, and bring ` +
      "back what has been deleted here. If the applications still use the source, add --again";
    throw new QuorumError({ code: "precondition_failed", message });
  }

  /** It does not hold for a new bucket of the same name. */
  async #endMarkOf(bucket: string): Promise<string> {
    const { cluster, call } = this.#destination;
    return `ended ${(await cluster.buckets.info(bucket, call)).createdAt.getTime()}`;
  }

  async #holderOf(bucket: string): Promise<string | undefined> {
    const { cluster, call } = this.#destination;
    const stored = await unlessMissing(cluster.get(nameOf(bucket), call));
    return stored && Buffer.from(stored.content).toString();
  }
}

function nameOf(bucket: string): string {
  return `${importsBucket}/turns/${bucket}`;
}
