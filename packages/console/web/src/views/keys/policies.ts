/** Named policies, and the groups that have them. */
import { signal } from "alien-signals";
import type { AccessDocuments, GroupView, KeyView, PolicyView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { button, iconButton } from "../../ui/button.js";
import { confirm } from "../../ui/confirm.js";
import { editDialog } from "../../ui/edit-dialog.js";
import { checkboxes, textArea, textField } from "../../ui/fields.js";
import { formDialog } from "../../ui/form-dialog.js";
import { type Child, h } from "../../ui/h.js";
import { reportOutcome } from "../../ui/report-outcome.js";
import type { Signal } from "../../ui/scope.js";
import { stateBadge } from "../../ui/state.js";
import type { Column } from "../../ui/table.js";
import { toast } from "../../ui/toast.js";
import { ruleEditor, ruleList } from "./rules.js";

/** All that the tabs show. */
export interface Identities extends AccessDocuments {
  readonly keys: readonly KeyView[];
  readonly buckets: readonly string[];
  /** @returns what the tabs then show */
  readonly reload: () => Promise<Identities | undefined>;
}

/** A group can have thousands of members. */
const namesShownMax = 8;

/** A text area for a policy, with an example while it is empty. @param bucket set for that bucket's policy */
export function policyField(options: {
  label: string;
  value: Signal<string>;
  hint?: Child;
  rows?: number;
  bucket?: string;
}): HTMLElement {
  const { bucket, rows = 16 } = options;
  const principal = bucket && { Principal: { AWS: "arn:aws:iam:::group/NAME" } };
  const statement = {
    Effect: "Allow",
    ...principal,
    Action: "s3:GetObject",
    Resource: `arn:aws:s3:::${bucket ?? "BUCKET"}/*`,
  };
  const placeholder = rows > 8 && JSON.stringify({ Version: "2012-10-17", Statement: [statement] }, undefined, 2);
  return textArea({ ...options, input: { rows, placeholder } });
}

/** Indents JSON that is on one line. Other text stays as its author wrote it. */
export function indented(text: string): string {
  try {
    return text.includes("\n") ? text : JSON.stringify(JSON.parse(text), undefined, 2);
  } catch {
    return text;
  }
}

/** A policy for {@link policyField}. Unless it is edited, `text` is the stored one, which indenting could make too long. */
export function policyDraft(stored: string): { readonly value: Signal<string>; readonly text: () => string } {
  const shown = indented(stored);
  const value = signal(shown);
  return { value, text: () => (value() === shown ? stored : value().trim()) };
}

/** Shows nothing if there is nothing to choose. */
export function nameChooser(label: string, value: Signal<readonly string[]>, all: readonly { name: string }[]): Child {
  return all.length > 0 && checkboxes({ label, value, choices: all.map(({ name }) => [name, name]) });
}

export function policyChooser(value: Signal<readonly string[]>, { policies, readyMade }: Identities): Child {
  return nameChooser("Policies", value, [...policies, ...readyMade]);
}

export function groupColumns(all: Identities): readonly Column<GroupView>[] {
  const membersOf = ({ name }: GroupView) =>
    all.keys.filter(({ groups, trust }) => [...groups, ...Object.values(trust?.groupByClaim ?? {})].includes(name));
  return [
    { title: "Name", cell: ({ name }) => name },
    { title: "Rights", class: "whole", cell: (group) => ruleList(group.rules, group) },
    { title: "Members", class: "whole", cell: (group) => nameList(membersOf(group)) },
    {
      title: "State",
      cell: ({ disabled }) =>
        stateBadge(disabled ? { tone: "info", word: "disabled" } : { tone: "good", word: "active" }),
    },
    actionColumn<GroupView>("group", all, editGroup, (group) => {
      const verb = group.disabled ? "Enable" : "Disable";
      return button(verb, () => toggleGroup(group, all), {
        class: "button plain",
        "aria-label": `${verb} ${group.name}`,
      });
    }),
  ];
}

async function toggleGroup(group: GroupView, all: Identities): Promise<void> {
  const { name, disabled = false } = group;
  const text =
    "Its members and their service accounts are refused everything, also what they may do without the group.";
  if (!disabled && !(await confirm({ title: `Disable the group ${name}?`, text, action: "Disable" }))) return;
  const messages = disabled
    ? { what: `enable ${name}`, done: `Enabled ${name}` }
    : { what: `disable ${name}`, done: `Disabled ${name}` };
  await reportOutcome(api.enableGroup(group, disabled), messages);
  await all.reload();
}

export function policyColumns(all: Identities): readonly Column<PolicyView>[] {
  const holders = [...all.groups.map((group) => ({ ...group, name: `group ${group.name}` })), ...all.keys];
  return [
    {
      title: "Name",
      cell: (policy) => [policy.name, " ", isReadyMade(policy, all) && h("span", { class: "tag" }, "ready-made")],
    },
    {
      title: "Used by",
      class: "whole",
      cell: ({ name }) => nameList(holders.filter(({ policies }) => policies.includes(name))),
    },
    actionColumn<PolicyView>("policy", all, editPolicy),
  ];
}

/** It is not stored yet, so there is nothing to delete. */
function isReadyMade(row: { readonly name: string }, { readyMade }: Identities): boolean {
  return readyMade.some((policy) => policy === row);
}

function nameList(named: readonly { readonly name: string }[]): Child {
  if (named.length === 0) return h("span", { class: "muted" }, "nobody");
  const names = named.slice(0, namesShownMax).map(({ name }) => name);
  return h(
    "span",
    { class: "break" },
    names.join(", "),
    named.length > names.length && ` and ${named.length - names.length} more`,
  );
}

function actionColumn<Row extends GroupView | PolicyView>(
  kind: "group" | "policy",
  all: Identities,
  edit: (row: Row, all: Identities) => unknown,
  otherButton?: (row: Row) => Child,
): Column<Row> {
  const remove = async (row: Row): Promise<void> => {
    const { name } = row;
    if (!(await confirm({ title: `Delete the ${kind} ${name}?`, text: "This cannot be undone.", action: "Delete" })))
      return;
    await reportOutcome(api.deleteDocument(kind, row), { what: `delete ${name}`, done: `Deleted ${name}` });
    await all.reload();
  };
  return {
    title: "Actions",
    class: "number actions whole",
    cell: (row) => [
      button("Edit", () => edit(row, all), { class: "button plain", "aria-label": `Edit ${row.name}` }),
      otherButton?.(row),
      !isReadyMade(row, all) && iconButton("trash", `Delete ${row.name}`, () => remove(row)),
    ],
  };
}

/** @param policy undefined creates one */
export function editPolicy(policy: PolicyView | undefined, all: Identities): Promise<void> {
  const { value, text } = policyDraft(policy?.policy ?? "");
  return editDocument("policy", policy, all, {
    build: () => policyField({ label: "Policy", value }),
    values: () => ({ policy: text() }),
    save: (name, _, revision) => api.setPolicy({ name, policy: text(), revision }),
    rows: ({ policies, readyMade }) => [...policies, ...readyMade],
    show: (now) => h("pre", {}, indented(now.policy)),
  });
}

/** @param group undefined creates one */
export function editGroup(group: GroupView | undefined, all: Identities): Promise<void> {
  const policies = signal(group?.policies ?? []);
  const editor = ruleEditor(group?.rules ?? [], all.buckets);
  return editDocument("group", group, all, {
    build: () => [policyChooser(policies, all), editor.element()],
    values: () => ({ rules: editor.rules(), policies: policies() }),
    save: (name, changes, revision) => api.setGroup({ name, ...changes }, revision),
    rows: ({ groups }) => groups,
    show: (now) => [now.disabled && h("p", {}, "Disabled."), ruleList(now.rules, now)],
  });
}

async function editDocument<Row extends GroupView | PolicyView, Values extends object>(
  kind: "group" | "policy",
  existing: Row | undefined,
  all: Identities,
  form: {
    readonly build: () => Child;
    readonly values: () => Values;
    readonly save: (name: string, changes: Partial<Values>, revision: string) => Promise<unknown>;
    readonly rows: (all: Identities) => readonly Row[];
    readonly show: (row: Row) => Child;
  },
): Promise<void> {
  const name = signal(existing?.name ?? "");
  const isSaved = existing
    ? await editDialog({
        ...form,
        title: `Edit the ${kind} ${existing.name}`,
        isWide: true,
        revision: existing.revision,
        save: (changes, revision) => form.save(existing.name, changes, revision),
        reload: async () => {
          const now = form.rows((await all.reload()) ?? all).find((row) => row.name === existing.name);
          return now && { revision: now.revision, show: () => form.show(now) };
        },
      })
    : await formDialog({
        title: `Create a ${kind}`,
        action: `Create ${kind}`,
        isWide: true,
        build: () => [textField({ label: "Name", value: name, input: { required: true } }), form.build()],
        submit: () => form.save(name(), form.values(), "none").then(all.reload),
      });
  if (isSaved) toast("good", `Saved ${name()}`);
}
