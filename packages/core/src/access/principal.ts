/** The identity of a caller, and what it may do. */
import { QuorumError } from "../errors.js";
import {
  type AccessRequest,
  type AccessRule,
  type ClusterRight,
  isAllowed,
  isAllowedInCluster,
  isBucketVisible,
  type Right,
} from "./access-rule.js";

/**
 * - `datanode`, `supernode`, `gateway`: proved by a certificate.
 * - `key`: a caller with an access key, or with a client certificate for that key. `rules` are replaced when
 *   the key changes, also for streams that are open.
 * - `anonymous`: over TLS, but without a key; `rules` are what everybody may do.
 * - `trusted`: any caller of a cluster that has no TLS, or does not insist on it yet.
 */
export type Principal =
  | { readonly kind: "datanode"; readonly node: number | undefined; readonly certificateId: string }
  | { readonly kind: "supernode" | "gateway"; readonly certificateId: string }
  | { readonly kind: "key"; readonly name: string; readonly rules: readonly AccessRule[] }
  | { readonly kind: "anonymous"; readonly rules: readonly AccessRule[] }
  | { readonly kind: "trusted" };

/**
 * Whether a caller may access a bucket or its files. A call without a principal, which no guard has checked, is denied.
 */
export function mayAccess(principal: Principal | undefined, request: AccessRequest): boolean {
  switch (principal?.kind) {
    case "trusted":
    case "supernode":
    case "datanode":
    case "gateway":
      return true;
    case "key":
    case "anonymous":
      return isAllowed(principal.rules, request);
    case undefined:
      return false;
  }
}

/** Whether a caller may see or change the cluster itself. */
export function mayInCluster(principal: Principal | undefined, right: ClusterRight): boolean {
  switch (principal?.kind) {
    case "trusted":
    case "supernode":
      return true;
    case "datanode":
    case "gateway":
      return right === "observe";
    case "key":
    case "anonymous":
      return isAllowedInCluster(principal.rules, right);
    case undefined:
      return false;
  }
}

/** Whether a caller may know that the bucket exists. */
export function maySee(principal: Principal | undefined, bucket: string): boolean {
  const isLimited = principal?.kind === "key" || principal?.kind === "anonymous";
  if (!isLimited) return principal !== undefined;
  return isBucketVisible(principal.rules, bucket) || isAllowedInCluster(principal.rules, "observe");
}

const verbs: Readonly<Partial<Record<Right, string>>> = {
  admin: "create or delete",
  purge: "purge versions of",
  bypass: "bypass the retention of",
};

/**
 * Call this before any lookup, so that the answer does not reveal whether the bucket or file exists.
 *
 * @throws QuorumError `permission_denied`
 */
export function requireAccess(principal: Principal | undefined, request: AccessRequest): void {
  if (mayAccess(principal, request)) return;
  const { right, bucket, path = "" } = request;
  const verb = verbs[right] ?? right;
  throw notAllowed(principal, `to ${verb} ${path === "" ? `bucket ${bucket}` : `${bucket}/${path}`}`);
}

/** The error for a caller that lacks a permission. */
export function notAllowed(principal: Principal | undefined, what: string): QuorumError {
  const message = `${describePrincipal(principal)} is not allowed ${what}`;
  return new QuorumError({ code: "permission_denied", message });
}

/** For logs and answers: `access key ci`, `DataNode 3`. */
export function describePrincipal(principal: Principal | undefined): string {
  switch (principal?.kind) {
    case "key":
      return `access key ${principal.name}`;
    case "datanode":
      return principal.node === undefined ? "a DataNode that has not joined yet" : `DataNode ${principal.node}`;
    case "supernode":
      return "the SuperNode";
    case "gateway":
      return "a gateway";
    case "trusted":
    case "anonymous":
    case undefined:
      return "a caller without an access key";
  }
}
