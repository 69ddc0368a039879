/** Creates, changes and rotates access keys: users, service accounts and roles. */
import { signal } from "alien-signals";
import type { KeyRequest, KeyView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { ownKey } from "../../store.js";
import { slot } from "../../ui/dynamic.js";
import { editDialog } from "../../ui/edit-dialog.js";
import { checkboxes, fieldRow, selectField, suggestingField, textField } from "../../ui/fields.js";
import { type FormOptions, formDialog } from "../../ui/form-dialog.js";
import { formatTime } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { reportOutcome } from "../../ui/report-outcome.js";
import type { Signal } from "../../ui/scope.js";
import { note } from "../../ui/state.js";
import { dayMs, hourMs } from "../../ui/time.js";
import { toast } from "../../ui/toast.js";
import { type Identities, indented, nameChooser, policyChooser, policyDraft, policyField } from "./policies.js";
import { ruleEditor } from "./rules.js";
import { showSecret } from "./secret.js";
import { rightsCell, stateCell } from "./state.js";
import { trustEditor } from "./trust.js";

/** The choice that leaves a key's expiry as it is. The other choices are durations in ms, with 0 for never. */
const keepExpiry = -1;
export const lifetimes = [
  [0, "never"],
  [hourMs, "in an hour"],
  [dayMs, "in a day"],
  [7 * dayMs, "in a week"],
  [30 * dayMs, "in 30 days"],
  [90 * dayMs, "in 90 days"],
  [365 * dayMs, "in a year"],
] as const;

/** A user is a key whose access key and secret are a name and a password that somebody has chosen. */
export type KeyKind = "key" | "user" | "service account" | "role";

function kindOf({ parent, trust, isUser }: KeyView): KeyKind {
  if (trust) return "role";
  if (parent) return "service account";
  return isUser ? "user" : "key";
}

/** @param subject a kind creates one */
export async function editKey(subject: KeyView | KeyKind, all: Identities): Promise<void> {
  const [key, kind] = typeof subject === "string" ? [undefined, subject] : [subject, kindOf(subject)];
  const name = signal(key?.name ?? "");
  const password = signal("");
  const placeholders = { key: "backup-job", user: "anna", "service account": "backup-job", role: "company" };
  const currentExpiryChoice = key?.expiresAtMs ? [[keepExpiry, formatTime(key.expiresAtMs)] as const] : [];
  const validMs = signal<number>(currentExpiryChoice.length > 0 ? keepExpiry : 0);
  const editor = kind === "service account" ? accountEditor(key, all) : rightsEditor(key, kind, all);
  const ending = accountsChoice(all.keys.filter(({ parent }) => parent === key?.name));
  const form = {
    isWide: true,
    build: () => [
      key &&
        key.name === ownKey()?.name &&
        note("warning", `You are logged in with this ${kind}. Rights that you remove here, you lose at once.`),
      fieldRow(
        !key &&
          textField({
            label: "Name",
            value: name,
            input: { required: true, placeholder: placeholders[kind] },
          }),
        kind === "user" && passwordField("Password", password, { isOptional: key !== undefined }),
        selectField({ label: "Expires", value: validMs, choices: [...currentExpiryChoice, ...lifetimes] }),
      ),
      slot(() => (password() === "" ? undefined : ending.element())),
      editor.element(),
    ],
  };
  const values = () => ({
    ...editor.request(),
    ...(password() !== "" && { password: password() }),
    ...(validMs() !== keepExpiry && { validMs: validMs() }),
  });
  if (!key) return createKey(kind, all, { ...form, request: () => ({ name: name(), ...values() }) });
  const isSaved = await editDialog({
    ...form,
    title: `Edit the ${kind} ${key.name}`,
    values,
    revision: key.revision,
    save: (changes, revision) => api.changeKey({ name: key.name, ...changes }, revision),
    reload: async () => {
      const now = (await all.reload())?.keys.find((other) => other.name === key.name);
      return now && { revision: now.revision, show: () => keySummary(now) };
    },
  });
  if (!isSaved) return;
  toast("good", `Saved ${key.name}`);
  if (password() !== "" && ending.isChosen()) await deleteAccounts(key.name).then(all.reload);
}

async function createKey(
  kind: KeyKind,
  all: Identities,
  form: Pick<FormOptions, "build"> & { readonly request: () => KeyRequest },
): Promise<void> {
  const created = await formDialog({
    ...form,
    title: kind === "key" ? "Create an access key" : `Create a ${kind}`,
    action: `Create ${kind}`,
    submit: async () => {
      const request = form.request();
      const { rules = [], groups = [], policies = [] } = request;
      if ((kind === "key" || kind === "user") && rules.length + groups.length + policies.length === 0)
        throw new Error(`A ${kind} needs at least one rule, group or policy.`);
      const secret = await api.createKey(request);
      void all.reload();
      return secret;
    },
  });
  // There is no secret to show for a user, for a role, or for the key `anonymous`.
  if (kind !== "user" && created?.secretKey) await showSecret(created);
  else if (created) toast("good", `Saved ${created.name}`);
}

function keySummary(key: KeyView): Child {
  const { expiresAtMs, limit, trust } = key;
  return [
    h("div", {}, stateCell(key), expiresAtMs !== null && ` until ${formatTime(expiresAtMs)}`),
    rightsCell(key),
    [limit, trust && JSON.stringify(trust)].map((text) => text && h("pre", {}, indented(text))),
  ];
}

interface KeyEditor {
  readonly request: () => Omit<KeyRequest, "name">;
  readonly element: () => Child;
}

function rightsEditor(key: KeyView | undefined, kind: KeyKind, all: Identities): KeyEditor {
  const [groups, policies] = [signal(key?.groups ?? []), signal(key?.policies ?? [])];
  const limit = policyDraft(key?.limit ?? "");
  const trust = kind === "role" ? trustEditor(key?.trust, all.groups) : undefined;
  const hasDocuments = all.groups.length + all.policies.length > 0;
  // Where rights can come from elsewhere, a suggested rule would be overlooked.
  const suggestsRule = !key && kind === "key" && !hasDocuments;
  const editor = ruleEditor(key?.rules ?? (suggestsRule ? undefined : []), all.buckets);
  return {
    request: () => ({
      rules: editor.rules(),
      groups: groups(),
      policies: policies(),
      ...(key?.limit && { limit: limit.text() }),
      ...(trust && { trust: trust.trust() }),
    }),
    element: () => [
      trust && [trust.element(), h("p", { class: "second" }, "Every session of the role also has these rights:")],
      nameChooser("Groups", groups, all.groups),
      !suggestsRule && policyChooser(policies, all),
      kind === "user" &&
        h(
          "p",
          { class: "muted small" },
          "A user can change its password. One without rules can also create service accounts.",
        ),
      editor.element(),
      key?.limit && limitField(limit.value),
    ],
  };
}

function accountEditor(key: KeyView | undefined, all: Identities): KeyEditor {
  const [parent, limit] = [signal(""), policyDraft(key?.limit ?? "")];
  const suggestions = all.keys.flatMap((user) =>
    !user.trust && !user.parent && user.name !== "anonymous" ? user.name : [],
  );
  const hint = "The service account has this user's rights, and is deleted with it.";
  return {
    request: () => ({ limit: limit.text(), ...(!key && { parent: parent() }) }),
    element: () => [
      !key && suggestingField({ label: "User", value: parent, suggestions, hint, input: { required: true } }),
      limitField(limit.value),
    ],
  };
}

/** @param options.isOptional an empty field leaves the password as it is */
export function passwordField(label: string, value: Signal<string>, { isOptional = false } = {}): HTMLElement {
  const placeholder = isOptional ? "unchanged" : "8 characters or more";
  const input = { type: "password", autocomplete: "new-password", minlength: 8, required: !isOptional, placeholder };
  return textField({ label, value, input });
}

/** Lists a user's service accounts beside its new secret, and offers to delete them. */
export function accountsChoice(
  accounts: readonly KeyView[],
  mayDelete = true,
): {
  element(): HTMLElement | undefined;
  isChosen(): boolean;
} {
  const chosen = signal<readonly "delete"[]>([]);
  // A revoked account has no secret.
  const lasting = accounts.filter(({ pairs }) => pairs.length > 0);
  const names = lasting.map(({ label, userName }) => label ?? userName).join(", ");
  const label = `These service accounts keep working after a new secret: ${names}`;
  const choices = [["delete", "Delete them, since the old secret may have leaked"]] as const;
  return {
    element: () => {
      if (lasting.length === 0) return undefined;
      return mayDelete ? checkboxes({ label, value: chosen, choices }) : h("p", {}, label);
    },
    isChosen: () => chosen().length > 0,
  };
}

/** Reads them anew, since the old secret may have made more while the dialog was open. */
function deleteAccounts(user: string): Promise<boolean> {
  const deleteAll = async (): Promise<void> => {
    // Without a revision, because whoever has the old secret could keep changing them.
    for (const { name, parent } of (await api.keys(new AbortController().signal)).keys)
      if (parent === user) await api.deleteKey({ name });
  };
  return reportOutcome(deleteAll(), { what: "delete the service accounts", done: "Deleted the service accounts" });
}

export function limitField(value: Signal<string>): HTMLElement {
  return policyField({
    label: "Limit",
    value,
    rows: 8,
    hint: "Optional: a policy that must allow each request as well.",
  });
}

export async function rotateKey(key: KeyView, all: Identities): Promise<void> {
  const { name } = key;
  const ending = accountsChoice(all.keys.filter(({ parent }) => parent === name));
  const graceMs = signal(dayMs);
  const secret = await formDialog({
    title: `Rotate the key ${name}`,
    action: "Rotate",
    build: () => [
      h("p", {}, "The key gets a new access key and a new secret. Its name and its rules stay."),
      key.pairs.length === 0 &&
        !key.trust &&
        !key.parent &&
        h(
          "p",
          {},
          "If it was a user with a password, this makes it a plain key. Delete it and create it again instead.",
        ),
      selectField({
        label: "The old secret stops working",
        value: graceMs,
        choices: [[0, "at once"], ...lifetimes.slice(1, 4)],
      }),
      ending.element(),
    ],
    submit: () => api.rotateKey(key, graceMs()),
  });
  // The key may have been refused as changed meanwhile.
  if (!secret) return void all.reload();
  // Neither waits for the other: the secret is shown only once.
  await Promise.all([secret.secretKey && showSecret(secret), ending.isChosen() && deleteAccounts(name)]);
  await all.reload();
}
