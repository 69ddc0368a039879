/**
 * The rules of keys, and grants, as statements. They are matched directly instead of being rewritten as IAM's patterns,
 * in which the `*`, `?` and `${` of a prefix would take on a meaning.
 */
import {
  type AccessRule,
  formatAccessRule,
  isAllowed,
  isAllowedInCluster,
  isBucketVisible,
  rights,
} from "../access/access-rule.js";
import { mayReadSettings } from "../access/bucket-settings.js";
import { writtenAccessRules } from "../access/written-rules.js";
import { storedPrefixes } from "../file/path-scope.js";
import { type Action, actionNeeds } from "./actions.js";
import type { Grant } from "./grants.js";
import { type ActionRequest, type Identity, type Policy, principalsOf, type Statement } from "./question.js";

/** Whether the caller's rules allow the request. */
export function rulesAllow({ kind, rules }: Identity, request: ActionRequest): boolean {
  const { action, bucket = "", path, isPartial, furtherRight } = request;
  const need = actionNeeds[action];
  // A public bucket shows only what is current: an overwrite or a delete may have been meant to hide something.
  if (kind === "anonymous" && request.facts?.versionId !== undefined) return false;
  if (furtherRight && !isAllowed(rules, { right: furtherRight, bucket, path })) return false;
  switch (need) {
    case "never":
      return false;
    case "observe":
    case "operate":
      return isAllowedInCluster(rules, need);
    case "visible":
      return isBucketVisible(rules, bucket);
    // A partial request finds out only whether the bucket has such a setting.
    case "settings":
      return isPartial ? isBucketVisible(rules, bucket) : kind === "key" && mayReadSettings(rules, bucket);
    case "all":
      return (isPartial ? (["admin"] as const) : rights).every((right) => isAllowed(rules, { right, bucket }));
    case "list":
      return path === undefined && isPartial
        ? isBucketVisible(rules, bucket)
        : isAllowed(rules, { right: need, bucket, path });
    case "read":
    case "write":
    case "delete":
    case "purge":
    case "bypass":
    case "admin":
      return isAllowed(rules, { right: need, bucket, path });
  }
}

/** The caller's rules as one statement, which names those of them that allow the request by themselves. */
export function rulesStatement(identity: Identity, request: ActionRequest): Pick<Statement, "source" | "text"> {
  return {
    source: "the rules",
    get text() {
      const all = writtenAccessRules(identity.rules);
      const enough = all.filter((rule) => {
        const rules = storedPrefixes(rule.prefix).map((prefix) => ({ ...rule, prefix }));
        return rulesAllow({ ...identity, rules }, request);
      });
      return (enough.length > 0 ? enough : all).map(formatAccessRule).join(" ");
    },
  };
}

/** The rights that these actions are part of. */
export function rightsOf(allowed: readonly Action[]): AccessRule["rights"] {
  const needs = new Set(allowed.map((action) => (actionNeeds[action] === "all" ? "admin" : actionNeeds[action])));
  return [...rights, "bypass" as const].filter((right) => needs.has(right));
}

export function grantStatements(grants: readonly Grant[], source: string): Policy {
  return grants.map((grant): Statement => {
    const { to, paths } = grant;
    const action: Action = `s3:${grant.action}`;
    const isFor = (identity: Identity, path: string | undefined): boolean => {
      // A role is no key that a grant could name.
      const key = principalsOf(identity)[0]?.replace(/^user\//, "");
      const isNamed = to === "everybody" || (key !== undefined && (to === "any key" || to.includes(key)));
      // Without a path, any will do.
      return (
        isNamed &&
        (path === undefined || paths.some(({ text, isPrefix }) => (isPrefix ? path.startsWith(text) : path === text)))
      );
    };
    const prefixes = paths.map(({ text }) => text);
    const patterns = paths.map(({ text, isPrefix }) => (isPrefix ? `${text}*` : text));
    return {
      effect: "Allow",
      source,
      text: `${String(to)}: ${action} ${patterns.join(" ")}`,
      isPublic: typeof to === "string",
      applies: ({ identity, request }) =>
        request.action === action && request.facts?.versionId === undefined && isFor(identity, request.path),
      reach: (identity) =>
        isFor(identity, undefined)
          ? {
              actions: [action],
              prefixes,
              listPrefixes: prefixes,
              isRestricted: paths.some(({ isPrefix }) => !isPrefix),
            }
          : undefined,
    };
  });
}
