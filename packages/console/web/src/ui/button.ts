import { type Attributes, type Child, h } from "./h.js";
import { icon, type IconName } from "./icons.js";

/** Makes a double click count once. Its second click could hit the button that the first has put there: Enable. */
export function ignoreSecondClicks(): void {
  const ignore = (event: MouseEvent): void => {
    if (event.detail < 2 || !(event.target instanceof Element) || !event.target.closest("button")) return;
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener("click", ignore, { capture: true });
}

export function button(label: Child, action: () => unknown, attributes: Attributes = {}): HTMLButtonElement {
  return h("button", { type: "button", class: "button", onclick: () => void action(), ...attributes }, label);
}

export function iconButton(
  name: IconName,
  label: string,
  action: () => unknown,
  attributes: Attributes = {},
): HTMLButtonElement {
  return button(icon(name), action, {
    class: "button plain only-icon",
    "aria-label": label,
    title: label,
    ...attributes,
  });
}
