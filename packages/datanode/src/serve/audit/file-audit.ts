/** Records who did what to which file, in buckets that have auditing enabled. */
import { type CallContext, type Clock, QuorumError } from "@quorumfs/core";
import type { ChangeVersionRequest, FileInfo, OmittedRefusals, RecordRefusalsRequest } from "@quorumfs/proto";
import { type OnRefused, RefusalLimit } from "@quorumfs/security";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";
import type { AuditLog } from "../../observe/audit/audit-log.js";
import type { FileOperationMessage, FileResult } from "../files/call.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import { AuditedCaller, type CallerSources, keyFields, type NamedClient } from "./audited-caller.js";

export interface FileAuditOptions extends CallerSources {
  /** Undefined if this node has no audit log; it then refuses operations that must be audited. */
  readonly audit: AuditLog | undefined;
  readonly view: () => Pick<ClusterView, "bucketNamed">;
  readonly clock: Clock;
}

/** Called when an operation ends. */
export type RecordEnd = (error: QuorumError | undefined, result: FileResult | undefined) => void;

/** An operation that was denied before it started. */
export interface RefusedOperation {
  readonly operation: string;
  readonly bucket: string;
  readonly path: string;
}

interface OperationNames extends NamedClient {
  /** Identifies a read; a mutation uses its request id. */
  readonly operationId: Uint8Array;
}

const writeOperations: ReadonlySet<FileOperationMessage["$case"]> = new Set(["put", "delete", "changeVersion"]);

export class FileAudit {
  readonly #options: FileAuditOptions;
  readonly #refusalLimit: RefusalLimit;
  #running = 0;

  constructor(options: FileAuditOptions) {
    this.#options = options;
    this.#refusalLimit = new RefusalLimit(options.clock, (omitted) => this.#logOmitted(omitted));
  }

  /**
   * Call this before an operation starts.
   *
   * @returns undefined if the operation is not audited
   * @throws QuorumError `unavailable`: the operation must be audited, but the log is unavailable
   */
  begin(caller: AuditedCaller, operation: FileOperationMessage, names: OperationNames): RecordEnd | undefined {
    const bucket = this.#options.view().bucketNamed(operation.value.bucket);
    if (bucket && !isRecorded(bucket, operation.$case)) return undefined;
    if (bucket) this.#requireLog(bucket.name, { needsRoom: operation.$case === "get" });
    this.#running += 1;
    return (error, result) => {
      this.#running -= 1;
      // Refused for overload or lack of space: nothing happened, and the client retries.
      if (error?.code === "resource_exhausted") return;
      const isDryRun = operation.$case === "put" && operation.value.mutation?.dryRun === true;
      if (isDryRun && error?.code === "precondition_failed") return;
      // The bucket may have just been created, and be known by now.
      const auditedBucket = bucket ?? this.#options.view().bucketNamed(operation.value.bucket);
      if (!auditedBucket || !isRecorded(auditedBucket, operation.$case)) return;
      this.#options.audit?.append(this.#entry(caller, operation, names, { error, result }));
    };
  }

  /** Whether every operation that has begun has its entry. */
  get isIdle(): boolean {
    return this.#running === 0;
  }

  /** Records a refusal. Refusals are recorded in every audited bucket, whatever its audit mode. */
  refused(caller: AuditedCaller, refused: RefusedOperation): void {
    const { audit, clock } = this.#options;
    const { operation, bucket } = refused;
    if (!this.#isAudited(bucket)) return;
    // The limit may shorten the path. Undefined means that this key has had too many refusals, so this one is only
    // counted.
    const path = this.#refusalLimit.admit({ ...refused, key: caller.key });
    if (path === undefined) return;
    const operationFields = `"op":${JSON.stringify(operation)},"bucket":${JSON.stringify(bucket)},"path":${JSON.stringify(path)}`;
    audit?.appendIfRoom(
      `{"at":${clock.wallMs()},${caller.text(this.#options)}${operationFields},"outcome":"permission_denied"}`,
    );
  }

  /**
   * Records refusals that a gateway or the SuperNode reports, and has already rate-limited.
   *
   * @throws QuorumError `unavailable`: the caller should use another node
   */
  recordReportedRefusals(
    { refused, omitted }: RecordRefusalsRequest,
    { principal }: Pick<CallContext, "principal">,
  ): void {
    const { audit, clock } = this.#options;
    const [first] = [...refused, ...omitted];
    if (first) this.#requireLog(first.bucket);
    const by = principal?.kind === "supernode" ? "supernode" : "gateway";
    for (const { key, address, operation, bucket, path, reason, requestId } of refused) {
      const callerFields = { ...keyFields(key, this.#options), by, from: address };
      const operationFields = {
        op: operation,
        bucket,
        path,
        outcome: "permission_denied",
        reason: reason || undefined,
        request: requestId || undefined,
      };
      audit?.appendIfRoom(JSON.stringify({ at: clock.wallMs(), ...callerFields, ...operationFields }));
    }
    for (const omission of omitted) this.#logOmitted(omission);
  }

  /** Call this before closing the log. */
  close(): void {
    this.#refusalLimit.endWindow();
  }

  #logOmitted({ bucket, key, count }: OmittedRefusals): void {
    const callerText = key === "" ? "callers without a valid key" : `access key ${key}`;
    this.#options.audit?.note(`too many requests of ${callerText} were refused; ${count} more have no entry`, {
      bucket,
    });
  }

