import { type ErrorCode, QuorumError, unlessThrown } from "@quorumfs/core";
import { type AuditGap, AuditMode } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";

/**
 * What the audit log records for a bucket. `writes`: writes, deletes and all requests that were denied permission.
 * `all`: reads and listings too.
 */
export type AuditSetting = (typeof auditSettings)[number];

const auditSettings = ["off", "writes", "all"] as const;

/** One operation on a file, with its caller and its outcome. */
export interface AuditEntry {
  /** The DataNode that coordinated the operation and logged this entry. */
  readonly node: number;
  readonly at: WallDate;
  /**
   * `put`, `get`, `stat`, `delete`, `list` or another name in docs/guides/AUDIT.md; `note` for an entry about the log.
   */
  readonly operation: string;
  /** Name of the access key. Undefined if there was none; `address` then identifies the caller. */
  readonly key: string | undefined;
  /** The key's label, or the access key that was chosen for it. Absent if it has neither, or was deleted. */
  readonly keyLabel?: string;
  /** If the key is a service account: its user, by the name that the console shows. */
  readonly user?: string;
  /** Set if the caller had a session: the person or program that it belongs to, and its id. */
  readonly person?: string;
  readonly session?: string;
  /** The component that made the call, if it was not a client: `gateway`, `console`, `DataNode 3`. */
  readonly by: string | undefined;
  /** IP address of the caller, or of the client of a gateway or the console. With a port, if that is known. */
  readonly address: string | undefined;
  readonly bucket: string | undefined;
  /** For a listing, the prefix. */
  readonly path: string | undefined;
  /** `ok`, or the code of the error. */
  readonly outcome: "ok" | ErrorCode | undefined;
  /** Only if an S3 gateway has refused the request: the error code that it answered with. */
  readonly reason?: string;
  /** The version that was made or read. */
  readonly version: number | undefined;
  readonly size: number | undefined;
  /** Identifies the operation in DataNode logs. All attempts of an operation share it. */
  readonly requestId: string | undefined;
  /** The text of a `note`. */
  readonly note: string | undefined;
}

/** Evidence that a log was altered. */
export interface AuditFinding {
  /** `edited`: entries were changed, added or reordered; `removed`: entries are missing. */
  readonly kind: "edited" | "removed";
  /** The time range affected, as far as it is known. */
  readonly after: WallDate | undefined;
  readonly before: WallDate | undefined;
  /** A human-readable description. */
  readonly message: string;
}

/** A finding that an operator has accepted. */
export interface AcceptedAuditFinding {
  /** The finding's message. */
  readonly message: string;
  readonly at: WallDate;
  /** The operator who accepted it, in the form that events use: `access key admin`. */
  readonly by: string;
  readonly reason: string;
}

export function toAcceptedFinding({ message, acceptedAtMs, acceptedBy, reason }: AuditGap): AcceptedAuditFinding {
  return { message, at: wallDate(acceptedAtMs), by: acceptedBy, reason };
}

/** The result of checking one DataNode's audit log. */
export type AuditCheck =
  | {
      readonly node: number;
      /** If the node has left the cluster: the DataNode that has its log now. */
      readonly keptBy?: number;
      /** The number of entries present. */
      readonly entries: number;
      /** When the log's oldest file was started; undefined if it has no files. */
      readonly since: WallDate | undefined;
      /** The log is proven unchanged up to this time; undefined if the SuperNode has no hashes for it. */
      readonly provedUntil: WallDate | undefined;
      /** Empty if the log is intact, apart from accepted findings. */
      readonly findings: readonly AuditFinding[];
      /** Oldest first; absent if there are none. */
      readonly accepted?: readonly AcceptedAuditFinding[];
      readonly error?: undefined;
    }
  | { readonly node: number; readonly error: QuorumError };

const modes: Readonly<Record<AuditSetting, AuditMode>> = {
  off: AuditMode.AUDIT_MODE_OFF,
  writes: AuditMode.AUDIT_MODE_WRITES,
  all: AuditMode.AUDIT_MODE_ALL,
};

export function fromAuditSetting(setting: AuditSetting): AuditMode {
  if (Object.hasOwn(modes, setting)) return modes[setting];
  throw new QuorumError({ code: "invalid_argument", message: `audit must be off, writes or all, got ${setting}` });
}

export function toAuditSetting(mode: AuditMode | undefined): AuditSetting {
  // Treat an unknown mode from a newer release as `all`.
  return mode === undefined || mode === AuditMode.AUDIT_MODE_UNSPECIFIED
    ? "off"
    : (auditSettings.find((setting) => modes[setting] === mode) ?? "all");
}

/** @returns undefined if the line is not a valid entry */
export function toAuditEntry(node: number, line: string): AuditEntry | undefined {
  const fields = parse(line);
  const text = (name: string): string | undefined => {
    const value = fields?.get(name);
    return typeof value === "string" ? value : undefined;
  };
  const count = (name: string): number | undefined => {
    const value = fields?.get(name);
    return typeof value === "number" ? value : undefined;
  };
  const at = count("at");
  const operation = text("op");
  if (at === undefined || operation === undefined) return undefined;
  const [reason, person, session, user] = ["reason", "person", "session", "user"].map(text);
  return {
    node,
    at: wallDate(at),
    operation,
    key: text("key") || undefined,
    ...(user !== undefined && { user }),
    ...(person !== undefined && session !== undefined && { person, session }),
    by: text("by"),
    address: text("from"),
    bucket: text("bucket"),
    path: text("path"),
    outcome: text("outcome") as AuditEntry["outcome"],
    ...(reason !== undefined && { reason }),
    version: count("version"),
    size: count("size"),
    requestId: text("request"),
    note: text("note"),
  };
}

function parse(line: string): ReadonlyMap<string, unknown> | undefined {
  return unlessThrown(() => new Map<string, unknown>(Object.entries(JSON.parse(line) as object)));
}
