/** What a valid choice of R and W means, in words. */
import type { QuorumChoice } from "../../../../src/api/index.js";
import { figure } from "../../ui/figure.js";
import { plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { shape } from "../../ui/state.js";

export function choiceMeaning(options: {
  replicas: number;
  read: number;
  write: number;
  /** The server's description; undefined if it does not offer this choice. */
  found: QuorumChoice | undefined;
}): HTMLElement {
  const { replicas, read, write, found } = options;
  if (!found) {
    return h("p", { class: "note tone-error" }, shape("error"), "The cluster does not support this choice.");
  }
  const { readsTolerate, writesTolerate, tolerates, costs, warning } = found.meaning;
  return h(
    "div",
    { class: "stack" },
    h(
      "dl",
      { class: "figures quorum-figures" },
      figure("Reads survive", `${readsTolerate} of ${replicas}`, "replicas down"),
      figure("Writes survive", `${writesTolerate} of ${replicas}`, "replicas down"),
      figure("Overlap", plural(read + write - replicas, "replica"), "replicas in both a read and a write"),
    ),
    h("p", {}, tolerates),
    h("p", { class: "second" }, costs),
    warning !== null && h("p", { class: "note tone-warning" }, shape("warning"), h("span", {}, warning)),
  );
}
