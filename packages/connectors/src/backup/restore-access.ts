/**
 * Restores the policies, groups and keys that the cluster lacks, and changes none that it has. A key that would get
 * other rights that way than it had, and so perhaps escape a Deny, comes back disabled. So does that of another
 * cluster secret or root user, which whoever has the lost machine knows.
 */
import { isDeepStrictEqual } from "node:util";
import type { AccessKeyInfo, ExportedAccessKey, QuorumFs } from "@quorumfs/client";
import {
  anonymousName,
  type CopyJudgement,
  endedKeysRecord,
  isAllowedInCluster,
  isOfClusterSecret,
  newKeyPair,
  parseAccessRule,
} from "@quorumfs/core";
import type { Grant } from "../applied-files.js";
import { isOfKey, restoreAppliedFiles } from "./applied-files.js";
import type { Snapshot } from "./format.js";
import { denialsOf } from "./restore-policy.js";
import type { BackupRun } from "./run.js";

interface SavedAccess {
  readonly snapshot: Snapshot;
  /** Decrypted. */
  readonly keys: readonly ExportedAccessKey[];
  /** The applied files, decrypted. */
  readonly files: Snapshot["appliedFiles"];
  /** A full restore into another cluster, which may continue an interrupted one. */
  readonly isRebuild: boolean;
  readonly dryRun: boolean;
  readonly judgement: CopyJudgement;
}

/** @returns the names of what was created */
export async function restoreAccess(
  run: BackupRun,
  cluster: QuorumFs,
  saved: SavedAccess,
): Promise<Record<"policies" | "groups" | "keys", string[]>> {
  const { different, ...created } = await restoreDocuments(run, cluster, saved);
  const keys = await withoutStalePublicRules(run, cluster, saved);
  const { restoredNames, presentNames } = await restoreKeys(run, cluster, { ...saved, keys }, different);
  const nameOf = (grant: Grant, file: string) => {
    const { kind, name } = grant;
    if (kind === "bucket" || different.has(`${kind} ${name}`)) return undefined;
    // A file also goes on declaring a key that somebody had deleted by hand.
    const isSavedKey = isOfKey(grant) && keys.some((key) => key.name === name);
    const here = isSavedKey ? presentNames.get(name) : name;
    const createdNames = kind === "group" ? created.groups : kind === "policy" ? created.policies : restoredNames;
    // A key that was here already may have been disabled by hand, which `apply` must not undo.
    const includesPresent = saved.isRebuild && file !== endedKeysRecord;
    return here !== undefined && (includesPresent || createdNames.includes(here)) ? here : undefined;
  };
  if (!saved.dryRun) await restoreAppliedFiles(run, cluster, { ...saved, nameOf });
  return { ...created, keys: restoredNames };
}

/** A rule of `anonymous` for a bucket that the backup lacks would open whichever bucket has that name, or gets it. */
async function withoutStalePublicRules(
  { call, reporter }: BackupRun,
  cluster: QuorumFs,
  { snapshot, keys }: SavedAccess,
): Promise<readonly ExportedAccessKey[]> {
  const anonymous = keys.find(({ name }) => name === anonymousName);
  if (!anonymous) return keys;
  const isSaved = (rule: string) => snapshot.buckets.some(({ name }) => name === parseAccessRule(rule).bucket);
  const present = (await cluster.keys.list(call)).find(({ name }) => name === anonymousName)?.allow ?? [];
  const allow = anonymous.allow.filter((rule) => isSaved(rule) || present.includes(rule));
  for (const rule of anonymous.allow.filter((one) => !allow.includes(one)))
    reporter.note(`the rule ${rule} of the key ${anonymousName} is not restored, because the backup lacks that bucket`);
  return keys.flatMap((key) => (key !== anonymous ? key : allow.length > 0 ? { ...key, allow } : []));
}

