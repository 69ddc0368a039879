/** Where S3 clients reach the cluster, and how they are set up. */
import { computed, signal } from "alien-signals";
import type { ClientCommands, ClientsView } from "../../../src/api/index.js";
import { s3UrlFor } from "../../../src/api/s3-url.js";
import { api } from "../api.js";
import { cluster } from "../store.js";
import { button } from "../ui/button.js";
import { copyBox } from "../ui/copy-box.js";
import { dialogButtons, openDialog } from "../ui/dialog.js";
import { keyed } from "../ui/dynamic.js";
import { errorNote } from "../ui/failure.js";
import { selectField } from "../ui/fields.js";
import { type Child, h } from "../ui/h.js";
import { loadable } from "../ui/loadable.js";
import { untracked } from "../ui/scope.js";
import { segmented } from "../ui/segmented.js";
import { note } from "../ui/state.js";

const programs = ["aws", "rclone", "mc"] as const;

const insideText =
  "If clients reach S3 through a proxy or another published port, put in that address, " +
  "or give it to the server as --public-url or MINIO_SERVER_URL.";

/** One line with the S3 address. Hidden while no gateway is running. */
export function s3Address(): HTMLElement {
  const url = computed(() => nearest(runningUrls()));
  const othersText = (): string => (runningUrls().length > 1 ? `and ${runningUrls().length - 1} more` : "");
  return h(
    "section",
    { class: "row live", "aria-label": "S3 address", hidden: () => url() === undefined },
    h("span", { class: "muted" }, "S3 at"),
    h("strong", { class: "break" }, () => url() ?? ""),
    h("span", { class: "muted" }, othersText),
    button("Connect a client", connectClient, { class: "button end" }),
  );
}

export async function connectClient(): Promise<void> {
  await openDialog({
    title: "Connect a client",
    isWide: true,
    build: () => [
      clientSetup("export AWS_ACCESS_KEY_ID=ACCESS_KEY\nexport AWS_SECRET_ACCESS_KEY=SECRET_KEY"),
      h(
        "p",
        { class: "muted small" },
        "Fill in an access key and its secret. An operator creates them under Access keys.",
      ),
      dialogButtons("Close"),
    ],
  });
}

/** @param keyLines the shell commands that put an access key into the environment */
export function clientSetup(keyLines: string): Child {
  const clients = loadable(api.clients);
  clients.load();
  return [
    errorNote(clients.errorText),
    keyed(clients.value, (view) => view && h("div", { class: "stack" }, steps(view, keyLines))),
  ];
}

function steps({ authorityFile, endpoints, isReachable }: ClientsView, keyLines: string): Child {
  const urls = endpoints.map(({ url }) => url);
  const url = signal(nearest(urls) ?? "");
  const program = signal<keyof ClientCommands>("aws");
  const commands = (): string => endpoints.find((one) => one.url === url())?.commands[program()] ?? "";
  return [
    untracked(runningUrls).length === 0 &&
      note("warning", "No S3 gateway is running. Start one, and fill in its address."),
    untracked(runningUrls).length > 0 && !isReachable && note("warning", insideText),
    urls.length > 1 && selectField({ label: "Gateway", value: url, choices: urls.map((one) => [one, one]) }),
    authorityFile !== null &&
      urls.some((one) => one.startsWith("https:")) &&
      h(
        "p",
        {},
        h("a", { href: authorityFile, download: authorityFile }, "Download the cluster's certificate"),
        ", and run the commands in its folder. If the gateway has a public certificate (--tls-cert), leave the file out.",
      ),
    h(
      "div",
      { class: "field" },
      segmented({
        label: "Set up a client",
        labelled: true,
        value: program,
        choices: programs.map((value) => ({ value, label: value })),
      }),
      keyed(commands, (text) => copyBox("Commands", `${keyLines}\n${text}`)),
    ),
  ];
}

function runningUrls(): readonly string[] {
  const running = cluster()?.gateways.filter(({ state }) => state === "up");
  return [...new Set(running?.map((gateway) => s3UrlFor(gateway, location.hostname)))];
}

/** The browser reaches this console's machine, so it most likely reaches that machine's gateway too. */
function nearest(urls: readonly string[]): string | undefined {
  return urls.find((url) => new URL(url).hostname === location.hostname) ?? urls[0];
}
