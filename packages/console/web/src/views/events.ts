/** The cluster's events, live and past. */
import { computed, effect, signal } from "alien-signals";
import type { EventPage, EventView, Severity } from "../../../src/api/index.js";
import { api, describeError } from "../api.js";
import { connection, events } from "../store.js";
import { each, slot } from "../ui/dynamic.js";
import { faultNote } from "../ui/failure.js";
import { formatCount, formatTime } from "../ui/format.js";
import { h } from "../ui/h.js";
import { unlessHidden } from "../ui/hidden-note.js";
import { shownName } from "../ui/shown-name.js";
import { untracked } from "../ui/scope.js";
import { loaded } from "../ui/loaded.js";
import { segmented } from "../ui/segmented.js";
import { severityTone, shape } from "../ui/state.js";
import { toast } from "../ui/toast.js";

const pageLimit = 100;
/** More would make the page slow; `quorumfs events` shows older ones. */
const shownMax = 5_000;

const severities: readonly Severity[] = ["info", "warning", "error"];
/** The prefixes of the event kinds that core defines. */
const kinds = ["node", "layout", "bucket", "repair", "damage", "scrub", "overload", "cluster", "supernode"] as const;

/** Kept when the user leaves the view and returns. */
const severity = signal<Severity>("info");
const kind = signal<string>("");

export function eventsView(): HTMLElement {
  return h("div", { class: "view" }, unlessHidden("events", eventPanel));
}

function eventPanel(): HTMLElement {
  const isLive = computed(() => connection() === "live");
  const page = loaded<EventPage>((abort) => api.events(query(), abort));
  // Reload when the filter changes, and after a disconnect, since the stream may not replay everything that was missed.
  effect(() => {
    severity();
    kind();
    if (isLive() || page.value() === undefined) untracked(page.load);
  });
  const shown = (): readonly EventView[] => {
    const base = page.value();
    if (!base) return [];
    const newestId = base.events[0]?.id ?? 0;
    const fresh = events().filter((event) => event.id > newestId && matchesFilter(event));
    return [...fresh, ...base.events].slice(0, shownMax);
  };
  const more = async (): Promise<void> => {
    const known = page.value();
    const last = known?.events.at(-1);
    if (!known || !last) return;
    try {
      const older = await api.events({ ...query(), before: last.id });
      page.set({ events: [...known.events, ...older.events], more: older.more });
    } catch (error) {
      toast("error", describeError(error));
    }
  };
  const select: HTMLSelectElement = h(
    "select",
    { id: "event-kind", onchange: () => kind(select.value) },
    h("option", { value: "" }, "everything"),
    kinds.map((name) => h("option", { value: name, selected: untracked(kind) === name }, name)),
  );
  return h(
    "section",
    { class: "panel", "aria-label": "Events" },
    h(
      "header",
      { class: "event-filter" },
      segmented({
        label: "Severity",
        value: severity,
        choices: [
          { value: "info", label: "all" },
          { value: "warning", label: "warnings and errors" },
          { value: "error", label: "errors" },
        ],
      }),
      h("label", { class: "check small", for: "event-kind" }, "About"),
      select,
    ),
    faultNote(page.fault),
    h("div", { class: "visually-hidden", role: "log", "aria-live": "polite" }, () => announcement(shown()[0])),
    each({
      parent: h("ol", { class: "events" }),
      items: shown,
      key: ({ id }) => id,
      build: (event) => eventRow(untracked(event)),
    }),
    slot(() => (page.value() && shown().length === 0 ? h("p", { class: "empty" }, "No matching events.") : undefined)),
    slot(() =>
      page.value()?.more && shown().length < shownMax
        ? h(
            "p",
            { class: "row more" },
            h("button", { type: "button", class: "button", onclick: () => void more() }, "Load older"),
            h("span", { class: "muted small" }, () => `${formatCount(shown().length)} shown`),
          )
        : undefined,
    ),
  );
}

function query(): { severity?: Severity; kinds?: string; limit: number } {
  return {
    limit: pageLimit,
    ...(untracked(severity) === "info" ? {} : { severity: untracked(severity) }),
    ...(untracked(kind) === "" ? {} : { kinds: untracked(kind) }),
  };
}

function matchesFilter(event: EventView): boolean {
  const isBadEnough = severities.indexOf(event.severity) >= severities.indexOf(severity());
  return isBadEnough && (kind() === "" || event.kind.startsWith(`${kind()}.`));
}

function announcement(event: EventView | undefined): string {
  return event ? `${event.severity}: ${event.message}` : "";
}

function eventRow({ atMs, kind: name, severity: level, node, message, fields }: EventView): HTMLElement {
  const details = Object.entries(fields);
  return h(
    "li",
    { class: "event" },
    h("time", { class: "muted nowrap", datetime: new Date(atMs).toISOString() }, formatTime(atMs)),
    h("span", { class: `state tone-${severityTone(level)}` }, shape(severityTone(level)), level),
    h("code", { class: "kind second" }, name),
    h(
      "div",
      { class: "event-text" },
      h(
        "p",
        { class: "break" },
        shownName(message),
        node !== null && h("span", { class: "tag event-node" }, `node ${node}`),
      ),
      details.length > 0 &&
        h("p", { class: "small muted break" }, details.map(([field, value]) => `${field} ${value}`).join(" · ")),
    ),
  );
}
