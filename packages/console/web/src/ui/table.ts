import { type Child, h } from "./h.js";

export interface Column<Row> {
  readonly title: string;
  /** `number` aligns to the right; `whole` takes a whole line on a phone; `actions` hides the title. */
  readonly class?: string;
  readonly cell: (row: Row) => Child;
}

/** A table whose rows become cards on a phone. The first column names the row. */
export function cardTable<Row>(name: string, columns: readonly Column<Row>[], rows: readonly Row[]): HTMLElement {
  const isActions = (column: Column<Row>): boolean => column.class?.includes("actions") === true;
  const heading = (column: Column<Row>) =>
    h(
      "th",
      { scope: "col", class: column.class },
      h("span", { class: isActions(column) && "visually-hidden" }, column.title),
    );
  const cells = (row: Row) =>
    columns.map((column, index) =>
      index === 0
        ? h("th", { scope: "row", class: column.class }, column.cell(row))
        : h("td", { class: column.class, "data-label": !isActions(column) && column.title }, column.cell(row)),
    );
  return h(
    "div",
    { class: "scroll", tabindex: 0, role: "group", "aria-label": `${name}, table` },
    h(
      "table",
      { class: `cards ${name.toLowerCase()}` },
      h("thead", {}, h("tr", {}, columns.map(heading))),
      h(
        "tbody",
        {},
        rows.map((row) => h("tr", {}, cells(row))),
      ),
    ),
  );
}
