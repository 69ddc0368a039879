/** The background work of all DataNodes or of one machine, and its rate: `quorumfs jobs`. */
import { signal } from "alien-signals";
import type { JobsView, JobView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { mayInCluster } from "../../rights.js";
import { button } from "../../ui/button.js";
import { keyed } from "../../ui/dynamic.js";
import { editDialog } from "../../ui/edit-dialog.js";
import { every } from "../../ui/every.js";
import { errorNote } from "../../ui/failure.js";
import { textField } from "../../ui/fields.js";
import { formatBytes, formatClock, formatCount, formatDuration, formatList, noValue } from "../../ui/format.js";
import { onMachine } from "../../ui/on-machine.js";
import { h } from "../../ui/h.js";
import { type Loadable, loadable } from "../../ui/loadable.js";
import { itemList, listItem, panel } from "../../ui/panel.js";
import { stateBadge, type Tone } from "../../ui/state.js";

/** Longer than the server waits for a DataNode, so that a request ends before the next one replaces it. */
const reloadEveryMs = 3000;
const mebibyte = 2 ** 20;

const tones: Readonly<Record<JobView["state"], Tone>> = {
  running: "info",
  waiting: "info",
  paused: "warning",
  idle: "good",
};

/** @param members shows these DataNodes instead of the sum of all */
export function jobsPanel(members?: () => readonly number[]): HTMLElement {
  const report = loadable((abort) => api.jobs(abort));
  report.load();
  every(reloadEveryMs, report.load);
  const remark = (): string => {
    const view = report.value();
    return view ? rateText(view) : "";
  };
  const actions = button("Change the rate", () => changeRate(report), {
    hidden: () => !mayInCluster("operate") || !report.value(),
  });
  return panel(
    { title: "Background jobs", remark, actions },
    errorNote(report.errorText),
    h(
      "div",
      { class: "live" },
      keyed(report.value, (view) => view && jobList(view, members?.())),
    ),
  );
}

function jobList(view: JobsView, only: readonly number[] | undefined): HTMLElement {
  const nodes = view.nodes.filter(({ node }) => only === undefined || only.includes(node));
  const jobs =
    only === undefined
      ? view.jobs
      : nodes.flatMap(({ node, jobs: own }) =>
          own.map((job) => ({ ...job, name: `${job.name}, DataNode ${node}${onMachine(node)}` })),
        );
  const items = jobs.filter(({ state, lastError }) => state !== "idle" || lastError).map(jobItem);
  const silent = nodes.filter(({ state }) => state === "failed").map(({ node }) => `${node}${onMachine(node)}`);
  const title = h("strong", {}, `${silent.length === 1 ? "DataNode" : "DataNodes"} ${formatList(silent)}`);
  return itemList(silent.length === 0 ? items : [...items, listItem(title, "No answer.")], "All jobs are idle.");
}

function jobItem(job: JobView): HTMLElement {
  const { name, state, remainingMs, lastError } = job;
  const facts = [
    `backlog ${amount(job.backlogItems, job.backlogBytes, "")}`,
    `rate ${amount(job.itemsPerSecond, job.bytesPerSecond, "/s")}`,
    remainingMs !== null && `${formatDuration(remainingMs)} left`,
    lastError &&
      `last error at ${formatClock(lastError.atMs)} on DataNode ${lastError.node}${onMachine(lastError.node)}: ${lastError.message}`,
  ];
  const badge = stateBadge({ tone: tones[state], word: state });
  return listItem(h("strong", {}, name), facts.filter(Boolean).join(" · "), badge);
}

function amount(items: number, bytes: number, unit: string): string {
  const parts = [items >= 1 && formatCount(Math.round(items)), bytes >= 1 && formatBytes(Math.round(bytes))];
  return parts.flatMap((part) => (part ? part + unit : [])).join(", ") || noValue;
}

function rateText({ bytesPerSecond }: JobsView): string {
  return bytesPerSecond === null ? "take what clients leave" : `${formatBytes(bytesPerSecond)}/s on each DataNode`;
}

async function changeRate(report: Loadable<JobsView>): Promise<void> {
  const seen = report.value();
  if (!seen) return;
  const mebibytes = signal(seen.bytesPerSecond === null ? "" : String(seen.bytesPerSecond / mebibyte));
  await editDialog({
    title: "Rate of background jobs",
    build: () =>
      textField({
        label: "MiB per second on each DataNode",
        value: mebibytes,
        input: { type: "number", min: 0, step: "any" },
        hint: "A fixed rate applies even if clients slow down. Leave it empty, and the jobs take what clients leave.",
      }),
    values: () => ({ rate: mebibytes() === "" ? undefined : Math.round(Number(mebibytes()) * mebibyte) }),
    revision: seen.revision,
    save: ({ rate }, revision) => api.setJobRate(rate, revision),
    reload: async () => {
      const now = (await report.reload().then(report.value)) ?? seen;
      return { revision: now.revision, show: () => rateText(now) };
    },
  });
}
