/** The checks of `quorumfs doctor`, run from the SuperNode's machine. */
import { signal } from "alien-signals";
import type { DoctorFinding, DoctorReport } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { button } from "../../ui/button.js";
import { checkbox } from "../../ui/checkbox.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formatClock } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { untracked } from "../../ui/scope.js";
import { displayName } from "../../ui/display-name.js";
import { stateBadge } from "../../ui/state.js";

export function doctorPanel(): HTMLElement {
  const withDisks = signal(true);
  const isRunning = signal(false);
  const report = loadable(() => {
    isRunning(true);
    return api.doctor(untracked(withDisks)).finally(() => isRunning(false));
  });
  const status = (): string => {
    const result = report.value();
    if (isRunning()) return "checking …";
    return result ? result.summary : "finds problems, and says what to do about them";
  };
  return h(
    "section",
    { class: "panel", "aria-labelledby": "doctor" },
    h(
      "header",
      {},
      h("h2", { id: "doctor" }, "Doctor"),
      h("span", { class: "muted", role: "status" }, status),
      h(
        "div",
        { class: "row end" },
        checkbox({
          label: "Measure the disks",
          value: withDisks,
          title: "Each DataNode writes and removes 20 files of 4 KiB",
        }),
        button("Run checks", () => untracked(isRunning) || report.load(), {
          "aria-disabled": () => isRunning() && "true",
        }),
      ),
    ),
    errorNote(report.errorText),
    slot(() => {
      const result = report.value();
      return result && findingList(result);
    }),
  );
}

function findingList({ findings }: DoctorReport): HTMLElement {
  const worstFirst = ["error", "warning", "ok"].flatMap((severity) =>
    findings.filter(({ level }) => level === severity),
  );
  return h(
    "div",
    {},
    h("ul", { class: "findings" }, worstFirst.map(findingRow)),
    h("p", { class: "muted small" }, `Checked at ${formatClock(Date.now())}`),
  );
}

function findingRow({ level, check, message, advice }: DoctorFinding): HTMLElement {
  return h(
    "li",
    {},
    stateBadge({ tone: level === "ok" ? "good" : level, word: level }),
    h("code", { class: "second" }, check),
    h(
      "div",
      { class: "break" },
      h("p", {}, displayName(message)),
      advice !== undefined && h("p", { class: "second" }, `→ ${advice}`),
    ),
  );
}
