import type { LinkInfo } from "@quorumfs/client";
import { countText } from "@quorumfs/core";

export type FindingLevel = "ok" | "warning" | "error";

/** One result of a check, as `quorumfs doctor` prints it. */
export interface Finding {
  /** The check's name: one word. */
  readonly check: string;
  readonly level: FindingLevel;
  /** The DataNode that the finding concerns. */
  readonly node?: number;
  /** The address of the S3 gateway that does not report. */
  readonly gateway?: string;
  /** A sentence without a final period. May contain names from the cluster. */
  readonly message: string;
  /** What to do. */
  readonly advice?: string;
  /** The links that the finding concerns. */
  readonly links?: readonly LinkInfo[];
}

/** A finding without the name of its check. */
export type CheckResult = Omit<Finding, "check">;

export const ok = (message: string): CheckResult => ({ level: "ok", message });
export const warning = (message: string, advice: string, node?: number): CheckResult => ({
  level: "warning",
  message,
  advice,
  ...(node === undefined ? {} : { node }),
});
export const error = (message: string, advice: string, node?: number): CheckResult => ({
  ...warning(message, advice, node),
  level: "error",
});

/** Returns the faults, or a single `ok` finding if there are none. */
export function faultsOrOk(faults: readonly CheckResult[], okMessage: string): readonly CheckResult[] {
  return faults.length > 0 ? faults : [ok(okMessage)];
}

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
