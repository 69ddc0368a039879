/** Layout changes: shows the plan that the terminal shows, and applies it unless the layout has changed since. */
import { signal } from "alien-signals";
import type { LayoutRequest, MachineView, NodeRole, PlanView } from "../../../../src/api/index.js";
import { api, describeError } from "../../api.js";
import { button } from "../../ui/button.js";
import { checkbox } from "../../ui/checkbox.js";
import { dialogButtons, openDialog } from "../../ui/dialog.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { capitalized } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { note } from "../../ui/state.js";
import { toast } from "../../ui/toast.js";

interface Wording {
  readonly verb: string;
  readonly meaning: string;
  /** The equivalent terminal command. */
  readonly command: string;
}

const wordings: Readonly<Record<NodeRole, Wording>> = {
  draining: {
    verb: "Drain",
    command: "node drain",
    meaning: "Its files move to the other nodes. It stays in the cluster, and can be activated again.",
  },
  active: { verb: "Activate", command: "node activate", meaning: "It gets its share of the files." },
  leaving: {
    verb: "Remove",
    command: "node remove",
    meaning:
      "It hands over its files and leaves the cluster for good. If it is down, it stays until it is back to do that.",
  },
  lost: {
    verb: "Remove",
    command: "node remove --lost",
    meaning:
      "The other nodes make new copies without waiting for it. Writes that only lost nodes have are lost, and it is refused if it comes back.",
  },
};

/** Changes the role of all the machine's DataNodes in one layout change. */
export async function changeRole({ name, members }: MachineView, role: NodeRole): Promise<void> {
  const wording = { ...wordings[role], command: `${wordings[role].command} ${members.join(" ")}` };
  await openDialog({
    title: `${wording.verb} ${name}?`,
    isWide: true,
    build: (close) => planReview({ nodes: members, role }, wording, close),
  });
}

export async function rebalance(): Promise<void> {
  const wording = {
    verb: "Apply",
    command: "layout apply",
    meaning: "New nodes get their share of the files, and the others are evened out.",
  };
  await openDialog({ title: "Rebalance the cluster?", isWide: true, build: (close) => planReview({}, wording, close) });
}

function planReview(request: LayoutRequest, { verb, meaning, command }: Wording, close: () => void): Child {
  const { role } = request;
  const plan = loadable(() => api.plan(request));
  plan.load();
  const isConfirmed = signal(role !== "lost");
  const isApplying = signal(false);
  const refusal = signal("");
  // A change of role can be applied even if nothing moves. A rebalance cannot, and its plan then has no rows.
  const hasEffect = (): boolean =>
    plan.value() !== undefined && (role !== undefined || plan.value()?.rows.length !== 0);
  const apply = async (): Promise<void> => {
    isApplying(true);
    try {
      await api.changeLayout({ ...request, baseLayout: plan.value()?.baseLayout ?? 0 });
      close();
      toast("good", "The change has started. It continues if you close this page.");
    } catch (error) {
      refusal(describeError(error));
      isApplying(false);
      plan.load();
    }
  };
  return [
    h("p", {}, meaning),
    slot(() => {
      const currentPlan = plan.value();
      if (plan.errorText() !== "") return undefined;
      return currentPlan ? planBody(currentPlan) : h("p", { class: "muted", role: "status" }, "Planning …");
    }),
    errorNote(() => plan.errorText() || refusal()),
    role === "lost" && checkbox({ label: "Neither its process nor its disk will ever come back", value: isConfirmed }),
    h("p", { class: "muted small" }, "In a terminal: ", h("code", {}, `quorumfs ${command}`)),
    dialogButtons(
      "Cancel",
      button(verb, apply, {
        class: `button ${role === "leaving" || role === "lost" ? "danger" : "primary"}`,
        disabled: () => !hasEffect() || plan.errorText() !== "" || !isConfirmed() || isApplying(),
      }),
    ),
  ];
}

function planBody({ summary, columns, rows, warnings }: PlanView): HTMLElement {
  return h(
    "div",
    { class: "stack plan" },
    h(
      "div",
      { role: "status" },
      summary.map((line) => h("p", {}, capitalized(line))),
    ),
    rows.length > 0 &&
      h(
        "div",
        { class: "scroll inner", tabindex: 0, role: "group", "aria-label": "Plan, table" },
        h(
          "table",
          { class: "nowrap" },
          h(
            "thead",
            {},
            h(
              "tr",
              {},
              columns.map((column) => h("th", { scope: "col" }, capitalized(column.toLowerCase()))),
            ),
          ),
          h(
            "tbody",
            {},
            rows.map((row) =>
              h(
                "tr",
                {},
                row.map((cell) => h("td", {}, cell)),
              ),
            ),
          ),
        ),
      ),
    warnings.map((warning) => note("warning", capitalized(warning))),
  );
}