/** `different` has those that mean something else in the cluster, as `policy NAME` and `group NAME`. */
async function restoreDocuments(
  { call }: BackupRun,
  { access }: QuorumFs,
  { snapshot, dryRun, judgement }: SavedAccess,
) {
  const result = { policies: new Array<string>(), groups: new Array<string>(), different: new Set<string>() };
  const parse = (policy: string): unknown => JSON.parse(policy.trim());
  const policies = snapshot.policies ? await access.policies(call) : [];
  for (const { name, policy } of snapshot.policies ?? []) {
    const existing = policies.find((other) => other.name === name);
    if (!existing) {
      if (!dryRun) await access.setPolicy(name, policy, call);
      result.policies.push(name);
    } else if (!isDeepStrictEqual(parse(existing.policy), parse(policy))) result.different.add(`policy ${name}`);
  }
  const groups = snapshot.groups ? await access.groups(call) : [];
  for (const group of snapshot.groups ?? []) {
    const existing = groups.find(({ name }) => name === group.name);
    if (!existing) {
      if (!dryRun) await access.setGroup(group.name, group, call);
      result.groups.push(group.name);
    }
    const hasOtherPolicy = group.policies.some((name) => result.different.has(`policy ${name}`));
    if (hasOtherPolicy || !isDeepStrictEqual(existing ?? group, group)) result.different.add(`group ${group.name}`);
  }
  for (const subject of result.different)
    judgement.lose({ part: "users", subject, message: "it is not as in the backup, and stays as it is" });
  return result;
}

/**
 * A new cluster has its own `admin`, so a key whose name is taken gets the suffix `-restored`, or `-restored-2` and so
 * on if the cluster or the backup has that name too.
 */
async function restoreKeys(
  { call, reporter, random }: BackupRun,
  cluster: QuorumFs,
  { snapshot, keys, dryRun, judgement }: SavedAccess,
  different: ReadonlySet<string>,
): Promise<{ restoredNames: string[]; presentNames: ReadonlyMap<string, string> }> {
  const existingKeys = await cluster.keys.list(call);
  const byName = new Map(existingKeys.map((key) => [key.name, key]));
  const nameById = new Map(existingKeys.flatMap(({ name, pairs }) => pairs.map(({ accessKey }) => [accessKey, name])));
  const takenNames = new Set([...existingKeys, ...keys].map(({ name }) => name));
  /** The name that each key of the backup has in the cluster. */
  const presentNames = new Map<string, string>();
  const restoredNames: string[] = [];
  const lose = (name: string, message: string) =>
    judgement.lose({ part: "users", subject: `access key ${name}`, message });
  // "anonymous" holds the rules for requests without a key, so it needs no secret.
  const lacksSecret = (name: string) => snapshot.keys?.secrets === "omitted" && name !== anonymousName;
  const noSecret = (name: string) => `the backup lacks its secret; \`quorumfs key rotate ${name}\` gives it a new one`;
  for (const key of [...keys.filter(({ parent }) => !parent), ...keys.filter(({ parent }) => parent)]) {
    const sameNameKey = byName.get(key.name);
    // This is the same key, perhaps rotated or revoked since the backup, so leave it alone.
    const ownName =
      sameNameKey?.createdAt.getTime() === key.createdAtMs
        ? key.name
        : key.pairs.map(({ accessKey }) => nameById.get(accessKey)).find(Boolean);
    if (ownName !== undefined) {
      presentNames.set(key.name, ownName);
      const present = byName.get(ownName);
      if (present && !hasSameRights(present, key))
        lose(ownName, "it has other rights than in the backup, and keeps them");
      if (present?.pairs.length === 0 && lacksSecret(ownName)) lose(ownName, noSecret(ownName));
      continue;
    }
    // An earlier run has renamed it, and it has been rotated or revoked since.
    const renamed = existingKeys.find(
      ({ name, createdAt }) => createdAt.getTime() === key.createdAtMs && isReplacementName(name, key.name),
    );
    if (sameNameKey && (key.pairs.length === 0 || renamed)) {
      if (renamed) presentNames.set(key.name, renamed.name);
      if (!renamed && (lacksSecret(key.name) || !hasSameRights(sameNameKey, key)))
        lose(key.name, "another key has that name, and stays as it is");
      continue;
    }
    const parent = key.parent && presentNames.get(key.parent);
    if (key.parent && !parent) {
      lose(key.name, `it is not restored, because its parent ${key.parent} is another user here`);
      continue;
    }
    let name = key.name;
    if (sameNameKey) for (let count = 1; takenNames.has(name); count += 1) name = replacementName(key.name, count);
    takenNames.add(name);
    presentNames.set(key.name, name);
    const isOperator = isAllowedInCluster(key.allow.map(parseAccessRule), "operate");
    // As in MinIO, another root user replaces the earlier one.
    const isOfOldMachine =
      key.pairs.some(isOfClusterSecret) || (isOperator && key.name === "root" && sameNameKey !== undefined);
    // Service accounts work only while their parent does.
    const needsNewSecret = isOfOldMachine && keys.some((one) => one.parent === key.name);
    // Only a role's sessions derive from its pairs, and no backup says which of those were revoked.
    const pairs = key.pairs.map((pair) => (needsNewSecret || key.trust ? { ...pair, ...newKeyPair(random) } : pair));
    const exposure = isOfOldMachine && !needsNewSecret ? "whoever has the old machine knows its secret" : undefined;
    const doubt = key.enabled ? (exposure ?? doubtAbout(key, { name, different, snapshot })) : undefined;
    const enabled = key.enabled && doubt === undefined;
    if (!dryRun) await cluster.keys.import({ ...key, name, enabled, pairs, ...(parent && { parent }) }, call);
    if (sameNameKey)
      reporter.note(`another access key is named ${key.name}, so the one from the backup becomes ${name}`);
    const disabled = `is disabled, because ${doubt}; \`quorumfs key enable\` accepts that`;
    // The new machine has its own secret, so that of the old one has no meaning here.
    if (doubt && exposure) reporter.note(`access key ${name} ${disabled}`);
    else if (doubt) lose(name, `it ${disabled}`);
    if (needsNewSecret)
      reporter.note(
        `access key ${name} gets a new secret in place of the old machine's; its service accounts keep theirs`,
      );
    else if (enabled && pairs.length > 0 && isOperator)
      reporter.note(`access key ${name} is an operator again; if the old disks may be in the wrong hands, revoke it`);
    if (lacksSecret(name)) {
      lose(name, noSecret(name));
      if (key.trust?.login) reporter.note(`role ${name} has no client secret; \`quorumfs role set\` gives it one`);
    }
    restoredNames.push(name);
  }
  return { restoredNames, presentNames };
}

