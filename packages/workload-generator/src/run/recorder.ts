import { type Clock, type QuorumError } from "@quorumfs/core";
import type { Operation, OperationCondition } from "../history/operation.js";

/** An operation without its outcome. */
export type Request =
  | { readonly kind: "read"; readonly file: string }
  | { readonly kind: "write"; readonly file: string; readonly value: string; readonly condition?: OperationCondition }
  | { readonly kind: "delete"; readonly file: string; readonly missingOk?: boolean };

/** An operation in flight. */
export interface Attempt {
  readonly request: Request;
  readonly startedAt: number;
}

/**
 * Records a process's operations as a history. An attempt is part of it from the moment it begins, so operations that
 * are still in flight when the run ends count as unknown.
 */
export class Recorder {
  readonly #clock: Clock;
  readonly #client: string;
  readonly #operations: Operation[] = [];
  readonly #openAttempts = new Set<Attempt>();

  /** @param options.client shown in timelines */
  constructor(options: { clock: Clock; client: string }) {
    this.#clock = options.clock;
    this.#client = options.client;
  }

  begin(request: Request, startedAt: number): Attempt {
    const attempt = { request, startedAt };
    this.#openAttempts.add(attempt);
    return attempt;
  }

  found(attempt: Attempt, { value, version }: { value: string; version: number | undefined }): void {
    const { request } = attempt;
    const outcome = version === undefined ? { value } : { value, version };
    if (request.kind === "read") this.#add(attempt, { kind: "read", outcome: { kind: "found", ...outcome } });
  }

  done(attempt: Attempt, version: number | undefined): void {
    const { request } = attempt;
    const outcome = { kind: "done", ...(version !== undefined && { version }) } as const;
    if (request.kind !== "read") this.#add(attempt, { ...request, outcome });
  }

  failed(attempt: Attempt, error: QuorumError): void {
    const { request } = attempt;
    if (request.kind === "read") {
      const outcome = error.code === "not_found" ? ({ kind: "absent" } as const) : ({ kind: "failed" } as const);
      this.#add(attempt, { ...request, outcome });
    } else this.#add(attempt, { ...request, outcome: outcomeOf(request.kind, error) });
  }

  #add(attempt: Attempt, operation: DistributiveOmit<Operation, "file" | "client" | "startedAt" | "endedAt">): void {
    this.#openAttempts.delete(attempt);
    const { request, startedAt } = attempt;
    const commonFields = { file: request.file, client: this.#client, startedAt, endedAt: this.#clock.nowMs() };
    this.#operations.push({ ...commonFields, ...operation });
  }

  /** The history so far. */
  get operations(): readonly Operation[] {
    const commonFields = { client: this.#client, endedAt: Infinity } as const;
    const unfinished = [...this.#openAttempts].map(({ request, startedAt }): Operation => {
      return { ...commonFields, startedAt, ...request, outcome: { kind: "unknown" } };
    });
    return [...this.#operations, ...unfinished];
  }
}

type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;

/** Maps a mutation's error to its outcome, according to what the SDK guarantees for each code. */
export function outcomeOf(kind: "write" | "delete", error: QuorumError) {
  switch (error.code) {
    case "precondition_failed": {
      const { currentVersion } = error.details;
      return { kind: "condition_failed" as const, ...(currentVersion === undefined ? {} : { currentVersion }) };
    }
    case "not_found":
      // For a write, `not_found` means that the bucket does not exist.
      if (kind === "write") return { kind: "failed" as const };
      return { kind: "condition_failed" as const, currentVersion: 0 };
    case "unavailable":
    case "quorum_unavailable":
    case "resource_exhausted":
    case "invalid_argument":
    case "permission_denied":
    case "cancelled":
      return { kind: "failed" as const };
    case "unknown_outcome":
    case "corrupt":
    case "internal":
    case "unimplemented":
      return { kind: "unknown" as const };
  }
}
