/** A segmented control. It is made of radio buttons, so that arrow keys and screen readers work. */
import { type Child, h } from "./h.js";
import type { Signal } from "./scope.js";

export interface Choice<T extends string | number> {
  readonly value: T;
  readonly label: Child;
  /** A longer label, for screen readers and as a tooltip. */
  readonly title?: string;
}

let groupCount = 0;

export function segmented<T extends string | number>(options: {
  label: string;
  choices: readonly Choice<T>[];
  value: Signal<T>;
  /** Show the label, too. */
  labelled?: boolean;
  hint?: Child;
}): HTMLFieldSetElement {
  groupCount += 1;
  const name = `choice-${groupCount}`;
  const { label, choices, value, labelled } = options;
  return h(
    "fieldset",
    { class: "field" },
    h("legend", { class: labelled ? undefined : "visually-hidden" }, label),
    h(
      "div",
      { class: "segmented" },
      choices.map((choice) =>
        h(
          "label",
          { title: choice.title },
          h("input", {
            type: "radio",
            name,
            value: choice.value,
            checked: () => value() === choice.value,
            "aria-label": choice.title,
            onchange: () => value(choice.value),
          }),
          choice.label,
        ),
      ),
    ),
    options.hint && h("p", { class: "hint" }, options.hint),
  );
}
