import { QuorumError } from "../errors.js";
import type { AccessCredential } from "./access-key-set.js";
import { isAllowedInCluster } from "./access-rule.js";

type Credentials = readonly AccessCredential[];

/**
 * Until when somebody can operate the cluster with these credentials; 0 if nobody can. Only a user's own rule counts,
 * since policies and groups can change, and a role depends on its provider.
 */
export function operableUntilMs(credentials: Credentials): number {
  return credentials
    .filter(({ isEnabled, rules }) => isEnabled && isAllowedInCluster(rules, "operate"))
    .filter(({ identity }) => !identity?.trust && !identity?.limit)
    .reduce((latestMs, { expiresAtMs = Infinity }) => Math.max(latestMs, expiresAtMs), 0);
}

/**
 * Refuses a change to a key that would leave the cluster without an operator, now or when the other keys expire.
 *
 * @throws QuorumError `precondition_failed`
 */
export function checkNoLockout(name: string, { before, after }: Record<"before" | "after", Credentials>): void {
  if (operableUntilMs(after) >= operableUntilMs(before)) return;
  throw new QuorumError({
    code: "precondition_failed",
    message:
      `without access key ${name}, nobody could operate this cluster; ` +
      "first create another key that does not expire: quorumfs key create NAME --allow 'all,operate:*'",
  });
}

/** The refusal of a change after which the machines of `quorumfs-server` could not start. */
export function machinesNeedKey(name: string): QuorumError {
  const message =
    `the machines log in with access key ${name}, which belongs to the cluster secret; ` +
    "first restart them with a new secret from `quorumfs secret --key NAME`";
  return new QuorumError({ code: "precondition_failed", message });
}
