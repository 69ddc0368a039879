/** Keeps changes to access keys from locking out the operator, or the machines of `quorumfs-server`. */
import {
  type AccessCredential,
  checkNoLockout,
  compileStoredPolicy,
  everyBucket,
  isAllowed,
  isAllowedInCluster,
  type KeyPair,
  machinesNeedKey,
  operableUntilMs,
  parseAccessRule,
  parseGroup,
} from "@quorumfs/core";
import type { AccessKey, AccessKeySecrets } from "@quorumfs/proto";
import { accessKeySetOf } from "@quorumfs/security";
import type { AccessState } from "./access-state.js";

type Keys = readonly AccessKeySecrets[];

export function hasOperator(keys: Keys, wallMs: number): boolean {
  return wallMs < operableUntilMs(credentialsOf(keys));
}

/** Whether the rights of a key or a group include operating, in any way and under any condition. */
export function mayOperate(state: AccessState, holder: AccessKey | { readonly group: string }): boolean {
  const key = "group" in holder ? undefined : (state.keys.get(holder.identity?.parent ?? "")?.key ?? holder);
  const { groups: own = [], trust } = key?.identity ?? {};
  const textOf = (kind: string, name: string) => state.documents.get(`${kind}/${name}`)?.text;
  const groups = ("group" in holder ? [holder.group] : [...own, ...(trust?.groupByClaim.values() ?? [])])
    .flatMap((name) => textOf("group", name) ?? [])
    .map(parseGroup);
  const rules = [key, ...groups].flatMap((one) => one?.rules ?? []).map(parseAccessRule);
  const statements = [key?.identity, ...groups]
    .flatMap((one) => one?.policies ?? [])
    .flatMap((name) => compileStoredPolicy(textOf("policy", name), { title: name }));
  return isAllowedInCluster(rules, "operate") || statements.some(({ makesOperator }) => makesOperator);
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
