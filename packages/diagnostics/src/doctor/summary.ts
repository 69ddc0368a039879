import { countText } from "@quorumfs/core";
import type { Finding, FindingLevel } from "./finding.js";

interface Summary {
  readonly ok: number;
  readonly warnings: number;
  readonly errors: number;
}

export function summaryOf(findings: readonly Finding[]): Summary {
  const count = (level: FindingLevel): number => findings.filter((finding) => finding.level === level).length;
  return { ok: count("ok"), warnings: count("warning"), errors: count("error") };
}

export function summaryText({ ok, warnings, errors }: Summary): string {
  if (warnings + errors === 0) return `all ${ok} checks passed`;
  return `${ok} passed, ${countText(warnings, "warning")}, ${countText(errors, "error")}`;
}