function hasSameRights(present: AccessKeyInfo, saved: ExportedAccessKey): boolean {
  const rightsOf = ({ allow, groups = [], policies = [], limit }: AccessKeyInfo | ExportedAccessKey) => [
    ...[allow, groups, policies].map((names) => names.toSorted()),
    limit,
  ];
  return isDeepStrictEqual(rightsOf(present), rightsOf(saved));
}

/** Why the key should not work under the name that it gets, such as that it might be allowed more than it was. */
function doubtAbout(
  { name: oldName, groups = [], policies = [], trust }: ExportedAccessKey,
  { name, different, snapshot }: { name: string; different: ReadonlySet<string>; snapshot: Snapshot },
): string | undefined {
  const document = [
    ...policies.map((policy) => `policy ${policy}`),
    ...[...groups, ...Object.values(trust?.groupByClaim ?? {})].map((group) => `group ${group}`),
  ].find((one) => different.has(one));
  if (document) return `${document} is not as in the backup`;
  if (name === oldName) return undefined;
  const as = (key: string) =>
    ({ kind: "key", name: key, rules: [], principals: [`${trust ? "role" : "user"}/${key}`] }) as const;
  const bucket = snapshot.buckets.find(({ name: one, documents }) =>
    denialsOf(documents?.policy, one).some((denial) => denial.reach(as(oldName), one) && !denial.reach(as(name), one)),
  );
  return bucket && `the policy of bucket ${bucket.name} has a Deny for its old name`;
}

function replacementName(original: string, count: number): string {
  const suffix = count === 1 ? "-restored" : `-restored-${count}`;
  // A name has at most 64 characters, including the suffix.
  return original.slice(0, 64 - suffix.length) + suffix;
}

function isReplacementName(name: string, original: string): boolean {
  return name === replacementName(original, Number(/-(\d+)$/.exec(name)?.[1] ?? 1));
}
