import type { MutationOperation, Operation } from "@quorumfs/workload-generator";
import type { BegunMutation, FromClient } from "./messages.js";

/** Each operation takes about 400 bytes. The run ends early when its history reaches this size. */
export const operationsMax = 3_000_000;

/** The operations of all clients in a run. A content is represented by its SHA-256. */
export class History {
  readonly #endedOperations: Operation[] = [];
  readonly #openMutations = new Map<string, MutationOperation>();
  /** An S3 listing identifies contents only by their ETags. */
  readonly #valueOfEtag = new Map<string, string>();

  get size(): number {
    return this.#endedOperations.length + this.#openMutations.size;
  }

  record(client: string, message: FromClient): void {
    if (message.kind === "began") this.#recordStart(client, message.mutation);
    if (message.kind !== "ended") return;
    for (const { id, outcome } of message.attempts ?? []) {
      const key = `${client} ${id}`;
      const operation = this.#openMutations.get(key);
      this.#openMutations.delete(key);
      if (operation) this.#endedOperations.push({ ...operation, outcome, endedAt: message.sample.endedAt });
    }
    this.add(message.reads ?? []);
  }

  /** Adds operations that have ended. */
  add(operations: readonly Operation[]): void {
    for (const operation of operations) this.#endedOperations.push(operation);
  }

  /** The whole history. A mutation whose end was never reported has an unknown outcome. */
  get operations(): readonly Operation[] {
    return [...this.#endedOperations.map((operation) => this.#resolveEtag(operation)), ...this.#openMutations.values()];
  }

  #recordStart(client: string, mutation: BegunMutation): void {
    if (mutation.kind === "write") this.#valueOfEtag.set(mutation.etag, mutation.value);
    this.#openMutations.set(`${client} ${mutation.id}`, {
      ...mutation,
      client,
      endedAt: Infinity,
      outcome: { kind: "unknown" },
    });
  }

  /** An ETag that matches no write is left as it is, and so counts as content that was never written. */
  #resolveEtag(operation: Operation): Operation {
    if (operation.kind !== "read" || operation.outcome.kind !== "found") return operation;
    const value = this.#valueOfEtag.get(operation.outcome.value);
    return value === undefined ? operation : { ...operation, outcome: { ...operation.outcome, value } };
  }
}
