import type { CopyJudgement, CopyLoss, CopyPart, CopyRemark } from "@quorumfs/core";
import { S3Refusal } from "../s3/s3-refusal.js";

/** A loss whose subject the caller knows. */
export interface Lack extends Omit<CopyLoss, "subject"> {
  /** Set if it was lost only because the source's key lacks this right. */
  readonly right?: string | undefined;
}

/** What an import hands to the judgement: a loss if it names a part, and otherwise a remark. */
export type Finding = CopyRemark & Partial<Lack>;

/** Tells ahead what the judgement will say. */
export interface Verdicts extends Pick<CopyJudgement, "verdictOn"> {
  /** Whether the user accepts the loss of all that the source's key may not read. */
  readonly skipsDenied?: boolean;
}

/** Records a finding about a subject that the caller has chosen. */
export type Say = (message: string, part?: CopyPart, right?: string) => void;

export function sayTo(findings: Finding[], subject: string): Say {
  return (message, part, right) =>
    void findings.push({ subject, message, ...(part && { part }), ...(right && { right }) });
}

export function leavesOut(verdicts: Verdicts, { part, right }: Partial<Lack>): boolean {
  return part !== undefined && !(right && verdicts.skipsDenied) && verdicts.verdictOn(part) === "left out";
}

/** @returns `right` if the source has denied the request */
export function ifDenied(thrown: unknown, right: string): string | undefined {
  return S3Refusal.of(thrown)?.isDenial ? right : undefined;
}

/** Why a check or a translation has refused something, to be put into a finding. */
export function reasonOf(thrown: unknown): string {
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  return message.replace(/^[A-Z](?=[a-z ])/, (letter) => letter.toLowerCase()).replace(/\.$/, "");
}
