/**
 * The permission that each route needs. The table must name every route of every service, or it does not compile.
 * `guard.ts` checks every call against it.
 */
import {
  type AccessRequest,
  type ClusterRight,
  type Method,
  notAllowed,
  type Principal,
  requireAccess,
  type Right,
} from "@quorumfs/core";
import type {
  AccessServiceService,
  AdminServiceService,
  AuditServiceService,
  ChangeVersionRequest,
  ChunkServiceService,
  ClusterServiceService,
  ControlServiceService,
  FeedServiceService,
  FileRequest,
  FileServiceService,
  MaintenanceServiceService,
  RecoveryServiceService,
  ReplicaServiceService,
  StateFilter,
  SuperNodeServiceService,
  SyncServiceService,
  TrustServiceService,
} from "@quorumfs/proto";

type MethodIn<Service> = Service[keyof Service];

type AnyMethod =
  | MethodIn<AccessServiceService>
  | MethodIn<AdminServiceService>
  | MethodIn<AuditServiceService>
  | MethodIn<ChunkServiceService>
  | MethodIn<ClusterServiceService>
  | MethodIn<ControlServiceService>
  | MethodIn<FeedServiceService>
  | MethodIn<FileServiceService>
  | MethodIn<MaintenanceServiceService>
  | MethodIn<RecoveryServiceService>
  | MethodIn<ReplicaServiceService>
  | MethodIn<SuperNodeServiceService>
  | MethodIn<SyncServiceService>
  | MethodIn<TrustServiceService>;

export type RoutePath = AnyMethod["path"];

type RequestOf<Path extends RoutePath> =
  Extract<AnyMethod, { path: Path }> extends Pick<Method<infer Request, never>, "requestSerialize"> ? Request : never;

/** Kinds of callers that only a certificate can prove. */
type NodeKind = Extract<Principal["kind"], "datanode" | "supernode" | "gateway">;

/**
 * What a route requires of its caller:
 *
 * - `anyone`: no credentials are needed.
 * - `known`: a caller with a key, or a node; also an anonymous caller, if anonymous callers have any rights.
 * - `each request`: the handler checks permissions itself, as for streams and calls that name a bucket by its id.
 * - `nodes`: only these kinds of nodes. A DataNode must be a member, unless `joins` is set.
 * - `cluster`: this right on the cluster.
 * - `access`: a right on the bucket or path in the request; `observe` if the function returns undefined.
 * - `sees`: any right in the bucket.
 */
export type RoutePermission<Request = unknown> =
  | "anyone"
  | "known"
  | "each request"
  | { readonly nodes: readonly NodeKind[]; readonly joins?: true }
  | { readonly cluster: ClusterRight }
  | { readonly access: (request: Request) => AccessRequest | undefined }
  | { readonly sees: (request: Request) => string };

const dataNodes = { nodes: ["datanode"] } as const;
const nodes = { nodes: ["datanode", "supernode"] } as const;
const superNodes = { nodes: ["supernode"] } as const;
const observe = { cluster: "observe" } as const;
const operate = { cluster: "operate" } as const;

const read = { access: ({ bucket, path }: FileNameFields): AccessRequest => ({ right: "read", bucket, path }) };
const list = {
  access: ({ bucket, prefix }: { bucket: string; prefix: string }): AccessRequest => ({
    right: "list",
    bucket,
    path: prefix,
  }),
};
const bucketAdmin = { access: ({ name }: { name: string }): AccessRequest => ({ right: "admin", bucket: name }) };

interface FileNameFields {
  readonly bucket: string;
  readonly path: string;
}

/** Seeing file names requires the right to list them, or `observe`. */
const stateQuery = {
  access: ({ filter }: { filter: StateFilter | undefined }): AccessRequest | undefined =>
    filter === undefined || filter.bucket === ""
      ? undefined
      : { right: "list", bucket: filter.bucket, path: filter.prefix },
};

