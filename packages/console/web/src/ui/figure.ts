import { type Child, h } from "./h.js";

/** A large figure, for a `dl` with the class `figures`. */
export function figure(name: Child, value: Child, note?: Child): HTMLElement {
  return h(
    "div",
    { class: "figure" },
    h("dt", {}, name),
    h("dd", { class: "figure-value" }, value),
    note !== undefined && h("dd", { class: "figure-note" }, note),
  );
}
