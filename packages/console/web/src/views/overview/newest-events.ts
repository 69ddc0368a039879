/** A short list of the latest events. */
import { linkTo } from "../../router.js";
import { events } from "../../store.js";
import { each, slot } from "../../ui/dynamic.js";
import { formatClock, formatTime } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { displayName } from "../../ui/display-name.js";
import { severityTone, toneIcon } from "../../ui/state.js";
import { untracked } from "../../ui/scope.js";

const rowsMax = 10;

/** @param nodes if given, only the events about these nodes are shown */
export function newestEvents(nodes?: () => readonly number[]): HTMLElement {
  const matchingEvents = () => events().filter(({ node }) => !nodes || nodes().includes(node ?? 0));
  const list = each({
    parent: h("ol", { class: "event-lines live" }),
    items: () => matchingEvents().slice(0, rowsMax),
    key: ({ id }) => id,
    build: (event) => {
      const { atMs, severity, message } = untracked(event);
      return h(
        "li",
        {},
        h(
          "time",
          { class: "muted", datetime: new Date(atMs).toISOString(), title: formatTime(atMs) },
          formatClock(atMs),
        ),
        toneIcon(severityTone(severity)),
        h(
          "span",
          { class: "break" },
          severity === "info" ? "" : h("span", { class: "visually-hidden" }, `${severity}: `),
          displayName(message),
        ),
      );
    },
  });
  return h(
    "section",
    { class: "panel", "aria-labelledby": "newest" },
    h(
      "header",
      {},
      h("h2", { id: "newest" }, "Newest events"),
      h("a", { class: "end", href: linkTo("events") }, "All events"),
    ),
    list,
    slot(() => (matchingEvents().length === 0 ? h("p", { class: "muted" }, "No recent events.") : undefined)),
  );
}
