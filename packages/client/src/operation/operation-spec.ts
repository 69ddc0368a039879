import type { CancelSignal } from "@quorumfs/core";
import type { FileRequest, FileResponse } from "@quorumfs/proto";
import type { WaitingRequest } from "../routing/target.js";
import type { OperationTracer } from "../tracing/operation-tracer.js";

export type Request = Exclude<NonNullable<FileRequest["operation"]>, { $case: "cancel" }>;
export type Answer = NonNullable<FileResponse["result"]>;

/** What a caller asks an `Operation` to do. */
export interface OperationSpec<Result = unknown> {
  /** For messages and logs: `put`. */
  readonly verb: string;
  /** The file or prefix: `files/x`. */
  readonly name: string;
  readonly request: Request;
  /** Nodes that hold the file, preferred coordinator first; empty means any node. */
  readonly replicas: readonly number[];
  /** For mutations only; hexadecimal. */
  readonly requestId?: string;
  readonly tracer?: OperationTracer | undefined;
  readonly timeoutMs: number;
  readonly signal?: CancelSignal | undefined;
  /** Called just before the first attempt. */
  readonly prepare?: () => void;
  /**
   * Called if a coordinator answers `unavailable`, which may mean that chunks are missing. Resolves to whether it
   * restored any; the timeout then starts over.
   */
  readonly repair?: (() => Promise<boolean>) | undefined;
  /** Decodes the answer. @throws QuorumError `corrupt` if the content is damaged */
  readonly read: (answer: Answer) => Result;
}

export function titleOf(spec: OperationSpec): string {
  return `${spec.verb} ${spec.name}`;
}

export function intentOf(request: Request): "read" | "put" | "delete" {
  // Treated like a delete, because its `not_found` also comes from a vote and so is definite.
  if (request.$case === "changeVersion") return "delete";
  return request.$case === "put" || request.$case === "delete" ? request.$case : "read";
}

export function kindOf(request: Request): WaitingRequest["kind"] {
  switch (request.$case) {
    case "put":
    case "delete":
    case "changeVersion":
      return "write";
    case "get":
    case "stat":
    case "readVersion":
      return "read";
    case "list":
    case "listVersions":
      return "list";
  }
}

export function mutationIn(request: Request): { mayHaveRun: boolean; seenVersion: number } | undefined {
  return "mutation" in request.value ? request.value.mutation : undefined;
}
