/** Decides which of two sites may write a bucket (PROTOCOL.md, "A second site"). */
import { type SettingKind, settingKindsIn } from "./access/bucket-settings.js";
import type { ItemHistory, MissedChange } from "./access/change-history.js";
import { QuorumError } from "./errors.js";
import type { Action } from "./policy/actions.js";
import type { Policy } from "./policy/question.js";

/** A bucket's part in the replication between two sites. */
export interface BucketSite {
  /** A `copy` and a `demoted` bucket are read-only. `off`: it is no longer replicated. */
  readonly role: "source" | "copy" | "demoted" | "off";
  /** The other site: its name here, and its cluster's id. */
  readonly peer: string;
  readonly peerCluster: string;
  /** Random. A bucket shares it with its copies, and with no other bucket of its name. */
  readonly family: string;
  /** Rises with each promotion. */
  readonly generation: number;
  /** Rises with each change of these fields. Writes to a copy must name it. */
  readonly turn: number;
  /** The turn at which the bucket became a source or a copy. */
  readonly since: number;
  /** A source: it was promoted without a handover. */
  readonly isForced: boolean;
  /** A demoted bucket: every DataNode refuses writes. */
  readonly isFenced: boolean;
  readonly withSettings: boolean;
  readonly withUsers: boolean;
  /** The id of the rule in S3's replication configuration. */
  readonly ruleId: string;
  /** For this site's own snapshots, while the bucket is read-only here. */
  readonly schedule?: { readonly every: string; readonly keep: number; readonly lock?: string | undefined } | undefined;
  /** The turn at which a bucket that took writes here last became a copy. */
  readonly writableUntil?: number | undefined;
  /** The elements of S3's replication configuration as they were put at this site, in XML. */
  readonly ruleDocument?: string | undefined;
  /** From the first promotion on: whether this site was the family's first source. */
  readonly beganHere?: boolean | undefined;
  /** A source: a hash of the policy, ACL and public access block that it had when it was promoted. */
  readonly promotedAccess?: string | undefined;
  /** A copy: the source may have missed a change to those settings, so only what both sites allow counts here. */
  readonly keepsAccess?: boolean | undefined;
}

interface Sited {
  readonly site?: (Omit<BucketSite, "role"> & { readonly role: string }) | undefined;
}

/** Decodes the field of a message. */
export function siteOf(bucket: Sited | undefined): BucketSite | undefined {
  return bucket?.site as BucketSite | undefined;
}

export function isReadOnlyHere({ site }: Sited): boolean {
  return site !== undefined && site.role !== "source" && site.role !== "off";
}

/**
 * Those in which another site's users have any business: it is their source, or may have been. A bucket that began here
 * and is back does not count if the users came with that site's own buckets. Nor does one of unknown origin.
 */
export function bucketsFromOtherSites<Bucket extends Sited>(all: readonly Bucket[]): Bucket[] {
  const arrived = all.filter(({ site }) => site && (site.role === "copy" || site.generation > 0));
  const isOwn = ({ site }: Sited) => site?.beganHere ?? (site?.role !== "copy" && !site?.withUsers);
  const homesOfUsers = new Set(arrived.filter((one) => !isOwn(one)).map(({ site }) => site?.peer));
  for (const { site } of arrived) if (site?.beganHere && site.withUsers) homesOfUsers.delete(site.peer);
  return arrived.filter((one) => !isOwn(one) || one.site?.role === "copy" || !homesOfUsers.has(one.site?.peer));
}

/** At a copy, no right that came from the other site includes these. */
export const actionsReservedAtCopy: readonly Action[] = [
  "s3:DeleteBucket",
  "s3:PutBucketNotification",
  "quorumfs:ConfigureBucket",
];

/** A bucket's policy as it counts at this site. That of a copy may have been written at the other one. */
export function policyAtSite(bucket: Sited | undefined, policy: Policy): Policy {
  if (!bucket || !isReadOnlyHere(bucket)) return policy;
  return policy.map((statement) => {
    if (statement.effect === "Deny") return statement;
    return {
      ...statement,
      applies: (question) => !actionsReservedAtCopy.includes(question.request.action) && statement.applies(question),
      reach: (identity, name) => statement.reach(identity, name),
    };
  });
}

/** The settings that give or limit access to a bucket. */
export const accessSettingKinds = ["policy", "acl", "publicAccessBlock"] as const satisfies readonly SettingKind[];

/** A quota would stop the copy before its source, and the targets of notifications belong to one site. */
export function copiedSettingKinds({ site }: Sited): readonly SettingKind[] {
  const further = site?.withSettings ? settingKindsIn("requests", "rules") : [];
  return ["versioning", "objectLock", ...further.filter((kind) => kind !== "notifications")];
}

