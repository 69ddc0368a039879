/**
 * What a copy must carry, and the one judgement of a copy that lacks something. People delete the original on our word,
 * so every command that copies follows it: whatever was asked for and did not arrive is listed, and the exit code is 9.
 *
 * A command makes one {@link CopyJudgement} for each run or pass. Before it writes something that would lack a part, it
 * calls `lose` and does what the answer says. What has failed altogether is a loss too, of its `content`. Only what has
 * no meaning here and protects nothing, such as a storage class, is a mere `remark`. At the end, `isWhole` decides
 * between the exit codes 0 and 9. The command line's side is `cli/src/transfer/judgement.ts`.
 *
 * Which locks are asked for depends on what the copy is:
 *
 * - A restore and an import replace the original, so they carry its `locks`.
 * - `mv` and `replicate` make a copy that stands in for an original that stays locked, so they add `copy-locks`.
 * - `cp`, `sync` and `mc` make a new file, which gets the default retention of its bucket, as with S3's CopyObject.
 */
import type { SettingKind } from "./access/bucket-settings.js";
import { QuorumError } from "./errors.js";
import { invalidArgument } from "./errors/invalid-argument.js";

interface PartRow {
  /** Whether it keeps content from being read or destroyed. No file is written without such a part. */
  readonly protects: boolean;
  /** The flag with which the user accepts its loss. */
  readonly flag?: "allow-loss" | "allow-plaintext" | "allow-exposure";
}

const parts = {
  // Of a file.
  /** The bytes of the current version. */
  content: { protects: false },
  /** Earlier versions, and delete markers. */
  versions: { protects: false, flag: "allow-loss" },
  "version-ids": { protects: false, flag: "allow-loss" },
  /** Headers, user metadata, checksums, the sizes of parts, and the details of a lock or an encryption that is kept. */
  metadata: { protects: false, flag: "allow-loss" },
  /** The retention and the legal hold of a copy, while those of the original still keep the content. */
  "copy-locks": { protects: false, flag: "allow-loss" },

  // Of a file or a bucket.
  /** Only those that no Deny can depend on. */
  tags: { protects: false, flag: "allow-loss" },
  /** It only grants, so its loss opens nothing. */
  acl: { protects: false, flag: "allow-loss" },
  /** Retention, legal holds, and a bucket's Object Lock. */
  locks: { protects: true },
  encryption: { protects: true, flag: "allow-plaintext" },
  /** Deny statements, the tags that they test, and the public access block; also where these could not be read. */
  denials: { protects: true, flag: "allow-exposure" },

  // Of a bucket.
  lifecycle: { protects: false, flag: "allow-loss" },
  /** All others; see {@link partOfSetting}. */
  settings: { protects: false, flag: "allow-loss" },

  // Of a store.
  /** Keys, groups, and what their policies allow. */
  users: { protects: false, flag: "allow-loss" },
} satisfies Record<string, PartRow>;

export type CopyPart = keyof typeof parts;
const partTable: Readonly<Record<CopyPart, PartRow>> = parts;
const copyParts = Object.keys(parts) as readonly CopyPart[];

/** The names that `--allow-loss` takes. */
export const losableParts = copyParts.filter((part) => partTable[part].flag === "allow-loss");

/** A policy that is known to have no Deny is only one of the `settings`. */
export const partOfSetting: Readonly<Record<SettingKind, CopyPart>> = {
  objectLock: "locks",
  encryption: "encryption",
  policy: "denials",
  publicAccessBlock: "denials",
  acl: "acl",
  tags: "tags",
  lifecycle: "lifecycle",
  versioning: "settings",
  quotaBytes: "settings",
  cors: "settings",
  notifications: "settings",
  leadingSlash: "settings",
  policyMeaning: "settings",
  website: "settings",
  snapshotSchedule: "settings",
};

/** The values of the flags, by their names. */
export interface LossFlags {
  /** Each is a name, or several with commas. */
  readonly "allow-loss"?: readonly string[] | undefined;
  readonly "allow-plaintext"?: boolean | undefined;
  readonly "allow-exposure"?: boolean | undefined;
}

