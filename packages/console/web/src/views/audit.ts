/** The audit log: who did what to which file. `#/audit/BUCKET` begins with that bucket chosen. */
import { effect, signal } from "alien-signals";
import type { AuditEntryView, BucketView } from "../../../src/api/index.js";
import { api } from "../api.js";
import { linkTo, route } from "../router.js";
import { button } from "../ui/button.js";
import { keyed, slot } from "../ui/dynamic.js";
import { errorNote } from "../ui/failure.js";
import { fieldRow, selectField, textField } from "../ui/fields.js";
import { capitalized, formatBytes, formatCount, formatTime } from "../ui/format.js";
import { type Child, h } from "../ui/h.js";
import { onlyForOperators } from "../ui/hidden-note.js";
import { loadable } from "../ui/loadable.js";
import { onMachine } from "../ui/on-machine.js";
import { panel } from "../ui/panel.js";
import { onCleanup, untracked } from "../ui/scope.js";
import { displayName, nameOfDisplayed } from "../ui/display-name.js";
import { note, stateBadge } from "../ui/state.js";
import { cardTable, type Column } from "../ui/table.js";
import { dayMs, hourMs } from "../ui/time.js";
import { revokeSessions } from "./keys/revoke.js";

const entriesPerPage = 100;
/** More would make the page slow; `quorumfs audit show` prints them all. */
const entriesMax = 2_000;
/** Each query reads the logs of all DataNodes, so wait for a pause in the typing. */
const debounceMs = 300;

const outcomes = [
  ["", "any"],
  ["ok", "succeeded"],
  ["failed", "failed or refused"],
  ["permission_denied", "refused"],
] as const;
const periods = [
  [hourMs, "last hour"],
  [dayMs, "last day"],
  [7 * dayMs, "last week"],
  [0, "all time"],
] as const;

const columns: readonly Column<AuditEntryView>[] = [
  { title: "Time", class: "when", cell: ({ atMs }) => formatTime(atMs) },
  { title: "Who", class: "who", cell: whoCell },
  { title: "Operation", class: "operation", cell: ({ operation }) => h("code", {}, operation) },
  { title: "File", class: "subject break", cell: subjectCell },
  { title: "Outcome", class: "outcome", cell: outcomeCell },
];

export function auditView(): HTMLElement {
  return h(
    "div",
    { class: "view" },
    onlyForOperators("the audit log", () => {
      const list = loadable((abort) => api.buckets(abort));
      list.load();
      return h(
        "div",
        { class: "stack" },
        errorNote(list.errorText),
        keyed(list.value, (bucketList) => bucketList && logPanel(bucketList.buckets)),
      );
    }),
  );
}

function logPanel(buckets: readonly BucketView[]): HTMLElement {
  const [bucket, path, who, outcome] = [signal(route().segments[0] ?? ""), signal(""), signal(""), signal("")];
  const periodMs = signal<number>(dayMs);
  const limit = signal(entriesPerPage);
  const filter = () => ({
    bucket: bucket(),
    path: nameOfDisplayed(path().trimEnd()),
    who: nameOfDisplayed(who().trim()),
    outcome: outcome(),
  });
  const page = loadable((abort) => {
    const since = periodMs() === 0 ? undefined : Date.now() - periodMs();
    return api.audit({ ...filter(), since, limit: limit() }, abort);
  });
  effect(() => {
    // Reading these signals makes the effect start over from the first page whenever one of them changes.
    filter();
    periodMs();
    limit(entriesPerPage);
    const timer = setTimeout(page.load, untracked(page.value) ? debounceMs : 0);
    onCleanup(() => clearTimeout(timer));
  });
  const loadMore = (): void => {
    limit(Math.min(entriesMax, limit() * 2));
    page.load();
  };
  const names = buckets.map(({ name, audit }) => [name, audit === "off" ? `${name} (not audited)` : name] as const);
  return panel(
    { title: "Entries", remark: "newest first", actions: button("Refresh", page.load) },
    h(
      "div",
      { class: "audit-filter", role: "search" },
      fieldRow(
        selectField({ label: "Bucket", value: bucket, choices: [["", "all"], ...names] }),
        textField({ label: "Path begins with", value: path }),
        textField({ label: "Key or person", value: who }),
        selectField({ label: "Outcome", value: outcome, choices: outcomes }),
        selectField({ label: "Period", value: periodMs, choices: periods }),
      ),
    ),
    errorNote(page.errorText),
    keyed(
      () => page.value()?.warning,
      (warning) => (warning ? note("warning", capitalized(warning)) : undefined),
    ),
    slot(() => {
      const entries = page.value()?.entries;
      if (!entries) return page.errorText() === "" ? h("p", { class: "empty" }, "Reading the logs …") : undefined;
      return entries.length === 0 ? emptyNote(buckets) : cardTable("Audit", columns, entries);
    }),
    h(
      "p",
      { class: "row more after-table", hidden: () => !page.value()?.more },
      button("Load older", loadMore, { hidden: () => limit() === entriesMax }),
      h("span", { class: "muted small" }, () => `The newest ${formatCount(page.value()?.entries.length ?? 0)}.`),
    ),
  );
}

function emptyNote(buckets: readonly BucketView[]): HTMLElement {
  if (buckets.some(({ audit }) => audit !== "off")) return h("p", { class: "empty" }, "No entries match.");
  const link = h("a", { href: linkTo("buckets") }, "a bucket's settings");
  return h("p", { class: "empty" }, h("span", {}, "No bucket is audited. Turn auditing on in ", link, "."));
}

/**
 * An entry with a `note` is not an operation, but a DataNode's remark about its log, such as that entries are missing.
 * `by` is the component that made the call, such as `gateway`, if it was not a client.
 */
function whoCell({ key, keyLabel, user, person, session, by, address, note: text, node }: AuditEntryView): Child {
  if (text !== null) return h("span", { class: "muted" }, `DataNode ${node}${onMachine(node)}`);
  const origin = [address && `from ${address.replace(/(?<=\]|\.\d+):\d+$/, "")}`, by && `via ${by}`]
    .filter(Boolean)
    .join(" ");
  if (key !== null && person !== null && session !== null) {
    const revoke = button("Revoke", () => revokeSessions(key, { person, session }), {
      class: "link",
      "aria-label": `Revoke the session of ${person}`,
    });
    return [
      displayName(person),
      h("div", { class: "muted small session" }, `as ${keyLabel ?? key} ${origin} · `, revoke),
    ];
  }
  const owner = user === null ? "" : ` service account of ${user}`;
  return [displayName(keyLabel ?? key ?? "no key"), h("span", { class: "muted small" }, `${owner} ${origin}`)];
}

function subjectCell({ bucket, path, note: text, version, size }: AuditEntryView): Child {
  if (text !== null) return h("span", { class: "second" }, displayName(text));
  const facts = [version && `version ${version}`, size !== null && formatBytes(size)].filter(Boolean).join(", ");
  return [displayName(`${bucket ?? ""}/${path ?? ""} `), h("span", { class: "muted small nowrap" }, facts)];
}

function outcomeCell({ outcome, reason }: AuditEntryView): Child {
  if (outcome === null) return undefined;
  if (outcome === "ok") return stateBadge({ tone: "good", word: "ok" });
  if (outcome === "permission_denied") return stateBadge({ tone: "error", word: reason ?? "refused" });
  return stateBadge({ tone: "warning", word: reason ?? outcome.replaceAll("_", " ") });
}