export function siteRoleText(
  bucket: string,
  { role, peer }: { role: BucketSite["role"]; peer: string | undefined },
): string {
  const texts = { source: "replicated to", copy: "a read-only copy from", demoted: "read-only in favor of" };
  return `bucket ${bucket} is ${role === "off" ? "not replicated" : `${texts[role]} site ${peer}`}`;
}

/** @param turn that of the replicator; undefined for any other writer */
export function siteWriteRefusal(
  bucket: Sited & { readonly name: string },
  turn: number | undefined,
): QuorumError | undefined {
  const { name, site } = bucket;
  if (turn === undefined) {
    if (!isReadOnlyHere(bucket)) return undefined;
    const message = `bucket ${name} is read-only at this site; write at site ${site?.peer}, or run: quorumfs site promote ${name}`;
    return new QuorumError({ code: "permission_denied", message });
  }
  if (site?.role === "copy" && turn === site.turn) return undefined;
  return turn > (site?.turn ?? 0)
    ? new QuorumError({ code: "unavailable", message: `this DataNode does not know the replicator of ${name} yet` })
    : new QuorumError({ code: "permission_denied", message: `this replicator may no longer write bucket ${name}` });
}

/** Whether a copy may take what it reads from a bucket at its peer. */
export function mayCopy(own: BucketSite, theirs: BucketSite): boolean {
  const isOffered = theirs.role === "source" || theirs.role === "demoted";
  return own.role === "copy" && isOffered && theirs.family === own.family && theirs.generation >= own.generation;
}

/** The role that a bucket takes when it learns of its namesake at its peer. It never becomes writable this way. */
export function roleBeside(own: BucketSite, theirs: BucketSite): BucketSite["role"] {
  if (theirs.role !== "source" || theirs.family !== own.family || theirs.generation <= own.generation) return own.role;
  if (own.role === "source") return "demoted";
  // After a forced promotion, this site may be the better one, so the operator chooses.
  return own.role === "demoted" && own.isFenced && !theirs.isForced ? "copy" : own.role;
}

/** How far a copy is, as its replicator sees it. */
export interface CopyProgress {
  /** The copy has every change from before this time; 0 until the first comparison has ended. */
  readonly completeUntilMs: number;
  readonly pending: number;
  readonly failing: number;
  readonly diverged: number;
  readonly pendingSnapshots: number;
  /** Empty if nothing holds it up. */
  readonly problem: string;
  /** The turn of a fenced source, all of which has arrived. */
  readonly handedOverAt?: number | undefined;
}

/** How far the copy of a bucket is, whichever site has it. */
export interface SiteBucketStatus {
  readonly name: string;
  readonly site: BucketSite;
  /** With `isComplete`, the copy has every change that is older than this. Otherwise, the time since it was set up. */
  readonly lagMs: number;
  readonly isComplete: boolean;
  /** Files that are known to need work, and those among them whose last attempt failed. */
  readonly pending: number;
  readonly failing: number;
  /** Files that differ for no known reason, and were left alone; counted up to 1,000. */
  readonly diverged: number;
  /** Snapshots that have not arrived whole. The lag is that of the files. */
  readonly pendingSnapshots: number;
  /** What holds the replication up; empty if nothing does. */
  readonly problem: string;
  /** The copy has no schedule for snapshots of its own. */
  readonly lacksSchedule?: boolean | undefined;
  /** At a source with users: up to ten service accounts that do not travel, since they may administer this cluster. */
  readonly withheldAccounts?: readonly string[];
  /** Up to ten changes to users that the copy has applied only in part, or has given up for the source's version. */
  readonly userNotes?: readonly string[];
}

export interface SourceSnapshot {
  /** The same at both sites. */
  readonly id: number;
  readonly name: string;
  readonly createdAtMs: number;
  readonly lockedUntilMs: number;
  readonly scheduled: boolean;
}

export interface SourceSnapshots {
  /** Oldest first. */
  readonly list: readonly SourceSnapshot[];
  /** The ids of the latest that were deleted under the rule. */
  readonly deleted: readonly number[];
}

/** The snapshots of a copy, as its replicator changes them. */
export interface CopiedSnapshots {
  /** Whether it has arrived whole. */
  has(original: SourceSnapshot): boolean;
  /** Follows locks and deletions. */
  follow(theirs: SourceSnapshots): Promise<void>;
  /** Takes a hidden snapshot, unless an earlier attempt has. @returns its name */
  begin(original: SourceSnapshot): Promise<string>;
  finish(hidden: string, original: SourceSnapshot): Promise<void>;
  /** For one that differs from its original: drops it if it is hidden, and else renames it. Throws if it is locked. */
  reject(name: string): Promise<void>;
}

/** A part of another site that does not answer. */
export interface UnreachedNode {
  /** A DataNode's id. Absent for the SuperNodes. */
  readonly node?: number | undefined;
  readonly reason: string;
}

