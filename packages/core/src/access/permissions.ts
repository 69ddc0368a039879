/** One form for what a key, a group or a policy permits, so that two states of any of them can be compared. */
import { allowsNoMore, isDenial, withStatements, writtenStatements } from "../policy/inclusion.js";
import type { RoleTrust } from "./access-key-set.js";
import { includesPrefix, isAllowedInCluster, parseAccessRule } from "./access-rule.js";

/** Each kind leaves empty what it does not have. */
export interface Permissions {
  /** A policy's own text. */
  readonly policy: string;
  readonly allow: readonly string[];
  readonly policies: readonly string[];
  readonly groups: readonly string[];
  readonly limit: string;
  readonly parent: string;
  readonly trust?: RoleTrust | undefined;
  readonly enabled: boolean;
  /** An expiry of 0 means never. */
  readonly pairs: readonly { readonly accessKey: string; readonly createdAtMs: number; readonly expiresAtMs: number }[];
}

/** Finds a group or a policy by its title, such as `policy readers`. */
export type PermissionsByTitle = (title: string) => Permissions | undefined;

export const noPermissions: Permissions = {
  policy: "",
  allow: [],
  policies: [],
  groups: [],
  limit: "",
  parent: "",
  enabled: true,
  pairs: [],
};

/** What it means to have no limit. */
export const noLimit = '{"Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}';

/** All rules and policy texts that count for a key or a group, including those of its groups. */
export function flattened(permissions: Permissions, find: PermissionsByTitle): { allow: string[]; texts: string[] } {
  const titles = [
    ...permissions.policies.map((name) => `policy ${name}`),
    ...permissions.groups.map((name) => `group ${name}`),
  ];
  const attached = titles.map(find).map((one) => {
    if (one?.enabled) return flattened(one, find);
    return { allow: [], texts: [withStatements("", [{ Effect: "Deny", Action: "*", Resource: "*" }])] };
  });
  return {
    allow: [...permissions.allow, ...attached.flatMap(({ allow }) => allow)],
    texts: [permissions.policy, ...attached.flatMap(({ texts }) => texts)].filter(Boolean),
  };
}

/** Whether it is certain that `after` permits nothing that `before` refuses. */
export function permitsNoMore(after: Permissions, before: Permissions, find: PermissionsByTitle): boolean {
  if (!after.enabled || !before.enabled) return !after.enabled;
  const [now, then] = [flattened(after, find), flattened(before, find)];
  const wasValid = ({ accessKey, createdAtMs, expiresAtMs }: Permissions["pairs"][number]) =>
    before.pairs.some(
      (old) =>
        old.accessKey === accessKey &&
        old.createdAtMs === createdAtMs &&
        (old.expiresAtMs || Infinity) >= (expiresAtMs || Infinity),
    );
  return (
    after.pairs.every(wasValid) &&
    after.parent === before.parent &&
    JSON.stringify(after.trust) === JSON.stringify(before.trust) &&
    // A bucket's policy can name a group.
    after.groups.every((group) => before.groups.includes(group)) &&
    rulesAllowNoMore(now.allow, then.allow) &&
    allowsNoMore(now.texts.flatMap(writtenStatements), then.texts.flatMap(writtenStatements)) &&
    (!before.limit || allowsNoMore(writtenStatements(after.limit || noLimit), writtenStatements(before.limit)))
  );
}

/** Whether `after` lacks a group of `before` that a Deny in one of these bucket policies names. */
export function leavesDeniedGroup(
  after: Permissions,
  before: Permissions,
  bucketPolicies: () => readonly (string | undefined)[],
): boolean {
  const left = before.groups.filter((group) => !after.groups.includes(group));
  if (left.length === 0) return false;
  const denied = JSON.stringify(
    bucketPolicies()
      .flatMap(writtenStatements)
      .filter(isDenial)
      .map(({ Principal }) => Principal),
  );
  return left.some((group) => denied.includes(`:group/${group}"`));
}

export function rulesAllowNoMore(after: readonly string[], before: readonly string[]): boolean {
  const rules = before.map(parseAccessRule);
  return after
    .map(parseAccessRule)
    .every(({ rights, bucket, prefix }) =>
      rights.every((right) =>
        right === "observe" || right === "operate"
          ? isAllowedInCluster(rules, right)
          : includesPrefix(rules, { right, bucket, prefix }),
      ),
    );
}
