/**
 * The room for keys, and that for policies and groups, is shared by the whole cluster. Through `mc admin`, callers who
 * may not operate can fill it too, so each user has a share, and the end of it is kept for operators.
 */
import { formatBytes, invalidArgument, mayInCluster } from "@quorumfs/core";
import type { AccessKey } from "@quorumfs/proto";
import { bytesOfKey } from "../access/access-state.js";
import type { AdminCall } from "./admin-call.js";

/** About a thousand keys. */
const reserveBytes = 256 * 1024;
/** A hundred service accounts with a policy of 1 KiB each. */
const accountsBytesMax = 128 * 1024;

/** @throws QuorumError `invalid_argument`, since clients would repeat a call that fails with `resource_exhausted` */
export function requireRoom({ keys, caller }: AdminCall, kind: "keys" | "documents"): void {
  if (keys.state.freeBytes(kind) >= reserveBytes || mayInCluster(caller, "operate")) return;
  const what = kind === "keys" ? "access keys" : "policies and groups";
  throw invalidArgument(`the cluster's last room for ${what} is kept for operators; delete some that are not needed`);
}

/**
 * For a call that creates a service account of `owner`, or changes `account`. One that adds nothing always passes.
 *
 * @throws QuorumError `invalid_argument`
 */
export function requireRoomForAccount(call: AdminCall, owner: AccessKey, account?: AccessKey): void {
  const { keys, caller, request } = call;
  const growth = (given: string | undefined, before = "") =>
    given === undefined ? 0 : Buffer.byteLength(given) - Buffer.byteLength(before);
  const addedBytes =
    growth(request.policy, account?.identity?.limit) +
    growth(request.secretKey, account && keys.get(account.name).secrets.get(request.name)) +
    growth(request.label, account?.label) +
    growth(request.description, account?.description);
  if ((account && addedBytes <= 0) || mayInCluster(caller, "operate")) return;
  requireRoom(call, "keys");
  const accounts = [...keys.state.keys.values()].filter(({ key }) => key.identity?.parent === owner.name);
  if (accounts.reduce((bytes, stored) => bytes + bytesOfKey(stored), addedBytes) <= accountsBytesMax) return;
  throw invalidArgument(
    `the service accounts of a user can have ${formatBytes(accountsBytesMax)} together; remove some, or shorten their policies`,
  );
}
