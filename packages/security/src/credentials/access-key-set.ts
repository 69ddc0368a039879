import { type AccessKeySet, type AccessRule, anonymousName, parseAccessRule, QuorumError } from "@quorumfs/core";
import type { WatchAccessKeysResponse } from "@quorumfs/proto";

const dayKeyBytes = 32;

/** Decodes the cluster's access keys from the SuperNode's response. */
export function accessKeySetOf(response: WatchAccessKeysResponse): AccessKeySet {
  const { clusterId, revision, keys, dayKeys, machinesAccessKey } = response;
  // `secrets` is empty for a DataNode, which gets day keys instead.
  const decodedKeys = keys.flatMap(({ key, secrets }) =>
    key ? [{ ...key, rules: parseKnownRules(key.rules), secrets }] : [],
  );
  const anonymous = decodedKeys.find(({ name, enabled }) => name === anonymousName && enabled);
  const dayKeysByAccessKey = new Map(dayKeys.map((days) => [days.accessKey, days]));
  return {
    clusterId,
    revision,
    credentials: decodedKeys.flatMap(
      ({ name, rules, enabled, pairs, secrets, revokedAtMs, createdAtMs: keyCreatedAtMs }) =>
        pairs.map(({ accessKey, createdAtMs, expiresAtMs }) => {
          const days = dayKeysByAccessKey.get(accessKey);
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
            ...(days && { dayKeys: keysByDay(days) }),
          };
        }),
    ),
    anonymousRules: anonymous?.rules ?? [],
  };
}

function keysByDay(days: WatchAccessKeysResponse["dayKeys"][number]): ReadonlyMap<number, Uint8Array> {
  const { firstDay, keys } = days;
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
