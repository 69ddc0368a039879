import { invalidArgument } from "@quorumfs/core";
import type { Settings } from "@quorumfs/service/settings";

/** For commands that cover all buckets. */
export const allOption = {
  all: {
    type: "boolean",
    default: false,
    describe: "Include internal buckets, whose names start with a dot",
  },
} satisfies Settings;

/** For commands that can trace their operations. */
export const explainOption = {
  explain: {
    type: "boolean",
    default: false,
    describe:
      "Also show how it ran, with all attempts, votes and waits: on standard error or, with -o json, in the result",
  },
} satisfies Settings;

/** For commands that accept patterns. */
export const literalOption = {
  literal: {
    type: "boolean",
    default: false,
    describe: "Take names literally, as ls -o json prints them: *, ? and \\ are not special",
  },
} satisfies Settings;

/** For commands whose target is a directory if it ends with a slash. */
export const literalTargetOption = {
  literal: {
    type: "boolean",
    default: false,
    describe: "Take the target as the whole name of the file, even if it ends with a slash",
  },
} satisfies Settings;

/** @throws QuorumError `invalid_argument` */
export function wholeNumber(flag: string, value: number): number {
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw invalidArgument(`--${flag} must be a whole number from 0`);
}