export const routePermissions = {
  "/quorumfs.v1.AccessService/CreateAccessKey": operate,
  "/quorumfs.v1.AccessService/CreateLink": {
    access: ({ upload, bucket, path }) => ({ right: upload ? "write" : "read", bucket, path }),
  },
  "/quorumfs.v1.AccessService/DeleteAccessKey": operate,
  // This reveals nothing new: the same right can create a token for a gateway, and gateways receive the secrets.
  "/quorumfs.v1.AccessService/ExportAccessKeys": operate,
  "/quorumfs.v1.AccessService/ImportAccessKey": operate,
  "/quorumfs.v1.AccessService/ListAccessKeys": operate,
  "/quorumfs.v1.AccessService/ListGateways": "known",
  "/quorumfs.v1.AccessService/ListRevocations": { nodes: ["gateway", "datanode"] },
  // The handler checks further rights.
  "/quorumfs.v1.AccessService/RemoveAnonymousRules": { sees: ({ bucket }) => bucket },
  "/quorumfs.v1.AccessService/ReportGateway": { nodes: ["gateway"] },
  "/quorumfs.v1.AccessService/RevokeAccessKey": "each request",
  "/quorumfs.v1.AccessService/RotateAccessKey": operate,
  "/quorumfs.v1.AccessService/SetAccessKey": operate,
  "/quorumfs.v1.AccessService/SetAccessKeyEnabled": operate,
  "/quorumfs.v1.AccessService/WatchAccessKeys": { nodes: ["gateway", "datanode"] },

  "/quorumfs.v1.AdminService/ApplyLayout": operate,
  "/quorumfs.v1.AdminService/CreateBucket": bucketAdmin,
  "/quorumfs.v1.AdminService/DeleteBucket": bucketAdmin,
  "/quorumfs.v1.AdminService/GetBucket": { sees: ({ name }) => name },
  // The handlers of the next five routes check further rights.
  "/quorumfs.v1.AdminService/GetBucketSettings": { sees: ({ name }) => name },
  "/quorumfs.v1.AdminService/SetBucketSettings": { sees: ({ name }) => name },
  "/quorumfs.v1.AdminService/GetLifecycle": { sees: ({ name }) => name },
  "/quorumfs.v1.AdminService/GetBucketUsage": { sees: ({ name }) => name },
  "/quorumfs.v1.AdminService/ListReplications": { sees: ({ name }) => name },
  "/quorumfs.v1.AdminService/GetLayout": observe,
  "/quorumfs.v1.AdminService/GetStatus": "known",
  "/quorumfs.v1.AdminService/ListBuckets": "known",
  "/quorumfs.v1.AdminService/ListEvents": observe,
  "/quorumfs.v1.AdminService/ListLayoutChanges": observe,
  "/quorumfs.v1.AdminService/ListNodes": "known",
  "/quorumfs.v1.AdminService/ListNotificationTargets": "known",
  "/quorumfs.v1.AdminService/ListWorkloadReports": observe,
  "/quorumfs.v1.AdminService/PlanBucketStore": { sees: ({ name }) => name },
  "/quorumfs.v1.AdminService/PlanLayout": observe,
  "/quorumfs.v1.AdminService/ReportLifecyclePass": bucketAdmin,
  "/quorumfs.v1.AdminService/ReportReplication": {
    access: ({ name, report }) => ({ right: "read", bucket: name, path: report?.prefix }),
  },
  "/quorumfs.v1.AdminService/SaveWorkloadReport": observe,
  // A bucket's administrators may not do this, or they could turn off the log of their own actions.
  "/quorumfs.v1.AdminService/SetBucketAudit": operate,
  "/quorumfs.v1.AdminService/SetBucketStore": bucketAdmin,
  "/quorumfs.v1.AdminService/SetJobRate": operate,
  "/quorumfs.v1.AdminService/SetNotificationTarget": operate,
  "/quorumfs.v1.AdminService/StopLayout": operate,
  "/quorumfs.v1.AdminService/WatchActivity": observe,
  "/quorumfs.v1.AdminService/WatchEvents": observe,
  "/quorumfs.v1.AdminService/WatchLayoutChange": observe,

  "/quorumfs.v1.AuditService/AcceptAuditGaps": operate,
  "/quorumfs.v1.AuditService/ListAuditEntries": operate,
  "/quorumfs.v1.AuditService/ListAuditHeads": operate,
  "/quorumfs.v1.AuditService/ReadAuditLog": operate,
  "/quorumfs.v1.AuditService/RecordAuditHead": dataNodes,
  "/quorumfs.v1.AuditService/RecordRefusals": { nodes: ["gateway", "supernode"] },

  "/quorumfs.v1.ChunkService/AbortUpload": "each request",
  "/quorumfs.v1.ChunkService/CopyChunk": "each request",
  "/quorumfs.v1.ChunkService/ExchangeCalls": dataNodes,
  "/quorumfs.v1.ChunkService/KeepChunks": dataNodes,
  "/quorumfs.v1.ChunkService/FindPieces": dataNodes,
  "/quorumfs.v1.ChunkService/ListUploads": "each request",
  "/quorumfs.v1.ChunkService/ReadChunk": "each request",
  "/quorumfs.v1.ChunkService/StatChunks": "each request",
  "/quorumfs.v1.ChunkService/WriteChunk": "each request",

  "/quorumfs.v1.ClusterService/GetFileSystemState": stateQuery,
  "/quorumfs.v1.ClusterService/Heartbeat": dataNodes,
  "/quorumfs.v1.ClusterService/Join": { nodes: ["datanode"], joins: true },
  "/quorumfs.v1.ClusterService/ListFilesOnNode": stateQuery,
  "/quorumfs.v1.ClusterService/Locate": read,
  "/quorumfs.v1.ClusterService/WatchLayout": "known",

  "/quorumfs.v1.ControlService/ControlVote": superNodes,
  // Needed to log in and to join. It reveals only the cluster's id and the addresses of its SuperNodes.
  "/quorumfs.v1.ControlService/FindLeader": "anyone",
  "/quorumfs.v1.FeedService/AwaitChangeLog": dataNodes,
  "/quorumfs.v1.FeedService/ReadChangeLog": dataNodes,
  "/quorumfs.v1.FeedService/ReadChanges": list,
  "/quorumfs.v1.FeedService/SetFeed": bucketAdmin,
  "/quorumfs.v1.FeedService/StartFeed": list,

  "/quorumfs.v1.FileService/ChangeVersion": "each request",
  "/quorumfs.v1.FileService/Delete": {
    access: ({ bucket, path }) => ({ right: "delete", bucket, path }),
  },
  "/quorumfs.v1.FileService/Explain": read,
  "/quorumfs.v1.FileService/Get": read,
  "/quorumfs.v1.FileService/List": list,
  "/quorumfs.v1.FileService/ListVersions": "each request",
  "/quorumfs.v1.FileService/Put": {
    access: ({ bucket, path }) => ({ right: "write", bucket, path }),
  },
  "/quorumfs.v1.FileService/ReadVersion": "each request",
  "/quorumfs.v1.FileService/Session": "each request",
  "/quorumfs.v1.FileService/Stat": read,

  "/quorumfs.v1.MaintenanceService/AcceptClock": operate,
  "/quorumfs.v1.MaintenanceService/DescribeProcess": observe,
  "/quorumfs.v1.MaintenanceService/GetMemory": nodes,
  "/quorumfs.v1.MaintenanceService/GetScrub": observe,
  "/quorumfs.v1.MaintenanceService/ListJobs": observe,
  "/quorumfs.v1.MaintenanceService/ListPlaintextCallers": observe,
  "/quorumfs.v1.MaintenanceService/PauseScrub": operate,
  "/quorumfs.v1.MaintenanceService/EmptyQuarantine": operate,
  "/quorumfs.v1.MaintenanceService/ProbeDisk": operate,
  "/quorumfs.v1.MaintenanceService/StartScrub": operate,

  "/quorumfs.v1.RecoveryService/CheckFiles": operate,
  "/quorumfs.v1.RecoveryService/DropConflict": operate,
  "/quorumfs.v1.RecoveryService/ListConflicts": operate,
  // This right can create a key that reads any file.
  "/quorumfs.v1.RecoveryService/ReadConflict": operate,
  "/quorumfs.v1.RecoveryService/FinishRecovery": operate,
  "/quorumfs.v1.RecoveryService/ListLostVersions": operate,
  "/quorumfs.v1.RecoveryService/PlanRecovery": operate,
  "/quorumfs.v1.RecoveryService/ReinstateVersions": operate,
  "/quorumfs.v1.RecoveryService/StartRecovery": operate,

  "/quorumfs.v1.ReplicaService/CountBuckets": nodes,
  "/quorumfs.v1.ReplicaService/Exchange": dataNodes,
  "/quorumfs.v1.ReplicaService/Inspect": dataNodes,
  "/quorumfs.v1.ReplicaService/ListChangedBuckets": nodes,
  "/quorumfs.v1.ReplicaService/RangeRead": dataNodes,
  "/quorumfs.v1.ReplicaService/ScanWindow": nodes,
  "/quorumfs.v1.ReplicaService/Witness": dataNodes,

  "/quorumfs.v1.SuperNodeService/ChangeSuperNodes": operate,
  "/quorumfs.v1.SuperNodeService/JoinGroup": superNodes,
  "/quorumfs.v1.SuperNodeService/ListSuperNodes": "known",
  "/quorumfs.v1.SuperNodeService/Reseed": operate,

  "/quorumfs.v1.SyncService/CompareChunks": dataNodes,
  "/quorumfs.v1.SyncService/CompareDigests": dataNodes,
  "/quorumfs.v1.SyncService/ConfirmNotices": dataNodes,
  "/quorumfs.v1.SyncService/ListKeptChunks": dataNodes,
  "/quorumfs.v1.SyncService/PullChunks": dataNodes,
  "/quorumfs.v1.SyncService/PullRecords": dataNodes,

  "/quorumfs.v1.TrustService/CreateJoinToken": operate,
  // A node without a certificate presents a join token.
  "/quorumfs.v1.TrustService/IssueCertificate": "anyone",
  "/quorumfs.v1.TrustService/IssueClientCertificate": operate,
  "/quorumfs.v1.TrustService/ProveAuthority": "anyone",
  // The caller presents a SuperNode token.
  "/quorumfs.v1.TrustService/ShareAuthority": "anyone",
} satisfies { readonly [Path in RoutePath]: RoutePermission<RequestOf<Path>> };

