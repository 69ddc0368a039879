/**
 * Bucket policies with a Deny. It must protect the files from the first one on, but it could also refuse the restore's
 * own writes. So until the files are written, the bucket has a policy that keeps everybody else out.
 */
import type { QuorumFs } from "@quorumfs/client";
import { compilePolicy, compileStoredPolicy, isBasicPolicy, QuorumError, type Statement } from "@quorumfs/core";
import type { BackupRun } from "./run.js";

const interimId = "RestoreInProgress";

/** @param bucket absent for a named policy */
export function denialsOf(policy: string | undefined, bucket?: string): Statement[] {
  if (policy === undefined || (bucket !== undefined && isBasicPolicy(policy, bucket))) return [];
  return compileStoredPolicy(policy, { title: "the policy", bucket }).filter(({ effect }) => effect === "Deny");
}

/** @param key the name of the user or role that restores */
export function interimPolicy(key: string): string {
  const NotPrincipal = { AWS: [`arn:aws:iam:::user/${key}`, `arn:aws:iam:::role/${key}`] };
  return policyOf([{ Sid: interimId, Effect: "Deny", NotPrincipal, Action: "s3:*", Resource: "*" }]);
}

export function isInterimPolicy(policy: string | undefined): boolean {
  return policy?.includes(`"Sid":"${interimId}"`) === true;
}

/**
 * The policy for a copy under another name: it allows nothing, and denies what the original's does.
 *
 * @returns undefined if the original's has no Deny
 * @throws QuorumError `precondition_failed` if a pattern for the original's name does not fit the copy's
 */
export function policyOfCopy(policy: string | undefined, names: Record<"from" | "to", string>): string | undefined {
  const { from, to } = names;
  const arn = `arn:aws:s3:::${from}`;
  const renamed = (_: string, value: unknown): unknown =>
    typeof value === "string" && `${value}/`.startsWith(`${arn}/`)
      ? `arn:aws:s3:::${to}${value.slice(arn.length)}`
      : value;
  const denials = denialsOf(policy, from);
  if (denials.length === 0) return undefined;
  try {
    const copy = policyOf(denials.map(({ text }): unknown => JSON.parse(text, renamed)));
    compilePolicy(copy, { title: "the policy", bucket: to });
    return copy;
  } catch (cause) {
    const message = `the policy of ${from} has a Deny that does not fit the name ${to}; create ${to} with a policy of its own, and restore again`;
    throw new QuorumError({ code: "precondition_failed", message, cause });
  }
}

/** A named policy is not the restore's to change, so it only says which of them protect the original alone. */
export async function noteUncoveredCopy(
  { call, reporter }: BackupRun,
  cluster: QuorumFs,
  { from, to }: Record<"from" | "to", string>,
): Promise<void> {
  const policies = await cluster.access.policies(call).catch((thrown: unknown) => {
    // Only operators can read them.
    if (QuorumError.from(thrown).code === "permission_denied") return [];
    throw thrown;
  });
  const anybody = { kind: "key", name: "anybody", rules: [] } as const;
  for (const { name, policy } of policies) {
    if (denialsOf(policy).some((one) => one.reach(anybody, from) && !one.reach(anybody, to)))
      reporter.note(`policy ${name} has a Deny for ${from}, which does not cover ${to}`);
  }
}

function policyOf(statements: readonly unknown[]): string {
  return JSON.stringify({ Version: "2012-10-17", Statement: statements });
}
