/** Keeps changes to access keys from locking out the operator, or the machines of `quorumfs-server`. */
import {
  type AccessCredential,
  checkNoLockout,
  everyBucket,
  isAllowed,
  type KeyPair,
  machinesNeedKey,
  operableUntilMs,
} from "@quorumfs/core";
import type { AccessKeySecrets } from "@quorumfs/proto";
import { accessKeySetOf } from "@quorumfs/security";

type Keys = readonly AccessKeySecrets[];

export function hasOperator(keys: Keys, wallMs: number): boolean {
  return wallMs < operableUntilMs(credentialsOf(keys));
}

/**
 * @param keys all keys, before and after the change to the named one
 * @param machinesPair the pair that is derived from the cluster secret, if there is one
 * @throws QuorumError `precondition_failed`
 */
export function checkOperatorsRemain(
  name: string,
  keys: Record<"before" | "after", Keys>,
  machinesPair: KeyPair | undefined,
): void {
  const [before, after] = [credentialsOf(keys.before), credentialsOf(keys.after)];
  // The machines make join tokens, and create the buckets that their settings name.
  const servesMachines = ({ accessKey, secretKey, rules }: AccessCredential): boolean =>
    accessKey === machinesPair?.accessKey &&
    secretKey === machinesPair.secretKey &&
    isAllowed(rules, { right: "admin", bucket: everyBucket });
  if (operableUntilMs(after.filter(servesMachines)) < operableUntilMs(before.filter(servesMachines))) {
    throw machinesNeedKey(name);
  }
  checkNoLockout(name, { before, after });
}

function credentialsOf(keys: Keys): readonly AccessCredential[] {
  return accessKeySetOf({ clusterId: "", revision: 0, keys: [...keys], dayKeys: [] }).credentials;
}