/** Returns undefined for a route that is not part of our services. */
export function permissionOf(path: string): RoutePermission | undefined {
  const table: Readonly<Record<string, RoutePermission<never>>> = routePermissions;
  return Object.hasOwn(table, path) ? (table[path] as RoutePermission) : undefined;
}

type FileOperation = NonNullable<FileRequest["operation"]>;

/**
 * Authorizes an operation within a session exactly like the equivalent standalone call.
 *
 * @throws QuorumError `permission_denied`
 */
export function requireFileAccess(principal: Principal | undefined, operation: FileOperation): void {
  // Every caller is `trusted` in a cluster that does not require TLS.
  if (principal?.kind === "trusted") return;
  const { $case } = operation;
  // A public bucket shows only what is current: an overwrite or a delete may have been meant to hide something.
  if (
    principal?.kind === "anonymous" &&
    ($case === "readVersion" || $case === "listVersions" || $case === "changeVersion")
  ) {
    throw notAllowed(principal, "to use versions");
  }
  if ($case === "changeVersion") {
    const { bucket, path } = operation.value;
    for (const right of rightsToChange(operation.value)) requireAccess(principal, { right, bucket, path });
    return;
  }
  const access = accessOf(operation);
  if (access) requireAccess(principal, access);
}

function rightsToChange({ change, bypassGovernance }: ChangeVersionRequest): readonly Right[] {
  const bypass = bypassGovernance ? (["bypass"] as const) : [];
  switch (change?.$case) {
    case "restore":
      return ["read", "write", ...bypass];
    case "amend": {
      // Attributes include the S3 ACL, so a key that may only write could otherwise read by publishing.
      const toSetAttributes = change.value.attributes ? (["read"] as const) : [];
      // Lifting a hold can let a lifecycle rule purge the version.
      const toLiftHold = change.value.legalHold === false ? (["purge"] as const) : [];
      return [...toSetAttributes, "write", ...toLiftHold, ...bypass];
    }
    case "purge":
    case undefined:
      return ["purge", ...bypass];
  }
}

function accessOf(operation: Exclude<FileOperation, { $case: "changeVersion" }>): AccessRequest | undefined {
  switch (operation.$case) {
    case "put":
      return routePermissions["/quorumfs.v1.FileService/Put"].access(operation.value);
    case "delete":
      return routePermissions["/quorumfs.v1.FileService/Delete"].access(operation.value);
    case "get":
      return routePermissions["/quorumfs.v1.FileService/Get"].access(operation.value);
    case "stat":
      return routePermissions["/quorumfs.v1.FileService/Stat"].access(operation.value);
    case "list":
      return routePermissions["/quorumfs.v1.FileService/List"].access(operation.value);
    case "readVersion":
      return read.access(operation.value);
    case "listVersions":
      return list.access(operation.value);
    case "cancel":
      return undefined;
  }
}
