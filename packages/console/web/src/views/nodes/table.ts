/**
 * The machines by zone: state, load, and sparklines of the last few minutes on a shared scale. A `node` here is one
 * row: a machine, whose `members` are the ids of its DataNodes.
 */
import { computed } from "alien-signals";
import type { LiveSample, MachineView, NodeRole } from "../../../../src/api/index.js";
import { sparkline } from "../../charts/sparkline.js";
import { roundUp } from "../../charts/scale.js";
import { linkTo } from "../../router.js";
import { cluster, samples } from "../../store.js";
import { each, slot } from "../../ui/dynamic.js";
import {
  formatBytes,
  formatCount,
  formatDuration,
  formatMs,
  formatPercent,
  formatShort,
  noValue,
  plural,
} from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { type Computed, type Signal, untracked } from "../../ui/scope.js";
import { nodeStateStyle, stateBadge } from "../../ui/state.js";
import { diskBars } from "./disks.js";
import { operationsOf, p99Of, type Reading } from "./readings.js";

const headings = [
  "Node",
  "State",
  "Operations/s",
  "p99",
  "CPU, loop delay",
  "Memory, in flight",
  "Disk",
  "Records",
  "Replication",
] as const;

export function nodeTable(seconds: Signal<number>, actions?: Child): HTMLElement {
  const visibleSamples = computed(() => {
    const all = samples();
    const sinceMs = (all.at(-1)?.atMs ?? 0) - seconds() * 1000;
    return all.filter(({ atMs }) => atMs >= sinceMs);
  });
  const operationsMax = computed(() => scaleMax(visibleSamples(), operationsOf));
  const latencyMax = computed(() => scaleMax(visibleSamples(), p99Of));
  const body = each({
    parent: h("tbody"),
    items: () => byZone(cluster()?.machines ?? []),
    key: ({ id }) => id,
    build: (node) => nodeRow({ node, visible: visibleSamples, seconds, operationsMax, latencyMax }),
  });
  return h(
    "section",
    { class: "panel", "aria-labelledby": "nodes" },
    h(
      "header",
      {},
      h("h2", { id: "nodes" }, "DataNodes"),
      h("span", { class: "muted" }, () => zoneSummary(cluster()?.machines ?? [])),
      h("div", { class: "row end" }, actions),
    ),
    h(
      "div",
      { class: "scroll", tabindex: 0, role: "group", "aria-label": "DataNodes, table" },
      h(
        "table",
        { class: "nodes cards live" },
        h(
          "thead",
          {},
          h(
            "tr",
            {},
            headings.map((heading) => h("th", { scope: "col" }, heading)),
          ),
        ),
        body,
      ),
    ),
  );
}

function byZone(nodes: readonly MachineView[]): readonly MachineView[] {
  return [...nodes].sort((a, b) => (a.zone < b.zone ? -1 : a.zone > b.zone ? 1 : a.id - b.id));
}

function zoneSummary(nodes: readonly MachineView[]): string {
  const zones = new Map<string, number>();
  for (const { zone } of nodes) zones.set(zone, (zones.get(zone) ?? 0) + 1);
  if (nodes.length === 0) return "none have joined yet";
  return [...zones].map(([zone, count]) => `${count} in ${zone === "" ? "no zone" : `zone ${zone}`}`).join(" · ");
}

function scaleMax(visibleSamples: readonly LiveSample[], read: Reading): number {
  let max = 0;
  for (const { members } of cluster()?.machines ?? []) {
    for (const sample of visibleSamples) max = Math.max(max, read(sample, members) ?? 0);
  }
  return roundUp(max);
}

function nodeRow(options: {
  node: Signal<MachineView>;
  visible: Computed<readonly LiveSample[]>;
  seconds: Signal<number>;
  operationsMax: Computed<number>;
  latencyMax: Computed<number>;
}): HTMLTableRowElement {
  const { node, visible: visibleSamples, seconds, operationsMax, latencyMax } = options;
  const { id } = untracked(node);
  const latestValue = (read: Reading): number | undefined => {
    const last = visibleSamples().at(-1);
    return (last && read(last, node().members)) ?? undefined;
  };
  const load = () => node().load;
  const role = computed(() => (node().isDrained ? "drained" : node().role));
  return h(
    "tr",
    {},
    h(
      "th",
      { scope: "row" },
      h(
        "div",
        {},
        h("a", { href: linkTo("nodes", String(id)) }, () => node().name),
        slot(() => roleTag(role())),
      ),
      h("div", { class: "muted small address", title: () => `version ${node().version}` }, () => nodeLine(node())),
    ),
    cell(
      "State",
      machineBadge(node),
      h("div", { class: "muted small" }, () => stateDurationText(node())),
    ),
    cell(
      "Operations/s",
      h("span", {}, () => shortOrDash(latestValue(operationsOf))),
      sparkline({
        samples: () => visibleSamples(),
        seconds,
        max: () => operationsMax(),
        colour: "--series-1",
        value: (sample) => operationsOf(sample, untracked(node).members),
      }),
    ),
    cell(
      "p99",
      h("span", {}, () => formatMs(latestValue(p99Of))),
      sparkline({
        samples: () => visibleSamples(),
        seconds,
        max: () => latencyMax(),
        colour: "--series-4",
        value: (sample) => p99Of(sample, untracked(node).members),
      }),
    ),
    cell(
      "CPU, loop delay",
      h("div", {}, () => percentOrDash(load()?.cpuFraction)),
      h("div", { class: "muted small" }, () => (load() ? formatMs(load()?.eventLoopDelayMs) : "")),
    ),
    cell(
      "Memory, in flight",
      h("div", {}, () => bytesOrDash(load()?.residentBytes)),
      h("div", { class: "muted small" }, () => (load() ? `${shortOrDash(load()?.inFlight)} in flight` : "")),
    ),
    cell("Disk", disk(node)),
    cell(
      "Records",
      h("div", {}, () => countOrDash(load()?.records)),
      h("div", { class: "muted small" }, () => chunkLine(node())),
    ),
    cell(
      "Replication",
      h("div", {}, () => replicationLine(node())),
    ),
  );
}

