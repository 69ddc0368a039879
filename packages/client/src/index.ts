export {
  type AccessCredential,
  type AccessKeySet,
  type AccessRule,
  type BucketEncryption,
  type BucketSettings,
  type BucketSettingsChange,
  type BucketVersioning,
  type CorsRule,
  type DefaultRetention,
  eventKinds,
  QuorumError,
  type ErrorCode,
  type ErrorDetails,
  type EventKind,
  type EventSeverity,
  type ObjectLockSettings,
  type LifecycleRule,
  type ListingGap,
  type NotificationEvent,
  type NotificationRule,
  type OperationTrace,
  type PublicAccessBlock,
  type RoleTrust,
  type SigningKey,
  type PublicAcl,
  type Right,
  type TraceStep,
  type TraceStepKind,
  type WebsiteRedirect,
  type SnapshotSchedule,
  type WebsiteSettings,
} from "@quorumfs/core";
export type {
  AccessKeys,
  CreateAccessKeyOptions,
  NamesChange,
  RotateAccessKeyOptions,
  ChangedAccessKey,
  SetAccessKeyOptions,
} from "./admin/access-keys.js";
export type { RevocationResult, RevocationsOptions, RevokeOptions, UnconfirmedServers } from "./admin/revocation.js";
export type {
  AdminCaller,
  AdminRequest,
  AdminResult,
  GatewayInfo,
  GatewayKeys,
  GatewayReport,
  Gateways,
  HeldKeys,
  ShareLink,
  ShareOptions,
} from "./admin/gateways.js";
export type { Audit } from "./admin/audit.js";
export type { AcceptedAuditFinding, AuditCheck, AuditEntry, AuditFinding, AuditSetting } from "./model/audit.js";
export type {
  AccessKeyInfo,
  AccessKeyPairInfo,
  ExportedAccessKey,
  KeyGrants,
  NewAccessKey,
  RoleTrustOptions,
} from "./model/access-key.js";
export { summarizeActivity } from "./model/activity-totals.js";
export {
  type ActivityFigures,
  type ActivitySample,
  type BucketActivity,
  type HotFile,
  type LatencyFigures,
  type NodeActivity,
  type OperationFigures,
  type OperationKind,
  operationKinds,
} from "./model/activity.js";
export type { Time } from "./admin/cluster-time.js";
export type {
  LinkInfo,
  NodeDisk,
  NodeHealth,
  NodeProcess,
  NodeTime,
  ProcessInfo,
  QuorumHealth,
  StopRisk,
  StopVerdict,
  TimeInfo,
} from "./model/process.js";
export type {
  BucketInfo,
  BucketSettingsInfo,
  BucketUsage,
  ReplicationInfo,
  ReplicationReport,
} from "./model/bucket.js";
export type { BucketStoreChange, BucketStoreInfo, Failures, Protection, StorePlan } from "./model/bucket-store.js";
export type { ProtectionGoal, ProtectionPlan } from "./model/protection-plan.js";
export type { CodingInfo, DegradedChunks } from "./model/coding.js";
export type { Lifecycle, RunLifecycleOptions } from "./lifecycle/lifecycle.js";
export type { LifecycleAction, LifecyclePass, LifecycleStatus } from "./model/lifecycle.js";
export type { Jobs } from "./admin/jobs.js";
export type { JobInfo, JobReport, NodeJobs } from "./model/job.js";
export type { NotificationTargets } from "./admin/notification-targets.js";
export type { ReplicateOptions, SiteInfo, Sites, SitesStatus } from "./admin/sites.js";
export type { BucketSite, SiteBucketStatus } from "@quorumfs/core";
export type { ClusterStatus } from "./model/cluster.js";
export type { Conflict, Conflicts } from "./model/conflicts.js";
export type { FileLoss, Recovery, RecoveryPlan, RecoveryRisk } from "./model/recovery.js";
export type { EmptiedQuarantine, Quarantine, QuarantineInfo } from "./model/quarantine.js";
export type { DamageInfo, NodeScrub, ScrubInfo } from "./model/scrub.js";
export type { BucketParts, BucketSpace, SpaceReport, UsedSpace, VolumeParts, VolumeSpace } from "./model/space.js";
export type { FileState, StateQuery, StateSummary } from "./model/file-state.js";
export type { NodeInfo, NodeLoadInfo, SyncInfo } from "./model/node.js";
export type { ActedFor } from "./operation/acted-for.js";
export { connect, type ConnectOptions } from "./connect.js";
export type { ChunkCacheOptions } from "./adapters/disk-chunk-cache.js";
export type {
  Access,
  AccessAnswer,
  AccessQuestion,
  BucketAccessInfo,
  GroupInfo,
  AppliedFile,
  NamedPolicy,
  SetDocumentOptions,
} from "./admin/access.js";
export { logIn } from "./log-in.js";
export { type LoginRenewalOptions, type LoginUpdate, RenewedLogin } from "./login-renewal.js";
export { type BegunLogin, type SignOn, signOn, type SignOnOptions } from "./sign-on.js";
export type { JoinToken, PlaintextCallerInfo, Security, ValidityOptions } from "./admin/security.js";
export type { SuperNodeInfo, SuperNodes } from "./admin/super-nodes.js";
export type { WorkloadReports } from "./admin/workload-reports.js";
export { formatLogin, type Login, type LoginSession, parseLogin } from "@quorumfs/security";
export { loginPath, loginUpdateAt, removeLogin, storeLogin } from "./adapters/stored-logins.js";
export type { ClusterEvent, EventPage } from "./model/event.js";
export type {
  BallotInfo,
  ChunkHolder,
  CopyState,
  ExplainedVersion,
  ExplainVerdict,
  Explanation,
  ReplicaCopy,
  ReplicaVote,
} from "./model/explanation.js";
export type {
  ByteSink,
  ByteSource,
  DeleteResult,
  FileContent,
  FileHandle,
  FileInfo,
  FileLock,
  FileRetention,
  GetResult,
  PutResult,
  ReadResult,
  StatResult,
  Traced,
  VoteInfo,
} from "./model/file.js";
export type { DurabilityClass } from "./model/durability.js";
export type {
  CreateSnapshotOptions,
  DiffSnapshotOptions,
  ListSnapshotsOptions,
  RestoreSnapshotOptions,
  SnapshotDifference,
  SnapshotInfo,
  SnapshotRestore,
  Snapshots,
} from "./model/snapshot.js";
export type { ListEntry } from "./model/list-entry.js";
export type { VersionEntry, VersionInfo } from "./model/version.js";
export { hasEnded as hasLayoutChangeEnded } from "./model/layout.js";
export type {
  LayoutChange,
  LayoutChangeState,
  LayoutInfo,
  LayoutPlan,
  NodeChange,
  NodeRole,
  NodeShare,
  NodeTransfer,
  PartitionInfo,
  Placement,
  PartitionMove,
} from "./model/layout.js";
export type {
  ActivityOptions,
  AppendOptions,
  ApplyLayoutOptions,
  AuditQuery,
  ConditionOptions,
  CompleteUploadOptions,
  CheckPutOptions,
  CopyOptions,
  CreateBucketOptions,
  DeleteOptions,
  EventFilterOptions,
  GetOptions,
  ListEventsOptions,
  ListBucketsOptions,
  ListOptions,
  ListUploadsOptions,
  ListVersionsOptions,
  LockOptions,
  MaintenanceOptions,
  MayStopOptions,
  MutationOptions,
  OpenOptions,
  OperationOptions,
  ProbeDisksOptions,
  ProgressOptions,
  PlanLayoutOptions,
  OwnUpload,
  PutOptions,
  VersionOrigin,
  ReadOptions,
  RemoveNodeOptions,
  RenewUploadOptions,
  RestoreOptions,
  RevisionOptions,
  SetAttributesOptions,
  StartScrubOptions,
  StoredContent,
  TraceOptions,
  StateOptions,
  StatOptions,
  TransferProgress,
  UploadOptions,
  UploadPartOptions,
  WantedAttributes,
  WatchCursorOptions,
  WatchEventsOptions,
  VersionOptions,
  WatchOptions,
} from "./options.js";
export { isCursorExpired } from "./feed/cursor.js";
export type { ChangeBatch, DeleteChange, FileChange, PutChange, Watch } from "./model/change.js";
export type { ChunkInfo, FileChunks } from "./model/file-chunks.js";
export type { AbortedUpload, UnfinishedUpload, UnfinishedUploads } from "./model/unfinished-upload.js";
export type { UploadedPart } from "./model/uploaded-part.js";
export type { Buckets, Checkup, Layout, QuorumFs, Scrub, Uploads } from "./quorumfs.js";
export { type Json, toJson } from "./model/json.js";
