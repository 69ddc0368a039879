/** The access keys: what each may do, when it was last used, and when it ends. */
import type { KeyView } from "../../../src/api/index.js";
import { api } from "../api.js";
import { ownKey } from "../store.js";
import { reportOutcome } from "../ui/report-outcome.js";
import { button, iconButton } from "../ui/button.js";
import { confirm } from "../ui/confirm.js";
import { slot } from "../ui/dynamic.js";
import { errorNote } from "../ui/failure.js";
import { type Child, h } from "../ui/h.js";
import { onlyForOperators } from "../ui/hidden-note.js";
import { icon } from "../ui/icons.js";
import { loadable } from "../ui/loadable.js";
import { panel } from "../ui/panel.js";
import { stateBadge, type Tone } from "../ui/state.js";
import { cardTable, type Column } from "../ui/table.js";
import { relativeTime } from "../ui/time.js";
import { editKey, rotateKey } from "./keys/edit.js";
import { ruleList } from "./keys/rules.js";

const tones: Readonly<Record<KeyView["state"], Tone>> = {
  active: "good",
  disabled: "info",
  expired: "warning",
  revoked: "error",
};

const lockOutWarning = "You are logged in with this key. Only another key with the operate right can let you in again.";

export function keysView(): HTMLElement {
  return h("div", { class: "view" }, onlyForOperators("access keys", keyPanel));
}

function keyPanel(): HTMLElement {
  const list = loadable((abort) => api.keys(abort));
  list.load();
  const create = (): Promise<void> => editKey(undefined, list.load);
  return panel(
    { title: "Keys", actions: button([icon("plus"), "Create a key"], create, { class: "button primary" }) },
    errorNote(list.errorText),
    slot(() => {
      const keys = list.value()?.keys;
      if (keys?.length !== 0) return keys && cardTable("Keys", columns(list.load), keys);
      return h("p", { class: "empty" }, "There are no access keys yet. Create one for each person or application.");
    }),
  );
}

function columns(reload: () => void): readonly Column<KeyView>[] {
  const time = (atMs: number | null): Child => (atMs ? relativeTime(atMs) : h("span", { class: "muted" }, "never"));
  return [
    { title: "Name", cell: nameCell },
    { title: "Rights", class: "whole", cell: ({ rules }) => ruleList(rules) },
    { title: "State", cell: ({ state }) => stateBadge({ tone: tones[state], word: state }) },
    { title: "Last used", class: "nowrap", cell: ({ lastUsedAtMs }) => time(lastUsedAtMs) },
    { title: "Expires", class: "nowrap", cell: ({ expiresAtMs }) => time(expiresAtMs) },
    { title: "Actions", class: "number actions whole", cell: (key) => actions(key, reload) },
  ];
}

function nameCell({ name, pairs }: KeyView): Child {
  return [
    h("div", { class: "row" }, name, name === ownKey()?.name && h("span", { class: "tag" }, "you")),
    name === "anonymous" && h("div", { class: "muted small" }, "requests without a key"),
    // The first pair is the newest. The others remain from rotations, until they expire.
    pairs.map(({ accessKey, expiresAtMs }, index) =>
      h(
        "div",
        { class: "muted small" },
        h("code", {}, accessKey),
        index > 0 && expiresAtMs !== null && [" ends ", relativeTime(expiresAtMs)],
      ),
    ),
  ];
}

function actions(key: KeyView, reload: () => void): Child {
  const { name, state } = key;
  const plainButton = (label: string, action: () => unknown): Child =>
    button(label, action, { class: "button plain", "aria-label": `${label} ${name}` });
  return [
    name !== "anonymous" && plainButton("Rotate", () => rotateKey(key, reload)),
    plainButton("Edit", () => editKey(key, reload)),
    plainButton(state === "disabled" ? "Enable" : "Disable", () => toggle(key, reload)),
    iconButton("trash", `Delete ${name}`, () => remove(key, reload)),
  ];
}

async function toggle({ name, state }: KeyView, reload: () => void): Promise<void> {
  const shouldEnable = state === "disabled";
  const isOwn = name === ownKey()?.name;
  if (isOwn && !(await confirm({ title: `Disable ${name}?`, text: lockOutWarning, action: "Disable" }))) return;
  const messages = shouldEnable
    ? { what: `enable ${name}`, done: `Enabled ${name}` }
    : { what: `disable ${name}`, done: `Disabled ${name}` };
  await reportOutcome(api.enableKey(name, shouldEnable), messages);
  reload();
}

async function remove({ name }: KeyView, reload: () => void): Promise<void> {
  const text =
    name === ownKey()?.name
      ? lockOutWarning
      : "Everything that uses it stops working, including its share links. This cannot be undone.";
  if (!(await confirm({ title: `Delete the key ${name}?`, text, action: "Delete" }))) return;
  await reportOutcome(api.deleteKey(name), { what: `delete ${name}`, done: `Deleted ${name}` });
  reload();
}
