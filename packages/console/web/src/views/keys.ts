/** Who may do what: access keys, roles, groups and policies, each on a tab such as `#/keys/roles`. */
import { signal } from "alien-signals";
import type { KeyView, UnconfirmedView } from "../../../src/api/index.js";
import { api } from "../api.js";
import { linkTo, route } from "../router.js";
import { ownKey } from "../store.js";
import { reportOutcome } from "../ui/report-outcome.js";
import { button, iconButton } from "../ui/button.js";
import { confirm } from "../ui/confirm.js";
import { keyed, slot } from "../ui/dynamic.js";
import { errorNote } from "../ui/failure.js";
import { textField } from "../ui/fields.js";
import { onMachine } from "../ui/on-machine.js";
import { formatCount } from "../ui/format.js";
import { type Child, h } from "../ui/h.js";
import { onlyForOperators } from "../ui/hidden-note.js";
import { icon } from "../ui/icons.js";
import { type Loadable, loadable } from "../ui/loadable.js";
import { panel } from "../ui/panel.js";
import { note } from "../ui/state.js";
import { cardTable, type Column } from "../ui/table.js";
import { relativeTime } from "../ui/time.js";
import { checkPanel } from "./keys/check.js";
import { editKey, rotateKey } from "./keys/edit.js";
import { editGroup, editPolicy, groupColumns, type Identities, policyColumns } from "./keys/policies.js";
import { revokeSessions } from "./keys/revoke.js";
import { rightsCell, stateCell } from "./keys/state.js";

const lockOutWarning = "You are logged in with this key. Only another key with the operate right can let you in again.";

/** A cluster can have 10,000 users, which would make the page slow. */
const rowsMax = 100;

const tabs = { "": "Keys", roles: "Roles", groups: "Groups", policies: "Policies", check: "Check access" };

export function keysView(): HTMLElement {
  return h("div", { class: "view" }, onlyForOperators("access keys", tabbedPanels));
}

function tabbedPanels(): HTMLElement {
  const unconfirmed = loadable(api.unconfirmed);
  const reload = (): Promise<Identities | undefined> => all.reload().then(all.value);
  const all: Loadable<Identities> = loadable(async (abort) => {
    const [{ keys }, documents, { buckets }] = await Promise.all([
      api.keys(abort),
      api.accessDocuments(abort),
      api.buckets(abort),
    ]);
    unconfirmed.load();
    return { ...documents, keys, buckets: buckets.map(({ name }) => name), reload };
  });
  all.load();
  const tab = (): string => Object.keys(tabs).find((name) => name === route().segments[0]) ?? "";
  return h(
    "div",
    { class: "stack" },
    h(
      "nav",
      { class: "segmented", "aria-label": "Access" },
      Object.entries(tabs).map(([name, title]) =>
        h("a", { href: linkTo("keys", name), "aria-current": () => tab() === name && "page" }, title),
      ),
    ),
    errorNote(all.errorText),
    slot(() => unconfirmedNote(unconfirmed)),
    keyed(
      () => all.value() && tab(),
      (name) => {
        const initial = all.value();
        return initial && tabPanel(name ?? "", () => all.value() ?? initial);
      },
    ),
  );
}

function unconfirmedNote({ value, errorText }: Loadable<UnconfirmedView>): HTMLElement | undefined {
  if (errorText()) return note("warning", `It is unknown whether all servers have the latest change: ${errorText()}`);
  const { nodes = [], gateways = [] } = value() ?? {};
  const names = [
    ...nodes.map((id) => `node ${id}${onMachine(id)}`),
    ...gateways.map((address) => `the gateway at ${address}`),
  ];
  if (names.length === 0) return undefined;
  const consequence = "A server that is cut off from all others keeps the earlier rights.";
  return note("warning", `The latest change is not confirmed by ${names.join(", ")}. ${consequence}`);
}

function tabPanel(tab: string, all: () => Identities): HTMLElement {
  const create = (what: string, action: () => unknown, style = "button primary"): Child =>
    button([icon("plus"), `Create a ${what}`], action, { class: style });
  switch (tab) {
    case "check":
      return checkPanel(all());
    case "policies":
      return listPanel(
        "Policies",
        create("policy", () => editPolicy(undefined, all())),
        {
          rows: () => [...all().policies, ...all().readyMade],
          columns: () => policyColumns(all()),
        },
      );
    case "groups":
      return listPanel(
        "Groups",
        create("group", () => editGroup(undefined, all())),
        {
          rows: () => all().groups,
          columns: () => groupColumns(all()),
          empty: "There are no groups yet. A group gives its rules and policies to its members.",
        },
      );
    case "roles":
      return listPanel(
        "Roles",
        create("role", () => editKey("role", all())),
        {
          rows: () => all().keys.filter(({ trust }) => trust),
          columns: () => columns(all()),
          empty: "There are no roles yet. A role lets people or programs in with the accounts of an identity provider.",
        },
      );
    default:
      return listPanel(
        "Keys",
        [
          create("service account", () => editKey("service account", all()), "button"),
          create("user", () => editKey("user", all()), "button"),
          create("key", () => editKey("key", all())),
        ],
        {
          rows: () => all().keys.filter(({ trust }) => !trust),
          columns: () => columns(all()),
          empty: "There are no access keys yet. Create one for each person or application.",
        },
      );
  }
}

