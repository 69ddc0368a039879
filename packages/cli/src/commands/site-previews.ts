/** Says whose access `site follow` and `site restore-users` change. */
import { type FollowPreview, QuorumError, type RestoredUsers } from "@quorumfs/core";
import type { Context } from "../context.js";
import { printable } from "../output/wording.js";

/**
 * Prints a preview before the command acts. There is none if the other site does not show its users, and
 * the command must not fail for that.
 */
export async function announce({ printer }: Context, preview: Promise<readonly string[]>): Promise<void> {
  try {
    for (const line of await preview) printer.note(line);
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    if (code !== "permission_denied") throw thrown;
    printer.note(printable(`cannot tell beforehand which keys are affected: ${message}`));
  }
}

export function followLines(bucket: string, preview: FollowPreview): string[] {
  const settings = preview.keepsAccess
    ? `without --force, ${bucket} allows here only what both sites allow, since the other may have missed a change to`
    : `${bucket} takes these settings from the other site`;
  const lists = [
    ["the other site has missed changes that may take rights away; repeat them there", preview.missed],
    ["unless you do that first, these keys are disabled at both sites", preview.disabled],
    ["the other site has missed other changes, which move to .site-kept", preview.replaced],
    ["these keys are deleted here, as at the other site", preview.deleted],
    ["these keys may lose rights or secrets here", preview.narrowed],
    [settings, preview.settings],
  ] as const;
  return lists.flatMap(([text, names]) => (names.length > 0 ? printable(`${text}: ${names.join(", ")}`) : []));
}

export function plannedRestoreLines({ restored, disabled = [], affected = [] }: RestoredUsers): string[] {
  return linesOf({ "would restore": restored, "would disable": disabled, "would affect": affected });
}

export function restoreLines({ restored, disabled = [] }: RestoredUsers): string[] {
  return linesOf({ restored, disabled });
}

function linesOf(byVerb: Readonly<Record<string, readonly string[]>>): string[] {
  return Object.entries(byVerb).flatMap(([verb, titles]) => titles.map((title) => printable(`${verb} ${title}`)));
}
