/**
 * A replication has no end at which it could add up its losses. So a loss that the user has not accepted is the file's
 * error: the file stays owed, and counts as failing until it is whole.
 */
import { type CopyJudgement, type CopyLoss, lossError } from "@quorumfs/core";

export type FileLoss = Omit<CopyLoss, "subject">;

/** The judgement of one file's copy. */
export class FileLosses {
  readonly #judgement: CopyJudgement;
  readonly #name: string;

  constructor(judgement: CopyJudgement, name: string) {
    this.#judgement = judgement;
    this.#name = name;
  }

  /** @throws QuorumError `precondition_failed` unless the user has accepted the loss */
  accept(loss: FileLoss): void {
    if (this.#judgement.verdictOn(loss.part) !== "allowed") throw lossError({ ...loss, subject: "the file" });
    this.#judgement.lose({ ...loss, subject: this.#name });
  }

  /**
   * For tags that a Deny may test. `--allow-exposure` alone is not enough here, because it is also how a user says that
   * the target has a Deny of its own, which needs the tags.
   */
  acceptWithoutTags(message: string): void {
    this.accept({ part: "denials", message });
    this.accept({ part: "tags", message: `it is left out, since ${message}` });
  }
}