function listPanel<Row extends Pick<KeyView, "name"> & Partial<Pick<KeyView, "userName" | "label">>>(
  title: string,
  actions: Child,
  list: {
    readonly rows: () => readonly Row[];
    readonly columns: () => readonly Column<Row>[];
    readonly empty?: string;
  },
): HTMLElement {
  const filter = signal("");
  const matches = () =>
    list
      .rows()
      .filter(({ name, userName, label }) =>
        [name, userName, label].join(" ").toLowerCase().includes(filter().trim().toLowerCase()),
      );
  return panel(
    { title, actions },
    h(
      "div",
      { class: "audit-filter", hidden: () => list.rows().length <= rowsMax && filter() === "" },
      textField({
        label: "Filter",
        value: filter,
        hint: () => `${formatCount(matches().length)} match. At most ${rowsMax} are shown.`,
        input: { type: "search" },
      }),
    ),
    slot(() => {
      if (list.rows().length === 0) return h("p", { class: "empty" }, list.empty);
      return cardTable(title, list.columns(), matches().slice(0, rowsMax));
    }),
  );
}

function columns(all: Identities): readonly Column<KeyView>[] {
  const time = (atMs: number | null): Child => (atMs ? relativeTime(atMs) : h("span", { class: "muted" }, "never"));
  return [
    { title: "Name", cell: nameCell },
    { title: "Rights", class: "whole", cell: rightsCell },
    { title: "State", cell: stateCell },
    { title: "Last used", class: "nowrap", cell: ({ lastUsedAtMs }) => time(lastUsedAtMs) },
    { title: "Expires", class: "nowrap", cell: ({ expiresAtMs }) => time(expiresAtMs) },
    { title: "Actions", class: "number actions whole", cell: (key) => actions(key, all) },
  ];
}

function nameCell(key: KeyView): Child {
  const { name, userName, pairs, parent, trust, setBy } = key;
  const label = setBy === "the cluster secret" ? "Cluster secret" : key.label;
  if (trust)
    return [name, h("div", { class: "muted small break" }, trust.login ? "logins at " : "tokens of ", trust.issuer)];
  return [
    h("div", { class: "row" }, label ?? userName, name === ownKey()?.name && h("span", { class: "tag" }, "you")),
    name === "anonymous" && h("div", { class: "muted small" }, "requests without a key"),
    parent && h("div", { class: "muted small" }, "service account"),
    // Policies and the command line go by this name.
    (label ?? userName) !== name && h("div", { class: "muted small break" }, `key ${name}`),
    // The first pair is the newest. The others remain from rotations, until they expire.
    pairs.map(
      ({ accessKey, expiresAtMs }, index) =>
        (index > 0 || accessKey !== (label ?? userName)) &&
        h(
          "div",
          { class: "muted small" },
          h("code", {}, accessKey),
          index > 0 && expiresAtMs !== null && [" ends ", relativeTime(expiresAtMs)],
        ),
    ),
  ];
}

function actions(key: KeyView, all: Identities): Child {
  const { name, state, trust, isUser, setBy } = key;
  const origin = setBy && h("span", { class: "muted small" }, `set by ${setBy}`);
  // The settings decide the rights of these keys too.
  if (origin && setBy !== "--secret-key") return origin;
  const { reload } = all;
  const plainButton = (label: string, action: () => unknown): Child =>
    button(label, action, { class: "button plain", "aria-label": `${label} ${name}` });
  return [
    trust && plainButton("Revoke sessions", () => revokeSessions(name)),
    // A role has no secret to show, but one that was revoked needs a new one. A user's password is under Edit.
    origin ??
      ((trust ? state === "revoked" : !isUser && name !== "anonymous") &&
        plainButton("Rotate", () => rotateKey(key, all))),
    plainButton("Edit", () => editKey(key, all)),
    plainButton(state === "disabled" ? "Enable" : "Disable", () => toggle(key, reload)),
    iconButton("trash", `Delete ${name}`, () => remove(key, reload)),
  ];
}

async function toggle(key: KeyView, reload: Identities["reload"]): Promise<void> {
  const { name, state } = key;
  const shouldEnable = state === "disabled";
  const isOwn = name === ownKey()?.name;
  if (isOwn && !(await confirm({ title: `Disable ${name}?`, text: lockOutWarning, action: "Disable" }))) return;
  const messages = shouldEnable
    ? { what: `enable ${name}`, done: `Enabled ${name}` }
    : { what: `disable ${name}`, done: `Disabled ${name}` };
  await reportOutcome(api.enableKey(key, shouldEnable), messages);
  await reload();
}

async function remove(key: KeyView, reload: Identities["reload"]): Promise<void> {
  const { name } = key;
  const text =
    name === ownKey()?.name
      ? lockOutWarning
      : "Everything that uses it stops working, including its share links, sessions and service accounts. This cannot be undone.";
  if (!(await confirm({ title: `Delete the key ${name}?`, text, action: "Delete" }))) return;
  await reportOutcome(api.deleteKey(key), { what: `delete ${name}`, done: `Deleted ${name}` });
  await reload();
}
