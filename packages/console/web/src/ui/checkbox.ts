import { h } from "./h.js";
import type { Signal } from "./scope.js";

export function checkbox(options: {
  label: string;
  value: Signal<boolean>;
  title?: string;
  isRequired?: boolean;
}): HTMLLabelElement {
  const { label, value, title } = options;
  const box: HTMLInputElement = h("input", {
    type: "checkbox",
    required: options.isRequired,
    checked: () => value(),
    onchange: () => value(box.checked),
  });
  return h("label", { class: "check", title }, box, label);
}
