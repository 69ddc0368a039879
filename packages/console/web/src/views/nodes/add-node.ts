/** Adding a node: the command that starts it, and once it has joined, the plan that gives it files. */
import { computed, signal } from "alien-signals";
import type { JoinView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { cluster } from "../../store.js";
import { copyBox, shellQuote } from "../../ui/copy-box.js";
import { dialogButtons, openDialog } from "../../ui/dialog.js";
import { keyed, slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { textField } from "../../ui/fields.js";
import { formatList } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { untracked } from "../../ui/scope.js";
import { note } from "../../ui/state.js";
import { rebalance } from "./plan.js";

const loopback = /^(127\.[\d.]+|localhost|\[::1\])(?=:)/;

export async function addNode(): Promise<void> {
  if ((await openDialog({ title: "Add a node", isWide: true, build: steps })) === "plan") await rebalance();
}

function steps(): Child {
  const join = loadable(api.join);
  join.load();
  // A machine counts as new while it is active and running, but holds no partitions.
  const joinedNames = computed(() =>
    formatList(
      (cluster()?.machines ?? [])
        .filter(({ role, state, partitions }) => role === "active" && state !== "down" && partitions === 0)
        .map(({ name }) => name),
    ),
  );
  return [
    h(
      "p",
      {},
      "Start the new node with an empty data directory. It joins by itself, and gets files once you apply the plan.",
    ),
    errorNote(join.errorText),
    keyed(
      join.value,
      (joinInfo) => joinInfo && (joinInfo.peers ? serverSteps(joinInfo, joinInfo.peers) : commandBox(joinInfo)),
    ),
    h(
      "div",
      { role: "status" },
      slot(() =>
        joinedNames() === "" ? note("info", "Waiting for a new node …") : note("good", `${joinedNames()} joined.`),
      ),
    ),
    dialogButtons(
      "Close",
      h("button", { class: "button primary", value: "plan", disabled: () => joinedNames() === "" }, "Show the plan"),
    ),
  ];
}

function serverSteps(join: JoinView, peers: readonly string[]): HTMLElement {
  const host = signal("");
  const peersText = shellQuote(peers.map((address) => address.replace(/:7000$/, "")).join(","));
  const template = `${join.command} --peers ${peersText} --host OWN_ADDRESS --secret-file secret`;
  const command = (): string => template.replaceAll("OWN_ADDRESS", (word) => shellQuote(host().trim() || word));
  const ignoreEnter = (event: KeyboardEvent): void => {
    if (event.key === "Enter") event.preventDefault();
  };
  return h(
    "div",
    { class: "stack" },
    peers.every((address) => loopback.test(address)) &&
      note("warning", "This cluster listens on loopback. Before another machine can join, restart it with --host."),
    textField({ label: "Address or name of the new machine", value: host, input: { onkeydown: ignoreEnter } }),
    h(
      "div",
      { class: "field" },
      keyed(command, (text) => copyBox("Command", text)),
      h(
        "p",
        { class: "hint" },
        "Copy the cluster's secret to that machine first, as the file “secret”, and any other file that the command names. " +
          "Fill in the words in capitals, set the same variables as here, and add its own --disks or --zone.",
        peers.length < 3 && " For three SuperNodes, list three machines in --peers, in the same order on each.",
      ),
    ),
    h("details", {}, h("summary", {}, "Only a DataNode, without the secret"), commandBox(join)),
  );
}

function commandBox(join: JoinView): HTMLElement {
  const tokenHint = join.token === null ? "" : " The token is secret, and valid for an hour.";
  return h(
    "div",
    { class: "field" },
    copyBox("Command", joinCommand(join)),
    h("p", { class: "hint" }, `Fill in the words in capitals.${tokenHint}`),
  );
}

/** The console may reach the SuperNode over loopback, which is useless on another machine. */
function joinCommand({ endpoints: [endpoint = ""], token }: JoinView): string {
  const isLocal =
    untracked(cluster)?.nodes.every(({ address }) => loopback.test(address)) === true && loopback.test(endpoint);
  const address = isLocal ? endpoint : endpoint.replace(loopback, "SUPERNODE_HOST");
  const joinFlag = token === null ? `--supernode ${address}` : `--join ${token}@${address}`;
  return `quorumfs-datanode ${joinFlag} ${isLocal ? "--port PORT" : "--host OWN_ADDRESS"} --data-dir DIRECTORY`;
}
