/**
 * A DataNode that has joined with the token of a key that is revoked later may be the thief's. It may also hold the only
 * copies of files, so it stays a member until an operator confirms or removes it. Its certificate is marked, and not its
 * number: a certificate that is no member's can then no longer join.
 */
import { QuorumError } from "@quorumfs/core";
import type { Member } from "../cluster/member.js";
import type { AccessState } from "./access-state.js";

export type CertifiedNode = Pick<Member, "id" | "certificateId">;

/** A row is named `suspect/CERTIFICATE`. */
const prefix = "suspect/";

export function suspectRows(
  certificateIds: readonly string[],
  isSuspect: boolean,
): Map<string, Uint8Array | undefined> {
  return new Map(certificateIds.map((id) => [prefix + id, isSuspect ? Uint8Array.of(1) : undefined]));
}

export function suspectsAmong(state: AccessState, members: readonly CertifiedNode[]): CertifiedNode[] {
  const rows = new Set(state.rowNames(prefix));
  return members.filter(({ certificateId }) => rows.has(prefix + certificateId));
}

/** @throws QuorumError `permission_denied` */
export function requireUnsuspected(state: AccessState, certificateId: string, members: readonly CertifiedNode[]): void {
  if (members.some((member) => member.certificateId === certificateId)) return;
  if (!state.rowNames(prefix).includes(prefix + certificateId)) return;
  const message =
    "this DataNode got its certificate through an access key that was revoked; to join, delete tls/ in its data " +
    "directory, and start it with --join and a token from `quorumfs token`";
  throw new QuorumError({ code: "permission_denied", message });
}
