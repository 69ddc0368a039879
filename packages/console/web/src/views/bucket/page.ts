/** The page of one bucket: how large it is, who can reach it, and all its settings. */
import { api } from "../../api.js";
import { homeFolder, may, mayInCluster } from "../../rights.js";
import { linkTo } from "../../router.js";
import { reportOutcome } from "../../ui/report-outcome.js";
import { button } from "../../ui/button.js";
import { confirm } from "../../ui/confirm.js";
import { keyed } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { loadable } from "../../ui/loadable.js";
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
  const mayEmpty = (): boolean =>
    isLoaded() && may(["list", details.value()?.bucket.versioning ? "purge" : "delete"], { bucket: name });
  const empty = async (): Promise<void> => {
    const bucket = details.value()?.bucket;
    if (!bucket) return;
    const everything = [{ kind: "directory", path: "" }] as const;
    await deleteEntries({ bucket: name, prefix: "" }, everything, { versioning: () => bucket });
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
    keyed(isLoaded, () => {
      const initial = details.value();
      return initial && panels({ name, details: () => details.value() ?? initial, reload: details.reload });
    }),
  );
}

function panels(bucket: EditedBucket): HTMLElement {
  return h(
    "div",
    { class: "stack page" },
    usagePanels(bucket),
    mayInCluster("observe") && bucketSpacePanel(bucket.name),
    bucket.details().bucket.durability === "fsync" && snapshotPanel(bucket),
    h(
      "div",
      { class: "columns" },
      h("div", { class: "stack page" }, settingsPanel(bucket), lifecyclePanel(bucket), corsPanel(bucket)),
      h(
        "div",
        { class: "stack page" },
        may("list", { bucket: bucket.name }) && folderPanel(bucket.name),
        accessPanel(bucket),
        notificationPanel(bucket),
        replicationPanel(bucket),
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
