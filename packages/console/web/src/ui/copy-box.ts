import { signal } from "alien-signals";
import { button } from "./button.js";
import { h } from "./h.js";

const outcomeShownMs = 2_000;

/**
 * A text with a Copy button. Browsers allow copying only over HTTPS or loopback, so elsewhere the button is left out.
 * For copying by hand, the CSS class `command` makes one click select the whole text.
 */
export function copyBox(name: string, text: string): HTMLElement {
  const outcome = signal("");
  const copy = async (): Promise<void> => {
    outcome(
      await navigator.clipboard.writeText(text).then(
        () => "Copied",
        () => "Could not copy",
      ),
    );
    setTimeout(() => outcome(""), outcomeShownMs);
  };
  return h(
    "div",
    { class: "copy-box", role: "group", "aria-label": name },
    h("pre", { class: "command" }, text),
    isSecureContext && button(() => outcome() || "Copy", copy, { "aria-live": "polite" }),
  );
}

/** Quotes a word for a POSIX shell, if it needs that. */
export function shellQuote(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
