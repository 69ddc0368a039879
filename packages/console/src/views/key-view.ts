import type { AccessKeyInfo, ClusterStatus, GroupInfo } from "@quorumfs/client";
import {
  anonymousName,
  fileOfPrefix,
  isStandIn,
  parseAccessRule,
  userNameOf,
  writtenAccessRules,
} from "@quorumfs/core";
import { revisionOf } from "@quorumfs/platform";
import type { KeyView, OwnKey } from "../api/index.js";

/** @param keys with the user of each service account among them */
export function keyViews(keys: readonly AccessKeyInfo[], groups: readonly GroupInfo[], nowMs: number): KeyView[] {
  const byName = new Map(keys.map((key) => [key.name, key]));
  const disabledGroups = new Set(groups.filter(({ disabled }) => disabled).map(({ name }) => name));
  const refusalOf = (key: AccessKeyInfo): string | undefined => {
    const user = key.parent === undefined ? undefined : byName.get(key.parent);
    if (user && stateOf(user, nowMs) !== "active") return `its user is ${stateOf(user, nowMs)}`;
    const group = (user ?? key).groups?.find((name) => disabledGroups.has(name));
    return group && `the group ${group} is disabled`;
  };
  return keys.map((key) => {
    const view = keyView(key, nowMs);
    const refusal = view.state === "active" && refusalOf(key);
    return refusal ? { ...view, state: "refused", refusal } : view;
  });
}

/** @param blocked those buckets in the rules of the key `anonymous` whose public access block overrides them */
export function withPublicBlocks(key: KeyView, blocked: readonly string[]): KeyView {
  if (key.name !== anonymousName || key.state !== "active" || blocked.length === 0) return key;
  const isShutOut = key.rules.every(({ bucket }) => blocked.includes(bucket));
  return {
    ...key,
    state: isShutOut ? "refused" : "active",
    refusal: `public access is blocked in ${blocked.join(", ")}`,
  };
}

function keyView(key: AccessKeyInfo, nowMs: number): KeyView {
  return {
    name: key.name,
    userName: userNameOf(key.name, key.pairs[0]?.accessKey),
    isUser: isUser(key),
    label: key.label ?? null,
    rules: writtenAccessRules(key.allow.map(parseAccessRule)),
    groups: key.groups ?? [],
    policies: key.policies ?? [],
    parent: key.parent ?? null,
    limit: key.limit ?? null,
    trust: key.trust ?? null,
    state: stateOf(key, nowMs),
    revision: revisionOf.key(key),
    createdAtMs: key.createdAt.getTime(),
    expiresAtMs: key.expiresAt?.getTime() ?? null,
    lastUsedAtMs: key.lastUsedAt?.getTime() ?? null,
    pairs: key.pairs.map(({ accessKey, expiresAt }) => ({ accessKey, expiresAtMs: expiresAt?.getTime() ?? null })),
  };
}

export function isUser({ name, parent, trust, pairs: [pair] }: AccessKeyInfo): boolean {
  if (!pair || parent || trust) return false;
  // A second user of a name is stored as `NAME.2`.
  return [name, name.replace(/\.\d+$/, "")].includes(pair.accessKey) || isStandIn({ name, accessKey: pair.accessKey });
}

function stateOf({ name, enabled, expiresAt, pairs }: AccessKeyInfo, nowMs: number): KeyView["state"] {
  if (!enabled) return "disabled";
  if ((expiresAt?.getTime() ?? Infinity) <= nowMs) return "expired";
  return pairs.length === 0 && name !== anonymousName ? "revoked" : "active";
}

/** @returns null in a cluster without TLS, where everybody may do everything */
export function ownKeyView({ key }: ClusterStatus): OwnKey | null {
  if (!key) return null;
  // The page only hides controls by these, so a prefix is near enough for a single file.
  const rules = key.allow.map(parseAccessRule).map((rule) => {
    const file = fileOfPrefix(rule.prefix);
    return file === undefined
      ? rule
      : { ...rule, rights: rule.rights.filter((right) => right !== "list"), prefix: file };
  });
  return { name: key.name, rules, ...(key.session && { person: key.session.person }) };
}
