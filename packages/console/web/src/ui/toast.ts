/** Short messages about the user's last action. Screen readers announce them too. */
import { h } from "./h.js";
import { icon } from "./icons.js";
import { toneIcon, type Tone } from "./state.js";

/** Successes disappear after this long; warnings and errors stay until they are dismissed. */
const shownMs = 5_000;

/** More would cover the page; the oldest is removed. */
const toastsMax = 4;

const container = h("div", { class: "toasts", role: "status", "aria-live": "polite" });

export function toastRegion(): HTMLElement {
  return container;
}

export function toast(tone: Tone, message: string): void {
  const close = (): void => element.remove();
  const element: HTMLDivElement = h(
    "div",
    { class: "toast" },
    toneIcon(tone),
    h("p", {}, message),
    h(
      "button",
      { class: "button plain only-icon", type: "button", "aria-label": "Dismiss", onclick: close },
      icon("close"),
    ),
  );
  container.append(element);
  while (container.childElementCount > toastsMax) container.firstElementChild?.remove();
  if (tone === "good" || tone === "info") setTimeout(close, shownMs);
}