/** @throws QuorumError `invalid_argument` if `--allow-loss` names something else than {@link losableParts} */
export function allowedLosses(flags: LossFlags): ReadonlySet<CopyPart> {
  const names = (flags["allow-loss"] ?? []).flatMap((list) => list.split(","));
  const wrong = names.find((name) => !losableParts.some((part) => part === name));
  if (wrong !== undefined) throw invalidArgument(`--allow-loss takes ${losableParts.join(", ")}; not "${wrong}"`);
  return new Set(
    copyParts.filter((part) => {
      const { flag } = partTable[part];
      return flag === "allow-loss" ? names.includes(part) : flag !== undefined && flags[flag];
    }),
  );
}

/** Reads as `SUBJECT: MESSAGE`. */
export interface CopyRemark {
  /** Such as `photos/a.jpg`, `bucket photos` or `user alice`. */
  readonly subject: string;
  readonly message: string;
}

/** Its message says what is missing, why, and how to cure that. The judgement adds the outcome and the flag. */
export interface CopyLoss extends CopyRemark {
  readonly part: CopyPart;
  /** Whether an earlier run has made the copy, so that it is too late to leave it out. */
  readonly isWritten?: boolean;
}

/**
 * - `allowed`: the user has accepted the loss. Write the copy without the part.
 * - `listed`: write the copy without the part. The run is not whole.
 * - `left out`: do not write the file, or the bucket's files. The run is not whole.
 */
export type LossVerdict = "allowed" | "listed" | "left out";

/** Where a judgement prints. `fields` says the same, for output as JSON. */
export interface JudgementOutput {
  note(text: string, fields: CopyRemark): void;
  problem(error: QuorumError, fields: CopyRemark): void;
}

export class CopyJudgement {
  readonly #allowed: ReadonlySet<CopyPart>;
  readonly #output: JudgementOutput;
  readonly #allowedAndTold = new Set<CopyPart>();
  #lossCount = 0;

  constructor(allowed: ReadonlySet<CopyPart>, output: JudgementOutput) {
    this.#allowed = allowed;
    this.#output = output;
  }

  /** Not counting those that the user has accepted. */
  get lossCount(): number {
    return this.#lossCount;
  }

  /** The parts whose loss the user has accepted. */
  get allowed(): readonly CopyPart[] {
    return [...this.#allowed];
  }

  get isWhole(): boolean {
    return this.#lossCount === 0;
  }

  /** What {@link lose} would answer. It records nothing. */
  verdictOn(part: CopyPart): LossVerdict {
    if (this.#allowed.has(part)) return "allowed";
    return partTable[part].protects || part === "content" ? "left out" : "listed";
  }

  /** Lists a loss. Of those that the user has accepted, only the first of each part gets a note. */
  lose(loss: CopyLoss): LossVerdict {
    const { part, subject, message } = loss;
    const verdict = this.verdictOn(part);
    if (verdict !== "allowed") {
      this.#lossCount += 1;
      const outcome = isLeftOut(loss) ? "left out: " : "";
      this.#output.problem(lossError(loss), { subject, message: `${outcome}${message}${adviceFor(part)}` });
    } else if (!this.#allowedAndTold.has(part)) {
      this.#allowedAndTold.add(part);
      this.remark({ subject, message: `${message} (${flagFor(part)} accepts this, and any further such loss)` });
    }
    return verdict;
  }

  remark({ subject, message }: CopyRemark): void {
    this.#output.note(`${subject}: ${message}`, { subject, message });
  }
}

/** How a loss that is not accepted is listed, or thrown by a command that cannot go on. */
export function lossError(loss: CopyLoss): QuorumError {
  const message = `${loss.subject}${isLeftOut(loss) ? " is left out" : ""}: ${loss.message}${adviceFor(loss.part)}`;
  return new QuorumError({ code: "precondition_failed", message });
}

function isLeftOut({ part, isWritten }: CopyLoss): boolean {
  return partTable[part].protects && !isWritten;
}

function adviceFor(part: CopyPart): string {
  const flag = flagFor(part);
  return flag === undefined ? "" : ` (${flag} accepts this loss)`;
}

/** The cluster's refusal of a copy that would silently lack what is hidden from the caller. */
export function hiddenFromCopy(source: string): QuorumError {
  const message = `a copy of ${source} would lack its tags or its ACL; this key needs s3:GetObjectTagging and s3:GetObjectAcl`;
  return new QuorumError({ code: "permission_denied", message });
}

function flagFor(part: CopyPart): string | undefined {
  const { flag } = partTable[part];
  return flag === "allow-loss" ? `--${flag} ${part}` : flag && `--${flag}`;
}
