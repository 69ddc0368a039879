/** This cluster's keys as another site may see them. */
import {
  anonymousName,
  countText,
  groupsOfUser,
  isSiteKeyName,
  parseGroup,
  type Random,
  sharedUsers,
  sitePolicyName,
} from "@quorumfs/core";
import { AccessKey, type Bucket } from "@quorumfs/proto";
import { roleTrustOf } from "@quorumfs/security";
import type { StoredKey } from "../access/access-state.js";
import type { RightsOptions } from "./rights.js";

/** At a copy, only a revocation gets one. What its replicator writes takes the source's ids. */
export function newChangeId(
  buckets: readonly Bucket[],
  { random, isRevocation }: { readonly random: Random; readonly isRevocation: boolean },
): string | undefined {
  const roles = new Set(buckets.flatMap(({ site }) => (site?.withUsers ? site.role : [])));
  const givesUsers = roles.has("source") || (roles.size > 0 && !roles.has("copy"));
  return givesUsers || (isRevocation && roles.size > 0)
    ? Buffer.from(random.bytes(6)).toString("base64url")
    : undefined;
}

export class OfferedUsers {
  readonly #options: RightsOptions;
  #known: { readonly revision: number; readonly keys: ReturnType<typeof sharedKeys> } | undefined;

  constructor(options: RightsOptions) {
    this.#options = options;
  }

  /** A key that stays here appears as an operator without secrets, so that the other site does not take it for deleted. */
  keysFor(site: string): StoredKey[] {
    const shared = this.#shared();
    const users = this.#options.keys.withSecrets().filter(({ key }) => !key.gateway && !isSiteKeyName(key.name));
    return users.map(({ key, secrets }) => {
      const { name, createdAtMs } = key;
      const offered = shared.get(name);
      if (!offered)
        return { key: AccessKey.fromPartial({ name, createdAtMs, rules: ["operate:*"] }), secrets: new Map() };
      const { allow: rules, enabled, groups = [], parent = "" } = offered;
      // That policy confines the other site's users here, and must not do so at their own site.
      const policies = offered.policies?.filter((policy) => policy !== sitePolicyName(site)) ?? [];
      const identity = key.identity && { ...key.identity, groups, policies, parent };
      return { key: { ...key, rules, enabled, identity }, secrets };
    });
  }

  /** The service accounts that stay here. Applications use those, and would fail at the other site. */
  get withheldAccounts(): readonly string[] {
    const shared = this.#shared();
    return [...this.#options.keys.state.keys.values()]
      .filter(({ key }) => key.enabled && key.identity?.parent && !shared.has(key.name))
      .map(({ key }) => key.name);
  }

  /** Tells of keys that were disabled for a missed change, and not changed since. Empty if there are none. */
  get problem(): string {
    const [first, ...others] = [...this.#options.keys.state.histories].filter(([, one]) => one.disabledFor);
    if (!first) return "";
    const [title, { disabledFor }] = first;
    const more = others.length > 0 ? ` (${countText(others.length, "more key")} too; see quorumfs events)` : "";
    return `${title} is disabled, since the source has missed a change to ${disabledFor}${more}; repeat that change at the source, then run quorumfs key enable or disable`;
  }

  get notes(): string[] {
    return [...this.#options.keys.state.histories.values()].flatMap(({ note }) => note ?? []);
  }

  /** Whether another site may see the item with this title. */
  has(title: string): boolean {
    const [kind, name = ""] = title.split(" ");
    if (title !== `${kind} ${name}`) return false;
    if (kind === "key") return name === anonymousName || this.#shared().has(name);
    return this.#options.keys.state.documents.has(`${kind}/${name}`);
  }

  /** The names of the shared keys whose rights depend on the item with this title. */
  dependentsOf(title: string): string[] {
    const hasPolicy = (names: readonly string[] = []) => names.some((name) => title === `policy ${name}`);
    const groups = this.#options.documents
      .list()
      .filter(
        ({ kind, name, text }) =>
          kind === "group" && (title === `group ${name}` || hasPolicy(parseGroup(text).policies)),
      );
    return [...this.#shared().values()].flatMap((key) => {
      const isMember = groups.some(({ name }) => groupsOfUser(key).includes(name));
      const isDependent = title === `key ${key.name}` || hasPolicy(key.policies) || isMember;
      return isDependent && key.name !== anonymousName ? key.name : [];
    });
  }

  #shared() {
    const { revision } = this.#options.keys;
    if (this.#known?.revision !== revision) this.#known = { revision, keys: sharedKeys(this.#options) };
    return this.#known.keys;
  }
}

function sharedKeys({ keys, documents }: RightsOptions) {
  const ofKind = (kind: string) => documents.list().filter((document) => document.kind === kind);
  return sharedUsers({
    keys: keys.list().map(({ name, rules, enabled, pairs, expiresAtMs, gateway, identity }) => ({
      ...identity,
      name,
      allow: rules,
      enabled,
      pairs,
      expiresAt: expiresAtMs,
      isGateway: gateway !== undefined,
      trust: identity?.trust && roleTrustOf(identity.trust),
    })),
    groups: ofKind("group").map(({ name, text }) => {
      const { rules, policies } = parseGroup(text);
      return { name, allow: rules, policies };
    }),
    policies: ofKind("policy").map(({ name, text }) => ({ name, policy: text })),
  }).keys;
}
