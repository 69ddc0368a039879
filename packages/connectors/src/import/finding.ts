import type { CopyJudgement, CopyLoss, CopyPart, CopyRemark } from "@quorumfs/core";

/** What an import hands to the judgement: a loss if it names a part, and otherwise a remark. */
export type Finding = CopyRemark & Partial<CopyLoss>;

/** A loss whose subject the caller knows. */
export type Lack = Omit<CopyLoss, "subject">;

/** Tells ahead what the judgement will say. */
export type Verdicts = Pick<CopyJudgement, "verdictOn">;

/** Records a finding about a subject that the caller has chosen. */
export type Say = (message: string, part?: CopyPart) => void;

export function sayTo(findings: Finding[], subject: string): Say {
  return (message, part) => void findings.push({ subject, message, ...(part && { part }) });
}

export function leavesOut(verdicts: Verdicts, { part }: Partial<Lack>): boolean {
  return part !== undefined && verdicts.verdictOn(part) === "left out";
}

/** Why a check or a translation has refused something, to be put into a finding. */
export function reasonOf(thrown: unknown): string {
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  return message.replace(/^[A-Z](?=[a-z ])/, (letter) => letter.toLowerCase()).replace(/\.$/, "");
}
