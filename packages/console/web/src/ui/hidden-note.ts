/** Notes for the parts that this access key may not see. */
import { computed } from "alien-signals";
import type { HiddenPart } from "../../../src/api/index.js";
import { mayInCluster } from "../rights.js";
import { hiddenParts } from "../store.js";
import { keyed, slot } from "./dynamic.js";
import { note } from "./state.js";

const descriptions: Readonly<Record<HiddenPart, string>> = {
  activity: "how busy the cluster is, or what happens to it",
  events: "what happens to the cluster",
  layout: "which DataNodes hold which partitions",
};

/** Shows `build()`, or a note that names the missing right. */
export function unlessHidden(part: HiddenPart, build: () => HTMLElement): DocumentFragment {
  return showOrReplace(part, build, () => hiddenNote(part));
}

/** Shows `build()` or nothing, for views that explain the missing right elsewhere. */
export function onlyIfAllowed(part: HiddenPart, build: () => HTMLElement): DocumentFragment {
  return showOrReplace(part, build, () => undefined);
}

/** Shows `build()` to keys with the `operate` right. Other keys get a note that says so. */
export function onlyForOperators(what: string, build: () => HTMLElement): DocumentFragment {
  const text = `Your access key may not see ${what}. That takes a key with the operate:* right.`;
  return keyed(
    () => mayInCluster("operate"),
    (isAllowed) => (isAllowed ? build() : note("info", text)),
  );
}

function showOrReplace(
  part: HiddenPart,
  build: () => HTMLElement,
  fallback: () => HTMLElement | undefined,
): DocumentFragment {
  const isHidden = computed(() => hiddenParts().includes(part));
  return slot(() => (isHidden() ? fallback() : build()));
}

function hiddenNote(part: HiddenPart): HTMLElement {
  const text = `Your access key may not see ${descriptions[part]}. That takes a key with the observe:* right.`;
  return note("info", text);
}
