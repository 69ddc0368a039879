/** Decodes the cluster's access keys from the SuperNode's messages. */
import { hash } from "node:crypto";
import {
  type AccessCredential,
  type AccessDocument,
  type AccessKeySet,
  type AccessRule,
  anonymousName,
  type Identities,
  type KeyIdentity,
  parseAccessRule,
  QuorumError,
  type RoleTrust,
} from "@quorumfs/core";
import type {
  AccessKeySecrets,
  DayKeys,
  KeyIdentity as KeyIdentityMessage,
  RoleTrust as RoleTrustMessage,
  WatchAccessKeysResponse,
} from "@quorumfs/proto";

const dayKeyBytes = 32;

/** Puts the pages and the changes of one WatchAccessKeys stream together. */
export class AccessKeyStream {
  readonly #credentials = new Map<string, readonly AccessCredential[]>();
  readonly #documents = new Map<string, AccessDocument>();
  #anonymousRules: readonly AccessRule[] = [];

  /** @returns undefined if the revision has more pages */
  add(response: WatchAccessKeysResponse): AccessKeySet | undefined {
    const { clusterId, revision, keys, dayKeys, machinesAccessKey, changes } = response;
    for (const name of changes?.isPartial ? changes.deletedKeys : [...this.#credentials.keys()]) {
      this.#credentials.delete(name);
      if (name === anonymousName) this.#anonymousRules = [];
    }
    if (!changes?.isPartial) this.#documents.clear();
    const dayKeysByAccessKey = new Map(dayKeys.map((days) => [days.accessKey, days]));
    for (const stored of keys) {
      if (!stored.key) continue;
      const { name, enabled, rules } = stored.key;
      this.#credentials.set(name, credentialsOf(stored, dayKeysByAccessKey, machinesAccessKey));
      if (name === anonymousName) this.#anonymousRules = enabled ? parseKnownRules(rules) : [];
    }
    for (const { kind, name, text } of changes?.documents ?? []) {
      if (text === "") this.#documents.delete(`${kind}/${name}`);
      else this.#documents.set(`${kind}/${name}`, { kind, name, text });
    }
    if (changes?.hasMore) return undefined;
    return {
      clusterId,
      revision,
      credentials: [...this.#credentials.values()].flat(),
      anonymousRules: this.#anonymousRules,
      ...(this.#documents.size > 0 && { documents: [...this.#documents.values()] }),
    };
  }
}

/** For a message that holds the whole set. */
export function accessKeySetOf(response: WatchAccessKeysResponse): AccessKeySet {
  const set = new AccessKeyStream().add(response);
  if (set) return set;
  throw new RangeError("the set of access keys has more pages");
}

/** `secrets` is empty for a DataNode, which gets day keys instead. */
function credentialsOf(
  { key, secrets }: AccessKeySecrets,
  dayKeys: ReadonlyMap<string, DayKeys>,
  machinesAccessKey: string | undefined,
): AccessCredential[] {
  if (!key) return [];
  const { name, enabled, pairs, revokedAtMs, createdAtMs: keyCreatedAtMs } = key;
  const rules = parseKnownRules(key.rules);
  const identity = key.identity && keyIdentityOf(key.identity);
  return pairs.map(({ accessKey, createdAtMs, expiresAtMs, loopbackOnly }) => {
    const days = dayKeys.get(accessKey);
    return {
      accessKey,
      secretKey: secrets.get(accessKey) ?? "",
      name,
      rules,
      isEnabled: enabled,
      createdAtMs,
      keyCreatedAtMs,
      revokedAtMs,
      expiresAtMs: expiresAtMs === 0 ? undefined : expiresAtMs,
      ...(accessKey === machinesAccessKey && { isOfClusterSecret: true }),
      ...(loopbackOnly && { loopbackOnly }),
      ...(days && { dayKeys: keysByDay(days) }),
      ...(identity && { identity }),
    };
  });
}

export function keyIdentityOf(message: KeyIdentityMessage): KeyIdentity {
  const { groups, policies, parent, parentCreatedAtMs, limit, trust } = message;
  return {
    groups,
    policies,
    ...(parent !== "" && { parent: { name: parent, createdAtMs: parentCreatedAtMs } }),
    ...(limit !== "" && { limit }),
    ...(trust && { trust: roleTrustOf(trust) }),
  };
}

/** Leaves the client secret out. */
export function roleTrustOf(message: RoleTrustMessage): RoleTrust {
  const { issuer, audience, subjects, jwks, groupsClaim, groupByClaim, login, scopes } = message;
  const mapping = Object.fromEntries([...groupByClaim].sort(([a], [b]) => (a < b ? -1 : 1)));
  return {
    issuer,
    audience,
    subjects,
    ...(jwks !== "" && { jwks }),
    groupsClaim,
    groupByClaim: mapping,
    login,
    scopes,
  };
}

/** Changes whenever the key's groups, policies, limit or trust do. Undefined if it has none. */
export function identityDigestOf(identities: Identities, key: Parameters<Identities["textOf"]>[0]): string | undefined {
  return key.identity && hash("sha256", identities.textOf(key), "base64url").slice(0, 16);
}

function keysByDay({ firstDay, keys }: DayKeys): ReadonlyMap<number, Uint8Array> {
  return new Map(
    Array.from({ length: keys.length / dayKeyBytes }, (_, index) => [
      firstDay + index,
      keys.subarray(index * dayKeyBytes, (index + 1) * dayKeyBytes),
    ]),
  );
}

/** Rules only grant access, so it is safe to skip a rule from a newer SuperNode that we cannot parse. */
function parseKnownRules(texts: readonly string[]): readonly AccessRule[] {
  return texts.flatMap((text) => {
    try {
      return [parseAccessRule(text)];
    } catch (thrown) {
      if (QuorumError.from(thrown).code === "invalid_argument") return [];
      throw thrown;
    }
  });
}
