import {
  checkBucketName,
  type Group,
  invalidArgument,
  isSessionRevocation,
  parseGroup,
  sessionRevocationName,
} from "@quorumfs/core";
import { IdentityServiceService } from "@quorumfs/proto";
import type { OperationOptions, RevisionOptions } from "../options.js";
import { changeAtLeader } from "./revisions.js";
import { revoke, type RevocationDeps, type RevocationResult } from "./revocation.js";

export interface NamedPolicy {
  readonly name: string;
  /** JSON text, as it was saved. */
  readonly policy: string;
}

export interface GroupInfo {
  readonly name: string;
  /** Rules, as a key has them. */
  readonly allow: readonly string[];
  readonly policies: readonly string[];
  /** Its members are refused everything. If {@link Access.setGroup} omits this, it stays as it is. */
  readonly disabled?: boolean | undefined;
}

/** What `quorumfs apply` has recorded about one file. */
export interface AppliedFile {
  /** The name that the file gives itself. Empty for the record of the keys that `apply` has disabled. */
  readonly name: string;
  /** Only 0.9.0 records files without a name, and fills `place` and `buckets`. */
  readonly isNamed: boolean;
  readonly place: string;
  readonly buckets: readonly string[];
  /** `kind` is `bucket`, `key`, `role`, `group` or `policy`. The format of `text` is private to the command line. */
  readonly grants: readonly { readonly kind: string; readonly name: string; readonly text: string }[];
}

export interface SetDocumentOptions extends RevisionOptions {
  /** Only reports whether it would change. */
  readonly dryRun?: boolean | undefined;
}

export interface AccessQuestion {
  /** The name of a user, a service account or a role; `anonymous`; or `group/NAME`. */
  readonly who: string;
  /** Such as `s3:GetObject`, or just `GetObject`. */
  readonly action: string;
  /** `BUCKET/PATH`, `BUCKET`, or for a listing `BUCKET/PREFIX`. Absent for an action on the cluster. */
  readonly resource?: string | undefined;
  /**
   * Values of condition keys, such as `aws:SourceIp`. For a role, `jwt:groups` has the values of its groups claim,
   * separated by commas.
   */
  readonly context?: Readonly<Record<string, string>> | undefined;
}

export interface AccessAnswer {
  readonly allowed: boolean;
  /** Such as `denied by statement 2 of policy office-only`. */
  readonly reason: string;
  /** The statement as JSON, or the rules, that decide. Absent if nothing allows the request. */
  readonly statement?: string;
}

export interface BucketAccessInfo {
  /** As in {@link AccessQuestion}. What `anonymous` may do by the bucket's policy, everybody may. */
  readonly who: string;
  /** The most that it may do, written as rules. */
  readonly allow: readonly string[];
  /** Where that is written. */
  readonly sources: readonly string[];
  /** A condition, a pattern, a Deny or a limit takes something away. */
  readonly restricted: boolean;
}

/**
 * Named policies, groups and sessions; users, service accounts and roles are in `keys`. All calls need the right to
 * operate. Changes reach every node and gateway within a second, and apply to calls in progress too.
 *
 * @throws QuorumError `unavailable` if no SuperNode answers
 */
