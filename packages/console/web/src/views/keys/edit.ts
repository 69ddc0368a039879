/** Creates, changes and rotates access keys. */
import { signal } from "alien-signals";
import type { KeyView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { ownKey } from "../../store.js";
import { fieldRow, selectField, textField } from "../../ui/fields.js";
import { formDialog } from "../../ui/form-dialog.js";
import { formatTime } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { note } from "../../ui/state.js";
import { dayMs, hourMs } from "../../ui/time.js";
import { toast } from "../../ui/toast.js";
import { ruleEditor } from "./rules.js";
import { showSecret } from "./secret.js";

/** The choice that leaves a key's expiry as it is. The other choices are durations in ms, with 0 for never. */
const keepExpiry = -1;
const lifetimes = [
  [0, "never"],
  [hourMs, "in an hour"],
  [dayMs, "in a day"],
  [7 * dayMs, "in a week"],
  [30 * dayMs, "in 30 days"],
  [90 * dayMs, "in 90 days"],
  [365 * dayMs, "in a year"],
] as const;

/** @param key undefined creates one */
export async function editKey(key: KeyView | undefined, onSaved: () => void): Promise<void> {
  const buckets = (await api.buckets().catch(() => undefined))?.buckets.map((bucket) => bucket.name) ?? [];
  const name = signal(key?.name ?? "");
  const currentExpiryChoice = key?.expiresAtMs ? [[keepExpiry, formatTime(key.expiresAtMs)] as const] : [];
  const validMs = signal<number>(currentExpiryChoice.length > 0 ? keepExpiry : 0);
  const editor = ruleEditor(key?.rules, buckets);
  const secret = await formDialog({
    title: key ? `Edit the key ${key.name}` : "Create an access key",
    action: key ? "Save" : "Create key",
    isWide: true,
    build: () => [
      key &&
        key.name === ownKey()?.name &&
        note("warning", "You are logged in with this key. Rights that you remove here, you lose at once."),
      fieldRow(
        !key && textField({ label: "Name", value: name, input: { required: true, placeholder: "backup-job" } }),
        selectField({ label: "Expires", value: validMs, choices: [...currentExpiryChoice, ...lifetimes] }),
      ),
      editor.element(),
    ],
    submit: async () => {
      const request = { name: name(), rules: editor.rules(), ...(validMs() !== keepExpiry && { validMs: validMs() }) };
      if (request.rules.length === 0) throw new Error("A key needs at least one rule.");
      const created = key ? await api.changeKey(request) : await api.createKey(request);
      // There is no secret to show after a change, or for the key `anonymous`.
      if (!created?.accessKey) toast("good", `Saved ${request.name}`);
      onSaved();
      return created;
    },
  });
  if (secret?.accessKey) await showSecret(secret);
}

export async function rotateKey({ name }: KeyView, onSaved: () => void): Promise<void> {
  const graceMs = signal(dayMs);
  const secret = await formDialog({
    title: `Rotate the key ${name}`,
    action: "Rotate",
    build: () => [
      h("p", {}, "The key gets a new access key and a new secret. Its name and its rules stay."),
      selectField({
        label: "The old secret stops working",
        value: graceMs,
        choices: [[0, "at once"], ...lifetimes.slice(1, 4)],
      }),
    ],
    submit: () => api.rotateKey(name, graceMs()),
  });
  if (!secret) return;
  await showSecret(secret);
  onSaved();
}
