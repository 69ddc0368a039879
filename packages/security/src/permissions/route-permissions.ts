/**
 * The permission that each route needs. The table must name every route of every service, or it does not compile.
 * `guard.ts` checks every call against it.
 */
import type { Action, ActionRequest, ClusterRight, Method, Principal } from "@quorumfs/core";
import type {
  AccessServiceService,
  AdminServiceService,
  AuditServiceService,
  ChunkServiceService,
  ClusterServiceService,
  ControlServiceService,
  FeedServiceService,
  FileServiceService,
  IdentityServiceService,
  MaintenanceServiceService,
  RecoveryServiceService,
  ReplicaServiceService,
  SnapshotServiceService,
  StateFilter,
  SuperNodeServiceService,
  SyncServiceService,
  TrustServiceService,
  SiteServiceService,
} from "@quorumfs/proto";
import { deleteActions, listActions, putActions } from "./file-actions.js";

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
  | MethodIn<IdentityServiceService>
  | MethodIn<MaintenanceServiceService>
  | MethodIn<RecoveryServiceService>
  | MethodIn<ReplicaServiceService>
  | MethodIn<SnapshotServiceService>
  | MethodIn<SiteServiceService>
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
 * - `cluster`: this right on the cluster. With `orSite`, the handler decides what the key of another site gets.
 * - `actions`: all of these, on the bucket or path in the request; `observe` if the function returns none.
 * - `sees`: any right in the bucket.
 */
export type RoutePermission<Request = unknown> =
  | "anyone"
  | "known"
  | "each request"
  | { readonly nodes: readonly NodeKind[]; readonly joins?: true }
  | { readonly cluster: ClusterRight; readonly orSite?: true }
  | { readonly actions: (request: Request) => readonly ActionRequest[] }
  | { readonly sees: (request: Request) => string };

const dataNodes = { nodes: ["datanode"] } as const;
const nodes = { nodes: ["datanode", "supernode"] } as const;
const superNodes = { nodes: ["supernode"] } as const;
const observe = { cluster: "observe" } as const;
const operate = { cluster: "operate" } as const;
const operateOrSite = { ...operate, orSite: true } as const;

/** Handlers that tell anything about a version decide again with its tags. */
const read = {
  actions: ({ bucket, path }: { bucket: string; path: string }): ActionRequest[] => [
    { action: "s3:GetObject", bucket, path, existing: "later" },
  ],
};
const list = {
  actions: ({ bucket, prefix }: { bucket: string; prefix: string }): ActionRequest[] => [
    { action: "s3:ListBucket", bucket, path: prefix },
  ],
};
const onBucket = (action: Action) => ({
  actions: ({ name }: { name: string }): ActionRequest[] => [{ action, bucket: name }],
});
const configure = onBucket("quorumfs:ConfigureBucket");
/** The handler asks for `quorumfs:ConfigureBucket`, or at a copy for an operator. */
const configureSnapshots = "each request";

/** Seeing file names requires the right to list them, or `observe`. */
const stateQuery = {
  actions: ({ filter }: { filter: StateFilter | undefined }) => (filter?.bucket ? list.actions(filter) : []),
};

