import type { MutationOutcome, Operation, OperationCondition, ReadOutcome } from "@quorumfs/workload-generator";
import type { World } from "../world/world.js";
import { asWrites } from "./appends.js";
import type { Contents } from "./contents.js";

type Request =
  | { readonly kind: "read"; readonly file: string }
  | { readonly kind: "write"; readonly file: string; readonly value: string; readonly condition?: OperationCondition }
  | { readonly kind: "delete"; readonly file: string }
  /** Each append has a unique fragment. */
  | { readonly kind: "append"; readonly file: string; readonly fragment: string };

/** An operation that has not ended yet. */
export interface Attempt {
  readonly request: Request;
  readonly client: string;
  readonly startedAt: number;
}

/** How an append ended. The etag of a successful append identifies the content that it made. */
export type AppendOutcome =
  | { readonly kind: "done"; readonly version: number; readonly etag: string }
  | { readonly kind: "failed" | "unknown" };

export interface Append {
  readonly file: string;
  readonly client: string;
  readonly startedAt: number;
  readonly endedAt: number;
  readonly fragment: string;
  readonly outcome: AppendOutcome;
}

/** Records the operations of all clients, in virtual time. An operation never ends if its client dies. */
export class History {
  readonly #world: World;
  readonly #contents: Contents;
  readonly #endedOperations: Operation[] = [];
  readonly #appends: Append[] = [];
  readonly #openAttempts = new Set<Attempt>();

  constructor(world: World, contents: Contents) {
    this.#world = world;
    this.#contents = contents;
  }

  begin(client: string, request: Request): Attempt {
    const attempt = { request, client, startedAt: this.#world.nowMs };
    this.#openAttempts.add(attempt);
    return attempt;
  }

  endRead(attempt: Attempt, outcome: ReadOutcome): void {
    if (attempt.request.kind === "read") this.#end(attempt, { ...attempt.request, outcome });
  }

  endMutation(attempt: Attempt, outcome: MutationOutcome): void {
    const { request } = attempt;
    if (request.kind === "write" || request.kind === "delete") this.#end(attempt, { ...request, outcome });
  }

  endAppend(attempt: Attempt, outcome: AppendOutcome): void {
    if (attempt.request.kind !== "append" || !this.#openAttempts.delete(attempt)) return;
    const { client, startedAt, request } = attempt;
    const { file, fragment } = request;
    this.#appends.push({ file, fragment, client, startedAt, endedAt: this.#world.nowMs, outcome });
  }

  /** Records a read that is part of another operation, such as a listing. */
  addRead(options: { client: string; file: string; startedAt: number; outcome: ReadOutcome }): void {
    const { client, file, startedAt, outcome } = options;
    this.#endedOperations.push({ kind: "read", client, file, startedAt, endedAt: this.#world.nowMs, outcome });
  }

  get operations(): readonly Operation[] {
    const operations = [...this.#endedOperations];
    const appends = [...this.#appends];
    for (const { request, client, startedAt } of this.#openAttempts) {
      const unfinished = { client, startedAt, endedAt: Infinity, outcome: { kind: "unknown" } } as const;
      if (request.kind === "append") appends.push({ ...unfinished, file: request.file, fragment: request.fragment });
      else operations.push({ ...request, ...unfinished });
    }
    return asWrites({ operations, appends, contents: this.#contents });
  }

  #end(attempt: Attempt, operation: DistributiveOmit<Operation, "client" | "startedAt" | "endedAt">): void {
    if (!this.#openAttempts.delete(attempt)) return;
    const { client, startedAt } = attempt;
    this.#endedOperations.push({ ...operation, client, startedAt, endedAt: this.#world.nowMs });
  }
}

type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;
