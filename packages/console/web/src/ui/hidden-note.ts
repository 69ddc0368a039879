/** Notes for the parts that this access key may not see. */
import { computed } from "alien-signals";
import type { HiddenPart } from "../../../src/api/index.js";
import { hidden } from "../store.js";
import { slot } from "./dynamic.js";
import { h } from "./h.js";
import { shape } from "./state.js";

const names: Readonly<Record<HiddenPart, string>> = {
  activity: "how busy the cluster is, or what happens to it",
  events: "what happens to the cluster",
  layout: "which DataNodes hold which partitions",
};

/** Shows `build()`, or why it is not shown. */
export function unlessHidden(part: HiddenPart, build: () => HTMLElement): DocumentFragment {
  return eitherOf(part, build, () => hiddenNote(part));
}

/** Shows `build()` or nothing, for views that explain the missing right elsewhere. */
export function onlyIfSeen(part: HiddenPart, build: () => HTMLElement): DocumentFragment {
  return eitherOf(part, build, () => undefined);
}

function eitherOf(
  part: HiddenPart,
  build: () => HTMLElement,
  instead: () => HTMLElement | undefined,
): DocumentFragment {
  const isHidden = computed(() => hidden().includes(part));
  return slot(() => (isHidden() ? instead() : build()));
}

function hiddenNote(part: HiddenPart): HTMLElement {
  const text = `Your access key may not see ${names[part]}. That takes a key with the right observe:*.`;
  return h("p", { class: "note" }, shape("info"), h("span", {}, text));
}
