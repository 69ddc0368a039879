/** Expiring links that let anybody download or upload one file. */
import { signal } from "alien-signals";
import type { ShareRequest, ShareView } from "../../../../src/api/index.js";
import { api, type FileName } from "../../api.js";
import { copyBox, shellQuote } from "../../ui/copy-box.js";
import { dialogButtons, openDialog } from "../../ui/dialog.js";
import { keyed } from "../../ui/dynamic.js";
import { countField, fieldRow, selectField } from "../../ui/fields.js";
import { formDialog } from "../../ui/form-dialog.js";
import { formatTime } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { pathField } from "../../ui/path-field.js";
import { displayName } from "../../ui/display-name.js";
import { dayMs, hourMs } from "../../ui/time.js";
import type { Folder } from "./listing.js";

const units = [
  [60_000, "minutes"],
  [hourMs, "hours"],
  [dayMs, "days"],
] as const;

export async function shareFile(file: FileName): Promise<void> {
  const editor = linkEditor();
  const link = await formDialog({
    title: "Share this file",
    action: "Create link",
    build: () => [
      h("p", { class: "break" }, "Anybody with the link can download ", h("code", {}, displayName(file.path)), "."),
      editor.element(),
    ],
    submit: () => api.share(file, editor.request()),
  });
  if (link) await showLink("Download link", link, copyBox("Link", link.url));
}

export async function requestUpload({ bucket, prefix }: Folder): Promise<void> {
  const editor = linkEditor();
  const name = signal("");
  const link = await formDialog({
    title: "Let somebody upload a file",
    action: "Create link",
    build: () => [
      pathField({
        label: "File name",
        value: name,
        hint: "Anybody with the link can write this one file, and overwrite it.",
        input: { required: true },
      }),
      editor.element(),
    ],
    submit: () => api.share({ bucket, path: prefix + name() }, { ...editor.request(), upload: true }),
  });
  if (link) await showLink("Upload link", link, copyBox("Command", `curl -T FILE ${shellQuote(link.url)}`));
}

/** The fields that both kinds of link have. */
function linkEditor(): { readonly request: () => ShareRequest; readonly element: () => Child } {
  const [count, unitMs] = [signal("1"), signal<number>(dayMs)];
  /** Empty: the server chooses. */
  const through = signal<"" | "gateway" | "console">("");
  const validMs = (): number => Number(count()) * unitMs();
  const request = (): ShareRequest => {
    const chosen = through();
    return { validMs: validMs(), ...(chosen !== "" && { through: chosen }) };
  };
  const element = (): Child => {
    const clients = loadable(api.clients);
    clients.load();
    return [
      fieldRow(
        countField({ label: "The link ends after", value: count, input: { required: true } }),
        selectField({ label: "Unit", value: unitMs, choices: units }),
      ),
      keyed(clients.value, (view) => {
        if (!view?.servesLinks) return view && h("p", { class: "muted small" }, "At most 7 days.");
        const automatic = view.isReachable ? "the S3 gateway, or this console beyond 7 days" : "this console";
        return selectField({
          label: "It leads to",
          value: through,
          choices: [
            ["", automatic],
            view.isReachable ? ["console", "this console"] : ["gateway", "the S3 gateway, for at most 7 days"],
          ],
        });
      }),
    ];
  };
  return { request, element };
}

function showLink(title: string, { url, expiresAtMs, key }: ShareView, box: Child): Promise<string> {
  const expiryText = [
    `It works until ${formatTime(expiresAtMs)}, but no longer than the key `,
    h("code", {}, key),
    ". It also ends when that key's secret or password changes.",
  ];
  return openDialog({
    title,
    isWide: true,
    build: () => [box, h("p", { class: "second" }, expiryText), ...reachNotes(new URL(url)), dialogButtons("Done")],
  });
}

/** What may keep somebody else from opening the link. */
function reachNotes({ hostname, protocol }: URL): Child[] {
  const isLocal = /^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname);
  return [
    isLocal && "It works only on this machine. For other machines, start the server with --public-url.",
    protocol === "https:" &&
      "Unless the server has a public certificate, whoever opens the link must trust the cluster's authority, which quorumfs cert authority saves.",
  ].map((text) => text && h("p", { class: "second" }, text));
}
