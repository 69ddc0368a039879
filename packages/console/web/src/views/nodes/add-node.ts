/** Adding a node: the command that starts it, and once it has joined, the plan that gives it files. */
import { computed } from "alien-signals";
import type { JoinView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { cluster } from "../../store.js";
import { copyBox } from "../../ui/copy-box.js";
import { dialogButtons, openDialog } from "../../ui/dialog.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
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
      "Start a DataNode with an empty data directory. It joins by itself, and gets files once you apply the plan.",
    ),
    errorNote(join.errorText),
    slot(() => {
      const joinInfo = join.value();
      return joinInfo && commandBox(joinInfo);
    }),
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
