/** The cluster's conditions, worst first. Hidden if all is well. */
import type { Condition } from "../../../../src/api/index.js";
import { linkTo } from "../../router.js";
import { cluster } from "../../store.js";
import { each, slot } from "../../ui/dynamic.js";
import { h } from "../../ui/h.js";
import { levelTone, toneIcon } from "../../ui/state.js";
import { untracked } from "../../ui/scope.js";

export function conditionList(): HTMLElement {
  const list = each({
    parent: h("ul", { class: "conditions" }),
    items: notableConditions,
    key: ({ level, text }) => `${level} ${text}`,
    build: (condition) => {
      const { level, text, node } = untracked(condition);
      const tone = levelTone(level);
      return h(
        "li",
        { class: `note tone-${tone}` },
        toneIcon(tone),
        h("span", {}, text),
        node !== undefined && h("a", { href: linkTo("nodes", String(node)) }, "Details"),
      );
    },
  });
  return h(
    "section",
    {
      "aria-label": "Health",
      class: "live",
      hidden: () => cluster() !== undefined && notableConditions().length === 0,
    },
    slot(() => (cluster() ? undefined : h("p", { class: "note" }, "Connecting to the cluster …"))),
    list,
  );
}

function notableConditions(): readonly Condition[] {
  return cluster()?.conditions.filter(({ level }) => level !== "good") ?? [];
}
