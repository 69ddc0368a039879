import { signal } from "alien-signals";
import { describeError } from "../api.js";
import { button } from "./button.js";
import { openDialog } from "./dialog.js";
import { errorNote } from "./failure.js";
import { lockedWhile } from "./fields.js";
import { capitalized } from "./format.js";
import { type Child, h } from "./h.js";

export interface FormOptions {
  readonly title: string;
  readonly action: string;
  readonly isWide?: boolean;
  readonly isDanger?: boolean;
  readonly build: (close: () => void) => Child;
}

/**
 * A dialog with fields. If `submit` fails, the dialog stays open and shows why.
 *
 * @returns what `submit` returned; undefined if the user cancelled
 */
export async function formDialog<T>(
  options: FormOptions & { readonly afterError?: () => Child; readonly submit: () => Promise<T> },
): Promise<T | undefined> {
  const errorText = signal("");
  const isBusy = signal(false);
  let result: T | undefined;
  let submission: Promise<void> | undefined;
  const submit = async (close: () => void): Promise<void> => {
    isBusy(true);
    errorText("");
    try {
      result = await options.submit();
      close();
    } catch (error) {
      errorText(capitalized(describeError(error)));
      // Enter also submits a long form whose end is out of sight.
      document.querySelector("dialog .note.tone-error")?.scrollIntoView({ block: "center" });
    } finally {
      isBusy(false);
    }
  };
  await openDialog({
    ...options,
    onSubmit: (close) => {
      if (!isBusy()) submission = submit(close);
    },
    build: (close) => [
      lockedWhile(() => isBusy(), options.build(close)),
      errorNote(() => errorText()),
      options.afterError?.(),
      h(
        "div",
        { class: "row" },
        button("Cancel", close, { class: "button end" }),
        h(
          "button",
          { class: `button ${options.isDanger ? "danger" : "primary"}`, "aria-disabled": () => isBusy() && "true" },
          options.action,
        ),
      ),
    ],
  });
  // Closing the dialog does not cancel the request, and its answer may be a secret that is shown only once.
  await submission;
  return result;
}
