/** Expiring links that let anybody download or upload one file. */
import { signal } from "alien-signals";
import type { ShareView } from "../../../../src/api/index.js";
import { api, type FileName } from "../../api.js";
import { copyBox, shellQuote } from "../../ui/copy-box.js";
import { dialogButtons, openDialog } from "../../ui/dialog.js";
import { textField } from "../../ui/fields.js";
import { formDialog } from "../../ui/form-dialog.js";
import { formatTime } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import type { Signal } from "../../ui/scope.js";
import { segmented } from "../../ui/segmented.js";
import { displayName } from "../../ui/display-name.js";
import { dayMs, hourMs } from "../../ui/time.js";
import type { Folder } from "./listing.js";

export async function shareFile(file: FileName): Promise<void> {
  const validMs = signal(dayMs);
  const link = await formDialog({
    title: "Share this file",
    action: "Create link",
    build: () => [
      h("p", { class: "break" }, "Anybody with the link can download ", h("code", {}, displayName(file.path)), "."),
      validityChooser(validMs),
    ],
    submit: () => api.share(file, { validMs: validMs() }),
  });
  if (link) await showLink("Download link", link, copyBox("Link", link.url));
}

export async function requestUpload({ bucket, prefix }: Folder): Promise<void> {
  const validMs = signal(dayMs);
  const name = signal("");
  const link = await formDialog({
    title: "Let somebody upload a file",
    action: "Create link",
    build: () => [
      textField({
        label: "File name",
        value: name,
        hint: "Anybody with the link can write this one file, and overwrite it.",
        input: { required: true },
      }),
      validityChooser(validMs),
    ],
    submit: () => api.share({ bucket, path: prefix + name() }, { validMs: validMs(), upload: true }),
  });
  if (link) await showLink("Upload link", link, copyBox("Command", `curl -T FILE ${shellQuote(link.url)}`));
}

function validityChooser(validMs: Signal<number>): HTMLElement {
  return segmented({
    label: "The link ends after",
    labelled: true,
    value: validMs,
    choices: [
      { value: hourMs, label: "1 hour" },
      { value: dayMs, label: "1 day" },
      { value: 7 * dayMs, label: "7 days" },
    ],
  });
}

function showLink(title: string, { expiresAtMs, key }: ShareView, box: Child): Promise<string> {
  const expiryText = [
    `It works until ${formatTime(expiresAtMs)}. To end it earlier, rotate or disable the key `,
    h("code", {}, key),
    ".",
  ];
  return openDialog({
    title,
    isWide: true,
    build: () => [box, h("p", { class: "second" }, expiryText), dialogButtons("Done")],
  });
}
