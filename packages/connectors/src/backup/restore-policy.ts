/**
 * Bucket policies with a Deny. It must protect the files from the first one on, but it could also refuse the restore's
 * own writes. So until the files are written, the bucket has a policy that keeps everybody else out.
 */
import type { BucketSettings } from "@quorumfs/client";
import {
  compilePolicy,
  compileStoredPolicy,
  isBasicPolicy,
  isCovered,
  isPolicyPublic,
  QuorumError,
  type Statement,
  withStatements,
  type WrittenStatement,
  writtenStatements,
} from "@quorumfs/core";

type Names = Readonly<Record<"from" | "to", string>>;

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
export function policyOfCopy(policy: string | undefined, names: Names): string | undefined {
  const { from, to } = names;
  const denials = denialsOf(policy, from);
  if (denials.length === 0) return undefined;
  try {
    const copy = policyOf(denials.map(({ text }): unknown => JSON.parse(text, renaming(names))));
    compilePolicy(copy, { title: "the policy", bucket: to });
    return copy;
  } catch (cause) {
    const message = `the policy of ${from} has a Deny that does not fit the name ${to}; create ${to} with a policy of its own, and restore again`;
    throw new QuorumError({ code: "precondition_failed", message, cause });
  }
}

/** The statements of the saved policy that the present one does not cover, under the target's name. */
export function missingStatements(saved: BucketSettings, present: BucketSettings, names: Names): WrittenStatement[] {
  const statements = writtenStatements(present.policy);
  return renamedStatements(saved, names).filter((one) => !isCovered(one, statements));
}

/** Whether the present policy opens something to everybody that the saved one does not. */
export function publishesMore(present: BucketSettings, saved: BucketSettings, names: Names): boolean {
  if (present.publicAccessBlock?.restrictPublicBuckets) return false;
  const statements = saved.publicAccessBlock?.restrictPublicBuckets ? [] : renamedStatements(saved, names);
  const added = writtenStatements(present.policy).filter((one) => !isCovered(one, statements));
  return added.length > 0 && isPolicyPublic(withStatements(present.policy, added), names.to);
}

function renamedStatements({ policy }: BucketSettings, names: Names): WrittenStatement[] {
  return writtenStatements(policy && JSON.stringify(JSON.parse(policy.trim(), renaming(names))));
}

/** Whether the present public access block blocks all that the saved one does. */
export function hasBlock(present: BucketSettings, saved: BucketSettings): boolean {
  const blocked = new Map(Object.entries(present.publicAccessBlock ?? {}));
  return Object.entries(saved.publicAccessBlock ?? {}).every(([name, isOn]) => !isOn || blocked.get(name));
}

/** A reviver for `JSON.parse`. */
function renaming({ from, to }: Names): (key: string, value: unknown) => unknown {
  const arn = `arn:aws:s3:::${from}`;
  return (_, value) =>
    typeof value === "string" && `${value}/`.startsWith(`${arn}/`)
      ? `arn:aws:s3:::${to}${value.slice(arn.length)}`
      : value;
}

function policyOf(statements: readonly unknown[]): string {
  return JSON.stringify({ Version: "2012-10-17", Statement: statements });
}
