/** The page of one bucket: how large it is, who can reach it, and all its settings. */
import { signal } from "alien-signals";
import { api } from "../../api.js";
import { homeFolder, may, mayInCluster } from "../../rights.js";
import { linkTo } from "../../router.js";
import { reportOutcome } from "../../ui/report-outcome.js";
import { button } from "../../ui/button.js";
import { confirm } from "../../ui/confirm.js";
import { keyed } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formatList } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { loadable } from "../../ui/loadable.js";
import { note } from "../../ui/state.js";
import { protectionTags } from "../buckets/list.js";
import { outageNote } from "../buckets/outage.js";
import { deleteEntries } from "../files/delete.js";
import { bucketSpacePanel } from "../space.js";
import { accessPanel } from "./access.js";
import { corsPanel } from "./cors.js";
import type { EditedBucket } from "./edited-bucket.js";
import { lifecyclePanel } from "./lifecycle.js";
import { notificationPanel } from "./notifications.js";
import { replicationPanel } from "./replication.js";
import { settingsPanel } from "./settings.js";
import { snapshotPanel } from "./snapshots.js";
import { folderPanel, usagePanels } from "./usage.js";

export function bucketPage(name: string): HTMLElement {
  const details = loadable((abort) => api.bucket(name, abort));
  details.load();
  const isLoaded = (): boolean => details.value() !== undefined;
  /** The panels count the files when they are built. */
  const emptiedCount = signal(0);
  const mayEmpty = (): boolean =>
    isLoaded() && may(["list", details.value()?.bucket.versioning ? "purge" : "delete"], { bucket: name });
  const empty = async (): Promise<void> => {
    const bucket = details.value()?.bucket;
    if (!bucket) return;
    const everything = [{ kind: "directory", path: "" }] as const;
    const outcome = await deleteEntries({ bucket: name, prefix: "" }, everything, { versioning: () => bucket });
    if (outcome === undefined) return;
    await details.reload();
    emptiedCount(emptiedCount() + 1);
  };
  return h(
    "div",
    { class: "stack page" },
    h(
      "header",
      { class: "page-head" },
      h(
        "ol",
        { class: "trail" },
        h("li", {}, h("a", { href: linkTo("buckets") }, "Buckets")),
        h("li", {}, icon("chevron"), h("h2", {}, name)),
      ),
      keyed(
        details.value,
        (current) => current && protectionTags(current.bucket, () => current.grants.some(({ isPublic }) => isPublic)),
      ),
      h(
        "div",
        { class: "row end" },
        button("Empty", empty, { class: "button danger", hidden: () => !mayEmpty() }),
        button("Delete", () => deleteBucket(name), {
          class: "button danger",
          hidden: () => !isLoaded() || !may("admin", { bucket: name }),
        }),
        h("a", { class: "button primary", href: homeFolder(name) }, icon("folder"), "Browse files"),
      ),
    ),
    errorNote(details.errorText),
    outageNote(name),
    keyed(
      () => isLoaded() && emptiedCount(),
      () => {
        const initial = details.value();
        return initial && panels({ name, details: () => details.value() ?? initial, reload: details.reload });
      },
    ),
  );
}

function panels(bucket: EditedBucket): HTMLElement {
  const { hidden, bucket: view } = bucket.details();
  const [hasSettings, hasReports] = [!hidden.includes("settings"), !hidden.includes("reports")];
  const hiddenText = formatList([...(hasSettings ? [] : ["settings"]), ...(hasReports ? [] : ["size", "snapshots"])]);
  const mayObserve = mayInCluster("observe");
  const changeCount = signal(0);
  const afterEachChange = (build: () => HTMLElement) => keyed(() => changeCount(), build);
  const sizes = () =>
    h("div", { class: "stack page" }, hasReports && usagePanels(bucket), mayObserve && bucketSpacePanel(bucket.name));
  return h(
    "div",
    { class: "stack page" },
    hidden.length > 0 && note("info", `Your access key may not see this bucket's ${hiddenText}.`),
    (hasReports || mayObserve) && afterEachChange(sizes),
    hasReports && view.durability === "fsync" && snapshotPanel(bucket, () => changeCount(changeCount() + 1)),
    h(
      "div",
      { class: "columns" },
      h(
        "div",
        { class: "stack page" },
        settingsPanel(bucket),
        hasSettings && [lifecyclePanel(bucket), corsPanel(bucket)],
      ),
      h(
        "div",
        { class: "stack page" },
        may("list", { bucket: bucket.name }) && afterEachChange(() => folderPanel(bucket.name)),
        hasSettings && [accessPanel(bucket), notificationPanel(bucket)],
        hasReports && replicationPanel(bucket),
      ),
    ),
  );
}

async function deleteBucket(name: string): Promise<void> {
  const text = [
    h("code", {}, name),
    " must have no snapshots, files or versions; “Empty” deletes the last two. Every DataNode must be up.",
  ];
  if (!(await confirm({ title: "Delete this bucket?", text, action: "Delete" }))) return;
  const messages = { what: `delete bucket ${name}`, done: `Deleted bucket ${name}` };
  if (await reportOutcome(api.deleteBucket(name), messages)) location.hash = linkTo("buckets");
}
