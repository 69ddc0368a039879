import { mayLackMinioMeaning } from "@quorumfs/core";
import type { Facts } from "./facts.js";
import { type CheckResult, warning } from "./finding.js";

/** Says nothing unless a policy may be more open than its author meant. */
export function checkPolicies({ policies = [] }: Facts): readonly CheckResult[] {
  const titles = policies.filter(({ text }) => mayLackMinioMeaning(text)).map(({ title }) => title);
  if (titles.length === 0) return [];
  const advice = "if one came from mc or an import, save it again with mc; one written for AWS can stay";
  return [warning(`these allow more here than they would in MinIO: ${titles.join(", ")}`, advice)];
}