export const routePermissions = {
  // The handler checks the rights of a key, or of a gateway's caller. A gateway knows that one's secret anyway.
  "/quorumfs.v1.AccessService/Administer": "each request",
  "/quorumfs.v1.AccessService/AwaitAccessKeys": operate,
  "/quorumfs.v1.AccessService/ConfirmAccessKeys": { nodes: ["gateway"] },
  "/quorumfs.v1.AccessService/ConfirmNodes": operate,
  "/quorumfs.v1.AccessService/CreateAccessKey": operate,
  "/quorumfs.v1.AccessService/CreateLink": "each request",
  "/quorumfs.v1.AccessService/DeleteAccessKey": operate,
  "/quorumfs.v1.AccessService/ExchangeKeyRights": "each request",
  // This reveals nothing new: the same right can create a token for a gateway, and gateways receive the secrets.
  "/quorumfs.v1.AccessService/ExportAccessKeys": operateOrSite,
  "/quorumfs.v1.AccessService/GetDataKey": "each request",
  "/quorumfs.v1.AccessService/ImportAccessKey": operate,
  "/quorumfs.v1.AccessService/ListAccessKeys": operateOrSite,
  "/quorumfs.v1.AccessService/ListGatewayKeys": observe,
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
  "/quorumfs.v1.AccessService/EndAutoEncryption": operate,
  // As for a chunk: conditions on tags and the like are decided with the put itself.
  "/quorumfs.v1.AccessService/CompareWrite": {
    actions: ({ bucket, path }) => [{ action: "s3:PutObject", bucket, path, isPartial: true }],
  },
  "/quorumfs.v1.AccessService/WrapDataKey": {
    actions: ({ bucket, path }) => [{ action: "s3:PutObject", bucket, path, isPartial: true }],
  },

  "/quorumfs.v1.AdminService/ApplyLayout": operate,
  // The call that it carries is checked like any other.
  "/quorumfs.v1.AdminService/CreateBucket": onBucket("s3:CreateBucket"),
  "/quorumfs.v1.AdminService/DeleteBucket": onBucket("s3:DeleteBucket"),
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
  "/quorumfs.v1.AdminService/PlanProtection": observe,
  "/quorumfs.v1.AdminService/ReportLifecyclePass": configure,
  "/quorumfs.v1.AdminService/ReportReplication": {
    actions: ({ name, report }) => [{ action: "s3:GetObject", bucket: name, path: report?.prefix, existing: "later" }],
  },
  "/quorumfs.v1.AdminService/SaveWorkloadReport": observe,
  // A bucket's administrators may not do this, or they could turn off the log of their own actions.
  "/quorumfs.v1.AdminService/SetBucketAudit": operate,
  "/quorumfs.v1.AdminService/SetBucketStore": configure,
  "/quorumfs.v1.AdminService/SetJobRate": operate,
  "/quorumfs.v1.AdminService/SetNotificationTarget": operate,
  "/quorumfs.v1.AdminService/SetProtection": operate,
  "/quorumfs.v1.AdminService/StopLayout": operate,
  "/quorumfs.v1.AdminService/WatchActivity": observe,
  "/quorumfs.v1.AdminService/WatchEvents": observe,
  "/quorumfs.v1.AdminService/WatchLayoutChange": observe,

  "/quorumfs.v1.AuditService/AcceptAuditGaps": operate,
  "/quorumfs.v1.AuditService/HandOverAuditLog": dataNodes,
  "/quorumfs.v1.AuditService/ListAuditEntries": operate,
  "/quorumfs.v1.AuditService/ListAuditHeads": operate,
  "/quorumfs.v1.AuditService/ListAuditLogs": operate,
  "/quorumfs.v1.AuditService/ReadAuditLog": operate,
  "/quorumfs.v1.AuditService/RecordAuditHead": dataNodes,
  "/quorumfs.v1.AuditService/RecordRefusals": { nodes: ["gateway", "supernode"] },

  "/quorumfs.v1.ChunkService/AbortUpload": "each request",
  // It reveals nothing, and keeps no chunk beyond `--retire-after`.
  "/quorumfs.v1.ChunkService/AnnounceReads": "known",
  "/quorumfs.v1.ChunkService/CopyChunk": "each request",
  "/quorumfs.v1.ChunkService/ExchangeCalls": dataNodes,
  "/quorumfs.v1.ChunkService/ListRunningPuts": dataNodes,
  "/quorumfs.v1.ChunkService/KeepChunks": dataNodes,
  "/quorumfs.v1.ChunkService/FindPieces": dataNodes,
  "/quorumfs.v1.ChunkService/ListUploads": "each request",
  "/quorumfs.v1.ChunkService/ReadChunk": "each request",
  "/quorumfs.v1.ChunkService/StatChunks": "each request",
  "/quorumfs.v1.ChunkService/WriteChunk": "each request",

  "/quorumfs.v1.ClusterService/ClaimQuota": dataNodes,
  "/quorumfs.v1.ClusterService/GetFileSystemState": stateQuery,
  "/quorumfs.v1.ClusterService/Heartbeat": dataNodes,
  "/quorumfs.v1.ClusterService/Join": { nodes: ["datanode"], joins: true },
  "/quorumfs.v1.ClusterService/ListFilesOnNode": stateQuery,
  "/quorumfs.v1.ClusterService/WatchLayout": "known",

  "/quorumfs.v1.ControlService/ControlVote": superNodes,
  // Needed to log in and to join. It reveals only the cluster's id and the addresses of its SuperNodes.
  "/quorumfs.v1.ControlService/FindLeader": "anyone",
  "/quorumfs.v1.ControlService/Relay": superNodes,
  "/quorumfs.v1.ControlService/RelayToDataNode": superNodes,
  "/quorumfs.v1.FeedService/AwaitChangeLog": dataNodes,
  "/quorumfs.v1.FeedService/ReadChangeLog": dataNodes,
  "/quorumfs.v1.FeedService/ReadChanges": list,
  "/quorumfs.v1.FeedService/SetFeed": configure,
  "/quorumfs.v1.FeedService/StartFeed": list,

  "/quorumfs.v1.FileService/ChangeVersion": "each request",
  "/quorumfs.v1.FileService/Delete": { actions: deleteActions },
  "/quorumfs.v1.FileService/Explain": read,
  "/quorumfs.v1.FileService/Get": read,
  "/quorumfs.v1.FileService/List": { actions: listActions },
  "/quorumfs.v1.FileService/ListVersions": "each request",
  "/quorumfs.v1.FileService/Put": { actions: putActions },
  "/quorumfs.v1.FileService/ReadVersion": "each request",
  "/quorumfs.v1.FileService/Session": "each request",
  "/quorumfs.v1.FileService/Stat": read,

  // A caller that logs in presents a ticket, or a token of the role's issuer.
  "/quorumfs.v1.IdentityService/BeginLogin": "anyone",
  "/quorumfs.v1.IdentityService/ExchangeToken": "anyone",
  "/quorumfs.v1.IdentityService/FinishLogin": "anyone",
  "/quorumfs.v1.IdentityService/ListLoginRoles": "anyone",
  "/quorumfs.v1.IdentityService/CheckAccess": operate,
  "/quorumfs.v1.IdentityService/ListAccessDocuments": operateOrSite,
  "/quorumfs.v1.IdentityService/ListBucketAccess": operate,
  "/quorumfs.v1.IdentityService/SetAccessDocument": operate,
  // The handlers of the next two routes check further rights.
  "/quorumfs.v1.IdentityService/ListAppliedFiles": "known",
  "/quorumfs.v1.IdentityService/SetAppliedFile": "known",

  "/quorumfs.v1.MaintenanceService/AcceptClock": operate,
  "/quorumfs.v1.MaintenanceService/TrustStore": operate,
  "/quorumfs.v1.MaintenanceService/CheckHealth": "known",
  "/quorumfs.v1.MaintenanceService/DescribeProcess": observe,
  "/quorumfs.v1.MaintenanceService/GetMemory": nodes,
  "/quorumfs.v1.MaintenanceService/GetScrub": observe,
  "/quorumfs.v1.MaintenanceService/GetSpace": observe,
  "/quorumfs.v1.MaintenanceService/ListJobs": observe,
  "/quorumfs.v1.MaintenanceService/ListPlaintextCallers": observe,
  "/quorumfs.v1.MaintenanceService/PauseScrub": operate,
  "/quorumfs.v1.MaintenanceService/EmptyQuarantine": operate,
  "/quorumfs.v1.MaintenanceService/ProbeDisk": operate,
  "/quorumfs.v1.MaintenanceService/ProbeLinks": observe,
  "/quorumfs.v1.MaintenanceService/StartScrub": operate,

  "/quorumfs.v1.RecoveryService/AcceptLostRecords": operate,
  "/quorumfs.v1.RecoveryService/CheckFiles": operate,
  "/quorumfs.v1.RecoveryService/DropConflict": operate,
  "/quorumfs.v1.RecoveryService/FollowKeyRecord": operate,
  "/quorumfs.v1.RecoveryService/ListConflicts": operate,
  // This right can create a key that reads any file.
  "/quorumfs.v1.RecoveryService/ReadConflict": operate,
  "/quorumfs.v1.RecoveryService/SettleBucket": operate,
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

  "/quorumfs.v1.SnapshotService/CreateSnapshot": configureSnapshots,
  "/quorumfs.v1.SnapshotService/DeleteSnapshot": configureSnapshots,
  "/quorumfs.v1.SnapshotService/FollowSnapshots": superNodes,
  // The handler checks further rights for the space.
  "/quorumfs.v1.SnapshotService/ListSnapshots": { sees: ({ bucket }) => bucket },
  "/quorumfs.v1.SnapshotService/LockSnapshot": configureSnapshots,
  "/quorumfs.v1.SnapshotService/ReviewPreserved": superNodes,
  "/quorumfs.v1.SnapshotService/SettleVotes": superNodes,

  "/quorumfs.v1.SiteService/ListSites": { ...observe, orSite: true },
  // The handler asks for an operator, unless the call only chooses among the registered sites.
  "/quorumfs.v1.SiteService/SetBucketSite": "each request",
  "/quorumfs.v1.SiteService/SetSite": operate,
  "/quorumfs.v1.SiteService/CheckSite": operate,
  "/quorumfs.v1.SiteService/RestoreUsers": operate,
  "/quorumfs.v1.SiteService/PreviewRestoreUsers": operate,
  "/quorumfs.v1.SiteService/PreviewFollow": operate,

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
