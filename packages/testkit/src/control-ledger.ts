import type { QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import type { Cluster } from "@quorumfs/proto";

/**
 * Records what the SuperNodes acknowledge and publish, and checks that none of it is lost or contradicted. Used with
 * both simulated and real clusters.
 */
export class ControlLedger {
  readonly violations: string[] = [];
  /** Maps each bucket to whether it must exist. A bucket is left out if the outcome of its last change is unknown. */
  readonly #buckets = new Map<string, boolean>();
  readonly #contentById = new Map<string, string>();
  readonly #layoutNumbers = new Set<number>();
  #bucketsCreated = 0;
  #acknowledgedChanges = 0;

  get acknowledged(): number {
    return this.#acknowledgedChanges;
  }

  get layouts(): number {
    return this.#layoutNumbers.size;
  }

  /** The buckets that must exist, oldest first. */
  get buckets(): readonly string[] {
    return [...this.#buckets].flatMap(([name, exists]) => (exists ? name : []));
  }

  /** Creates a bucket with a new name. Errors from `create` are rethrown. */
  async create(create: (name: string) => Promise<unknown>): Promise<string> {
    const name = `change-${(this.#bucketsCreated += 1)}`;
    await create(name).catch((thrown: unknown) => {
      const { code, message } = QuorumError.from(thrown);
      if (code === "precondition_failed") this.violations.push(`a request ran twice: ${message}`);
      throw thrown;
    });
    this.#buckets.set(name, true);
    this.#acknowledgedChanges += 1;
    return name;
  }

  /** Deletes the oldest bucket. @throws QuorumError */
  async deleteOldest(client: QuorumFs): Promise<void> {
    const [name] = this.buckets;
    if (name === undefined) return;
    this.#buckets.delete(name);
    await client.buckets.delete(name).catch((thrown: unknown) => {
      if (QuorumError.from(thrown).code === "not_found") this.violations.push(`bucket ${name} was lost`);
      throw thrown;
    });
    this.#buckets.set(name, false);
    this.#acknowledgedChanges += 1;
  }

  /** Checks a view that a SuperNode has published against all earlier ones. */
  observe({ clusterId, revision, layout, buckets, nodes }: Cluster): void {
    if (layout) {
      this.#layoutNumbers.add(layout.number);
      this.expectUnchanged(`layout ${layout.number}`, layout.partitions);
    }
    for (const { id, name } of buckets) this.expectUnchanged(`bucket id ${id}`, name);
    const members = nodes.map(({ id, state, role }) => [id, state, role]);
    this.expectUnchanged(`revision ${revision} of ${clusterId}`, [
      layout?.number,
      buckets.map(({ id }) => id),
      members,
    ]);
  }

  /** Checks that a revision or layout number always identifies the same content. */
  expectUnchanged(id: string, content: unknown): void {
    const text = JSON.stringify(content);
    if ((this.#contentById.get(id) ?? text) !== text) this.violations.push(`${id} was given out twice`);
    this.#contentById.set(id, text);
  }

  /** Checks that every acknowledged change is still in force. */
  async verify(client: QuorumFs): Promise<void> {
    const existingBuckets = new Set((await client.buckets.list()).map(({ name }) => name));
    for (const [name, exists] of this.#buckets) {
      if (exists !== existingBuckets.has(name))
        this.violations.push(`bucket ${name} ${exists ? "was lost" : "came back"}`);
    }
  }
}
