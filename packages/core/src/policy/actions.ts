/** Everything that a caller can ask for, by its name in IAM policies, and the rights of a rule that include it. */
import type { ClusterRight, Right } from "../access/access-rule.js";

/**
 * What rules must grant for an action: a right; `visible`, any right in the bucket; `settings`, `admin` or `list` for
 * the whole bucket; `all`, every right for the whole bucket; or `never`, if only a policy can allow it.
 */
export type Need = Right | ClusterRight | "visible" | "settings" | "all" | "never";

const objectActions = {
  "s3:GetObject": "read",
  "s3:GetObjectVersion": "read",
  "s3:GetObjectAcl": "read",
  "s3:GetObjectVersionAcl": "read",
  "s3:GetObjectTagging": "read",
  "s3:GetObjectVersionTagging": "read",
  "s3:GetObjectRetention": "read",
  "s3:GetObjectLegalHold": "read",
  "s3:PutObject": "write",
  "s3:PutObjectAcl": "write",
  "s3:PutObjectVersionAcl": "write",
  "s3:PutObjectTagging": "write",
  "s3:PutObjectVersionTagging": "write",
  "s3:DeleteObjectTagging": "write",
  "s3:DeleteObjectVersionTagging": "write",
  "s3:PutObjectRetention": "write",
  "s3:PutObjectLegalHold": "write",
  "s3:AbortMultipartUpload": "write",
  "s3:ListMultipartUploadParts": "write",
  "s3:DeleteObject": "delete",
  "s3:DeleteObjectVersion": "purge",
  "s3:BypassGovernanceRetention": "bypass",
} as const satisfies Record<string, Need>;

const bucketActions = {
  "s3:ListBucket": "list",
  "s3:ListBucketVersions": "list",
  "s3:ListBucketMultipartUploads": "list",
  "s3:ListenBucketNotification": "list",
  "s3:GetBucketLocation": "visible",
  "s3:GetBucketAcl": "visible",
  "s3:GetBucketVersioning": "visible",
  "s3:GetBucketObjectLockConfiguration": "visible",
  "s3:GetBucketRequestPayment": "visible",
  "s3:GetBucketOwnershipControls": "visible",
  "s3:GetReplicationConfiguration": "visible",
  // These reveal the names of keys, and prefixes of paths.
  "s3:GetBucketPolicy": "settings",
  "s3:GetBucketPolicyStatus": "settings",
  "s3:GetBucketPublicAccessBlock": "settings",
  "s3:GetBucketCORS": "settings",
  "s3:GetBucketTagging": "settings",
  "s3:GetEncryptionConfiguration": "settings",
  "s3:GetLifecycleConfiguration": "settings",
  "s3:GetBucketNotification": "settings",
  "s3:GetBucketWebsite": "settings",
  "s3:CreateBucket": "admin",
  "s3:DeleteBucket": "admin",
  "s3:ForceDeleteBucket": "admin",
  "s3:PutBucketVersioning": "admin",
  "s3:PutBucketObjectLockConfiguration": "admin",
  "s3:PutBucketCORS": "admin",
  "s3:PutBucketTagging": "admin",
  "s3:PutEncryptionConfiguration": "admin",
  "s3:PutBucketWebsite": "admin",
  "s3:DeleteBucketWebsite": "admin",
  "s3:PutBucketOwnershipControls": "admin",
  "s3:PutReplicationConfiguration": "admin",
  // The quota, the redundancy and the change feed.
  "quorumfs:ConfigureBucket": "admin",
  // With these, a caller could give itself any right, delete files, or send their names elsewhere.
  "s3:PutBucketPolicy": "all",
  "s3:DeleteBucketPolicy": "all",
  "s3:PutBucketAcl": "all",
  "s3:PutBucketPublicAccessBlock": "all",
  "s3:PutLifecycleConfiguration": "all",
  "s3:PutBucketNotification": "all",
} as const satisfies Record<string, Need>;

/** The calls of MinIO's admin API that gateways serve. They are parts of `quorumfs:Operate`. */
const adminActionNeeds = {
  "admin:ServerInfo": "observe",
  "admin:Prometheus": "observe",
  "admin:CreateUser": "operate",
  "admin:DeleteUser": "operate",
  "admin:ListUsers": "operate",
  "admin:GetUser": "operate",
  "admin:EnableUser": "operate",
  "admin:DisableUser": "operate",
  "admin:AddUserToGroup": "operate",
  "admin:RemoveUserFromGroup": "operate",
  "admin:GetGroup": "operate",
  "admin:ListGroups": "operate",
  "admin:EnableGroup": "operate",
  "admin:DisableGroup": "operate",
  "admin:CreatePolicy": "operate",
  "admin:DeletePolicy": "operate",
  "admin:GetPolicy": "operate",
  "admin:ListUserPolicies": "operate",
  "admin:AttachUserOrGroupPolicy": "operate",
  "admin:UpdatePolicyAssociation": "operate",
  "admin:CreateServiceAccount": "operate",
  "admin:UpdateServiceAccount": "operate",
  "admin:RemoveServiceAccount": "operate",
  "admin:ListServiceAccounts": "operate",
  "admin:GetBucketQuota": "operate",
  "admin:SetBucketQuota": "operate",
} as const satisfies Record<string, Need>;

