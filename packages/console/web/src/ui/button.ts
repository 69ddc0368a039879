import { type Attributes, type Child, h } from "./h.js";
import { icon, type IconName } from "./icons.js";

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
