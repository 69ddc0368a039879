/**
 * Turns another store's policies into ones that allow no more here. An Allow that we cannot enforce is left out as a
 * whole, which only takes rights away. A Deny is never left out: in its place, everything is refused.
 */
import {
  cappedBucketPolicy,
  compilePolicy,
  type CopyPart,
  fromMinioPolicy,
  invalidArgument,
  isBasicPolicy,
  isRecord,
  onlyWithoutKey,
} from "@quorumfs/core";
import { reasonOf, type Say } from "./finding.js";

type Statement = Readonly<Record<string, unknown>>;

const title = "the policy";
const proxyRemark =
  "the policy depends on aws:SourceIp; behind a proxy, start the gateways with --trusted-proxy, or it must hold for the proxy's address too";
const refusal = { Sid: "NotImported", Effect: "Deny", Action: "*", Resource: "*" };

/** For a user, a group or a service account. */
export const policyRefusingAll = policyOf([refusal]);

/** Keeps all but one key out of a bucket. @param key undefined in a cluster without TLS, where callers have no name */
export function policyAdmittingOnly(key: string | undefined): string {
  const who =
    key === undefined
      ? { Principal: "*" }
      : { NotPrincipal: { AWS: [`arn:aws:iam:::user/${key}`, `arn:aws:iam:::role/${key}`] } };
  return policyOf([{ ...refusal, Sid: "ClosedByImport", Action: "s3:*", ...who }]);
}

/** A named policy of MinIO, or that of a service account. @returns undefined if nothing is left of it */
export function accountPolicyOf(document: unknown, say: Say): string | undefined {
  try {
    const statements = enforceable(statementsOf(withSortedLists(document)), (one) => fromMinioPolicy(policyOf([one])), {
      say,
      part: "users",
    });
    return statements.length === 0 ? undefined : fromMinioPolicy(policyOf(statements));
  } catch (thrown) {
    say(`whoever has this policy is refused everything until you rewrite it, because ${reasonOf(thrown)}`, "users");
    return policyRefusingAll;
  }
}

/**
 * The policy of a bucket in a store that follows AWS.
 *
 * @returns undefined if nothing is left of it
 * @throws if it has a Deny that we cannot enforce
 */
export function bucketPolicyOf(text: string, bucket: string, say: Say): string | undefined {
  const check = (policy: string) => compilePolicy(policy, { title, bucket });
  const document: unknown = JSON.parse(text);
  const all = statementsOf(document);
  const statements = enforceable(all, (one) => check(policyOf([one])), { say, part: "settings" });
  if (statements.length === 0) return undefined;
  const named = new Set(statements.flatMap(({ Principal, NotPrincipal }) => namesIn(Principal ?? NotPrincipal)));
  named.delete("*");
  if (named.size > 0) say(`its policy names ${[...named].join(", ")}, which now means whoever has that name here`);
  // The Version stays, since it decides whether `${…}` is a variable.
  const policy =
    statements.length === all.length ? text : JSON.stringify({ ...Object(document), Statement: statements });
  check(policy);
  return policy;
}

/**
 * MinIO applies a bucket's policy only to callers without a key, so each statement gets that condition. A policy that
 * just makes files public gets none, because `mc anonymous set none` does not remove statements with a condition.
 *
 * @returns undefined if callers without a key are to be refused everything
 */
export function minioBucketPolicyOf(text: string, bucket: string, say: Say): string | undefined {
  const check = (statements: readonly Statement[]) => compilePolicy(policyOf(statements), { title, bucket });
  try {
    const all = statementsOf(withSortedLists(JSON.parse(text)));
    const forEverybody = all.filter(({ Principal }) => namesIn(Principal).includes("*"));
    if (forEverybody.length < all.length)
      say("its policy's statements for named users are left out, as MinIO ignores them");
    const statements = enforceable(forEverybody, (one) => check([one]), { say, part: "settings" });
    if (statements.length === 0) return undefined;
    const isPlain = isBasicPolicy(policyOf(statements), bucket);
    const policy = isPlain
      ? cappedBucketPolicy(policyOf(statements))
      : fromMinioPolicy(policyOf(statements.map(onlyWithoutKey)), bucket);
    compilePolicy(policy, { title, bucket });
    if (isPlain) say("what its policy allows without a key is allowed with any key too, but not on older versions");
    return policy;
  } catch (thrown) {
    say(`it gets no policy, so callers without a key are refused, because ${reasonOf(thrown)}`, "settings");
    return undefined;
  }
}

function namesIn(principal: unknown): string[] {
  return [isRecord(principal) ? principal["AWS"] : principal].flat().map(String);
}

/** @throws what `check` throws for a Deny */
function enforceable(
  statements: readonly Statement[],
  check: (one: Statement) => unknown,
  { say, part }: { readonly say: Say; readonly part: CopyPart },
): Statement[] {
  return statements.filter((statement) => {
    try {
      check(statement);
      if (/"aws:SourceIp"/i.test(JSON.stringify(statement["Condition"] ?? {}))) say(proxyRemark);
      return true;
    } catch (thrown) {
      // The check saw the statement alone, so the position in its message would mislead.
      const reason = reasonOf(thrown).replace(/Statement\[0\]\.?/, "");
      const what = `${String(statement["Effect"])} of ${JSON.stringify(statement["Action"] ?? statement["NotAction"])}`;
      if (statement["Effect"] !== "Allow") throw invalidArgument(`the ${what} cannot be enforced: ${reason}`);
      say(`the ${what} is left out of the policy: ${reason}`, part);
      return false;
    }
  });
}

/** MinIO keeps lists as sets, and returns them in another order each time. */
function withSortedLists(document: unknown): unknown {
  if (isRecord(document)) {
    return Object.fromEntries(Object.entries(document).map(([name, value]) => [name, withSortedLists(value)]));
  }
  if (!Array.isArray(document)) return document;
  return document.some(isRecord) ? document.map(withSortedLists) : document.toSorted();
}

function statementsOf(document: unknown): Statement[] {
  const statements: unknown[] = [isRecord(document) ? (document["Statement"] ?? []) : undefined].flat();
  if (statements.every(isRecord)) return statements;
  throw invalidArgument("the policy is not a list of statements");
}

function policyOf(statements: readonly Statement[]): string {
  return JSON.stringify({ Version: "2012-10-17", Statement: statements });
}
