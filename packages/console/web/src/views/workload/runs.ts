/** The current run and earlier ones. */
import { computed } from "alien-signals";
import type { WorkloadGroup, WorkloadRun, WorkloadState } from "../../../../src/api/index.js";
import { api, describeError } from "../../api.js";
import { workload } from "../../store.js";
import { each, slot } from "../../ui/dynamic.js";
import { figure } from "../../ui/figure.js";
import {
  formatBytes,
  formatCount,
  formatDuration,
  formatMs,
  formatRate,
  formatTime,
  noValue,
} from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { type Signal, untracked } from "../../ui/scope.js";
import { toneIcon, stateBadge, type StateStyle } from "../../ui/state.js";
import { toast } from "../../ui/toast.js";

const stateStyles: Readonly<Record<WorkloadState, StateStyle>> = {
  starting: { tone: "info", word: "starting" },
  preparing: { tone: "info", word: "creating its files" },
  running: { tone: "good", word: "running" },
  checking: { tone: "info", word: "checking and cleaning up" },
  stopping: { tone: "warning", word: "stopping" },
  done: { tone: "good", word: "done" },
  stopped: { tone: "warning", word: "stopped" },
  failed: { tone: "error", word: "failed" },
};

export function currentRun(): HTMLElement {
  return h(
    "section",
    { class: "panel", "aria-labelledby": "current-run" },
    h("header", {}, h("h2", { id: "current-run" }, "Running now")),
    slot(() =>
      isRunning()
        ? undefined
        : h(
            "p",
            { class: "muted" },
            "No workload is running. When one is, the charts on the Overview page show its effect.",
          ),
    ),
    each({
      parent: h("div", { class: "live" }),
      items: () => [workload()?.current ?? []].flat(),
      key: ({ id }) => id,
      build: activeRunCard,
    }),
  );
}

const isRunning = (): boolean => Boolean(workload()?.current);

function activeRunCard(run: Signal<WorkloadRun>): HTMLElement {
  const state = computed(() => run().state);
  const progress = () => run().progress;
  const stop = async (): Promise<void> => {
    try {
      await api.stopWorkload();
    } catch (error) {
      toast("error", describeError(error));
    }
  };
  return h(
    "div",
    { class: "stack" },
    h(
      "div",
      { class: "row" },
      h(
        "span",
        { role: "status" },
        slot(() => stateBadge(stateStyles[state()])),
      ),
      h("span", { class: "second" }, title(untracked(run))),
      h(
        "button",
        {
          type: "button",
          class: "button end",
          "aria-disabled": () => (state() === "stopping" ? "true" : undefined),
          onclick: () => void stop(),
        },
        icon("stop"),
        "Stop",
      ),
    ),
    h("progress", { max: 1, value: () => progress().fraction ?? undefined, "aria-label": "Progress of the run" }),
    h(
      "dl",
      { class: "figures run-figures" },
      figure(
        "Done",
        () =>
          `${formatCount(progress().done)}${progress().total === null ? "" : ` of ${formatCount(progress().total ?? 0)}`}`,
      ),
      figure("Now", () => formatRate(progress().perSecond)),
      figure("Failed", () => formatCount(progress().failed)),
    ),
  );
}

function title({ request }: WorkloadRun): string {
  const { mode, operations, durationSeconds, ratePerSecond, size, files, bucket } = request;
  return [
    mode,
    operations === undefined ? undefined : `${formatCount(operations)} operations`,
    durationSeconds === undefined ? undefined : formatDuration(durationSeconds * 1000),
    ratePerSecond === undefined ? undefined : formatRate(ratePerSecond),
    files === undefined ? undefined : `${formatCount(files)} files`,
    size,
    bucket,
  ]
    .filter((part) => part !== undefined)
    .join(" · ");
}

export function finishedRuns(): HTMLElement {
  return h(
    "section",
    { class: "panel", "aria-labelledby": "finished-runs" },
    h("header", {}, h("h2", { id: "finished-runs" }, "Results")),
    slot(() => ((workload()?.finished.length ?? 0) > 0 ? undefined : h("p", { class: "muted" }, "No results yet."))),
    each({
      parent: h("ol", { class: "results" }),
      items: () => workload()?.finished ?? [],
      key: ({ id }) => id,
      build: (run) => finishedRun(untracked(run)),
    }),
  );
}

function finishedRun(run: WorkloadRun): HTMLElement {
  const { state, result, error, startedAtMs } = run;
  const errors = Object.entries(result?.errors ?? {});
  return h(
    "li",
    { class: "stack" },
    h(
      "div",
      { class: "row" },
      stateBadge(stateStyles[state]),
      h("span", { class: "second break" }, title(run)),
      h("span", { class: "muted small end" }, formatTime(startedAtMs)),
    ),
    error !== null && h("p", { class: "note tone-error" }, toneIcon("error"), h("span", {}, error)),
    result && groupTable(result.groups),
    result &&
      h(
        "p",
        { class: "small second" },
        `${formatDuration(result.elapsedMs)}, ${formatBytes(result.bytesPerSecond)}/s`,
        result.linearizable !== null &&
          h(
            "span",
            { class: `tag tone-${result.linearizable ? "good" : "error"} linearizable` },
            toneIcon(result.linearizable ? "good" : "error"),
            result.linearizable ? "linearizable" : "not linearizable",
          ),
        errors.length > 0 &&
          ` Failed: ${errors.map(([code, count]) => `${formatCount(count)} ${code.replaceAll("_", " ")}`).join(", ")}`,
      ),
  );
}

function groupTable(groups: readonly WorkloadGroup[]): HTMLElement {
  return h(
    "div",
    { class: "scroll inner", tabindex: 0, role: "group", "aria-label": "Results, table" },
    h(
      "table",
      {},
      h(
        "thead",
        {},
        h(
          "tr",
          {},
          h("th", { scope: "col" }, h("span", { class: "visually-hidden" }, "Operations")),
          ["per second", "count", "failed", "p50", "p95", "p99", "max"].map((name) =>
            h("th", { scope: "col", class: "number" }, name),
          ),
        ),
      ),
      h(
        "tbody",
        {},
        groups.map(({ name, operationsPerSecond, count, failed, p50Ms, p95Ms, p99Ms, maxMs }) =>
          h(
            "tr",
            {},
            h("th", { scope: "row" }, name),
            [
              formatCount(operationsPerSecond),
              formatCount(count),
              failed === 0 ? noValue : formatCount(failed),
              ...[p50Ms, p95Ms, p99Ms, maxMs].map(formatMs),
            ].map((text) => h("td", { class: "number" }, text)),
          ),
        ),
      ),
    ),
  );
}
