/** Finds the accounts that the SuperNode would refuse, before any is written (ACCESS.md, "Limits"). */
import type { ExportedAccessKey, GroupInfo } from "@quorumfs/client";
import { storedBytesOf } from "@quorumfs/client/keys";
import { accessBytesMax, attachedNamesMax, refused } from "@quorumfs/core";

/** A key, a group, or the text of a policy. */
export type Account = ExportedAccessKey | Omit<GroupInfo, "name"> | string;

export interface AccountWrite {
  /** Such as `group/staff`. */
  readonly id: string;
  readonly subject: string;
  /** Absent for a removal. */
  readonly account?: Account;
}

/**
 * @param present by id
 * @param writes in their order, since room that is freed later does not help
 * @throws QuorumError `precondition_failed`
 */
export function checkAccountLimits(present: ReadonlyMap<string, Account>, writes: readonly AccountWrite[]): void {
  const bytes = { "access keys": 0, "policies and groups": 0 };
  const kindOf = (id: string) => (id.startsWith("key/") ? "access keys" : "policies and groups");
  for (const [id, account] of present) bytes[kindOf(id)] += bytesOf(id, account);
  const reasons = new Set(writes.flatMap(excessNamesOf));
  for (const { id, account } of writes) {
    const kind = kindOf(id);
    const addedBytes = bytesOf(id, account) - bytesOf(id, present.get(id));
    bytes[kind] += addedBytes;
    if (addedBytes > 0 && bytes[kind] > accessBytesMax)
      reasons.add(`the cluster's ${kind} would take more than ${accessBytesMax / 2 ** 20} MiB`);
  }
  if (reasons.size === 0) return;
  throw refused(`${[...reasons].join("; ")}; remove some in the source`);
}

function excessNamesOf({ subject, account }: AccountWrite): string[] {
  if (typeof account !== "object") return [];
  const attached = { policies: account.policies ?? [], groups: ("groups" in account && account.groups) || [] };
  return Object.entries(attached)
    .filter(([, { length }]) => length > attachedNamesMax)
    .map(([what, { length }]) => `${subject} has ${length} ${what}, and can have ${attachedNamesMax}`);
}

function bytesOf(id: string, account: Account | undefined): number {
  if (account === undefined) return 0;
  if (typeof account === "string") return Buffer.byteLength(id + account);
  if ("pairs" in account) return storedBytesOf(account);
  const { allow: rules, policies, disabled } = account;
  return bytesOf(id, JSON.stringify({ rules, policies, ...(disabled && { disabled }) }));
}
