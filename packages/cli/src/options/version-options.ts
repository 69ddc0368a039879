import { invalidArgument } from "@quorumfs/core";
import type { Context } from "../context.js";
import { parseMoment } from "./moment.js";

export const versionIdOption = {
  "version-id": { type: "string", describe: "This version of the file, as ls --versions shows it", requiresArg: true },
} as const;

export const versionOptions = {
  ...versionIdOption,
  "as-of": {
    type: "string",
    describe: "The versions that were current at this time (2026-11-20T16:00:00Z), or this long ago (2h)",
    requiresArg: true,
  },
} as const;

export const bypassOption = {
  "bypass-governance": {
    type: "boolean",
    default: false,
    describe: "Override a retention in governance mode; needs the bypass right",
  },
} as const;

/** At most one field is set. With neither, the current versions are used. */
export interface VersionChoice {
  readonly versionId?: string | undefined;
  readonly asOfMs?: number | undefined;
}

/** @throws QuorumError `invalid_argument` */
export function versionChoiceOf(
  { clock }: Context,
  values: { readonly "version-id": string | undefined; readonly "as-of"?: string | undefined },
): VersionChoice {
  const { "version-id": versionId, "as-of": asOf } = values;
  if (asOf === undefined) return { versionId };
  if (versionId !== undefined) throw invalidArgument("give either --version-id or --as-of");
  return { asOfMs: parseMoment("as-of", asOf, clock) };
}
