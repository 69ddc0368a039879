/** The partition map, with controls for its colouring and its filter. */
import { computed, signal } from "alien-signals";
import type { PartitionView } from "../../../../src/api/index.js";
import { nthColour } from "../../charts/palette.js";
import { type CellStyle, partitionMap } from "../../charts/partition-map.js";
import { cluster, layout } from "../../store.js";
import { each, slot } from "../../ui/dynamic.js";
import { plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { onMachine } from "../../ui/on-machine.js";
import { untracked } from "../../ui/scope.js";
import { segmented } from "../../ui/segmented.js";
import { nodeStateStyle, toneIcon, stateBadge } from "../../ui/state.js";

type ColouredBy = "node" | "zone";

/** The nodes that share a colour on the map: those of one machine, or of one zone. */
interface Group {
  readonly name: string;
  readonly label: string;
  readonly nodes: ReadonlySet<number>;
}

export function mapPanel(): HTMLElement {
  const colouredBy = signal<ColouredBy>("node");
  /** The name of the highlighted group; undefined shows all. */
  const highlighted = signal<string | undefined>(undefined);
  /** The number of the partition whose details are shown. */
  const selected = signal<number | undefined>(undefined);
  const groups = computed(() => (colouredBy() === "node" ? machineGroups() : zoneGroups()));
  const downNodes = computed(
    () => new Set((cluster()?.nodes ?? []).filter(({ state }) => state === "down").map(({ id }) => id)),
  );

  const style = (partition: PartitionView): CellStyle => {
    const [first = 0] = partition.nodes;
    const allGroups = groups();
    const index = allGroups.findIndex(({ nodes }) => nodes.has(first));
    const highlightedGroup = allGroups.find(({ name }) => name === highlighted());
    const holders = [...partition.nodes, ...partition.joining];
    return {
      colour: nthColour(Math.max(0, index)),
      label: allGroups[index]?.label ?? "?",
      dim: highlightedGroup !== undefined && !holders.some((node) => highlightedGroup.nodes.has(node)),
      moving: partition.joining.length > 0,
      impaired: partition.nodes.some((node) => downNodes().has(node)),
    };
  };

  return h(
    "section",
    { class: "panel", "aria-labelledby": "map" },
    h("header", {}, h("h2", { id: "map" }, "Partitions"), h("span", { class: "muted" }, summary)),
    segmented({
      label: "Coloured by",
      value: colouredBy,
      choices: [
        { value: "node", label: "by node", title: "Coloured by the node that is asked first" },
        { value: "zone", label: "by zone", title: "Coloured by the zone of the node that is asked first" },
      ],
    }),
    each({
      parent: h("ul", { class: "map-legend", "aria-label": "Show only partitions of" }),
      items: () => groups().map((group, index) => ({ ...group, index })),
      key: ({ name, index }) => `${name} ${index}`,
      build: (item) => {
        const { name, index } = untracked(item);
        const isHighlighted = () => highlighted() === name;
        const colourClass = nthColour(index).slice("--".length);
        return h(
          "li",
          {},
          h(
            "button",
            {
              type: "button",
              class: "map-key",
              "aria-pressed": () => String(isHighlighted()),
              onclick: () => highlighted(isHighlighted() ? undefined : name),
            },
            h("span", { class: `swatch ${colourClass}`, "aria-hidden": "true" }, () => item().label),
            name,
            slot(() => groupState(item())),
          ),
        );
      },
    }),
    partitionMap({ layout: () => layout(), style, selected, describe: describePartition }),
    h(
      "p",
      { class: "map-signs small second" },
      h("span", {}, h("i", { class: "sign stripes", "aria-hidden": "true" }), "striped: moving"),
      h("span", {}, h("i", { class: "sign crossed", "aria-hidden": "true" }, "✕"), "crossed: a replica is down"),
    ),
    slot(() => partitionDetail(selected())),
  );
}

function machineGroups(): readonly Group[] {
  return (cluster()?.machines ?? []).map(({ id, name, members }) => ({
    name,
    label: String(id),
    nodes: new Set(members),
  }));
}

function zoneGroups(): readonly Group[] {
  const zones = new Map<string, Set<number>>();
  for (const { id, zone } of cluster()?.nodes ?? []) {
    const nodes = zones.get(zone);
    if (nodes) nodes.add(id);
    else zones.set(zone, new Set([id]));
  }
  return [...zones]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([zone, nodes]) => ({ name: zone === "" ? "No zone" : `Zone ${zone}`, label: zone.slice(0, 2), nodes }));
}

/** A badge for a group in which not every node is up. */
function groupState({ nodes }: Group): HTMLElement | undefined {
  const states = (cluster()?.nodes ?? []).filter(({ id }) => nodes.has(id)).map(({ state }) => state);
  const worst = (["down", "suspect"] as const).find((state) => states.includes(state));
  return worst && stateBadge(nodeStateStyle(worst));
}

function summary(): string {
  const view = layout();
  if (!view || view.number === null) return "the cluster is still forming";
  const moving = view.partitions.filter(({ joining }) => joining.length > 0).length;
  return `${plural(view.partitions.length, "partition")} on ${plural(view.replicas, "DataNode")} each; layout ${view.number}${moving === 0 ? "" : `; ${moving} moving`}`;
}

function describePartition(partition: number | undefined): string {
  const placement = partition === undefined ? undefined : layout()?.partitions[partition];
  if (!placement) return "";
  const moves = placement.joining.length > 0 ? `; moves to nodes ${placement.joining.join(", ")}` : "";
  return `Partition ${partition}: nodes ${placement.nodes.map(nodeText).join(", ")}${moves}`;
}

function nodeText(id: number): string {
  const node = cluster()?.nodes.find((candidate) => candidate.id === id);
  if (!node) return String(id);
  return `${id}${node.zone === "" ? "" : ` in zone ${node.zone}`}${node.state === "up" ? "" : `, ${node.state}`}`;
}

function partitionDetail(partition: number | undefined): HTMLElement {
  const placement = partition === undefined ? undefined : layout()?.partitions[partition];
  if (!placement) {
    return h("p", { class: "partition-detail muted" }, "Point at a partition, or select one with the arrow keys.");
  }
  return h(
    "div",
    { class: "partition-detail" },
    h("strong", {}, `Partition ${partition}`),
    placement.nodes.map((id, index) => holderTag(id, index === 0 ? "asked first" : undefined)),
    placement.joining.length > 0 && h("span", { class: "second" }, "moves to"),
    placement.joining.map((id) => holderTag(id, placement.nodes.includes(id) ? "stays" : "new")),
  );
}

function holderTag(id: number, note: string | undefined): HTMLElement {
  const node = cluster()?.nodes.find((candidate) => candidate.id === id);
  return h(
    "span",
    { class: "tag" },
    node && toneIcon(nodeStateStyle(node.state).tone),
    `node ${id}${onMachine(id)}${node && node.zone !== "" ? ` · ${node.zone}` : ""}`,
    node && node.state !== "up" && ` · ${node.state}`,
    note !== undefined && ` · ${note}`,
  );
}