export interface Access {
  /** Sorted by name. */
  policies(options?: OperationOptions): Promise<readonly NamedPolicy[]>;
  /**
   * Creates or replaces a policy.
   *
   * @param policy an IAM policy as JSON text, at most 20 KiB
   * @returns whether anything has changed
   * @throws QuorumError `invalid_argument`, with the place of the mistake
   */
  setPolicy(name: string, policy: string, options?: SetDocumentOptions): Promise<boolean>;
  /** @returns whether it existed. @throws QuorumError `precondition_failed` while a key or a group has it */
  deletePolicy(name: string, options?: SetDocumentOptions): Promise<boolean>;
  /** Sorted by name. The members are the keys that name a group. */
  groups(options?: OperationOptions): Promise<readonly GroupInfo[]>;
  /** Creates or replaces a group. @returns whether anything has changed. @throws QuorumError `not_found` for a policy */
  setGroup(name: string, group: Partial<Omit<GroupInfo, "name">>, options?: SetDocumentOptions): Promise<boolean>;
  /** @returns whether it existed. @throws QuorumError `precondition_failed` while it has members, or a role maps to it */
  deleteGroup(name: string, options?: SetDocumentOptions): Promise<boolean>;
  /** By id. A caller that is no operator gets only the grants of the buckets that it administers. */
  appliedFiles(options?: OperationOptions): Promise<ReadonlyMap<string, AppliedFile>>;
  /** Stores a record, if one is given, in place of those with the ids in `replaces`. It changes no right. */
  setAppliedFile(
    file: AppliedFile | undefined,
    options: OperationOptions & { readonly replaces: readonly string[] },
  ): Promise<void>;
  /** How a request would be decided, as of now. It sends no request to the file. */
  check(question: AccessQuestion, options?: OperationOptions): Promise<AccessAnswer>;
  /** Lists the principals with access to a bucket: `anonymous`, then the groups, then the keys. */
  reach(bucket: string, options?: OperationOptions): Promise<readonly BucketAccessInfo[]>;
  /**
   * Ends one session, with its renewals, or all sessions that a person has of a role. That person can log in again.
   * Works while no SuperNode is up. To end all sessions of a key, revoke the key.
   *
   * @param target `session` is the id in the audit log, or the session's access key. `person` is the name in the audit
   *   log, or the claim `sub`
   */
  revokeSessions(
    target: { readonly session: string } | { readonly role: string; readonly person: string },
    options?: OperationOptions,
  ): Promise<RevocationResult>;
}

export function accessOf(deps: RevocationDeps): Access {
  const { control } = deps;
  const list = async (kind: string, options: OperationOptions = {}) => {
    const { documents } = await control.ask(IdentityServiceService.listAccessDocuments, {}, options);
    return documents.filter((document) => document.kind === kind);
  };
  const set = async (document: { kind: string; name: string; text: string }, options: SetDocumentOptions = {}) => {
    const request = { document, dryRun: options.dryRun ?? false };
    const call = { ...options, title: `the change of ${document.kind} ${document.name}`, isIdempotent: true };
    return (await changeAtLeader(control, IdentityServiceService.setAccessDocument, request, call)).changed;
  };
  return {
    policies: async (options) => (await list("policy", options)).map(({ name, text }) => ({ name, policy: text })),
    async setPolicy(name, policy, options) {
      if (typeof policy !== "string" || policy === "") throw invalidArgument("the policy must be JSON text");
      return set({ kind: "policy", name, text: policy }, options);
    },
    deletePolicy: (name, options) => set({ kind: "policy", name, text: "" }, options),
    groups: async (options) => (await list("group", options)).map(toGroupInfo),
    setGroup: (name, { allow = [], policies = [], disabled }, options) =>
      set({ kind: "group", name, text: JSON.stringify({ rules: allow, policies, disabled } satisfies Group) }, options),
    deleteGroup: (name, options) => set({ kind: "group", name, text: "" }, options),
    appliedFiles: async (options = {}) =>
      (await control.ask(IdentityServiceService.listAppliedFiles, {}, options)).files,
    async setAppliedFile(given, { replaces, ...options }) {
      const file = given && { ...given, buckets: [...given.buckets], grants: [...given.grants] };
      await control.ask(IdentityServiceService.setAppliedFile, { file, replaces: [...replaces] }, options);
    },
    async check({ who, action, resource = "", context = {} }, options = {}) {
      const [bucket = "", ...path] = resource.split("/");
      const request = { who, action, bucket, path: path.join("/"), context: new Map(Object.entries(context)) };
      const { allowed, reason, statement } = await control.ask(IdentityServiceService.checkAccess, request, options);
      return { allowed, reason, ...(statement !== "" && { statement }) };
    },
    async reach(bucket, options = {}) {
      const { entries } = await control.ask(
        IdentityServiceService.listBucketAccess,
        { bucket: checkBucketName(bucket) },
        options,
      );
      return entries.map(({ who, rules, sources, restricted }) => ({ who, allow: rules, sources, restricted }));
    },
    async revokeSessions(target, options = {}) {
      const name = sessionRevocationName(target);
      if (!isSessionRevocation(name))
        throw invalidArgument("name a session by its id, which begins with ASIA, or a role and a person");
      return revoke(deps, name, options);
    },
  };
}

export function toGroupInfo({ name, text }: { readonly name: string; readonly text: string }): GroupInfo {
  const { rules, ...rest } = parseGroup(text);
  return { name, allow: rules, ...rest };
}
