/** Shows a new secret once, with the lines that set up a client. */
import type { KeySecret } from "../../../../src/api/index.js";
import { copyBox, shellQuote } from "../../ui/copy-box.js";
import { openDialog } from "../../ui/dialog.js";
import { h } from "../../ui/h.js";
import { note } from "../../ui/state.js";
import { clientSetup } from "../connect.js";

export async function showSecret({ name, accessKey, secretKey }: KeySecret): Promise<void> {
  const copyField = (label: string, text: string): HTMLElement =>
    h("div", { class: "field" }, h("span", { class: "label" }, label), copyBox(label, text));
  await openDialog({
    title: `The secret of ${name}`,
    isWide: true,
    outlastsPage: true,
    build: () => [
      note("warning", "Copy the secret now. It is not shown again."),
      copyField("Access key", accessKey),
      copyField("Secret key", secretKey),
      clientSetup(
        `export AWS_ACCESS_KEY_ID=${shellQuote(accessKey)}\nexport AWS_SECRET_ACCESS_KEY=${shellQuote(secretKey)}`,
      ),
      // This button does not get the initial focus, so that a second Enter does not dismiss the secret.
      h("div", { class: "row" }, h("button", { class: "button end" }, "Done")),
    ],
  });
}
