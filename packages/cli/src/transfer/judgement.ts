/** The flag and the exit code of the commands that copy; `core/src/whole-copy.ts` has the rules. */
import { allowedLosses, CopyJudgement, losableParts, QuorumError } from "@quorumfs/core";
import type { Settings } from "@quorumfs/service/settings";
import type { Context } from "../context.js";
import { reporterOf } from "../output/reporter.js";
import { partialSuccess, Reported } from "./for-each-file.js";

export const allowLossOption = {
  "allow-loss": {
    type: "string",
    array: true,
    requiresArg: true,
    describe: `Succeed although the copy lacks these, with commas: ${losableParts.join(", ")}`,
  },
} satisfies Settings;

/** For `cp`, `mv` and `sync`. */
export const copyLossOptions = {
  "allow-loss": {
    ...allowLossOption["allow-loss"],
    describe: "With acl: succeed although this key cannot read or set the ACL. For tags, see --allow-exposure",
  },
  "allow-exposure": {
    type: "boolean",
    default: false,
    describe: "Copy files without the tags that this key cannot read or set, although a Deny may test them",
  },
} satisfies Settings;

/** It prints on standard error. */
export function judgementOf({ printer }: Context, flags: Parameters<typeof allowedLosses>[0]): CopyJudgement {
  return new CopyJudgement(allowedLosses(flags), reporterOf(printer));
}

/** @throws Reported with the exit code 9 if the judgement has listed a loss */
export function requireWhole(judgement: CopyJudgement): void {
  if (!judgement.isWhole) throw notWhole();
}

/** Ends a command, or its work on one file, after the judgement has listed a loss. */
export function notWhole(): Reported {
  const cause = new QuorumError({ code: "precondition_failed", message: "the copy is not whole" });
  return new Reported(cause, partialSuccess);
}