/** Titles, such as `key alice` or `policy readers`. */
export interface RestoredUsers {
  readonly restored: readonly string[];
  /** Keys that did not exist at that time. */
  readonly disabled?: readonly string[];
  /** Further keys whose groups or policies change. */
  readonly affected?: readonly string[];
  /** Always empty, since a restore only disables keys. */
  readonly deleted: readonly string[];
}

/** What following the other site would do to access. A title is, for example, `policy readers`. */
export interface FollowPreview {
  /** Titles: the other site has missed a change to these that may take rights away. */
  readonly missed: readonly string[];
  /** The keys that stop working at both sites for that reason. */
  readonly disabled: readonly string[];
  /** Keys that the other site has deleted. */
  readonly deleted: readonly string[];
  /** Keys that may lose rights or secrets here. */
  readonly narrowed: readonly string[];
  /** Titles: the other site has missed a change to these, and its version replaces them without undoing a revocation. */
  readonly replaced: readonly string[];
  /** Which of the bucket's `policy`, `acl` and `publicAccessBlock` differ at the other site. */
  readonly settings: readonly string[];
  /** The bucket would allow only what both sites allow. */
  readonly keepsAccess: boolean;
}

/** What the replicator finds out for a bucket that is about to follow the peer. */
export interface FollowChecks {
  /** Compares its settings for access. Unless it is a dry run, this site's are set aside if they differ. */
  access(
    bucket: string,
    dryRun: boolean,
  ): Promise<{ readonly settings: readonly string[]; readonly allowsMore: boolean }>;
  users(bucket: string): Promise<Omit<FollowPreview, "settings" | "keepsAccess"> | undefined>;
}

export interface AdoptedChanges extends Pick<ItemHistory, "note"> {
  readonly ids: readonly string[] | undefined;
  /** This site's last change before they arrived. Any later one stays the newest, so that the source hears of it. */
  readonly after?: string | undefined;
}

/** This site's keys, groups and policies, as the replicator needs them. A title is, for example, `key alice`. */
export interface SiteUsers {
  /** Before these items change: stores the policy that confines the peer's users, and keeps what a restore needs. */
  prepare(titles: readonly string[]): Promise<void>;
  /** Whether this site has deleted that very key while it shared users. */
  wasDeleted(key: string, createdAtMs: number): boolean;
  /** By title, as they are now. */
  histories(): ReadonlyMap<string, ItemHistory>;
  /** All of this site's buckets but the internal ones, each with its policy. */
  bucketPolicies(): ReadonlyMap<string, string | undefined>;
  lastChange(title: string): string;
  /** While `write` runs, the item can only be revoked, unless its last change is still the one with this id. */
  ifUnchanged(title: string, id: string, write: () => Promise<unknown>): Promise<void>;
  /** Notes the ids of the changes that have arrived, by title. */
  adopt(theirs: ReadonlyMap<string, AdoptedChanges>): Promise<void>;
  /** At the copy: disables the keys that depend on these changes, and shows the list to the source. */
  reportMissed(missed: readonly MissedChange[]): Promise<void>;
  /** At the source: disables them too. From then on, it has seen the changes. */
  acceptMissed(missed: readonly MissedChange[]): Promise<void>;
  revokeSessions(revoked: Iterable<readonly [name: string, atMs: number]>): Promise<void>;
}

/** What the leading SuperNode offers to the replicator that serves one other site. */
export interface SiteLink {
  readonly peer: {
    readonly name: string;
    readonly clusterId: string;
    readonly endpoints: readonly string[];
    readonly login: string;
    readonly sharesUsers: boolean;
  };
  /** This site's buckets whose peer it is. */
  buckets(): readonly { readonly name: string; readonly id: number; readonly site: BucketSite }[];
  /** Tells what the peer has answered, and changes roles accordingly. */
  meet(answer: readonly SiteBucketStatus[] | QuorumError): Promise<void>;
  /** Set by the replicator: tries to reach the peer's leader and DataNodes. */
  check?: () => Promise<readonly UnreachedNode[]>;
  /** Set by the replicator. */
  beforeFollow?: FollowChecks;
  /** Ends {@link BucketSite.keepsAccess}. */
  acceptAccess(bucket: string): Promise<void>;
  /** Locks all earlier replicators out of a copy that still has this `since`. @returns the new turn */
  takeTurn(bucket: string, since: number): Promise<number>;
  /** @param documents a change of settings, as JSON */
  setSettings(bucket: string, documents: string, ifRevision?: number): Promise<void>;
  snapshots(bucket: string, turn: number): CopiedSnapshots;
  readonly users: SiteUsers;
  report(bucket: string, since: number, progress: Partial<CopyProgress>): void;
}
