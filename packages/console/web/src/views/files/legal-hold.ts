import { api, type FileName } from "../../api.js";
import { may } from "../../rights.js";
import { button } from "../../ui/button.js";
import { confirm } from "../../ui/confirm.js";
import type { Child } from "../../ui/h.js";
import { reportOutcome } from "../../ui/report-outcome.js";

/**
 * Places or lifts the legal hold of one version. Shows nothing to a key that may not.
 *
 * @param version has a `name` if it is one of several in a list
 */
export function legalHoldButton(
  file: FileName,
  version: { readonly versionId: string | null; readonly legalHold: boolean; readonly name?: string },
  onChanged: () => void,
): Child {
  const { legalHold: isHeld, name } = version;
  const verb = isHeld ? "Lift" : "Place";
  const text = isHeld
    ? "The version can then be deleted for good, unless it is retained."
    : "Nobody can delete the version for good until the hold is lifted, which needs the purge right.";
  const toggle = async (): Promise<void> => {
    if (!(await confirm({ title: `${verb} the legal hold?`, text, action: verb, isHarmless: !isHeld }))) return;
    const request = api.setLegalHold(file, { versionId: version.versionId ?? undefined, legalHold: !isHeld });
    await reportOutcome(request, { what: "change the legal hold", done: `The legal hold is ${isHeld ? "off" : "on"}` });
    onChanged();
  };
  return (
    may(isHeld ? ["write", "purge"] : "write", file) &&
    (name === undefined
      ? button(`${verb} legal hold`, toggle)
      : button(`${verb} hold`, toggle, { class: "button plain", "aria-label": `${verb} hold of ${name}` }))
  );
}
