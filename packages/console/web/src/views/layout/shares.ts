/** How evenly the partitions are spread. */
import { computed } from "alien-signals";
import type { NodeShareView } from "../../../../src/api/index.js";
import { cluster, layout } from "../../store.js";
import { each } from "../../ui/dynamic.js";
import { formatCount, formatShort } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { type Signal, untracked } from "../../ui/scope.js";

export function sharesPanel(): HTMLElement {
  const max = computed(() =>
    Math.max(1, ...machineShares().flatMap(({ partitions, idealPartitions }) => [partitions, idealPartitions])),
  );
  return h(
    "section",
    { class: "panel", "aria-labelledby": "shares" },
    h("header", {}, h("h2", { id: "shares" }, "Shares"), h("span", { class: "muted" }, "partitions held by each node")),
    h(
      "div",
      { class: "scroll" },
      h(
        "table",
        { class: "live" },
        h(
          "thead",
          {},
          h(
            "tr",
            {},
            h("th", { scope: "col" }, "Node"),
            h("th", { scope: "col", class: "share-bar" }, h("span", { class: "visually-hidden" }, "Share")),
            ["holds", "ideal", "first"].map((title) => h("th", { scope: "col", class: "number" }, title)),
          ),
        ),
        each({
          parent: h("tbody"),
          items: machineShares,
          key: ({ node }) => node,
          build: (share) => shareRow(share, max),
        }),
      ),
    ),
  );
}

/** Adds up the shares of each machine's DataNodes. In the result, `node` is the id of the machine. */
function machineShares(): readonly NodeShareView[] {
  return (cluster()?.machines ?? []).map(({ id, members }) => {
    const shares = (layout()?.shares ?? []).filter(({ node }) => members.includes(node));
    const sum = (field: keyof NodeShareView): number => shares.reduce((total, share) => total + share[field], 0);
    return {
      node: id,
      partitions: sum("partitions"),
      preferred: sum("preferred"),
      idealPartitions: sum("idealPartitions"),
    };
  });
}

function shareRow(share: Signal<NodeShareView>, max: () => number): HTMLElement {
  const { node } = untracked(share);
  const machine = () => cluster()?.machines.find(({ id }) => id === node);
  return h(
    "tr",
    {},
    h(
      "th",
      { scope: "row" },
      () => machine()?.name ?? "",
      h("div", { class: "muted small" }, () => machine()?.zone ?? ""),
    ),
    h(
      "td",
      { class: "share-bar" },
      h("progress", {
        max: () => max(),
        value: () => share().partitions,
        "aria-label": () => `${share().partitions} partitions`,
      }),
    ),
    h("td", { class: "number" }, () => formatCount(share().partitions)),
    h("td", { class: "number" }, () => formatShort(share().idealPartitions)),
    h("td", { class: "number" }, () => formatCount(share().preferred)),
  );
}
