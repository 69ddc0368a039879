/** The cluster's record of what one file has granted: read before the plan, and replaced after the steps. */
import { basename } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { AppliedFile, BucketInfo } from "@quorumfs/client";
import { ignore } from "@quorumfs/core";
import { placeOfFile } from "../adapters/file-place.js";
import { type FileFacts, findRecord, hasGrant, standardInputName } from "./applied-file.js";
import { opensBucket } from "./buckets.js";
import { allowStatementsOf, type Given, givenLists } from "./given.js";
import type { Declaration } from "./sections.js";
import type { EarlierGrant, PlanContext, Step } from "./step.js";

type Cluster = Pick<PlanContext, "fs" | "options">;
type Grant = Omit<EarlierGrant, "alsoIn">;
type Subject = Pick<Grant, "kind" | "name">;

export interface FileRecord {
  /** What the file had granted when it was last applied, and still exists. */
  readonly earlier: readonly EarlierGrant[];
  /** Names access that stays, although it may be meant to end. */
  readonly doubt: string | undefined;
  /**
   * @param outcome.done the steps that have run
   * @param outcome.open what has not been changed or ended, and so keeps its earlier record
   */
  save(outcome: { readonly done: readonly Step[]; readonly open: readonly Subject[] }): Promise<void>;
}

/**
 * @param path or `-`
 * @returns undefined if the SuperNode is too old to keep records
 * @throws QuorumError as {@link findRecord}
 */
export async function openRecord(
  cluster: Cluster,
  declaration: Declaration,
  path: string,
): Promise<FileRecord | undefined> {
  const { fs, options } = cluster;
  const stored = await fs.access.appliedFiles(options).catch(ignore("unimplemented"));
  if (!stored) return undefined;
  const { kinds, ...facts } = factsOf(declaration, path);
  const present = await presentSubjects(
    cluster,
    [...stored.values()].flatMap(({ grants }) => grants),
  );
  // What somebody has deleted and created again is no longer the file's.
  const exists = ({ kind, name, given }: Grant) => {
    const found = present.get(`${kind} ${name}`);
    return found !== undefined && found.createdAt?.getTime() === given.createdAtMs;
  };
  const records = new Map(
    Array.from(stored, ([id, file]) => {
      const grants = file.grants.map((grant) => ({ ...grant, given: JSON.parse(grant.text) as Given }));
      return [id, { ...file, grants: grants.filter(exists) }];
    }),
  );
  const { own = "", absorbed, doubt } = findRecord({ ...facts, kinds }, records);
  const replaces = [...records.keys()].filter((id) => id === own || absorbed.includes(id));
  const others = [...records].flatMap(([id, file]) => (replaces.includes(id) ? [] : file));
  const known = replaces.flatMap((id) => records.get(id)?.grants ?? []);
  const earlier = (records.get(own)?.grants ?? []).map((grant) => ({
    ...grant,
    alsoIn: others.find((other) => hasGrant(other, grant))?.name,
  }));

  const save: FileRecord["save"] = async ({ done, open }) => {
    const creators = [
      ...done.filter(({ action }) => action === "create"),
      ...known.filter(({ given }) => given.isCreator),
    ];
    const settled = (await grantsOf(cluster, declaration))
      .filter((grant) => !hasGrant({ grants: open }, grant))
      .map((grant) => ({ ...grant, given: { ...grant.given, isCreator: hasGrant({ grants: creators }, grant) } }));
    const grants = [...settled, ...known.filter((grant) => hasGrant({ grants: open }, grant))].map(
      ({ kind, name, given }) => ({ kind, name, text: JSON.stringify(given) }),
    );
    const file: AppliedFile | undefined = grants.length > 0 ? { ...facts, grants } : undefined;
    const before = replaces.map((id) => stored.get(id));
    if (!isDeepStrictEqual(file ? [file] : [], before)) await fs.access.setAppliedFile(file, { ...options, replaces });
  };
  return { earlier, doubt, save };
}

function factsOf({ name: ownName, buckets, keys, roles, groups, policies }: Declaration, path: string): FileFacts {
  const lists = Object.entries({
    bucket: buckets?.items.filter(opensBucket),
    key: keys?.items,
    role: roles?.items,
    group: groups?.items,
    policy: policies?.items,
  });
  // These paths say nothing about the text: a shell gives each `<(command)` the same one.
  const isPiped = /^(-|\/dev\/stdin|\/(dev|proc\/self)\/fd\/\d+)$/.test(path);
  return {
    name: ownName ?? (isPiped ? standardInputName : basename(path)),
    isNamed: ownName !== undefined,
    place: isPiped ? "" : placeOfFile(path),
    buckets: buckets?.items.map(({ name }) => name) ?? [],
    grants: lists.flatMap(([kind, items = []]) => items.map(({ name }) => ({ kind, name }))),
    kinds: lists.flatMap(([kind, items]) => (items ? kind : [])),
  };
}

type Present = Pick<Given, "allow" | "groups" | "policies"> & {
  readonly name: string;
  readonly createdAt?: BucketInfo["createdAt"];
};

/** By `KIND NAME`. Lists only the kinds that are asked about, since most need an operator. */
async function presentSubjects({ fs, options }: Cluster, subjects: readonly Subject[]): Promise<Map<string, Present>> {
  const needs = (...kinds: readonly string[]) => subjects.some(({ kind }) => kinds.includes(kind));
  const keys = needs("key", "role") ? await fs.keys.list(options) : [];
  const lists = Object.entries<readonly Present[]>({
    bucket: needs("bucket") ? await fs.buckets.list({ ...options, internal: true }) : [],
    key: keys.filter(({ trust }) => !trust),
    role: keys.filter(({ trust }) => trust),
    group: needs("group") ? await fs.access.groups(options) : [],
    policy: needs("policy") ? await fs.access.policies(options) : [],
  });
  return new Map(lists.flatMap(([kind, items]) => items.map((item) => [`${kind} ${item.name}`, item] as const)));
}

/** What the file grants, in the form that the cluster has stored. */
async function grantsOf(cluster: Cluster, { buckets, keys, roles, groups, policies }: Declaration): Promise<Grant[]> {
  const declared: readonly Grant[] = [
    ...(buckets?.items ?? []).filter(opensBucket).map(({ name, access, settings: { acl, policy } }) => {
      const statements = policy ? allowStatementsOf(policy) : undefined;
      const given = { isPublic: access === "read" || access === "list", acl: acl ?? undefined, statements };
      return { kind: "bucket", name, given };
    }),
    ...[...(keys?.items ?? []), ...(roles?.items ?? [])].map(({ name, allow, grants }) => ({
      kind: grants.trust ? "role" : "key",
      name,
      given: { allow, groups: grants.groups, policies: grants.policies },
    })),
    ...(groups?.items ?? []).map(({ name, allow, policies: named }) => ({
      kind: "group",
      name,
      given: { allow, policies: named },
    })),
    ...(policies?.items ?? []).map(({ name }) => ({ kind: "policy", name, given: {} })),
  ];
  const present = await presentSubjects(cluster, declared);
  return declared.flatMap(({ kind, name, given }) => {
    const found = present.get(`${kind} ${name}`);
    if (!found) return [];
    return { kind, name, given: { ...given, ...givenLists(given, found), createdAtMs: found.createdAt?.getTime() } };
  });
}
