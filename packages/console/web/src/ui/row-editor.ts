import { signal } from "alien-signals";
import { button, iconButton } from "./button.js";
import { each } from "./dynamic.js";
import { type Child, h } from "./h.js";
import { icon } from "./icons.js";
import { untracked } from "./scope.js";

export interface RowEditor<Row> {
  readonly rows: () => readonly Row[];
  /** Builds the editor. Call it while a dialog or a view is being built, so that its effects end with that scope. */
  readonly element: () => HTMLElement;
}

/** A list in which the user can add and remove rows. Each row holds its own signals. */
export function rowEditor<Row>(options: {
  label: string;
  /** What the buttons call a row, such as `rule`. */
  noun: string;
  rows: readonly Row[];
  newRow: () => Row;
  build: (row: Row) => Child;
}): RowEditor<Row> {
  const { label, noun, newRow, build } = options;
  let lastId = 0;
  const withId = (row: Row) => ({ id: (lastId += 1), row });
  const items = signal(options.rows.map(withId));
  const element = (): HTMLElement => {
    const list: HTMLElement = each({
      parent: h("ul", { class: "edited-rows" }),
      items: () => items(),
      key: ({ id }) => id,
      build: (item) => {
        const { id, row } = untracked(item);
        const remove = (): void => {
          items(items().filter((other) => other.id !== id));
          addButton.focus();
        };
        return h(
          "li",
          {},
          h("div", { class: "stack" }, build(row)),
          iconButton("close", `Remove this ${noun}`, remove),
        );
      },
    });
    const add = (): void => {
      items([...items(), withId(newRow())]);
      list.lastElementChild?.querySelector<HTMLElement>("input, select")?.focus();
    };
    const addButton = button([icon("plus"), `Add ${noun}`], add, { class: "button plain add-row" });
    return h("fieldset", { class: "field" }, h("legend", {}, label), list, addButton);
  };
  return { rows: () => items().map(({ row }) => row), element };
}
