/** Shows a new secret once, with the lines that set up a client. */
import { signal } from "alien-signals";
import type { KeySecret } from "../../../../src/api/index.js";
import { cluster } from "../../store.js";
import { copyBox, shellQuote } from "../../ui/copy-box.js";
import { openDialog } from "../../ui/dialog.js";
import { keyed } from "../../ui/dynamic.js";
import { h } from "../../ui/h.js";
import { segmented } from "../../ui/segmented.js";
import { note } from "../../ui/state.js";

const setupCommands = {
  aws: ({ accessKey, secretKey }: KeySecret, url: string) =>
    `export AWS_ACCESS_KEY_ID=${accessKey}\nexport AWS_SECRET_ACCESS_KEY=${shellQuote(secretKey)}\n` +
    `aws --endpoint-url ${shellQuote(url)} s3 ls`,
  rclone: ({ accessKey, secretKey }: KeySecret, url: string) =>
    `rclone config create quorumfs s3 provider=Other \\\n  endpoint=${shellQuote(url)} region=us-east-1 \\\n` +
    `  access_key_id=${accessKey} \\\n  secret_access_key=${shellQuote(secretKey)}`,
};

export async function showSecret(secret: KeySecret): Promise<void> {
  const client = signal<keyof typeof setupCommands>("aws");
  const url = cluster()?.gateways.find(({ state }) => state === "up")?.url;
  const copyField = (label: string, text: string): HTMLElement =>
    h("div", { class: "field" }, h("span", { class: "label" }, label), copyBox(label, text));
  await openDialog({
    title: `The secret of ${secret.name}`,
    isWide: true,
    build: () => [
      note("warning", "Copy the secret now. It is not shown again."),
      copyField("Access key", secret.accessKey),
      copyField("Secret key", secret.secretKey),
      h(
        "div",
        { class: "field" },
        segmented({
          label: "Set up a client",
          labelled: true,
          value: client,
          choices: (["aws", "rclone"] as const).map((value) => ({ value, label: value })),
        }),
        keyed(
          () => client(),
          (name) => copyBox("Commands", setupCommands[name](secret, url ?? "GATEWAY_URL")),
        ),
        h("p", { class: "hint" }, hintFor(url)),
      ),
      // This button does not get the initial focus, so that a second Enter does not dismiss the secret.
      h("div", { class: "row" }, h("button", { class: "button end" }, "Done")),
    ],
  });
}

function hintFor(url: string | undefined): string {
  if (url === undefined) return "No S3 gateway is running. Start one, and fill in its address.";
  if (!url.startsWith("https:")) return "";
  return "If the gateway has the cluster's own certificate, give aws --ca-bundle FILE, and rclone --ca-cert FILE.";
}
