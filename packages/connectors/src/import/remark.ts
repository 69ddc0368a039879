/** Something that an import cannot carry over as it is, or that differs. It reads as `SUBJECT: MESSAGE`. */
export interface Remark {
  /** Such as `bucket photos` or `user alice`. */
  readonly subject: string;
  readonly message: string;
}

/** Records a remark about a subject that the caller has chosen. */
export type Say = (message: string) => void;

export function sayTo(remarks: Remark[], subject: string): Say {
  return (message) => void remarks.push({ subject, message });
}

/** Why a check or a translation has refused something, to be put into a remark. */
export function reasonOf(thrown: unknown): string {
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  return message.replace(/^[A-Z](?=[a-z ])/, (letter) => letter.toLowerCase()).replace(/\.$/, "");
}
