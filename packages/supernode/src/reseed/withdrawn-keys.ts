/**
 * An old copy of the store has keys that were deleted, disabled, rotated or limited since. With TLS, the DataNodes know
 * which. They have no secrets, so a reseed cannot repeat those changes, and disables the keys instead.
 */
import {
  anonymousName,
  type Disk,
  everyBucket,
  fileOfPrefix,
  Identities,
  type KeyPair,
  type Log,
  parseAccessRule,
  prefixCovers,
  QuorumError,
  type TableWrite,
} from "@quorumfs/core";
import type { AccessKey, Cluster, RememberedKeys } from "@quorumfs/proto";
import { identityDigestOf, keyIdentityOf } from "@quorumfs/security";
import { KeyStore } from "../access/key-store.js";
import { checkOperatorsRemain } from "../access/operators.js";
import type { NodeMemory } from "./memory.js";
import { descendsFrom } from "./merge.js";

interface WithdrawalOptions {
  /** The view in the store. */
  readonly view: Cluster;
  readonly machinesPair: KeyPair | undefined;
  readonly disk: Disk;
  readonly log: Log;
}

/** @returns the writes that disable the keys, and what to tell the operator */
export function planWithdrawals(
  memories: readonly NodeMemory[],
  options: WithdrawalOptions,
): { readonly writes: readonly TableWrite[]; readonly warnings: readonly string[] } {
  const store = new KeyStore(options);
  const { keys, documents, revision } = store.read();
  const identities = new Identities(documents);
  // The old copy has the higher revision if it has changed a key since the restore.
  const [known] = memories
    .filter((memory) => (memory.keys?.revision ?? 0) > revision || !descendsFrom(options.view, memory.cluster))
    .flatMap((memory) => memory.keys ?? [])
    .sort((a, b) => b.revision - a.revision);
  const writes: TableWrite[] = [];
  const warnings: string[] = [];
  let before = keys;
  for (const [index, { key, secrets }] of keys.entries()) {
    if (!known || !key?.enabled || !isWithdrawn(key, known, identities)) continue;
    const { name } = key;
    const disabled = { key: { ...key, enabled: false }, secrets };
    const after = before.with(index, disabled);
    const finding = `access key ${name} was deleted, disabled, rotated or limited after the snapshot`;
    try {
      checkOperatorsRemain(name, { before, after }, options.machinesPair);
    } catch (thrown) {
      warnings.push(`${finding}, but WORKS AGAIN: ${QuorumError.from(thrown).message}`);
      continue;
    }
    before = after;
    // The smallest step, so that a gateway keeps its newer keys, of whose secrets it has the only copy.
    writes.push(...store.writesFor({ keys: new Map([[name, disabled]]) }, revision + 1));
    warnings.push(`${finding}, and is now disabled`);
  }
  return { writes, warnings };
}

function isWithdrawn(
  key: AccessKey,
  { revision, pairs, anonymousRules }: RememberedKeys,
  identities: Identities,
): boolean {
  // A revision is the time of the last change, which tells nothing of later keys, nor of pairs that had expired.
  if (key.createdAtMs > revision) return false;
  if (key.name === anonymousName) return !allowsAll(anonymousRules, key);
  // Whether other policies allow less cannot be told, so any change of them counts.
  const digest = identityDigestOf(identities, {
    name: key.name,
    rules: [],
    identity: key.identity && keyIdentityOf(key.identity),
  });
  return key.pairs.some(({ accessKey, createdAtMs, expiresAtMs }) => {
    const endMs = expiresAtMs || Infinity;
    if (endMs <= revision) return false;
    const known = pairs.find((pair) => pair.accessKey === accessKey && pair.createdAtMs === createdAtMs);
    return (
      !known ||
      known.identityDigest !== digest ||
      (known.expiresAtMs || Infinity) < endMs ||
      !allowsAll(known.rules, key)
    );
  });
}

function allowsAll(texts: readonly string[], key: AccessKey): boolean {
  const rules = texts.map(parseAccessRule);
  return key.rules.map(parseAccessRule).every(({ rights, bucket, prefix }) => {
    const covering = rules.filter(
      (rule) =>
        [bucket, everyBucket].includes(rule.bucket) &&
        prefix.startsWith(rule.prefix) &&
        prefixCovers(rule.prefix, fileOfPrefix(prefix) ?? prefix),
    );
    return rights.every((right) => covering.some((rule) => rule.rights.includes(right)));
  });
}
