/** Checks and applies changes to what a key has besides its rules. */
import { isDeepStrictEqual } from "node:util";
import {
  anonymousName,
  attachedNamesMax,
  compilePolicy,
  invalidArgument,
  notFound,
  tryParseJson,
} from "@quorumfs/core";
import { type AccessKey, KeyIdentity, type KeyIdentityChange, type NameChange, type RoleTrust } from "@quorumfs/proto";
import { checkIssuerUrl, checkJwks } from "@quorumfs/security";
import type { AccessState } from "./access-state.js";

const trustTextMax = 500;
const nothing = KeyIdentity.fromPartial({});

/**
 * @param key with its new rules, and its old identity
 * @returns undefined if nothing but the rules is left
 * @throws QuorumError `invalid_argument`; `not_found` for a group, a policy or a parent that does not exist
 */
export function changedIdentity(
  key: Pick<AccessKey, "name" | "rules" | "identity">,
  change: KeyIdentityChange | undefined,
  { state, isNew }: { readonly state: AccessState; readonly isNew: boolean },
): KeyIdentity | undefined {
  const { name, rules, identity: before = nothing } = key;
  const { parent = before.parent, limit = before.limit, trust } = change ?? {};
  if (!isNew && (parent !== before.parent || (trust && !before.trust))) {
    throw invalidArgument(`access key ${name} cannot become another kind of key; delete it, and create it again`);
  }
  const after: KeyIdentity = {
    groups: changedNames(before.groups, change?.groups, { state, kind: "group" }),
    policies: changedNames(before.policies, change?.policies, { state, kind: "policy" }),
    parent,
    parentCreatedAtMs: isNew && parent !== "" ? createdAtMsOfParent(parent, state) : before.parentCreatedAtMs,
    limit,
    trust: trust ? checkTrust(trust, before.trust, state) : before.trust,
  };
  if (limit !== before.limit && limit !== "") compilePolicy(limit, { title: "the limit" });
  if (parent !== "" && (rules.length + after.groups.length + after.policies.length > 0 || after.trust)) {
    throw invalidArgument(
      `a service account has the rights of ${parent} and none of its own; a limit can take some away`,
    );
  }
  if (name === anonymousName && rules.length === 0)
    throw invalidArgument(`${anonymousName} needs a rule; to allow nothing, disable or delete it`);
  if (isDeepStrictEqual(after, nothing)) return undefined;
  if (name === anonymousName)
    throw invalidArgument(`${anonymousName} can have only rules; use a bucket's policy instead`);
  return after;
}

/** The change that gives a new key this identity. */
export function changeTo({ groups, policies, parent, limit, trust }: KeyIdentity): KeyIdentityChange {
  const all = (add: string[]): NameChange => ({ add, remove: [], replaces: true });
  return { groups: all(groups), policies: all(policies), parent, limit, trust, clearsRules: false };
}

function changedNames(
  before: readonly string[],
  change: NameChange | undefined,
  { state, kind }: { readonly state: AccessState; readonly kind: "group" | "policy" },
): string[] {
  const { add = [], remove = [], replaces = false } = change ?? {};
  for (const name of add) requireDocument(state, kind, name);
  const names = [...new Set([...(replaces ? [] : before), ...add])].filter((name) => !remove.includes(name));
  if (names.length > attachedNamesMax)
    throw invalidArgument(`a key can have at most ${attachedNamesMax} groups, and as many policies`);
  return names.sort();
}

/** @throws QuorumError `not_found` */
export function requireDocument(state: AccessState, kind: "group" | "policy", name: string): void {
  if (state.documents.has(`${kind}/${name}`)) return;
  throw notFound(`there is no ${kind} ${JSON.stringify(name.slice(0, 80))}; \`quorumfs ${kind} list\` shows all`);
}

function createdAtMsOfParent(name: string, state: AccessState): number {
  const key = state.keys.get(name)?.key;
  if (!key) throw notFound(`there is no user ${JSON.stringify(name.slice(0, 80))}`);
  if (name === anonymousName || key.gateway || key.identity?.parent || key.identity?.trust) {
    throw invalidArgument(`${name} is not a user, so it cannot have service accounts`);
  }
  return key.createdAtMs;
}

function checkTrust(trust: RoleTrust, before: RoleTrust | undefined, state: AccessState): RoleTrust {
  const { issuer, audience, subjects, jwks, groupByClaim, login, scopes } = trust;
  const groupsClaim = trust.groupsClaim || "groups";
  const texts = [issuer, audience, groupsClaim, ...subjects, ...scopes, ...groupByClaim.keys()];
  if (subjects.length === 0 || texts.some((text) => text === "" || text.length > trustTextMax)) {
    throw invalidArgument(`a role needs an issuer, an audience and a subject, each of 1 to ${trustTextMax} characters`);
  }
  if (jwks === "" || login) checkIssuerUrl(issuer);
  if (jwks !== "") checkJwks(tryParseJson(jwks));
  if (!login && (scopes.length > 0 || trust.clientSecret !== "")) {
    throw invalidArgument("only a role for logins can have scopes and a client secret");
  }
  for (const group of groupByClaim.values()) requireDocument(state, "group", group);
  const isSameClient = login && before?.issuer === issuer && before.audience === audience;
  return { ...trust, groupsClaim, clientSecret: trust.clientSecret || (isSameClient ? before.clientSecret : "") };
}
