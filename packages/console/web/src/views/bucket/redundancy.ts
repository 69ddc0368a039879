/** The dialog for choosing between copies and erasure coding. It shows the cost and the tolerated failures of each. */
import { effect, signal } from "alien-signals";
import type { BucketView, ProtectionView, StorePlanView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { slot } from "../../ui/dynamic.js";
import { countField, fieldRow, selectField } from "../../ui/fields.js";
import { capitalized, formatBytes, formatRoughly, formatShort, plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { untracked } from "../../ui/scope.js";
import { segmented } from "../../ui/segmented.js";
import { note } from "../../ui/state.js";
import { dayMs, hourMs } from "../../ui/time.js";
import { changeDialog, type EditedBucket } from "./edited-bucket.js";

const delays = [0, hourMs, dayMs, 7 * dayMs, 30 * dayMs];

export function redundancySentence({ store, replicas }: BucketView): string {
  const copies = plural(replicas, "copy", "copies");
  if (!store || store.scheme === "default") return `${copies} of every file.`;
  const [data = 0, parity] = store.scheme.split("+").map((count) => Number.parseInt(count));
  const form = parity ? `${data} data and ${parity} parity shards` : plural(data, "copy", "copies");
  return `Large files become ${form} ${delayText(store.afterMs)}. Small ones keep ${copies}.`;
}

function delayText(afterMs: number): string {
  const delayName = { [hourMs]: "an hour", [dayMs]: "a day" }[afterMs];
  return afterMs === 0 ? "at once" : `after ${delayName ?? formatRoughly(afterMs)}`;
}

export function changeRedundancy(bucket: EditedBucket): Promise<void> {
  const { store, replicas } = bucket.details().bucket;
  const { hasDefaultScheme } = bucket.details();
  // A scheme is `2x` (copies) or `4+2` (data and parity shards), so only a coded one has a second number.
  const [, first, second] = /^(\d+)(?:x|\+(\d+))$/.exec(store?.scheme ?? "") ?? [];
  const kind = signal(second ? "coded" : "copies");
  const copies = signal((!second && first) || String(replicas));
  const [data, parity] = [signal((second && first) || "2"), signal(second ?? "1")];
  const afterMs = signal(store?.afterMs ?? hourMs);
  const request = () => {
    // A bucket that names its number of copies keeps it when the cluster's changes.
    const followsCluster = !hasDefaultScheme && Number(copies()) === replicas && store?.scheme !== `${replicas}x`;
    const copiesScheme = followsCluster ? "default" : `${copies()}x`;
    return { scheme: kind() === "coded" ? `${data()}+${parity()}` : copiesScheme, afterMs: afterMs() };
  };
  const input = { required: true };
  const fields = (): HTMLElement =>
    fieldRow(
      kind() === "copies"
        ? countField({ label: "Number of copies", value: copies, input })
        : [
            countField({ label: "Data shards", value: data, input }),
            countField({ label: "Parity shards", value: parity, input }),
          ],
      selectField({
        label: "Convert files",
        value: afterMs,
        choices: [...new Set([...delays, untracked(afterMs)])].map((ms) => [ms, delayText(ms)]),
      }),
    );
  return changeDialog(bucket, "storeRevision", {
    title: "Redundancy of large files",
    isWide: true,
    build: () => {
      const plan = loadable((abort) => api.planStore(bucket.name, request(), abort));
      // Loading reads the fields, so the effect fetches a new plan whenever one of them changes.
      effect(plan.load);
      return [
        segmented({
          label: "Store them as",
          labelled: true,
          value: kind,
          choices: [
            { value: "copies", label: "copies" },
            { value: "coded", label: "erasure-coded shards" },
          ],
        }),
        slot(fields),
        h(
          "div",
          { role: "status" },
          slot(() =>
            plan.errorText() === "" ? comparison(plan.value()) : note("warning", capitalized(plan.errorText())),
          ),
        ),
      ];
    },
    values: request,
    save: (changes, revision) => api.changeStore(bucket.name, changes, revision),
    show: (now) => redundancySentence(now.bucket),
  });
}

function comparison(plan: StorePlanView | undefined): HTMLElement | undefined {
  if (!plan) return undefined;
  const row = (title: string, text: (protection: ProtectionView) => string): HTMLElement =>
    h(
      "tr",
      {},
      h("th", { scope: "row" }, title),
      [plan.before, plan.after].map((protection) => h("td", { class: "number" }, text(protection))),
    );
  const headings = ["Now", "Afterwards"].map((title) => h("th", { scope: "col", class: "number" }, title));
  return h(
    "div",
    { class: "stack" },
    h(
      "table",
      { class: "comparison" },
      h("thead", {}, h("tr", {}, h("td"), headings)),
      h(
        "tbody",
        {},
        row("Disk space per GiB", ({ cost }) => `${formatShort(cost)} GiB`),
        row("Room for more files", ({ roomBytes }) => {
          if (roomBytes === null) return "unknown";
          return roomBytes < 0 ? `does not fit: ${formatBytes(-roomBytes)} too much` : formatBytes(roomBytes);
        }),
        row("Disks that may fail", ({ survives }) => String(survives.disks)),
        row("Machines that may fail", ({ survives }) => String(survives.machines)),
        row("Zones that may fail", ({ survives }) => String(survives.zones)),
      ),
    ),
    plan.warnings.map((warning) => note("warning", capitalized(warning))),
  );
}
