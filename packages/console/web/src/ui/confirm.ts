/** A dialog that asks the user to confirm an action. */
import { dialogButtons, openDialog } from "./dialog.js";
import { type Child, h } from "./h.js";

/** @returns whether the user confirmed. Escape and "Cancel", which has the initial focus, decline. */
export async function confirm({
  title,
  text,
  details,
  action,
  isHarmless = false,
}: {
  title: string;
  text: Child;
  /** Shown below the text. */
  details?: Child;
  action: string;
  isHarmless?: boolean;
}): Promise<boolean> {
  const build = (): Child => [
    h("p", { class: "break" }, text),
    details,
    dialogButtons(
      "Cancel",
      h("button", { class: isHarmless ? "button primary" : "button danger", value: "yes" }, action),
    ),
  ];
  return (await openDialog({ title, build })) === "yes";
}