  #isAudited(bucket: string): boolean {
    return (this.#options.view().bucketNamed(bucket)?.audit ?? "off") !== "off";
  }

  recordRefusedOperation(caller: AuditedCaller, operation: FileOperationMessage): void {
    const { value } = operation;
    const path = "path" in value ? value.path : value.prefix;
    this.refused(caller, { operation: nameOf(operation), bucket: value.bucket, path });
  }

  /** Records calls that the shared route guard denies. */
  readonly onRefusedCall: OnRefused = (method, { bucket, path = "" }, call) => {
    const operation = method.slice(method.lastIndexOf("/") + 1).toLowerCase();
    this.refused(new AuditedCaller(call), { operation, bucket, path });
  };

  /** On a nearly full volume, puts are refused anyway, and people need to list, stat and delete in order to make room. */
  #requireLog(bucket: string, { needsRoom = false } = {}): void {
    const { audit } = this.#options;
    const lackOfRoom = needsRoom && audit?.isShortOfRoom ? "its volume is nearly full" : undefined;
    const reason = audit ? (audit.refusal ?? lackOfRoom) : "it was started without one";
    if (reason === undefined) return;
    throw new QuorumError({
      code: "unavailable",
      message: `this DataNode cannot write its audit log (${reason}), and bucket ${bucket} is audited`,
      details: { mayHaveRun: false },
    });
  }

  #entry(
    caller: AuditedCaller,
    operation: FileOperationMessage,
    names: OperationNames,
    { error, result }: { readonly error: QuorumError | undefined; readonly result: FileResult | undefined },
  ): string {
    const { value } = operation;
    const path = "path" in value ? value.path : value.prefix;
    const id = ("mutation" in value && value.mutation?.requestId) || names.operationId;
    return (
      `{"at":${this.#options.clock.wallMs()},${caller.text(this.#options, names)}"op":"${nameOf(operation)}","bucket":"${value.bucket}",` +
      `"path":${JSON.stringify(path)},"outcome":"${result ? "ok" : QuorumError.from(error).code}"` +
      `${result ? versionTextOf(result) : ""}${id.length === 0 ? "" : `,"request":"${id.toHex()}"`}}`
    );
  }
}

function isRecorded({ audit }: BucketView, operation: FileOperationMessage["$case"]): boolean {
  return audit === "all" || (audit === "writes" && writeOperations.has(operation));
}

/** The entry's `op`. Reading a version is recorded like reading a file. */
function nameOf({ $case, value }: FileOperationMessage): string {
  if ($case === "readVersion") return value.withContent ? "get" : "stat";
  if ($case === "listVersions") return "list";
  if ($case !== "changeVersion") return $case;
  return `${changeName(value)}${value.bypassGovernance ? "-bypass" : ""}`;
}

function changeName({ change }: ChangeVersionRequest): string {
  if (change?.$case !== "amend") return change?.$case ?? "change";
  const { attributes, retention, legalHold } = change.value;
  const hold = legalHold !== undefined && (legalHold ? "legal-hold" : "legal-hold-off");
  return [attributes && "amend", hold, retention && "retention"].filter(Boolean).join("+") || "amend";
}

/** The version that was written, read or purged. */
function versionTextOf(result: FileResult): string {
  switch (result.$case) {
    case "put":
    case "get":
    case "stat":
    case "readVersion":
    case "changeVersion":
      return fileText(result.value.file);
    case "delete":
      return `,"version":${result.value.version}`;
    case "list":
    case "listVersions":
      return "";
  }
}

function fileText(file: FileInfo | undefined): string {
  return file ? `,"version":${file.version},"size":${file.size}` : "";
}

/** Logs changes of audit mode. Otherwise a period without auditing would look like one without activity. */
export function noteAuditChanges(store: Pick<ClusterStore, "onInstalled">, audit: Pick<AuditLog, "note">): void {
  store.onInstalled((view, before) => {
    for (const { name: bucket, oldMode, newMode } of changesBetween(before, view)) {
      audit.note(`audit mode changed from ${oldMode} to ${newMode}`, { bucket });
    }
  });
}

function changesBetween(before: ClusterView, view: ClusterView) {
  const names = new Set([...before.buckets.values(), ...view.buckets.values()].map(({ name }) => name));
  return [...names].flatMap((name) => {
    const oldMode = before.bucketNamed(name)?.audit ?? "off";
    const newMode = view.bucketNamed(name)?.audit ?? "off";
    return oldMode === newMode ? [] : [{ name, oldMode, newMode }];
  });
}
