/** What a user does for itself: its service accounts, and its password. */
import { signal } from "alien-signals";
import type { AccountView, KeyView } from "../../../src/api/index.js";
import { api, RequestError } from "../api.js";
import { button, iconButton } from "../ui/button.js";
import { confirm } from "../ui/confirm.js";
import { keyed } from "../ui/dynamic.js";
import { errorNote } from "../ui/failure.js";
import { fieldRow, selectField, textField } from "../ui/fields.js";
import { formDialog } from "../ui/form-dialog.js";
import { h } from "../ui/h.js";
import { icon } from "../ui/icons.js";
import { loadable } from "../ui/loadable.js";
import { itemList, listItem, panel } from "../ui/panel.js";
import { reportOutcome } from "../ui/report-outcome.js";
import { note } from "../ui/state.js";
import { relativeTime } from "../ui/time.js";
import { accountsChoice, lifetimes, limitField, passwordField } from "./keys/edit.js";
import { showSecret } from "./keys/secret.js";
import { logOut } from "./navigation.js";

const refusedText =
  "This login may not manage service accounts. A user may if its rights come only from policies and groups, " +
  "and none of them denies it. Otherwise, ask an operator.";

export function accountView(): HTMLElement {
  /** Null if the cluster refuses. */
  const account = loadable((abort) =>
    api.account(abort).catch((error: unknown) => {
      if (error instanceof RequestError && error.status === 403) return null;
      throw error;
    }),
  );
  account.load();
  return h(
    "div",
    { class: "view" },
    errorNote(account.errorText),
    keyed(account.value, (view) => (view === null ? note("info", refusedText) : view && panels(view, account.load))),
  );
}

function panels({ serviceAccounts, hasPassword, managesAccounts }: AccountView, reload: () => void): HTMLElement {
  const create = button([icon("plus"), "Create a service account"], () => createAccount(reload), {
    class: "button primary",
  });
  return h(
    "div",
    { class: "stack page" },
    !managesAccounts && note("info", refusedText),
    (managesAccounts || serviceAccounts.length > 0) &&
      panel(
        { title: "Service accounts", actions: managesAccounts && create },
        itemList(
          serviceAccounts.map((key) => accountItem(key, managesAccounts, reload)),
          "You have none yet. A service account is an access key for a program, with your rights or fewer.",
        ),
      ),
    hasPassword &&
      panel(
        {
          title: "Password",
          actions: button("Change password", () => changePassword(serviceAccounts, managesAccounts)),
        },
        h("p", { class: "muted" }, "It is also your secret key for S3 clients."),
      ),
  );
}

function accountItem(key: KeyView, mayDelete: boolean, reload: () => void): HTMLElement {
  const { state, limit, expiresAtMs, lastUsedAtMs } = key;
  const [title, accessKey] = [key.label ?? key.userName, key.pairs[0]?.accessKey];
  const remove = async (doomed: string): Promise<void> => {
    const text = "Everything that uses it stops working. This cannot be undone.";
    if (!(await confirm({ title: `Delete the service account ${title}?`, text, action: "Delete" }))) return;
    await reportOutcome(api.deleteOwnAccount(doomed), { what: `delete ${title}`, done: `Deleted ${title}` });
    reload();
  };
  return listItem(
    [title, " ", state !== "active" && h("span", { class: "tag tone-warning" }, state)],
    [
      accessKey && [h("code", {}, accessKey), " · "],
      limit === null ? "all your rights" : "limited by a policy",
      lastUsedAtMs === null ? " · never used" : [" · used ", relativeTime(lastUsedAtMs)],
      state === "active" && expiresAtMs !== null && [" · expires ", relativeTime(expiresAtMs)],
    ],
    mayDelete && accessKey && iconButton("trash", `Delete ${title}`, () => remove(accessKey)),
  );
}

async function createAccount(reload: () => void): Promise<void> {
  const [label, limit, validMs] = [signal(""), signal(""), signal<number>(0)];
  const secret = await formDialog({
    title: "Create a service account",
    action: "Create service account",
    isWide: true,
    build: () => [
      fieldRow(
        textField({ label: "Name", value: label, input: { required: true, maxlength: 32, placeholder: "backup-job" } }),
        selectField({ label: "Expires", value: validMs, choices: lifetimes }),
      ),
      limitField(limit),
    ],
    submit: () => api.createOwnAccount({ label: label(), limit: limit().trim(), validMs: validMs() }),
  });
  if (!secret) return;
  await showSecret(secret);
  reload();
}

async function changePassword(accounts: readonly KeyView[], mayDelete: boolean): Promise<void> {
  const [current, password, repeated] = [signal(""), signal(""), signal("")];
  const ending = accountsChoice(accounts, mayDelete);
  const input = { type: "password", autocomplete: "current-password", required: true };
  await formDialog({
    title: "Change your password",
    action: "Change and log out",
    build: () => [
      textField({ label: "Current password", value: current, input }),
      passwordField("New password", password),
      passwordField("New password again", repeated),
      h("p", { class: "muted" }, "Your share links end."),
      ending.element(),
    ],
    submit: async () => {
      if (password() !== repeated()) throw new Error("The two new passwords differ.");
      await api.changePassword({ current: current(), password: password(), endsAccounts: ending.isChosen() });
      await logOut();
    },
  });
}
