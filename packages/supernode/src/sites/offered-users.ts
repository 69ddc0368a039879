/** This cluster's keys as another site may see them. */
import { isSiteKeyName, parseGroup, sharedUsers, sitePolicyName } from "@quorumfs/core";
import { AccessKey } from "@quorumfs/proto";
import { roleTrustOf } from "@quorumfs/security";
import type { StoredKey } from "../access/access-state.js";
import type { RightsOptions } from "./rights.js";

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
      // Release 0.4.0 would copy that policy, and so confine the users at their own site.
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
