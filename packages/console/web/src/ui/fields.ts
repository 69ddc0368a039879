/** Labelled inputs that keep a signal up to date. */
import { effect } from "alien-signals";
import { type Attributes, type Child, h } from "./h.js";
import { type Signal, untracked } from "./scope.js";

let lastFieldId = 0;

interface FieldOptions<T> {
  readonly label: string;
  readonly value: Signal<T>;
  readonly hint?: Child;
  /** For the rows of an editor, whose columns are obvious. */
  readonly isLabelHidden?: boolean;
}

export interface TextFieldOptions extends FieldOptions<string> {
  /** Attributes of the input, such as `type`, `required` and `placeholder`. */
  readonly input?: Attributes;
  /** Why the form cannot be submitted with this value; empty if it can. */
  readonly problem?: () => string;
}

export function textField(options: TextFieldOptions): HTMLElement {
  const input: HTMLInputElement = h("input", {
    type: "text",
    autocomplete: "off",
    autocapitalize: "none",
    spellcheck: "false",
    value: untracked(options.value),
    oninput: () => options.value(input.value),
    ...options.input,
  });
  const { problem } = options;
  if (problem) effect(() => input.setCustomValidity(problem()));
  return labelled(input, options);
}

/** A field for positive whole numbers. Its value is an empty string while the input is empty. */
export function countField(options: TextFieldOptions): HTMLElement {
  return textField({ ...options, input: { type: "number", min: 1, step: 1, ...options.input } });
}

/** For a policy, or other text of several lines. */
export function textArea(options: FieldOptions<string> & { readonly input?: Attributes }): HTMLElement {
  const area: HTMLTextAreaElement = h(
    "textarea",
    {
      rows: 3,
      autocapitalize: "none",
      spellcheck: "false",
      oninput: () => options.value(area.value),
      ...options.input,
    },
    untracked(options.value),
  );
  return labelled(area, options);
}

/** A text field that suggests values. */
export function suggestingField(
  options: FieldOptions<string> & { readonly input?: Attributes; readonly suggestions: readonly string[] },
): HTMLElement {
  const list = `suggestions-${lastFieldId}`;
  const field = textField({ ...options, input: { list, ...options.input } });
  field.append(
    h(
      "datalist",
      { id: list },
      options.suggestions.map((value) => h("option", { value })),
    ),
  );
  return field;
}

export function selectField<T extends string | number>(
  options: FieldOptions<T> & { readonly choices: readonly (readonly [value: NoInfer<T>, label: string])[] },
): HTMLElement {
  const { value, choices } = options;
  const choose = (): void => {
    const chosen = choices[select.selectedIndex];
    if (chosen) value(chosen[0]);
  };
  const select: HTMLSelectElement = h(
    "select",
    { onchange: choose },
    choices.map(([choice, label]) => h("option", { selected: choice === untracked(value) }, label)),
  );
  return labelled(select, options);
}

/** A checkbox for each choice. The value lists the checked ones, in the order of the choices. */
export function checkboxes<T extends string>(
  options: FieldOptions<readonly T[]> & { readonly choices: readonly (readonly [value: NoInfer<T>, label: string])[] },
): HTMLElement {
  const { label, value, choices } = options;
  const toggle = (toggled: T): void =>
    value(choices.map(([choice]) => choice).filter((choice) => value().includes(choice) !== (choice === toggled)));
  return h(
    "fieldset",
    { class: "field" },
    h("legend", { class: options.isLabelHidden && "visually-hidden" }, label),
    h(
      "div",
      { class: "checks" },
      choices.map(([choice, text]) =>
        h(
          "label",
          { class: "check" },
          h("input", { type: "checkbox", checked: () => value().includes(choice), onchange: () => toggle(choice) }),
          text,
        ),
      ),
    ),
  );
}

/** Disables its controls while a request or a job runs, so that they keep showing what it was started with. */
export function lockedWhile(isBusy: () => boolean, ...controls: readonly Child[]): HTMLElement {
  const group = h("fieldset", { class: "contents", role: "none" }, controls);
  let focused: Element | null = null;
  effect(() => {
    if (isBusy()) focused = document.activeElement;
    group.disabled = isBusy();
    // A control loses the focus when it is disabled.
    if (!isBusy() && focused instanceof HTMLElement && group.contains(focused)) focused.focus({ preventScroll: true });
  });
  return group;
}

/** Fields side by side, as far as there is room. */
export function fieldRow(...fields: readonly Child[]): HTMLElement {
  return h("div", { class: "field-row" }, fields);
}

function labelled(
  control: HTMLElement,
  { label, hint, isLabelHidden }: Omit<FieldOptions<never>, "value">,
): HTMLElement {
  lastFieldId += 1;
  control.id = `field-${lastFieldId}`;
  if (hint) control.setAttribute("aria-describedby", `${control.id}-hint`);
  return h(
    "div",
    { class: "field" },
    h("label", { for: control.id, class: isLabelHidden && "visually-hidden" }, label),
    control,
    hint && h("p", { class: "hint", id: `${control.id}-hint` }, hint),
  );
}
