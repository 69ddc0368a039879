import { type Child, h } from "./h.js";
import { listen } from "./listen.js";
import { scope } from "./scope.js";

/**
 * Shows a modal dialog. Effects that `build` creates are disposed when the dialog closes, which it also does when the
 * user leaves the page, as with Back.
 *
 * @returns the value of the submit button that closed it; empty after Escape or `close`
 */
export function openDialog(options: {
  title: string;
  isWide?: boolean;
  /** For what would be lost, such as a new secret. */
  outlastsPage?: boolean;
  build: (close: () => void) => Child;
  /** Called instead of closing the dialog when its form is submitted. */
  onSubmit?: (close: () => void) => void;
}): Promise<string> {
  const dialog = h("dialog", { "aria-label": options.title, class: options.isWide && "wide" });
  const close = (): void => dialog.close();
  const onsubmit = (event: Event): void => {
    if (!options.onSubmit) return;
    event.preventDefault();
    options.onSubmit(close);
  };
  const page = location.hash;
  const dispose = scope(() => {
    listen("hashchange", () => {
      if (location.hash !== page && !options.outlastsPage) close();
    });
    dialog.append(
      h("form", { method: "dialog", onsubmit }, h("h2", { class: "break" }, options.title), options.build(close)),
    );
  });
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => {
      dispose();
      dialog.remove();
      resolve(dialog.returnValue);
    });
  });
}

/** The last row of a dialog. The button that closes it has the focus, so that a stray Enter does no harm. */
export function dialogButtons(closeLabel: Child, action?: Child): HTMLElement {
  return h("div", { class: "row" }, h("button", { class: "button end", autofocus: true }, closeLabel), action);
}
