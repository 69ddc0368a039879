/** The caller of the native protocol, and what it may do. */
import { QuorumError } from "../errors.js";
import { isInternalBucket } from "../file/bucket-name.js";
import type { Sharer } from "../flow/shares.js";
import { actionNeeds } from "../policy/actions.js";
import { decide, type Decision, describeDecision, hasBusinessIn, noPolicy } from "../policy/decide.js";
import { type ActionRequest, type Identity, type Origin, type Policy, principalsOf } from "../policy/question.js";
import type { ClusterRight } from "./access-rule.js";

/**
 * - `datanode`, `supernode`, `gateway`: proved by a certificate.
 * - `key`: a caller with an access key, a session, or a client certificate for a key. It is replaced when the key or
 *   its policies change, also for streams that are open.
 * - `anonymous`: over TLS, but without a key; `rules` are what everybody may do.
 * - `trusted`: any caller of a cluster that has no TLS, or does not insist on it yet.
 */
export type Principal =
  | { readonly kind: "datanode"; readonly node: number | undefined; readonly certificateId: string }
  | { readonly kind: "supernode" | "gateway"; readonly certificateId: string }
  | (Client & { readonly kind: "key"; readonly name: string })
  | (Client & { readonly kind: "anonymous" })
  | { readonly kind: "trusted" };

interface Client extends Identity {
  readonly surroundings?: Surroundings;
}

/** What a decision needs besides the caller and the request. */
export interface Surroundings {
  /** A request must be allowed from each of them. The console's has two: its own, and that of the browser. */
  readonly origins: readonly Origin[];
  wallMs(): number;
  /** @throws QuorumError `unavailable` if this node has not received it yet */
  bucketPolicy(bucket: string): Policy;
  hasPublicBucket(): boolean;
}

const unknownSurroundings: Surroundings = {
  origins: [{ address: undefined, isEncrypted: true }],
  wallMs: () => 0,
  bucketPolicy: () => noPolicy,
  hasPublicBucket: () => false,
};

const allowedToNodes: Decision = {
  outcome: "allowed",
  statement: { source: "the cluster", text: "" },
  isByBucket: false,
};
const notAllowedAtAll: Decision = { outcome: "not allowed" };
/** Some things need no Allow, but only that nothing forbids them, so `not allowed` must not hide another refusal. */
const strictness: Readonly<Record<Decision["outcome"], number>> = {
  allowed: 0,
  "not allowed": 1,
  limited: 2,
  denied: 3,
};

/** A call without a principal, which no guard has checked, is refused. */
export function decideFor(principal: Principal | undefined, request: ActionRequest): Decision {
  switch (principal?.kind) {
    case "trusted":
    case "supernode":
      return allowedToNodes;
    case "datanode":
    case "gateway":
      return request.action === "quorumfs:Operate" ? notAllowedAtAll : allowedToNodes;
    case "key":
    case "anonymous": {
      const { surroundings = unknownSurroundings } = principal;
      const policy = request.bucket === undefined ? noPolicy : surroundings.bucketPolicy(request.bucket);
      let strictest: Decision | undefined;
      for (const origin of surroundings.origins) {
        const decision = decide({ identity: principal, request, origin, wallMs: surroundings.wallMs() }, policy);
        if (!strictest || strictness[decision.outcome] > strictness[strictest.outcome]) strictest = decision;
      }
      return strictest ?? notAllowedAtAll;
    }
    case undefined:
      return notAllowedAtAll;
  }
}

export function may(principal: Principal | undefined, request: ActionRequest): boolean {
  return decideFor(principal, request).outcome === "allowed";
}

/** Whether a caller may see or change the cluster itself. */
export function mayInCluster(principal: Principal | undefined, right: ClusterRight): boolean {
  return may(principal, { action: right === "observe" ? "quorumfs:Observe" : "quorumfs:Operate" });
}

/** Each subject of a role has a share of its own. The holder of a key names its sessions itself, so those have none. */
export function sharerOf(principal: Principal | undefined): Sharer {
  const isOperator = () => mayInCluster(principal, "operate");
  if (principal?.kind !== "key") return { user: principal?.kind ?? "", isOperator };
  const [owner = ""] = principalsOf(principal);
  const subject = principal.session?.claims?.["jwt:sub"];
  // Applications on an operator's limited service accounts must not use up the operator's own reserve.
  const part = subject ?? (principal.limits?.length ? "limited" : undefined);
  return { user: part === undefined ? owner : `${owner}/${part}`, isOperator };
}

/** Whether a caller may know that the bucket exists. */
export function maySee(principal: Principal | undefined, bucket: string): boolean {
  if (principal?.kind !== "key" && principal?.kind !== "anonymous") return principal !== undefined;
  if (hasBusinessIn(principal, bucket, principal.surroundings?.bucketPolicy(bucket) ?? noPolicy)) return true;
  return (
    mayInCluster(principal, "observe") ||
    (!isInternalBucket(bucket) && may(principal, { action: "s3:ListAllMyBuckets" }))
  );
}

/** Whether anything but rules can have a say for this caller in the bucket. */
export function isUnderPolicies(principal: Principal | undefined, bucket: string): boolean {
  if (principal?.kind !== "key" && principal?.kind !== "anonymous") return false;
  const { policies = [], limits = [], surroundings = unknownSurroundings } = principal;
  return policies.length + limits.length + surroundings.bucketPolicy(bucket).length > 0;
}

const verbs: Readonly<Record<string, string>> = {
  admin: "create, configure or delete",
  purge: "purge versions of",
  bypass: "bypass the retention of",
  visible: "see",
  settings: "read the settings of",
  all: "change these settings of",
};

/**
 * Call this before any lookup, so that the answer does not reveal whether the bucket or file exists.
 *
 * @throws QuorumError `permission_denied`
 */
export function requireAction(principal: Principal | undefined, request: ActionRequest): void {
  const decision = decideFor(principal, request);
  if (decision.outcome === "allowed") return;
  const { action, bucket = "", path = "", furtherRight } = request;
  const need = furtherRight ?? actionNeeds[action];
  if (need === "operate") throw notAllowed(principal, "to do this; only an operator may");
  const what = `to ${verbs[need] ?? need} ${path === "" ? `bucket ${bucket}` : `${bucket}/${path}`}`;
  // The reason is only for callers that know of the bucket, since it shows that the bucket has a policy.
  if (isUnderPolicies(principal, bucket) && maySee(principal, bucket)) {
    throw notAllowed(principal, `${what} (${action}: ${describeDecision(decision)})`);
  }
  throw notAllowed(principal, need === "all" ? `${what}; that needs the rule all:${bucket}` : what);
}

/**
 * The caller in the audit log: the name of its key, or `KEY/PERSON/SESSION`. Gateways pass it on as one text, and
 * {@link parseAuditName} takes it apart.
 */
export function auditNameOf({ name = "", session }: Pick<Identity, "name" | "session">): string {
  return session ? `${name}/${session.person}/${session.id}` : name;
}

export function parseAuditName(text: string): { key: string; person?: string; session?: string } {
  const [, key, person = "", session = ""] = /^([^/]+)\/(.*)\/([^/]+)$/s.exec(text) ?? [];
  return key === undefined ? { key: text } : { key, person, session };
}

/** For logs and events: `access key ci`, `ada@example.com (session ASIA… of sso)`. */
export function describeAuditName(text: string): string {
  const { key, person, session } = parseAuditName(text);
  return session === undefined ? `access key ${key}` : `${person} (session ${session} of ${key})`;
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
      return describeAuditName(auditNameOf(principal));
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
