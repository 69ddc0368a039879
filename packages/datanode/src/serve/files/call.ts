import type { Principal } from "@quorumfs/core";
import type { FileRequest, FileResponse } from "@quorumfs/proto";
import type { TagCheck } from "@quorumfs/security";
import type { OperationTracer } from "../../observe/tracing/operation-tracer.js";
import type { Caller, OperationKind, AdmittedOperation } from "../admission/admission.js";
import { checkOperationId } from "./requests.js";

export type FileOperationMessage = Exclude<NonNullable<FileRequest["operation"]>, { $case: "cancel" }>;
export type FileResult = Exclude<NonNullable<FileResponse["result"]>, { $case: "error" }>;

/** Used if the caller sets no timeout. Far more than a healthy cluster needs. */
export const timeoutMsDefault = 10_000;
/** No client waits longer, and waiting operations hold memory. */
export const timeoutMsMax = 60_000;

/** The caller of an operation, and its deadline. */
export interface CallOptions {
  /** 0 for the default. */
  readonly timeoutMs: number;
  readonly caller: Caller;
  /** The client's 16-byte id for a read, logged by all nodes; may be empty. A mutation uses its request id. */
  readonly operationId: Uint8Array;
  readonly tracer: OperationTracer | undefined;
  readonly checkTags: TagCheck | undefined;
  readonly principal: Principal | undefined;
}

/** An operation from arrival to completion. A class gives it a fixed shape, which keeps the hot path fast. */
export class Call implements AdmittedOperation {
  readonly kind: OperationKind;
  readonly caller: Caller;
  readonly atMs: number;
  readonly deadlineMs: number;
  readonly tracer: OperationTracer | undefined;
  readonly checkTags: TagCheck | undefined;
  readonly principal: Principal | undefined;
  /** Identifies the operation on all nodes. A mutation without a client-supplied id gets one when it starts. */
  requestId: Uint8Array;
  contentBytes = 0;
  /** Set on admission: the node was nearly idle when the operation arrived. */
  isUnloaded = false;

  constructor(
    kind: OperationKind,
    atMs: number,
    { timeoutMs, caller, operationId, tracer, checkTags, principal }: CallOptions,
  ) {
    this.kind = kind;
    this.caller = caller;
    this.atMs = atMs;
    this.deadlineMs = atMs + Math.min(timeoutMsMax, timeoutMs === 0 ? timeoutMsDefault : timeoutMs);
    this.tracer = tracer;
    this.checkTags = checkTags;
    this.principal = principal;
    this.requestId = checkOperationId(operationId);
  }
}
