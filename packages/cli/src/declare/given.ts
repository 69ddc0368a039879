/** What a file has given to a bucket, a key, a group or a policy, and what is left once that is taken away again. */
import { isDeepStrictEqual } from "node:util";
import type { BucketSettings } from "@quorumfs/client";
import { isRecord, statementsOf, withoutPublicFolder } from "@quorumfs/core";

/** Stored as JSON in the cluster's record of the file, so later releases must read it. */
export interface Given {
  /** Tells a bucket or a key from a later one with its name. */
  readonly createdAtMs?: number | undefined;
  /** The file has created this key, and not only declared one that existed. */
  readonly isCreator?: boolean | undefined;
  readonly allow?: readonly string[] | undefined;
  readonly groups?: readonly string[] | undefined;
  readonly policies?: readonly string[] | undefined;
  /** A bucket's `public`. */
  readonly isPublic?: boolean | undefined;
  readonly acl?: string | undefined;
  /** The Allow statements of a bucket's `policy`. Its Deny statements give nothing, so they stay. */
  readonly statements?: readonly unknown[] | undefined;
}

const listFields = ["allow", "groups", "policies"] as const;
type Lists = Pick<Given, (typeof listFields)[number]>;

export function allowStatementsOf(policy: string): unknown[] {
  return statementsOf(policy).filter((one) => isRecord(one) && one["Effect"] === "Allow");
}

/** The present values of the lists that a file declares. */
export function givenLists(declared: Lists, present: Lists): Lists {
  return Object.fromEntries(listFields.flatMap((field) => (declared[field] ? [[field, present[field] ?? []]] : [])));
}

/** For each list that the file no longer declares, what others have added to it. */
export function remainingLists(
  declared: Lists,
  given: Given | undefined,
  present: Lists,
): Partial<Record<keyof Lists, readonly string[]>> {
  const dropped = listFields.filter((field) => given?.[field] && !declared[field]);
  return Object.fromEntries(
    dropped.map((field) => [field, (present[field] ?? []).filter((one) => !given?.[field]?.includes(one))]),
  );
}

/** A bucket's policy and ACL without what a file has given. */
export function withoutGiven(
  { policy, acl }: BucketSettings,
  bucket: string,
  given: Given,
): { readonly policy: string | null; readonly acl: NonNullable<BucketSettings["acl"]> | null } {
  const before = policy === undefined ? [] : statementsOf(policy).filter(isRecord);
  const others = before.filter((one) => !given.statements?.some((own) => isDeepStrictEqual(own, one)));
  const after = given.isPublic ? withoutPublicFolder(others, { bucket, prefix: "" }) : others;
  const changed = after.length === 0 ? null : JSON.stringify({ Version: "2012-10-17", Statement: after });
  return {
    policy: isDeepStrictEqual(before, after) ? (policy ?? null) : changed,
    acl: acl === given.acl ? null : (acl ?? null),
  };
}
