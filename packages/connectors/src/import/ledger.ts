/**
 * What the imports from one source have written into a cluster's settings and accounts. An import changes a thing only
 * if it is absent, or still as an import left it; anything else is the work of the cluster's own people. Each change is
 * noted before it is made, so that after a kill both the old and the new state count as the import's own.
 *
 * It holds digests, and no secrets.
 */
import { hash } from "node:crypto";
import { isRecord, QuorumError } from "@quorumfs/core";
import { type Destination, StoredJson } from "../stored-json.js";
import type { Evidence } from "./continuity.js";

export const importsBucket = ".imports";
// A save fails only because that of another import has succeeded, and each import saves a few times in a pass.
const saveAttemptsMax = 100;
/** The entry with MinIO's deployment id. */
const sourceEntry = "source";

type Digests = Map<string, readonly string[]>;
type Rows = readonly (readonly [string, readonly string[]])[];

/** One setting or account. Its states are JSON values; undefined stands for its absence. */
export interface Item {
  readonly id: string;
  readonly present: unknown;
  readonly wanted: unknown;
  /** States that it may pass through while it is changed. */
  readonly via?: readonly unknown[];
}

export class Ledger {
  readonly #destination: Destination;
  readonly #name: string;
  readonly #digestsById: Digests;
  /** As they were when they were last read or saved. */
  #saved: Digests;

  private constructor(destination: Destination, name: string, saved: Digests) {
    this.#destination = destination;
    this.#name = name;
    this.#saved = saved;
    this.#digestsById = new Map(saved);
  }

  static async open(destination: Destination, source: URL): Promise<Ledger> {
    const name = `${importsBucket}/settings/${encodeURIComponent(source.host)}.json`;
    return new Ledger(destination, name, new Map(await new StoredJson<Rows>(destination, name).read()));
  }

  /** Whether an import has written it, even if somebody has changed it since. */
  has(id: string): boolean {
    return this.#digestsById.has(id);
  }

  /** Whether no import from this address has written anything. */
  get isEmpty(): boolean {
    return this.#saved.size === 0;
  }

  /** Compares MinIO's deployment id with that of the earlier imports. */
  identityOf(id: string | undefined): Evidence["identity"] {
    const known = this.#digestsById.get(sourceEntry);
    if (id === undefined || !known) return "unknown";
    return known.includes(digestOf(id)) ? "same" : "other";
  }

  /** The next {@link change} saves it. */
  adoptSource(id: string): void {
    this.adopt(sourceEntry, id);
  }

  /** `keep`: it differs, and is not the import's to change. */
  verdict({ id, present, wanted }: Item): "same" | "write" | "keep" {
    if (isSame(present, wanted)) return "same";
    return (this.#digestsById.get(id)?.includes(digestOf(present)) ?? present === undefined) ? "write" : "keep";
  }

  /** Counts a state as the import's own. The next {@link change} saves that. */
  adopt(id: string, state: unknown): void {
    this.#digestsById.set(id, [digestOf(state)]);
  }

  /** @param write gives the items with the verdict `write` their wanted states */
  async change(items: readonly Item[], write: () => Promise<void>): Promise<void> {
    const own = items.filter((item) => {
      const verdict = this.verdict(item);
      return verdict === "write" || (verdict === "same" && this.has(item.id));
    });
    for (const { id, present, wanted, via = [] } of own) {
      const states = [present, ...via, wanted];
      this.#digestsById.set(id, states.map(digestOf));
    }
    await this.#save();
    await write();
    for (const { id, wanted } of own) {
      if (wanted === undefined) this.#digestsById.delete(id);
      else this.adopt(id, wanted);
    }
    await this.#save();
  }

  /** Saves only what this import has changed, since imports of other buckets share the file. */
  async #save(): Promise<void> {
    const ids = new Set([...this.#saved.keys(), ...this.#digestsById.keys()]);
    const changed = [...ids].filter((id) => this.#saved.get(id)?.join() !== this.#digestsById.get(id)?.join());
    if (changed.length === 0) return;
    const file = new StoredJson<Rows>(this.#destination, this.#name);
    for (let attempt = 1; ; attempt += 1) {
      const digestsById = new Map(await file.read());
      for (const id of changed) {
        const digests = this.#digestsById.get(id);
        if (digests) digestsById.set(id, digests);
        else digestsById.delete(id);
      }
      try {
        await file.write([...digestsById]);
        this.#saved = new Map(this.#digestsById);
        return;
      } catch (thrown) {
        if (QuorumError.from(thrown).code !== "precondition_failed" || attempt === saveAttemptsMax) throw thrown;
      }
    }
  }
}

/** Ignores the order of fields, and those that are undefined. */
export function isSame(a: unknown, b: unknown): boolean {
  return digestOf(a) === digestOf(b);
}

export function digestOf(state: unknown): string {
  const sorted = (_: string, value: unknown): unknown =>
    isRecord(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
  return hash("sha256", JSON.stringify(state ?? null, sorted), "base64url").slice(0, 22);
}
