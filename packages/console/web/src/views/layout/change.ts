/** The current layout change, or the last one. */
import { computed } from "alien-signals";
import type { LayoutChangeState, LayoutChangeView } from "../../../../src/api/index.js";
import { api, describeError } from "../../api.js";
import { layout } from "../../store.js";
import { button } from "../../ui/button.js";
import { confirm } from "../../ui/confirm.js";
import { slot } from "../../ui/dynamic.js";
import { formatBytes, formatCount, formatDuration, formatTime, plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { toneIcon, stateBadge, type StateStyle } from "../../ui/state.js";
import { toast } from "../../ui/toast.js";

const stateStyles: Readonly<Record<LayoutChangeState, StateStyle>> = {
  moving: { tone: "info", word: "moving" },
  stopping: { tone: "warning", word: "stopping" },
  stopped: { tone: "info", word: "stopped" },
  done: { tone: "good", word: "done" },
  superseded: { tone: "info", word: "superseded" },
};

export function changePanel(): HTMLElement {
  const state = computed(() => layout()?.change?.state);
  return h(
    "section",
    { class: "panel", "aria-labelledby": "change" },
    h(
      "header",
      {},
      h("h2", { id: "change" }, () => (isInProgress(state()) ? "Change in progress" : "Last change")),
      h(
        "span",
        { class: "end", role: "status" },
        slot(() => {
          const currentState = state();
          return currentState && stateBadge(stateStyles[currentState]);
        }),
      ),
      button("Stop", stopChange, { hidden: () => state() !== "moving" }),
    ),
    slot(() => {
      const change = layout()?.change;
      return change
        ? changeBody(change)
        : h("p", { class: "muted" }, "The layout has not changed since the cluster was created.");
    }),
  );
}

/** The same panel, shown only while a change is in progress. */
export function activeChangePanel(): DocumentFragment {
  const isShown = computed(() => isInProgress(layout()?.change?.state));
  return slot(() => (isShown() ? changePanel() : undefined));
}

async function stopChange(): Promise<void> {
  const text =
    "Partitions that are moving now finish, and the others stay where they are. Rebalance moves the rest later.";
  if (!(await confirm({ title: "Stop this change?", text, action: "Stop" }))) return;
  await api.stopLayoutChange().catch((error: unknown) => toast("error", describeError(error)));
}

function isInProgress(state: LayoutChangeState | undefined): boolean {
  return state === "moving" || state === "stopping";
}

function changeBody(change: LayoutChangeView): HTMLElement {
  const { reason, movesTotal, movesDone, moving, bytesTotal, remainingMs, obstacles, startedAtMs, endedAtMs } = change;
  const counts = `${formatCount(movesDone)} of ${plural(movesTotal, "partition")} moved`;
  return h(
    "div",
    { class: "stack live" },
    h("p", { class: "break" }, reason),
    isInProgress(change.state) &&
      h("progress", { max: Math.max(1, movesTotal), value: movesDone, "aria-label": counts }),
    h(
      "p",
      { class: "second" },
      [
        counts,
        moving > 0 ? `${formatCount(moving)} moving now` : "",
        bytesTotal > 0 ? `about ${formatBytes(bytesTotal)}` : "",
        remainingMs !== null && isInProgress(change.state) ? `about ${formatDuration(remainingMs)} left` : "",
      ]
        .filter((part) => part !== "")
        .join(" · "),
    ),
    h(
      "p",
      { class: "muted small" },
      endedAtMs === null
        ? `since ${formatTime(startedAtMs)}`
        : `${formatTime(startedAtMs)}, took ${formatDuration(endedAtMs - startedAtMs)}`,
    ),
    obstacles.map((obstacle) => h("p", { class: "note tone-warning" }, toneIcon("warning"), h("span", {}, obstacle))),
  );
}