/** Narrow windows show the column's name in each cell. */
function cell(column: (typeof headings)[number], ...children: readonly Child[]): HTMLTableCellElement {
  return h("td", { "data-label": column, class: `node-${column.split(/[ ,/]/)[0]?.toLowerCase() ?? ""}` }, ...children);
}

function machineBadge(machine: Computed<MachineView>): DocumentFragment {
  const state = computed(() => machine().state);
  const isSlow = computed(() => machine().isSlow && state() === "up");
  return slot(() => stateBadge(isSlow() ? { tone: "warning", word: "slow" } : nodeStateStyle(state())));
}

function nodeLine({ zone, address, members, disk: diskPath }: MachineView): string {
  // The path is set only on a machine that was started with `--disks`, and so runs one DataNode per disk.
  const where = members.length === 1 ? address : plural(members.length, diskPath === null ? "DataNode" : "disk");
  return zone === "" ? where : `${zone} · ${where}`;
}

function roleTag(role: NodeRole | "drained"): HTMLElement | undefined {
  return role === "active" ? undefined : h("span", { class: "tag tone-warning" }, role);
}

/** How long the machine has been suspect or down. */
function stateDurationText({ state, stateSinceMs }: MachineView): string {
  const nowMs = cluster()?.atMs;
  if (state === "up" || nowMs === undefined) return "";
  return `for ${formatDuration(Math.max(0, Math.round((nowMs - stateSinceMs) / 1000) * 1000))}`;
}

function disk(node: Signal<MachineView>): HTMLElement {
  const free = () => node().load?.diskFreeBytes ?? 0;
  const isFull = computed(() => node().load?.full === true);
  return h(
    "div",
    { class: "disk-use" },
    diskBars(node),
    h("div", { class: "small nowrap" }, () => (node().load ? `${formatBytes(free())} free` : noValue)),
    slot(() => (isFull() ? h("span", { class: "tag tone-warning" }, "full") : undefined)),
  );
}

function chunkLine({ load }: MachineView): string {
  if (!load || load.chunks === 0) return "";
  return plural(load.chunks, "chunk");
}

export function replicationLine({ sync, load }: MachineView): string {
  const damaged = load && load.damaged > 0 ? [`${formatCount(load.damaged)} damaged`] : [];
  return [...damaged, ...(sync ? [syncText(sync)] : [])].join("; ") || noValue;
}

function syncText(sync: NonNullable<MachineView["sync"]>): string {
  const moves = [
    sync.joiningPartitions > 0 ? `taking over ${plural(sync.joiningPartitions, "partition")}` : "",
    sync.leavingPartitions > 0 ? `handing over ${plural(sync.leavingPartitions, "partition")}` : "",
    sync.obstacle ?? "",
  ].filter((part) => part !== "");
  switch (sync.state) {
    case "in_sync":
      return ["in sync", ...moves].join("; ");
    case "comparing":
      return ["comparing", ...moves].join("; ");
    case "catching_up": {
      const remaining = sync.remainingMs === null ? "" : `, ${formatDuration(sync.remainingMs)} left`;
      const chunks = sync.behindChunks > 0 ? ` and ${plural(sync.behindChunks, "chunk")}` : "";
      return [`${plural(sync.behindRecords, "file")}${chunks} behind${remaining}`, ...moves].join("; ");
    }
  }
}

function shortOrDash(value: number | undefined): string {
  return value === undefined ? noValue : formatShort(value);
}

function percentOrDash(value: number | undefined): string {
  return value === undefined ? noValue : formatPercent(value);
}

function bytesOrDash(value: number | undefined): string {
  return value === undefined ? noValue : formatBytes(value);
}

function countOrDash(value: number | undefined): string {
  return value === undefined ? noValue : formatCount(value);
}