export type AdminAction = keyof typeof adminActionNeeds;
export const adminActions = Object.keys(adminActionNeeds) as readonly AdminAction[];

const clusterActions = { "quorumfs:Observe": "observe", "quorumfs:Operate": "operate", ...adminActionNeeds } as const;

/** Without `s3:ListAllMyBuckets`, a caller sees the buckets in which it has some right. */
export const actionNeeds = {
  ...objectActions,
  ...bucketActions,
  ...clusterActions,
  "s3:ListAllMyBuckets": "never",
} as const satisfies Record<string, Need>;

export type Action = keyof typeof actionNeeds;
export const actions = Object.keys(actionNeeds) as readonly Action[];

/** What an action's Resource names: `BUCKET/PATH`, `BUCKET`, all buckets, or the cluster. */
export function scopeOf(action: Action): "object" | "bucket" | "service" | "cluster" {
  if (action in objectActions) return "object";
  if (action in bucketActions) return "bucket";
  return action in clusterActions ? "cluster" : "service";
}

const versionActions: { readonly [Name in Action]?: Action } = {
  "s3:GetObject": "s3:GetObjectVersion",
  "s3:GetObjectAcl": "s3:GetObjectVersionAcl",
  "s3:GetObjectTagging": "s3:GetObjectVersionTagging",
  "s3:PutObjectAcl": "s3:PutObjectVersionAcl",
  "s3:PutObjectTagging": "s3:PutObjectVersionTagging",
  "s3:DeleteObjectTagging": "s3:DeleteObjectVersionTagging",
  "s3:DeleteObject": "s3:DeleteObjectVersion",
};

/** The action that takes the place of this one if the request names a version. */
export function actionOnVersion(action: Action, versionId: string | undefined): Action {
  return (versionId && versionActions[action]) || action;
}

/** Finds an action by a name in any case, with or without `s3:`. */
export function actionNamed(name: string): Action | undefined {
  const wanted = name.toLowerCase();
  return actions.find((action) => [wanted, `s3:${wanted}`].includes(action.toLowerCase()));
}

/**
 * Actions of features that we lack. Policies from other stores name them, and they can do no harm, since every such
 * request is refused. Any other unknown action is probably a typing error, which would make a Deny useless.
 */
export const foreignActions: readonly string[] = [
  ...["Accelerate", "Analytics", "IntelligentTiering", "Inventory", "Metrics"].flatMap((feature) => [
    `s3:Get${feature}Configuration`,
    `s3:Put${feature}Configuration`,
  ]),
  ...["GetBucketLogging", "PutBucketLogging", "PutBucketRequestPayment"].map(inS3),
  ...["GetObjectTorrent", "GetObjectVersionTorrent", "RestoreObject"].map(inS3),
  ...["ReplicateObject", "ReplicateDelete", "ReplicateTags", "GetObjectVersionForReplication"].map(inS3),
  "s3:ListenNotification",
  ...`Heal StorageInfo DataUsageInfo TopLocksInfo Profiling ServerTrace ConsoleLog OBDInfo BandwidthMonitor
    InspectData ForceUnlock Decommission Rebalance ServerUpdate ServiceRestart ServiceStop ServiceFreeze ConfigUpdate
    LicenseInfo KMSCreateKey KMSKeyStatus ListTemporaryAccounts SetBucketTarget GetBucketTarget ReplicationDiff SetTier
    ListTier ImportBucketMetadata ExportBucketMetadata ExportIAM ImportIAM ListBatchJobs DescribeBatchJob StartBatchJob
    CancelBatchJob SiteReplicationAdd SiteReplicationDisable SiteReplicationRemove SiteReplicationResync
    SiteReplicationInfo SiteReplicationOperation`
    .split(/\s+/)
    .map((name) => `admin:${name}`),
];

/** Names that other stores have for a part of an action. They cannot be told from that action here. */
export const includedActions: Readonly<Record<string, Action>> = {
  "s3:GetObjectAttributes": "s3:GetObject",
  "s3:GetObjectVersionAttributes": "s3:GetObjectVersion",
  "s3:HeadBucket": "s3:ListBucket",
};

function inS3(name: string): string {
  return `s3:${name}`;
}
