/** What a valid choice of R and W means, in words. */
import type { QuorumChoice } from "../../../../src/api/index.js";
import { figure } from "../../ui/figure.js";
import { plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { toneIcon } from "../../ui/state.js";

export function choiceMeaning(options: {
  replicas: number;
  read: number;
  write: number;
  /** The server's description; undefined if it does not offer this choice. */
  choice: QuorumChoice | undefined;
}): HTMLElement {
  const { replicas, read, write, choice } = options;
  if (!choice) {
    return h("p", { class: "note tone-error" }, toneIcon("error"), "The cluster does not support this choice.");
  }
  const { readsTolerate, writesTolerate, tolerates, costs, warning } = choice.meaning;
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
    warning !== null && h("p", { class: "note tone-warning" }, toneIcon("warning"), h("span", {}, warning)),
  );
}
