/**
 * A copy that does not get its source's settings has a policy of its own, to which the source's Deny statements are
 * added. The end of their Sid tells them from the copy's own, which the source must not be able to lift.
 */
import { isDenial, withStatements, type WrittenStatement, writtenStatements } from "./inclusion.js";
import { minioSid } from "./minio-meaning.js";
import { policyLengthMax, twinSid } from "./policy.js";

const mark = "FromOtherSite";
const denialOfAll = { Sid: `NoRoomForThose${mark}`, Effect: "Deny", Principal: "*", Action: "s3:*", Resource: "*" };

/** Stands in for a lost policy that had a Deny. */
export const lostPolicy = withStatements(undefined, [{ ...denialOfAll, Sid: "PolicyWasLost" }]);

/** The copy's policy with the source's Deny statements as they are now. If they do not fit, it denies everything. */
export function withDenialsOfSource({ own, source }: Record<"own" | "source", string | undefined>): string | undefined {
  // The copy may have the last of those statements.
  if (source === lostPolicy) return own;
  return withArrived(own, writtenStatements(source).filter(isDenial).map(marked));
}

/** A new policy for a copy, with the statements that have arrived in its present one. */
export function keepingDenialsOfSource(change: Record<"before" | "after", string | undefined>): string | undefined {
  return withArrived(change.after, writtenStatements(change.before).filter(hasArrived));
}

function withArrived(policy: string | undefined, denials: readonly WrittenStatement[]): string | undefined {
  const before = writtenStatements(policy);
  const own = before.filter((one) => !hasArrived(one));
  // After a switch, the copy has the originals.
  const known = new Set(own.map((one) => JSON.stringify(marked(one))));
  const after = [...own, ...denials.filter((one) => !known.has(JSON.stringify(one)))];
  if (JSON.stringify(after) === JSON.stringify(before)) return policy;
  if (after.length === 0) return undefined;
  const text = withStatements(policy, after);
  return text.length <= policyLengthMax ? text : withStatements(policy, [...own, denialOfAll]);
}

function hasArrived(statement: WrittenStatement): boolean {
  return isDenial(statement) && String(statement["Sid"]).endsWith(mark);
}

/** The beginning of a Sid can give a statement MinIO's meaning, so that stays. */
function marked({ Sid, ...statement }: WrittenStatement): WrittenStatement {
  const name = Sid === twinSid ? minioSid : typeof Sid === "string" ? Sid : "";
  return { Sid: name.endsWith(mark) ? name : name + mark, ...statement };
}
