/**
 * What the revocation of a key ends (PROTOCOL.md, "Revocations"). Its service accounts lose their secrets with it. Other
 * keys that it has made are only disabled: most belong to honest people, who must be able to keep their secrets.
 */
import { anonymousName, isOfClusterSecret, type KeyPair } from "@quorumfs/core";
import type { RevokeAccessKeyResponse } from "@quorumfs/proto";
import type { AccessState, StoredKey } from "./access-state.js";
import { rowsToOverruleApply } from "./applied-files.js";
import { madeBy } from "./makers.js";
import { hasOperator, mayOperate } from "./operators.js";
import { type CertifiedNode, suspectRows } from "./suspect-nodes.js";

/** Holds the time of the last revocation of an operator. Join tokens are signed with it, and so end with it. */
const tokensRow = "tokens-revoked";

export type RevocationOutcome = Omit<RevokeAccessKeyResponse, "revokedAtMs">;

export interface RevocationTerms {
  readonly revokedAtMs: number;
  /** Keys that it made before this time stay as they are. */
  readonly sinceMs?: number | undefined;
  /** The caller's key, which stays as it is. */
  readonly caller?: string | undefined;
  readonly machinesPair: KeyPair | undefined;
  readonly members: readonly CertifiedNode[];
  readonly wallMs: number;
}

export function planRevocation(
  state: AccessState,
  stored: StoredKey,
  terms: RevocationTerms,
): { keys: Map<string, StoredKey>; rows: Map<string, Uint8Array | undefined>; outcome: RevocationOutcome } {
  const { revokedAtMs, sinceMs = defaultSinceMs(stored, terms), caller, machinesPair, members, wallMs } = terms;
  const { name } = stored.key;
  const revoked = revokedUpTo(stored, revokedAtMs);
  const keys = new Map([[name, revoked]]);
  const present = (names: readonly string[]) => names.flatMap((one) => state.keys.get(one) ?? []);
  // DataNodes may report a revocation late. The thief can have made accounts until now, or until the next secret.
  const accountsEndMs = Math.min(wallMs, ...revoked.key.pairs.map(({ createdAtMs }) => createdAtMs - 1));
  const accounts = present(state.accountsOf((parent) => parent === name))
    .filter(({ key }) => key.pairs.some(({ createdAtMs }) => createdAtMs <= accountsEndMs))
    .map((account) => revokedUpTo(account, accountsEndMs));
  for (const account of accounts) keys.set(account.key.name, account);

  const working = (names: readonly string[]) =>
    present(names).filter(({ key }) => key.enabled && key.identity?.parent !== name && !keys.has(key.name));
  const spared = [...state.keys.values()].flatMap(({ key, secrets }) => {
    if (key.name === caller) return [caller, key.identity?.parent || caller];
    return machinesPair && secrets.has(machinesPair.accessKey) ? key.name : [];
  });
  const certificates = members.flatMap(({ certificateId }) => certificateId || []);
  const made = madeBy(state, stored.key, { sinceMs, spared, members: certificates });
  const disabled = working(made.keys);
  const withChanges = () => Array.from(state.keys, ([one, before]) => keys.get(one) ?? before);
  for (const one of disabled) keys.set(one.key.name, { ...one, key: { ...one.key, enabled: false } });
  // Only without a caller, or with one that is no operator by its own rules. The oldest is least likely the thief's.
  if (disabled.length > 0 && !hasOperator(withChanges(), wallMs)) {
    const operators = disabled.filter((one) => hasOperator([one], wallMs));
    keys.delete(operators.sort((a, b) => a.key.createdAtMs - b.key.createdAtMs)[0]?.key.name ?? "");
  }

  const namesOf = (some: readonly StoredKey[]) => some.map(({ key }) => key.name).sort();
  const endsTokens = [...keys.values()].some(({ key }) => mayOperate(state, key));
  const rows = new Map([...suspectRows(made.dataNodes, true), ...rowsToOverruleApply(state, [name, ...made.keys])]);
  if (endsTokens) rows.set(tokensRow, Buffer.from(String(wallMs)));
  return {
    keys,
    rows,
    outcome: {
      revokedAccounts: namesOf(accounts),
      disabledKeys: namesOf(disabled.filter(({ key }) => keys.has(key.name))),
      keptKeys: namesOf(working(madeBy(state, stored.key, { sinceMs: 0 }).keys)),
      suspectNodes: members.filter(({ certificateId }) => made.dataNodes.includes(certificateId)).map(({ id }) => id),
      suspectSuperNodes: made.superNodes.toSorted(),
    },
  };
}

/**
 * What a key made before its previous revocation has been dealt with. And the key of an earlier cluster secret has made
 * nearly all others, and is revoked after each change of that secret.
 */
function defaultSinceMs({ key, secrets }: StoredKey, { machinesPair }: RevocationTerms): number {
  const wasOfMachines =
    key.name === "admin" || [...secrets].some(([accessKey, secretKey]) => isOfClusterSecret({ accessKey, secretKey }));
  return machinesPair && wasOfMachines ? Infinity : key.revokedAtMs;
}

/** `anonymous` has no secret, and is disabled instead. */
export function revokedUpTo({ key, secrets }: StoredKey, atMs: number): StoredKey {
  const pairs = key.pairs.filter(({ createdAtMs }) => createdAtMs > atMs);
  const enabled = key.enabled && key.name !== anonymousName;
  return {
    key: { ...key, enabled, pairs, revokedAtMs: Math.max(key.revokedAtMs, atMs) },
    secrets: new Map([...secrets].filter(([accessKey]) => pairs.some((pair) => pair.accessKey === accessKey))),
  };
}

/** Empty until an operator has been revoked. If the row is damaged, tokens are signed with that fact instead. */
export function tokenEpochOf(state: AccessState): string {
  try {
    return state.rowNames(tokensRow).length > 0 ? Buffer.from(state.row(tokensRow)).toString() : "";
  } catch {
    return "damaged";
  }
}
