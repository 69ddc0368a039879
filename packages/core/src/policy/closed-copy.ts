/** The statements that keep a restored copy closed, since a Deny of its original does not cover it. */
import { withStatements, type WrittenStatement, writtenStatements } from "./inclusion.js";

const Sid = "ClosedCopy";

/**
 * @param keys.admitted the users or roles that are not kept out
 * @param keys.excluded service accounts that are kept out even if they belong to one of those
 */
export function closingStatements(keys: Record<"admitted" | "excluded", readonly string[]>): WrittenStatement[] {
  const admitted = keys.admitted.flatMap((name) => [`arn:aws:iam:::user/${name}`, `arn:aws:iam:::role/${name}`]);
  const excluded = keys.excluded.map((name) => `arn:aws:iam:::user/${name}`);
  return [
    admitted.length > 0 ? { NotPrincipal: { AWS: admitted } } : { Principal: "*" },
    ...(excluded.length > 0 ? [{ Principal: { AWS: excluded } }] : []),
  ].map((who) => ({ Sid, Effect: "Deny", ...who, Action: "s3:*", Resource: "*" }));
}

export function isClosedCopy(policy: string | undefined): boolean {
  return writtenStatements(policy).some((statement) => statement["Sid"] === Sid);
}

/** @returns undefined if no other statement is left */
export function openedCopy(policy: string | undefined): string | undefined {
  if (!isClosedCopy(policy)) return policy;
  const others = writtenStatements(policy).filter((statement) => statement["Sid"] !== Sid);
  return others.length > 0 ? withStatements(policy, others) : undefined;
}
