/**
 * Finds the cluster's record of what a file has granted earlier. A path alone cannot identify the file: CI checks it out
 * in a new place each time, and two teams may both have a `cluster.yaml`. A wrong match deletes the keys of others, so
 * a doubtful one is refused.
 */
import type { AppliedFile } from "@quorumfs/client";
import { anonymousName, refused } from "@quorumfs/core";

type Grant = Pick<AppliedFile["grants"][number], "kind" | "name">;

/** A file as it is now. */
export interface FileFacts extends Omit<AppliedFile, "grants"> {
  readonly grants: readonly Grant[];
  /** The kinds that it has a list of, even an empty one. */
  readonly kinds: readonly string[];
}

export interface Match {
  /** The id of the file's own record, if it has one. */
  readonly own?: string;
  /** Otherwise those of the records that it takes over whole, as after a rename. */
  readonly absorbed: readonly string[];
  /** Set if piped text may be a new state of earlier text, and has been taken for an addition to it. */
  readonly doubt?: string;
}

export const standardInputName = "standard input";

/** @throws QuorumError `precondition_failed` if a record may be another file's, and something would end */
export function findRecord(file: FileFacts, records: ReadonlyMap<string, AppliedFile>): Match {
  const all = Array.from(records, ([id, record]) => ({ id, ...record, ...compare(file, record) }));
  const unnamed = all.filter(({ isNamed }) => !isNamed);
  const here = unnamed.find(({ place }) => place !== "" && place === file.place);
  // A script may write one file after the other to the same path.
  const isReused = here !== undefined && here.shared === 0 && here.isExtended && here.missing.length > 0;
  const certain =
    all.find(({ isNamed, name }) => isNamed && file.isNamed && name === file.name) ??
    (!isReused || (file.isNamed && file.name === here.name) ? here : undefined);
  if (certain) return { own: certain.id, absorbed: [] };
  if (isReused && !file.isNamed) throw refused(doubtAbout(here));
  const absorbed = all.filter(({ grants }) => grants.every((grant) => hasGrant(file, grant))).map(({ id }) => id);
  const [closest] = unnamed
    .filter(({ name, shared }) => name === file.name && shared > 0)
    .sort((a, b) => b.accounts - a.accounts || b.shared - a.shared || a.missing.length - b.missing.length);
  if (!closest) return { absorbed };
  const { id, accounts, missing, isExtended } = closest;
  const isPiped = file.place === "";
  // Two files may well use one bucket, group or policy, but they would fight over a key or a role.
  if (file.isNamed || missing.length === 0 || (accounts > 0 && !isPiped)) return { own: id, absorbed: [] };
  const doubt = doubtAbout(closest);
  // Scripts often pipe only the part that they change.
  if (isPiped && (isExtended || missing.some(({ kind }) => !file.kinds.includes(kind)))) return { absorbed, doubt };
  throw refused(doubt);
}

function doubtAbout({ name, place, missing }: Pick<AppliedFile, "name" | "place"> & { missing: readonly Grant[] }) {
  return (
    `${place || `earlier text on ${name}`} has given access that this lacks: ` +
    `${missing.map((one) => `${one.kind} ${one.name}`).join(", ")}; ` +
    `to end that access, add \`name: ${name}\` to this one; to keep it, add another name`
  );
}

function compare(file: FileFacts, record: AppliedFile) {
  const sharedBuckets = file.buckets.filter((one) => record.buckets.includes(one)).length;
  const sharedGrants = record.grants.filter((grant) => grant.kind !== "bucket" && hasGrant(file, grant));
  return {
    /** How many keys and roles both have. All files share `anonymous`. */
    accounts: sharedGrants.filter(({ kind, name }) => (kind === "key" ? name !== anonymousName : kind === "role"))
      .length,
    /** How many things of any kind both have. */
    shared: sharedBuckets + sharedGrants.length,
    /** What the file no longer declares at all. */
    missing: record.grants.filter(
      (one) => !(one.kind === "bucket" ? file.buckets.includes(one.name) : hasGrant(file, one)),
    ),
    isExtended: sharedBuckets < file.buckets.length || file.grants.some((grant) => !hasGrant(record, grant)),
  };
}

export function hasGrant({ grants }: { readonly grants: readonly Grant[] }, { kind, name }: Grant): boolean {
  return grants.some((one) => one.kind === kind && one.name === name);
}
