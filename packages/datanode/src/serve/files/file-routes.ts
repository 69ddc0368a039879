import {
  attributesMessageBytesMax,
  type CallContext,
  type Clock,
  type Duplex,
  duplexRoute,
  invalidArgument,
  type Log,
  QuorumError,
  type Route,
  type Tracer,
  unaryRoute,
} from "@quorumfs/core";
import {
  type ChangeVersionResponse,
  type DeleteRequest,
  type DeleteResponse,
  type FileInfo,
  type FileRequest,
  type FileResponse,
  FileServiceService,
  type GetResponse,
  type ListResponse,
  type ListVersionsResponse,
  type PutRequest,
  type PutResponse,
  type ReadVersionResponse,
  type SessionRequest,
  type SessionResponse,
  type StatResponse,
} from "@quorumfs/proto";
import { errorToDetail, type LaneCaller, type ServedLane, serveLane } from "@quorumfs/rpc";
import { requireFileAccess, type TagCheck } from "@quorumfs/security";
import { Caller } from "../admission/admission.js";
import { AuditedCaller } from "../audit/audited-caller.js";
import type { FileAudit } from "../audit/file-audit.js";
import { OperationTracer } from "../../observe/tracing/operation-tracer.js";
import type { LaneMeter } from "../../observe/lane-meter.js";
import type { FileOperationMessage, FileResult } from "./call.js";
import type { FileDispatcher } from "./file-dispatcher.js";
import { resultFilterFor } from "./visible-results.js";

export interface FileRoutesOptions {
  readonly lanes: LaneMeter;
  readonly dispatcher: FileDispatcher;
  readonly floors: KnownFloors;
  /**
   * Whether another client seems to write the same file. If so, a put or delete that is pinned to this coordinator is
   * declined.
   */
  readonly hasOtherWriter: (write: PutRequest | DeleteRequest) => boolean;
  readonly isVersioned: (bucket: string) => boolean;
  readonly audit: FileAudit;
  readonly tracer: Tracer;
  readonly clock: Clock;
  readonly log: Log;
}

export interface FileRoutes {
  readonly routes: readonly Route[];
  /** Finishes pending requests and ends the sessions, which would otherwise stay open. Idempotent. */
  drain(): Promise<void>;
}

/** FileService: each operation is available as a unary call and within a session. */
export function fileRoutes(options: FileRoutesOptions): FileRoutes {
  const { dispatcher, floors, hasOtherWriter, audit, lanes, tracer, clock, log } = options;
  const onFrame = lanes.onFrame("sessions");
  const service = FileServiceService;
  const sessions = new Set<ServedLane>();
  // All calls outside of sessions count as one caller, wherever they come from.
  const unaryDeps = { dispatcher, audit, tracer, clock, caller: new Caller() };
  const shouldDecline = ({ id, pinned, operation }: FileRequest): boolean =>
    pinned === true &&
    id !== 0 &&
    (operation?.$case === "put" || operation?.$case === "delete") &&
    hasOtherWriter(operation.value);
  // The route guard knows neither whether a bucket is versioned, nor the tags of a file.
  const checkAndRunUnary = async <Case extends keyof Responses>(
    operation: Extract<FileOperationMessage, { $case: Case }>,
    call: CallContext,
  ) => {
    const checkTags = requireAccess(options, new AuditedCaller(call), call, operation);
    return await runUnary<Case>({ ...unaryDeps, checkTags }, operation, call);
  };
  const routes = [
    unaryRoute(service.put, (value, context) => checkAndRunUnary({ $case: "put", value }, context)),
    unaryRoute(service.get, (value, context) => checkAndRunUnary({ $case: "get", value }, context)),
    unaryRoute(service.stat, (value, context) => checkAndRunUnary({ $case: "stat", value }, context)),
    unaryRoute(service.delete, (value, context) => runUnary(unaryDeps, { $case: "delete", value }, context)),
    unaryRoute(service.list, (value, context) => runUnary(unaryDeps, { $case: "list", value }, context)),
    unaryRoute(service.readVersion, (value, context) => checkAndRunUnary({ $case: "readVersion", value }, context)),
    unaryRoute(service.changeVersion, (value, context) => checkAndRunUnary({ $case: "changeVersion", value }, context)),
    unaryRoute(service.listVersions, (value, context) => checkAndRunUnary({ $case: "listVersions", value }, context)),
    duplexRoute(service.session, (stream: Duplex<SessionResponse, SessionRequest>, call) => {
      const { signal } = call;
      const sessionDeps = { call, dispatcher, audit, tracer, clock, caller: new Caller() };
      const auditedCaller = new AuditedCaller(call);
      const floorUpdates = new FloorUpdates(floors, clock);
      // A request without an operation is a client's probe. It is refused, but the answer tells it `lastWriteAgoMs`.
      const session = serveLane<FileRequest, FileResponse, SessionRequest, SessionResponse>(stream, {
        unpack: (frame) => frame.requests,
        pack: (responses) => ({ responses, floors: floorUpdates.next() }),
        bytesOf: sizeOf,
        dispatch: (request, reply, lane) => {
          const checkTags = request.operation && requireAccess(options, auditedCaller, call, request.operation);
          const deps = checkTags ? { ...sessionDeps, checkTags } : sessionDeps;
          if (shouldDecline(request)) reply({ id: request.id, result: undefined, trace: undefined, declined: true });
          else dispatch(deps, auditedCaller, request, replyTo(call, request, reply), lane);
        },
        refuse: ({ id, operation }, error) => ({
          id,
          result: { $case: "error", value: errorToDetail(error) },
          trace: undefined,
          lastWriteAgoMs: operation ? undefined : dispatcher.lastWriteAgoMs,
        }),
        cancelledId: ({ operation }) => (operation?.$case === "cancel" ? operation.value : undefined),
        onFrame,
        clock,
        log,
      });
      sessions.add(session);
      signal.addEventListener("abort", () => sessions.delete(session), { once: true });
    }),
  ];
  return {
    routes,
    drain: async () => {
      await Promise.all([...sessions].map((session) => session.drain()));
    },
  };
}

