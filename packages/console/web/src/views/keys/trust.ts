/** Edits whose tokens a role accepts. */
import { signal } from "alien-signals";
import type { GroupView, KeyRequest, RoleTrust } from "../../../../src/api/index.js";
import { editedCopy } from "../../ui/changes.js";
import { checkbox } from "../../ui/checkbox.js";
import { keyed } from "../../ui/dynamic.js";
import { fieldRow, selectField, textArea, textField } from "../../ui/fields.js";
import { type Child, h } from "../../ui/h.js";
import { rowEditor } from "../../ui/row-editor.js";

/** @param trust undefined for a new role */
export function trustEditor(
  trust: RoleTrust | null | undefined,
  groups: readonly GroupView[],
): { readonly trust: () => NonNullable<KeyRequest["trust"]>; readonly element: () => Child } {
  const login = signal(trust?.login ?? true);
  const [issuer, audience, clientSecret] = [signal(trust?.issuer ?? ""), signal(trust?.audience ?? ""), signal("")];
  const [subjects, scopes] = [signal(trust?.subjects.join("\n") ?? ""), signal(trust?.scopes.join(" ") ?? "")];
  const [groupsClaim, jwks] = [signal(trust?.groupsClaim ?? "groups"), signal(trust?.jwks ?? "")];
  const rowOf = ([claim, group]: readonly [string, string]) => ({ claim: signal(claim), group: signal(group) });
  const mappings = rowEditor({
    label: "Groups at the provider",
    noun: "mapping",
    rows: Object.entries(trust?.groupByClaim ?? {}).map(rowOf),
    newRow: () => rowOf(["", groups[0]?.name ?? ""]),
    build: ({ claim, group }) =>
      fieldRow(
        textField({ label: "Value of the claim", value: claim, input: { required: true } }),
        selectField({ label: "Stands for the group", value: group, choices: groups.map(({ name }) => [name, name]) }),
      ),
  });
  const loginFields = (): Child => [
    h(
      "p",
      { class: "hint break" },
      "The provider must allow the redirect URI ",
      h("code", {}, `${location.origin}/login/callback`),
    ),
    fieldRow(
      textField({
        label: "Client secret",
        value: clientSecret,
        input: { type: "password", autocomplete: "new-password", placeholder: trust ? "unchanged" : "none" },
      }),
      textField({ label: "Scopes", value: scopes, input: { placeholder: "the usual ones" } }),
    ),
  ];
  const tokenFields = (): Child =>
    textArea({ label: "Public keys", value: jwks, hint: "A JWK set. If empty, they are fetched from the issuer." });
  const values = (): NonNullable<KeyRequest["trust"]> => ({
    login: login(),
    issuer: issuer().trim(),
    audience: audience().trim(),
    ...(subjects().trim() !== "" && {
      subjects: subjects()
        .trim()
        .split(/\s*\n\s*/),
    }),
    groupsClaim: groupsClaim().trim(),
    groupByClaim: Object.fromEntries(mappings.rows().map(({ claim, group }) => [claim(), group()])),
    jwks: jwks().trim(),
    ...(login() && { clientSecret: clientSecret(), scopes: scopes().match(/\S+/g) ?? [] }),
  });
  return {
    trust: trust ? editedCopy<ReturnType<typeof values>>(trust, values) : values,
    element: () => [
      checkbox({ label: "People log in with this role", value: login }),
      fieldRow(
        textField({ label: "Issuer", value: issuer, input: { required: true, placeholder: "https://id.example.com" } }),
        textField({ label: "Audience or client id", value: audience, input: { required: true } }),
      ),
      keyed(
        () => login(),
        (isLogin) => h("div", { class: "stack" }, isLogin ? loginFields() : tokenFields()),
      ),
      textArea({
        label: "Subjects",
        value: subjects,
        hint: "Patterns for the claim sub, one a line. For logins, empty means everybody.",
        input: { rows: 2, required: () => !login() },
      }),
      groups.length > 0 && [textField({ label: "Claim with the groups", value: groupsClaim }), mappings.element()],
    ],
  };
}
