/**
 * Which files declare each grant. The cluster keeps one record for each file's `name`, and nothing else tells a file
 * from another. Backups contain the records.
 */
import { isDeepStrictEqual } from "node:util";
import type { AppliedFile } from "@quorumfs/client";
import { endedKeysRecord } from "@quorumfs/core";
import { type Given, givenToBucket, opensBucket, type Shares } from "./given.js";
import { isKeyOfCluster } from "./keys.js";
import type { Declaration } from "./sections.js";
import type { PlanContext } from "./step.js";

type Cluster = Pick<PlanContext, "fs" | "options">;

export interface Grant {
  /** `bucket`, `key`, `role`, `group` or `policy`. */
  readonly kind: string;
  readonly name: string;
  readonly given: Given;
}

export interface Claims {
  /** What this file declared when it was last applied. */
  readonly own: readonly Grant[];
  readonly others: readonly (Grant & { readonly file: string })[];
  /**
   * The keys and roles that `apply` has disabled. Only these work again when they return, to whichever file. The
   * SuperNode drops one as soon as somebody enables, disables or revokes it.
   */
  readonly ended: readonly Grant[];
}

export function sharesOf({ own, others }: Claims, kind: string, name: string): Shares {
  const isIt = (grant: Grant) => grant.kind === kind && grant.name === name;
  return {
    own: own.filter(isIt).map(({ given }) => given),
    others: others.filter(isIt).map(({ given, file }) => ({ ...given, file })),
  };
}

export async function readClaims({ fs, options }: Cluster, fileName: string | undefined): Promise<Claims> {
  // 0.9.0 also recorded files without a name. Nothing says which files those are.
  const records = [...(await fs.access.appliedFiles(options)).values()].filter(({ isNamed }) => isNamed);
  const all = records.flatMap(({ name: file, grants }) =>
    grants.map(({ kind, name, text }) => ({ file, kind, name, given: JSON.parse(text) as Given })),
  );
  return {
    own: all.filter(({ file }) => file === fileName),
    others: all.filter(({ file }) => file !== fileName && file !== endedKeysRecord),
    ended: all.filter(({ file }) => file === endedKeysRecord),
  };
}

/** Call it before the first step: however the run ends, the next one then knows all that the file may have granted. */
export async function recordStart(cluster: Cluster, file: Declaration, { own }: Claims): Promise<void> {
  if (file.name !== undefined) await store(cluster, file.name, [...own, ...grantsOf(file)]);
}

/** Call it after the key has been disabled, so that an interrupted run never claims what a person does later. */
export async function recordDisabled(cluster: Cluster, grants: readonly Grant[]): Promise<void> {
  await store(cluster, endedKeysRecord, [...(await readClaims(cluster, undefined)).ended, ...grants]);
}

/** Call it after the last step. */
export async function recordEnd(cluster: Cluster, file: Declaration): Promise<void> {
  if (file.name === undefined) return;
  const { fs, options } = cluster;
  const keys = (file.keys ?? file.roles) ? await fs.keys.list(options) : undefined;
  const keyOf = ({ kind, name }: Grant) =>
    ["key", "role"].includes(kind) ? keys?.find((key) => key.name === name) : undefined;
  const grants = grantsOf(file).filter((grant) => !isKeyOfCluster(keyOf(grant)));
  // The command line of 0.9.0 discards a record whose grants lack these times.
  const buckets = file.buckets ? await fs.buckets.list({ ...options, internal: true }) : [];
  const withTime = (grant: Grant) => {
    const subject = grant.kind === "bucket" ? buckets.find(({ name }) => name === grant.name) : keyOf(grant);
    return { ...grant, given: { ...grant.given, createdAtMs: subject?.createdAt.getTime() } };
  };
  await store(cluster, file.name, grants.map(withTime));
  // A SuperNode of 0.9.0 does not drop the keys that have been enabled, and none drops those that are gone.
  const { ended } = await readClaims(cluster, file.name);
  if (keys && ended.length > 0)
    await store(cluster, endedKeysRecord, ended.filter((grant) => keyOf(grant)?.enabled === false).map(withTime));
}

async function store({ fs, options }: Cluster, name: string, grants: readonly Grant[]): Promise<void> {
  const before = [...(await fs.access.appliedFiles(options))].filter(([, one]) => one.isNamed && one.name === name);
  const stored = grants.map((grant) => ({ kind: grant.kind, name: grant.name, text: JSON.stringify(grant.given) }));
  const distinct = [...new Map(stored.map((grant) => [JSON.stringify(grant), grant])).values()];
  const recorded = before.flatMap(([, one]) => one.grants);
  if (isDeepStrictEqual(distinct, recorded)) return;
  const file: AppliedFile = { name, isNamed: true, place: "", buckets: [], grants: distinct };
  const replaces = before.map(([id]) => id);
  await fs.access.setAppliedFile(distinct.length > 0 ? file : undefined, { ...options, replaces });
}

function grantsOf({ buckets, keys, roles, groups, policies }: Declaration): Grant[] {
  return [
    ...(buckets?.items ?? [])
      .filter(opensBucket)
      .map((bucket) => ({ kind: "bucket", name: bucket.name, given: givenToBucket(bucket) })),
    ...[...(keys?.items ?? []), ...(roles?.items ?? [])].map(({ name, allow, grants, enabled }) => ({
      kind: grants.trust ? "role" : "key",
      name,
      given: { allow, groups: grants.groups, policies: grants.policies, isDisabled: enabled === false || undefined },
    })),
    ...(groups?.items ?? []).map(({ name, allow, policies: named }) => ({
      kind: "group",
      name,
      given: { allow, policies: named },
    })),
    ...(policies?.items ?? []).map(({ name }) => ({ kind: "policy", name, given: {} })),
  ];
}