/** @throws QuorumError `permission_denied`, which is recorded in the audit log */
function requireAccess(
  { audit, isVersioned }: FileRoutesOptions,
  auditedCaller: AuditedCaller,
  { principal }: CallContext,
  operation: NonNullable<FileRequest["operation"]>,
): TagCheck | undefined {
  try {
    return requireFileAccess(principal, operation, isVersioned);
  } catch (error) {
    const isRefusal = QuorumError.from(error).code === "permission_denied";
    if (isRefusal && operation.$case !== "cancel") audit.recordRefusedOperation(auditedCaller, operation);
    throw error;
  }
}

type Reply = (response: FileResponse) => void;

function replyTo({ principal }: CallContext, { operation }: FileRequest, reply: Reply): Reply {
  const filter = operation && operation.$case !== "cancel" && resultFilterFor(principal, operation);
  if (!filter) return reply;
  return (response) => {
    const { result } = response;
    reply(result && result.$case !== "error" ? { ...response, result: filter(result) } : response);
  };
}

/** The caller, and the dispatcher that runs its operations. */
interface OperationDeps {
  readonly dispatcher: FileDispatcher;
  readonly audit: FileAudit;
  readonly tracer: Tracer;
  readonly clock: Clock;
  readonly caller: Caller;
  readonly checkTags?: TagCheck | undefined;
}

function dispatch(
  deps: OperationDeps & { readonly call: CallContext },
  auditedCaller: AuditedCaller,
  request: FileRequest,
  reply: Reply,
  lane: LaneCaller,
): void {
  const { dispatcher, audit, tracer, caller, checkTags } = deps;
  const { id, operation, timeoutMs, operationId } = request;
  if (operation === undefined || operation.$case === "cancel") {
    throw invalidArgument("the operation is missing or unknown");
  }
  // Id 0 means no reply is wanted. An operation whose result nobody would see is not run.
  if (id === 0) return;
  const recordEnd = audit.begin(auditedCaller, operation, request);
  let ended = false;
  const operationTracer = request.trace || tracer.enabled ? traceOperation(deps, operation, request) : undefined;
  const cancel = dispatcher.dispatch(
    operation,
    { timeoutMs, caller, operationId, tracer: operationTracer, checkTags, principal: deps.call.principal },
    (error, result) => {
      ended = true;
      operationTracer?.ended(error);
      if (recordEnd) recordEnd(error, result);
      else if (checkTags && error?.code === "permission_denied") audit.recordRefusedOperation(auditedCaller, operation);
      reply({
        id,
        result: result ?? { $case: "error", value: errorToDetail(QuorumError.from(error)) },
        trace: operationTracer?.trace,
      });
    },
  );
  // An operation that ended synchronously, like most refusals, needs no abort listener.
  if (!ended) lane.signalOf(request).addEventListener("abort", cancel);
}

const untraced = { trace: false, traceparent: "" };

function traceOperation(
  { tracer, clock }: OperationDeps,
  operation: FileOperationMessage,
  { trace, traceparent }: Pick<FileRequest, "trace" | "traceparent">,
): OperationTracer {
  const { bucket } = operation.value;
  const attributes = {
    "quorumfs.bucket": bucket,
    ...("path" in operation.value && { "quorumfs.path": operation.value.path }),
  };
  const span = tracer.enabled
    ? tracer.start(`coordinate ${operation.$case}`, { role: "server", parent: traceparent, attributes })
    : undefined;
  return new OperationTracer({ clock, recordsSteps: trace, span });
}

