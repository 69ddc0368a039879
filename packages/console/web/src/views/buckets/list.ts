/** All buckets: their size, and how their files are protected. */
import type { BucketSummary, BucketView } from "../../../../src/api/index.js";
import { homeFolder, may, mayCreateBuckets } from "../../rights.js";
import { linkTo } from "../../router.js";
import { button } from "../../ui/button.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formatBytes, formatCount, noValue, plural } from "../../ui/format.js";
import { type Child, h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { panel } from "../../ui/panel.js";
import { cardTable, type Column } from "../../ui/table.js";
import { createBucket } from "./create.js";
import { outageNote } from "./outage.js";
import { shownBuckets } from "./shown.js";

export function bucketList(): HTMLElement {
  const shown = shownBuckets();
  const { list } = shown;
  const create = async (): Promise<void> => {
    const current = list.value();
    if (current && (await createBucket(current))) list.load();
  };
  const summaryOf = ({ name }: BucketView) => shown.summaryOf(name);
  return panel(
    {
      title: "All buckets",
      actions: button([icon("plus"), "Create a bucket"], create, {
        class: "button primary",
        hidden: () => !mayCreateBuckets(),
        disabled: () => !list.value(),
      }),
    },
    errorNote(shown.errorText),
    shown.filter,
    slot(() => {
      const buckets = shown.buckets();
      if (list.value()?.buckets.length === 0) return h("p", { class: "empty" }, "There are no buckets yet.");
      return buckets && cardTable("Buckets", columns(summaryOf), buckets);
    }),
  );
}

function columns(summaryOf: (bucket: BucketView) => BucketSummary | undefined): readonly Column<BucketView>[] {
  const figure = (bucket: BucketView, field: "bytes" | "files", format: (value: number) => string) => (): string => {
    const usage = summaryOf(bucket)?.usage;
    return usage ? format(usage[field]) : noValue;
  };
  return [
    { title: "Name", cell: ({ name }) => h("a", { href: pageOf(name) }, name) },
    {
      title: "Size",
      class: "number",
      cell: (bucket) => [
        figure(bucket, "bytes", formatBytes),
        bucket.quotaBytes !== null && h("span", { class: "muted" }, ` of ${formatBytes(bucket.quotaBytes)}`),
      ],
    },
    { title: "Files", class: "number", cell: (bucket) => figure(bucket, "files", formatCount) },
    {
      title: "Protection",
      class: "protection whole",
      cell: (bucket) => [protectionTags(bucket, () => summaryOf(bucket)?.isPublic === true), outageNote(bucket.name)],
    },
    {
      title: "Actions",
      class: "number actions",
      cell: ({ name }) =>
        h(
          "a",
          { class: "button plain", href: homeFolder(name), "aria-label": `Browse ${name}` },
          icon("folder"),
          "Browse",
        ),
    },
  ];
}

/** The link for a bucket's name. A key that is limited to a prefix may not see the settings, so it gets the files. */
function pageOf(bucket: string): string {
  return may("list", { bucket }) || may("admin", { bucket }) ? linkTo("buckets", bucket) : homeFolder(bucket);
}

/** `3 copies`, or `4+2 coded`. */
function redundancyText({ store, replicas }: BucketView): string {
  if (store?.scheme.includes("+")) return `${store.scheme} coded`;
  return plural(store?.scheme.endsWith("x") ? Number.parseInt(store.scheme) : replicas, "copy", "copies");
}

export function protectionTags(bucket: BucketView, isPublic: () => boolean): HTMLElement {
  const { replicas, readQuorum, writeQuorum, meaning } = bucket;
  const tag = (text: string, tone = "", title?: string): Child => h("span", { class: `tag ${tone}`, title }, text);
  // W is a majority. So is R or, if N is even, it may be exactly half.
  const hasUsualQuorums = writeQuorum === Math.floor(replicas / 2) + 1 && readQuorum <= writeQuorum;
  return h(
    "div",
    { class: "tags" },
    tag(redundancyText(bucket), replicas === 1 ? "tone-warning" : "", meaning.summary),
    !hasUsualQuorums && tag(`R ${readQuorum}, W ${writeQuorum}`, "", meaning.summary),
    bucket.durability === "memory" && tag("in memory", "tone-warning", meaning.warning ?? ""),
    bucket.versioning && tag(bucket.versioning === "enabled" ? "versioned" : "versioning suspended"),
    bucket.hasLock && tag("Object Lock"),
    bucket.audit !== "off" && tag("audited"),
    bucket.full && tag("full", "tone-error"),
    h("span", { class: "tag tone-warning", hidden: () => !isPublic() }, "public"),
  );
}
