/** How evenly the partitions are spread. */
import type { NodeShareView } from "../../../../src/api.js";
import { cluster, layout } from "../../store.js";
import { each } from "../../ui/dynamic.js";
import { formatCount, formatShort } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { computed, type Signal } from "../../ui/reactive.js";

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
            h("th", { scope: "col", class: "share-bar" }, h("span", { class: "heard" }, "Share")),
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

function machineShares(): readonly NodeShareView[] {
  return (cluster.get()?.machines ?? []).map(({ id, members }) => {
    const shares = (layout.get()?.shares ?? []).filter(({ node }) => members.includes(node));
    const sum = (field: keyof NodeShareView): number => shares.reduce((total, share) => total + share[field], 0);
    return {
      node: id,
      partitions: sum("partitions"),
      preferred: sum("preferred"),
      idealPartitions: sum("idealPartitions"),
    };
  });
}

function shareRow(share: Signal<NodeShareView>, max: { get(): number }): HTMLElement {
  const { node } = share.peek();
  const machine = () => cluster.get()?.machines.find(({ id }) => id === node);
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
        max: () => max.get(),
        value: () => share.get().partitions,
        "aria-label": () => `${share.get().partitions} partitions`,
      }),
    ),
    h("td", { class: "number" }, () => formatCount(share.get().partitions)),
    h("td", { class: "number" }, () => formatShort(share.get().idealPartitions)),
    h("td", { class: "number" }, () => formatCount(share.get().preferred)),
  );
}
