/** The login form: an access key, the cluster's secret or single sign-on in a cluster with TLS, otherwise a token. */
import { signal } from "alien-signals";
import type { About } from "../../../src/api/index.js";
import { api, describeError, loginNeeded, RequestError } from "../api.js";
import { keyOfSecret } from "../secret-key.js";
import { about } from "../store.js";
import { button } from "../ui/button.js";
import { keyed, slot } from "../ui/dynamic.js";
import { errorNote } from "../ui/failure.js";
import { capitalized } from "../ui/format.js";
import { type Child, h } from "../ui/h.js";
import { untracked } from "../ui/scope.js";

interface LoginTexts {
  readonly hint: string;
  readonly refusal: string;
}

const tokenTexts: LoginTexts = {
  hint: "The token that the SuperNode was started with (--console-token-file).",
  refusal: "Wrong token.",
};

interface KeyTexts extends LoginTexts {
  readonly labels: readonly [accessKey: string, secretKey: string];
}

const keyTexts: KeyTexts = {
  labels: ["Access key", "Secret key"],
  hint:
    "The pair that “quorumfs key create” has printed. A cluster's first one is in admin-login.json, in the data directory of " +
    "the SuperNode.",
  refusal: "The access key or its secret is wrong, or the key was disabled or revoked, or has expired.",
};

/** By the login that the server's settings have created. */
const textsByLogin: Readonly<Record<NonNullable<About["login"]>, KeyTexts>> = {
  "first-key": {
    ...keyTexts,
    hint: "The server's --access-key and --secret-key (QUORUMFS_ACCESS_KEY and QUORUMFS_SECRET_KEY), or any other key.",
  },
  "root-user": {
    labels: ["User name", "Password"],
    hint: "The server's MINIO_ROOT_USER and MINIO_ROOT_PASSWORD, or any other user or access key.",
    refusal: "The user name or the password is wrong, or the user is disabled.",
  },
};

const secretTexts: LoginTexts = {
  hint:
    "The line in the file that quorumfs-server got as --secret-file. A server without one keeps it in the file “secret” " +
    "in its data directory.",
  refusal: "This is not the secret of this cluster.",
};

export function loginForm(): HTMLElement {
  const { keyNeeded, hasSecret, login } = untracked(about) ?? {};
  if (!keyNeeded) return tokenForm();
  const advice = isSecureContext ? "Use the cluster's secret." : "Over HTTPS, the cluster's secret logs in too.";
  const hint = hasSecret ? `The pair that “quorumfs key create” has printed. No key yet? ${advice}` : keyTexts.hint;
  const texts = login ? textsByLogin[login] : { ...keyTexts, hint };
  // Over plain HTTP, the browser has no cryptography, and the administrator's key would travel in the clear.
  if (!hasSecret || !isSecureContext) return keyForm(texts);
  const usesSecret = signal(false);
  const toggle = (label: string): HTMLElement => button(label, () => usesSecret(!usesSecret()));
  return h(
    "div",
    {},
    keyed(
      () => usesSecret(),
      (isSecret) =>
        isSecret
          ? secretForm(toggle(login === "root-user" ? "Use a user name" : "Use an access key"))
          : keyForm(texts, toggle("Use the cluster's secret")),
    ),
  );
}

function secretForm(alternative: Child): HTMLElement {
  const secret = field({ name: "secret", label: "Cluster secret", type: "password", autocomplete: "current-password" });
  const logIn = async (): Promise<void> => {
    // A key cannot be derived from an empty text, so blanks alone are tried as they are, and refused.
    await api.login(await keyOfSecret(secret.input.value.trim() || secret.input.value));
    location.reload();
  };
  return form(secretTexts, [secret], logIn, alternative);
}

function tokenForm(): HTMLElement {
  const token = field({ name: "token", label: "Token", type: "password", autocomplete: "current-password" });
  return form(tokenTexts, [token], async () => {
    await api.login({ token: token.input.value });
    about(await api.about());
    loginNeeded(false);
  });
}

function keyForm(texts: KeyTexts, alternative?: Child): HTMLElement {
  const accessKey = field({ name: "access-key", label: texts.labels[0], type: "text", autocomplete: "username" });
  const secretKey = field({
    name: "secret-key",
    label: texts.labels[1],
    type: "password",
    autocomplete: "current-password",
  });
  return form(
    texts,
    [accessKey, secretKey],
    async () => {
      await api.login({ accessKey: accessKey.input.value, secretKey: secretKey.input.value });
      // Reload, because the page may still hold data that was fetched for a previous key.
      location.reload();
    },
    [alternative, signOnButtons()],
  );
}

/** They load by themselves, so that the key form never waits for them. */
function signOnButtons(): Child {
  const roles = signal<readonly string[]>([]);
  const failure = signal(untracked(about)?.signOnFailure ?? "");
  const showFailure = (error: unknown): void => failure(describeError(error));
  const begin = (role: string): Promise<void> => {
    failure("");
    return api.beginSignOn({ role, page: location.hash }).then(({ url }) => location.assign(url), showFailure);
  };
  api.signOnRoles().then((answer) => roles(answer.roles), showFailure);
  return [
    slot(() => {
      const buttons = roles().map((role) => button(`Continue with ${role}`, () => begin(role)));
      return buttons.length === 0
        ? undefined
        : h("div", { class: "sign-on" }, h("p", { class: "muted" }, "or"), buttons);
    }),
    errorNote(() => capitalized(failure())),
  ];
}

interface Field {
  readonly element: HTMLElement;
  readonly input: HTMLInputElement;
}

function field(options: { name: string; label: string; type: "text" | "password"; autocomplete: string }): Field {
  const { name, label, type, autocomplete } = options;
  const input = h("input", {
    type,
    id: name,
    name,
    autocomplete,
    autocapitalize: "none",
    spellcheck: "false",
    required: true,
    "aria-describedby": "login-hint login-fault",
  });
  return { element: h("div", { class: "field" }, h("label", { for: name }, label), input), input };
}

function form(
  texts: LoginTexts,
  fields: readonly [Field, ...Field[]],
  logIn: () => Promise<void>,
  alternatives?: Child,
): HTMLElement {
  const errorText = signal("");
  const submit = async (): Promise<void> => {
    try {
      await logIn();
    } catch (error) {
      const refused = error instanceof RequestError && (error.status === 401 || error.status === 403);
      // The server's words then say if MinIO's default password is right, but works only on its own machine.
      const isDefault = fields.every(({ input }) => input.value === "minioadmin");
      errorText(refused && !isDefault ? texts.refusal : describeError(error));
      fields.at(-1)?.input.select();
    }
  };
  queueMicrotask(() => fields[0].input.focus());
  return h(
    "main",
    { class: "login" },
    h(
      "form",
      {
        onsubmit: (event) => {
          event.preventDefault();
          void submit();
        },
      },
      h("h1", {}, "QuorumFS console"),
      fields.map(({ element }) => element),
      h(
        "div",
        { class: "field" },
        h("p", { class: "hint", id: "login-hint" }, texts.hint),
        h("p", { class: "fault", id: "login-fault", role: "alert" }, () => errorText()),
      ),
      h("button", { class: "button primary", type: "submit" }, "Log in"),
      alternatives,
    ),
  );
}
