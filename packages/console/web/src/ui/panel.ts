import { type Child, h } from "./h.js";

/** A titled section of a page. @param options.actions at the right of the title */
export function panel(
  options: { title: string; remark?: Child; actions?: Child },
  ...body: readonly Child[]
): HTMLElement {
  const { title, remark, actions } = options;
  return h(
    "section",
    { class: "panel", "aria-label": title },
    h(
      "header",
      {},
      h("h2", {}, title),
      remark && h("span", { class: "muted" }, remark),
      actions && h("div", { class: "row end" }, actions),
    ),
    body,
  );
}

/** A line of a list in a panel: what it is, details below that, and buttons or a state at its end. */
export function listItem(title: Child, details: Child, end?: Child): HTMLElement {
  return h(
    "li",
    {},
    h("div", { class: "break" }, h("div", {}, title), details && h("div", { class: "muted small" }, details)),
    end && h("div", { class: "row" }, end),
  );
}

/** @param empty shown instead of a list without items */
export function itemList(items: readonly HTMLElement[], empty: Child): HTMLElement {
  return items.length === 0 ? h("p", { class: "muted" }, empty) : h("ul", { class: "items" }, items);
}
