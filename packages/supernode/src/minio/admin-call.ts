/**
 * One call of MinIO's admin API: who makes it, what that caller may do, and the keys as MinIO's clients see them. Those
 * know a user by its access key alone, and never see operators, roles, sites and gateways, as they never see MinIO's root.
 */
import { hash } from "node:crypto";
import {
  type AccessDocument,
  type AdminAction,
  type AdminObstacle,
  decideFor,
  describeDecision,
  isAllowedInCluster,
  isKeyName,
  isSiteKeyName,
  isStandIn,
  minioPolicies,
  notAllowed,
  parseAccessRule,
  type Principal,
  type Random,
  standInName,
} from "@quorumfs/core";
import type { AccessKey, AdministerRequest, AdministerResponse } from "@quorumfs/proto";
import type { AccessKeys } from "../access/access-keys.js";
import type { Documents } from "../access/documents.js";
import { mayOperate } from "../access/operators.js";
import type { SettingsOptions } from "../buckets/settings.js";

/** A user with rules, which MinIO does not have, may change its password, and see which accounts would outlast that. */
const actionsOfUserWithRules: ReadonlySet<string> = new Set<AdminAction>([
  "admin:CreateUser",
  "admin:ListServiceAccounts",
]);

export interface AdminParts {
  readonly keys: AccessKeys;
  readonly documents: Documents;
  readonly settings: SettingsOptions;
  readonly random: Random;
}

export interface AdminCall extends AdminParts {
  readonly request: AdministerRequest;
  readonly caller: Extract<Principal, { kind: "key" }>;
  /** The caller, for events. */
  readonly by: string;
}

export type Outcome = AdminObstacle | Partial<Omit<AdministerResponse, "obstacle" | "revision">>;
export type Task = (call: AdminCall) => Outcome | Promise<Outcome>;

/**
 * @param owner the user whom the call is about. MinIO's users may do some things for themselves unless a Deny says no
 * @throws QuorumError `permission_denied`
 */
export function requireAdmin(call: AdminCall, action: AdminAction | "quorumfs:Operate", owner?: AccessKey): void {
  const decision = decideFor(call.caller, { action });
  if (decision.outcome === "allowed") return;
  if (decision.outcome === "not allowed" && owner && looksAfterItself(call, owner, action)) return;
  throw notAllowed(call.caller, `to do this (${action}: ${describeDecision(decision)})`);
}

/** As in MinIO, the action that enables is enough to disable, too. */
export function requireMaySwitch(call: AdminCall, kind: "User" | "Group"): void {
  const disable = `admin:Disable${kind}` as const;
  const isNamed = decideFor(call.caller, { action: disable }).statement !== undefined;
  requireAdmin(call, call.request.enabled === false && isNamed ? disable : `admin:Enable${kind}`);
}

/**
 * Only a user, whose access key is its name. Other keys get no right that their operator has not given them. A rotation
 * adds a random pair and so ends this at once: the old secret must not outlast its grace through a password or an account.
 */
function looksAfterItself({ caller }: AdminCall, owner: AccessKey, action: string): boolean {
  const isNamedByAccessKey =
    owner.pairs.length > 0 &&
    owner.pairs.every(
      ({ accessKey }) => owner.name.startsWith(accessKey) || isStandIn({ name: owner.name, accessKey }),
    );
  const isItsOwnBusiness = owner.rules.length === 0 || actionsOfUserWithRules.has(action);
  return caller.name === owner.name && !caller.session && isItsOwnBusiness && isNamedByAccessKey;
}

export function isOperator({ rules }: AccessKey): boolean {
  return isAllowedInCluster(rules.map(parseAccessRule), "operate");
}

/**
 * A caller that gets a secret of this user, or a place in this group, gets its rights. If those include operating, in
 * any way and under any condition, a single `admin:` action must not be enough.
 *
 * @throws QuorumError `permission_denied`
 */
export function requireMayTakeOver(call: AdminCall, holder: AccessKey | { readonly group: string }): void {
  const { caller } = call;
  const key = "group" in holder ? undefined : holder;
  if (key?.name === caller.name && !caller.session && !isOperator(key)) return;
  if (mayOperate(call.keys.state, holder)) requireAdmin(call, "quorumfs:Operate");
}

/** Whether it can have service accounts: a user or an operator. */
export function isOwner({ name, pairs, gateway, identity }: AccessKey): boolean {
  return pairs.length > 0 && !gateway && !isSiteKeyName(name) && !identity?.trust && !identity?.parent;
}

export function isUser(key: AccessKey): boolean {
  return isOwner(key) && !isOperator(key);
}

export function keysWhere({ keys }: AdminCall, condition: (key: AccessKey) => boolean): AccessKey[] {
  return keys.list().filter(condition);
}

export function findKey({ keys }: AdminCall, accessKey: string): AccessKey | undefined {
  for (const { key, secrets } of keys.state.keys.values()) if (secrets.has(accessKey)) return key;
  return undefined;
}

export function findUser(call: AdminCall, accessKey: string): AccessKey | undefined {
  const key = findKey(call, accessKey);
  return key && isUser(key) ? key : undefined;
}

/** The name for a new key: `wanted`, unless that is no valid name, or taken, as `admin` is. */
export function freeName({ keys }: AdminCall, wanted: string): string {
  const base = isKeyName(wanted) ? wanted : standInName(wanted, hash("sha256", wanted));
  let name = base;
  for (let number = 2; keys.has(name) || name === "anonymous" || isSiteKeyName(name); number += 1)
    name = `${base.slice(0, 56)}.${number}`;
  return name;
}

/** Also finds MinIO's own policies, which are stored only once they have been attached. */
export function findDocument({ keys }: AdminCall, kind: "policy" | "group", name: string): AccessDocument | undefined {
  const text = keys.state.documents.get(`${kind}/${name}`)?.text ?? (kind === "policy" && minioPolicies.get(name));
  return text ? { kind, name, text } : undefined;
}

export function documentsOf({ documents }: AdminCall, kind: "policy" | "group"): AccessDocument[] {
  return documents.list().filter((document) => document.kind === kind);
}
