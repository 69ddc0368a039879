import { invalidArgument } from "@quorumfs/core";
import type { MutationOptions } from "@quorumfs/client";
import type { Settings } from "@quorumfs/service/settings";
import type { InferredOptionTypes } from "yargs";

/** For commands that write a file. */
export const absentOption = {
  "if-absent": { type: "boolean", default: false, describe: "Only if the file does not exist" },
} satisfies Settings;

/** The conditions of a mutation, as flags. */
export const conditionOptions = {
  "if-version": { type: "number", describe: "Only if the file is at this version", requiresArg: true },
  "if-match": { type: "string", describe: "Only if the content has this etag (SHA-256)", requiresArg: true },
  repeat: {
    type: "string",
    describe: "Request id of an earlier attempt at the same command, if its outcome is unknown",
    requiresArg: true,
  },
} satisfies Settings;

/** The conditions and the request id of a mutation. @throws QuorumError `invalid_argument` */
export function conditionsOf(values: Partial<InferredOptionTypes<typeof conditionOptions>>): MutationOptions {
  const { "if-version": ifVersion, "if-match": ifMatch, repeat } = values;
  if (ifVersion !== undefined && (!Number.isSafeInteger(ifVersion) || ifVersion < 1)) {
    throw invalidArgument("--if-version must be a whole number from 1; if the file must not exist, use --if-absent");
  }
  return {
    ...(ifVersion === undefined ? {} : { ifVersion }),
    ...(ifMatch === undefined ? {} : { ifMatch }),
    ...(repeat === undefined ? {} : { requestId: repeat, mayHaveRun: true }),
  };
}

/** A version, an etag or a request id applies to a single file. */
export function requireOneFile(options: { conditions: object; isMany: boolean }): void {
  if (!options.isMany || Object.keys(options.conditions).length === 0) return;
  throw invalidArgument("--if-version, --if-match and --repeat work with a single file only");
}