const noBytes = new Uint8Array(0);

interface Responses {
  readonly put: PutResponse;
  readonly get: GetResponse;
  readonly stat: StatResponse;
  readonly delete: DeleteResponse;
  readonly list: ListResponse;
  readonly readVersion: ReadVersionResponse;
  readonly changeVersion: ChangeVersionResponse;
  readonly listVersions: ListVersionsResponse;
}

/** Runs one operation as a promise, and cancels it if the caller disconnects. */
function runUnary<Case extends keyof Responses>(
  deps: OperationDeps,
  operation: Extract<FileOperationMessage, { $case: Case }>,
  call: CallContext,
): Promise<Responses[Case]> {
  const { dispatcher, audit, tracer, caller, checkTags } = deps;
  const { signal, principal } = call;
  const operationTracer = tracer.enabled ? traceOperation(deps, operation, untraced) : undefined;
  const callOptions = { timeoutMs: 0, caller, operationId: noBytes, tracer: operationTracer, checkTags, principal };
  return new Promise((resolve, reject) => {
    const filter = resultFilterFor(call.principal, operation);
    const auditedCaller = new AuditedCaller(call);
    const recordEnd = audit.begin(auditedCaller, operation, { operationId: noBytes });
    const cancel = dispatcher.dispatch(operation, callOptions, (error, wholeResult) => {
      signal.removeEventListener("abort", onAbort);
      operationTracer?.ended(error);
      if (recordEnd) recordEnd(error, wholeResult);
      else if (checkTags && error?.code === "permission_denied") audit.recordRefusedOperation(auditedCaller, operation);
      const result = wholeResult && filter ? filter(wholeResult) : wholeResult;
      if (!result) reject(QuorumError.from(error));
      else if (isResultOf(operation.$case, result)) resolve(result.value);
    });
    function onAbort(): void {
      cancel();
    }
    if (signal.aborted) cancel();
    else signal.addEventListener("abort", onAbort, { once: true });
  });
}

function isResultOf<Case extends keyof Responses>(
  name: Case,
  result: FileResult,
): result is FileResult & { readonly value: Responses[Case] } {
  return result.$case === name;
}

function sizeOf(response: FileResponse): number {
  switch (response.result?.$case) {
    case "get":
    case "readVersion": {
      const { file, content, manifest } = response.result.value;
      return sizeOfFile(file) + content.byteLength + manifest.byteLength;
    }
    case "list": {
      const { files, packedFiles, commonPrefixes } = response.result.value;
      const otherBytes = envelopeBytes * (1 + commonPrefixes.length) + (packedFiles?.length ?? 0);
      return files.reduce((bytes, file) => bytes + sizeOfFile(file), otherBytes);
    }
    case "listVersions": {
      const { versions, commonPrefixes } = response.result.value;
      return versions.reduce(
        (bytes, { file }) => bytes + sizeOfFile(file),
        envelopeBytes * (1 + commonPrefixes.length),
      );
    }
    case "put":
    case "stat":
    case "changeVersion":
      return sizeOfFile(response.result.value.file);
    case "delete":
    case "error":
    case undefined:
      return envelopeBytes;
  }
}

// Typical size of a file's path, etag and attributes, or of an error message.
const envelopeBytes = 300;

function sizeOfFile(file: FileInfo | undefined): number {
  return envelopeBytes + (file ? attributesMessageBytesMax(file.attributes) : 0);
}

// The minimum interval between floor updates. Floors rise constantly during tombstone collection, and a stale one costs
// a client at most one round trip.
const floorUpdateEveryMs = 250;

/** The floors of the partitions on this node. */
interface KnownFloors {
  /** By partition; partitions without a floor are omitted. */
  readonly all: ReadonlyMap<number, number>;
  /** Incremented whenever the floors change. */
  readonly revision: number;
}

/** Tracks which floor updates a session has not been sent yet. */
class FloorUpdates {
  readonly #floors: KnownFloors;
  readonly #clock: Clock;
  #sentRevision = -1;
  #sentAtMs = -Infinity;

  constructor(floors: KnownFloors, clock: Clock) {
    this.#floors = floors;
    this.#clock = clock;
  }

  /** All floors, by partition, if they have changed; otherwise nothing. */
  next(): number[] {
    const { all, revision } = this.#floors;
    if (revision === this.#sentRevision) return [];
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#sentAtMs < floorUpdateEveryMs) return [];
    this.#sentRevision = revision;
    this.#sentAtMs = nowMs;
    return Array.from({ length: 1 + Math.max(-1, ...all.keys()) }, (_, partition) => all.get(partition) ?? 0);
  }
}
