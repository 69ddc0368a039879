/** The current vote on one file: the verdict and, folded away, a diagram, the reasons and the exact figures. */
import { computed, effect, signal } from "alien-signals";
import type { Explanation, ReplicaVoteView, Verdict } from "../../../../src/api/index.js";
import { api, type FileName } from "../../api.js";
import { ballotText, votePicture } from "../../charts/vote-picture.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formatBytes, formatCount, formatMs, noValue, plural } from "../../ui/format.js";
import { checkbox } from "../../ui/checkbox.js";
import { type Child, h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { onMachine } from "../../ui/on-machine.js";
import { onCleanup, type Signal, untracked } from "../../ui/scope.js";
import { stateBadge, type StateStyle } from "../../ui/state.js";

/** The auto-refresh interval. Each refresh queries all replicas. */
const refreshEveryMs = 2_000;

const verdictStyles: Readonly<Record<Verdict, StateStyle>> = {
  found: { tone: "good", word: "found" },
  absent: { tone: "info", word: "no such file" },
  unsettled: { tone: "warning", word: "unsettled" },
  no_quorum: { tone: "error", word: "no quorum" },
};

export function explainPanel(file: FileName): HTMLElement {
  const explanation = loadable((abort) => api.explain(file, abort));
  const autoRefresh = signal(false);
  // State that survives a refresh: whether the figures are expanded, and the verdict, which is announced only if it
  // changes.
  const areFiguresOpen = signal(false);
  const verdict = computed(() => explanation.value()?.verdict);
  const verdictSummary = (): string => {
    const current = explanation.value();
    return current ? verdictText(current) : "";
  };
  explanation.load();
  effect(() => {
    if (!autoRefresh()) return;
    const timer = setInterval(explanation.load, refreshEveryMs);
    onCleanup(() => clearInterval(timer));
  });
  return h(
    "section",
    { class: "panel", "aria-labelledby": "explain" },
    h(
      "header",
      {},
      h("h2", { id: "explain" }, "Replicas"),
      h(
        "div",
        { class: "row end" },
        checkbox({ label: "Refresh automatically", value: autoRefresh }),
        h("button", { type: "button", class: "button", onclick: explanation.load }, "Refresh"),
      ),
    ),
    errorNote(explanation.errorText),
    slot(() => {
      const current = verdict();
      const style = current && verdictStyles[current];
      return (
        style &&
        h(
          "p",
          { class: `note tone-${style.tone} verdict`, role: "status" },
          stateBadge(style),
          h("span", {}, verdictSummary),
        )
      );
    }),
    slot(() =>
      !explanation.value() && explanation.errorText() === ""
        ? h("p", { class: "muted", role: "status" }, "Asking all replicas …")
        : undefined,
    ),
    h(
      "details",
      { class: "ballots", hidden: () => !explanation.value() },
      h("summary", {}, "Ballots and quorums"),
      slot(() => {
        const current = explanation.value();
        return current && body(current, areFiguresOpen);
      }),
    ),
  );
}

function body(explanation: Explanation, areFiguresOpen: Signal<boolean>): HTMLElement {
  const { version, votes, joint, readQuorum } = explanation;
  const picture = (title: string, group: readonly ReplicaVoteView[]): HTMLElement =>
    votePicture({ title, votes: group, quorum: readQuorum, version, summary: verdictText(explanation) });
  return h(
    "div",
    { class: "stack explain" },
    joint
      ? [
          h("h3", {}, "The group that votes now"),
          picture(
            "The group that votes now",
            votes.filter(({ current }) => current),
          ),
          h("h3", {}, "The group that is taking over"),
          picture(
            "The group that is taking over",
            votes.filter(({ joining }) => joining),
          ),
        ]
      : picture("Replicas and their ballots", votes),
    legend(),
    h(
      "div",
      { class: "columns" },
      h(
        "div",
        { class: "stack" },
        h("h3", {}, "Why"),
        h(
          "ol",
          { class: "reasons" },
          explanation.reasons.map((reason) => h("li", {}, reason)),
        ),
      ),
      h(
        "dl",
        { class: "needs" },
        h("dt", {}, "A read"),
        h("dd", {}, explanation.readNeeds),
        h("dt", {}, "A write"),
        h("dd", {}, explanation.writeNeeds),
        h("dt", {}, "Quorums"),
        h("dd", {}, quorumText(explanation)),
      ),
    ),
    figuresTable(votes, areFiguresOpen),
  );
}

function verdictText({ verdict, version, votes }: Explanation): string {
  const answered = votes.filter(({ copy }) => copy !== null).length;
  const answeredText = `${answered} of ${plural(votes.length, "replica")} answered`;
  switch (verdict) {
    case "found":
      return version
        ? `A read returns version ${version.version}, ${formatBytes(version.size)}. ${answeredText}.`
        : `${answeredText}.`;
    case "absent":
      return `A read finds no such file. ${answeredText}.`;
    case "unsettled":
      return `The newest version may not have been chosen yet: a read would settle that first. ${answeredText}.`;
    case "no_quorum":
      return `Too few replicas can answer: the file can be neither read nor written. ${answeredText}.`;
  }
}

function quorumText({
  replicas,
  readQuorum,
  writeQuorum,
  promiseQuorum,
  durability,
  partition,
  layout,
  coordinator,
}: Explanation): string {
  const where = durability === "fsync" ? "on disk" : "in memory";
  return (
    `N ${replicas}, R ${readQuorum}, W ${writeQuorum} ${where}; ` +
    `${plural(promiseQuorum, "promise")} for a contended write. ` +
    `Partition ${partition}, layout ${layout}; asked through node ${coordinator}${onMachine(coordinator)}.`
  );
}

function legend(): HTMLElement {
  return h(
    "ul",
    { class: "vote-key small second" },
    h("li", {}, h("i", { class: "key-accepted", "aria-hidden": "true" }), "accepted: voted for it"),
    h("li", {}, h("i", { class: "key-committed", "aria-hidden": "true" }), "ringed: knows that it was chosen"),
    h("li", {}, h("i", { class: "key-promised", "aria-hidden": "true" }), "promised: accepts nothing older"),
    h("li", {}, h("i", { class: "key-chosen", "aria-hidden": "true" }), "band: what a read returns"),
  );
}

const headings = [
  "Node",
  "Answer",
  "Counted",
  "Version",
  "Accepted",
  "Known chosen",
  "Promised",
  "Size",
  "Chunks",
  "Latency",
];

function figuresTable(votes: readonly ReplicaVoteView[], isOpen: Signal<boolean>): HTMLElement {
  const details: HTMLDetailsElement = h(
    "details",
    { open: untracked(isOpen), ontoggle: () => isOpen(details.open) },
    h("summary", {}, "Exact figures"),
    h(
      "div",
      { class: "scroll inner", tabindex: 0, role: "group", "aria-label": "Exact figures, table" },
      h(
        "table",
        {},
        h(
          "thead",
          {},
          h(
            "tr",
            {},
            headings.map((heading) => h("th", { scope: "col" }, heading)),
          ),
        ),
        h("tbody", {}, votes.map(figuresRow)),
      ),
    ),
  );
  return details;
}

function figuresRow(vote: ReplicaVoteView): HTMLElement {
  const { node, address, copy, failure, counted, latencyMs } = vote;
  const ballot = (value: Parameters<typeof ballotText>[0] | null | undefined): Child =>
    value ? h("code", {}, ballotText(value)) : noValue;
  return h(
    "tr",
    {},
    h("th", { scope: "row" }, `Node ${node}`, h("div", { class: "muted small" }, address)),
    h("td", { class: copy ? undefined : "tone-error break" }, copy ? copy.state : (failure ?? "no answer")),
    h("td", {}, counted ? "yes" : "no"),
    h("td", {}, copy ? versionText(copy.version, copy.deleted) : noValue),
    h("td", {}, ballot(copy?.accepted)),
    h("td", {}, ballot(copy?.committed)),
    h("td", {}, ballot(copy?.promised)),
    h("td", {}, copy && copy.version > 0 ? formatBytes(copy.size) : noValue),
    h(
      "td",
      {},
      copy && copy.chunksWanted > 0 ? `${formatCount(copy.chunksHeld)} of ${formatCount(copy.chunksWanted)}` : noValue,
    ),
    h("td", { class: "nowrap" }, copy ? (latencyMs === 0 ? "itself" : formatMs(latencyMs)) : noValue),
  );
}

function versionText(version: number, deleted: boolean): string {
  if (version === 0) return "none";
  return deleted ? `${version}, deleted` : String(version);
}
