/** The buckets as folders. */
import { homeFolder } from "../../rights.js";
import { linkTo } from "../../router.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formatBytes, plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { panel } from "../../ui/panel.js";
import { outageNote } from "../buckets/outage.js";
import { shownBuckets } from "../buckets/shown.js";

export function bucketChoice(): HTMLElement {
  const shown = shownBuckets();
  const { list } = shown;
  const sizeOf = (bucket: string): string => {
    const usage = shown.summaryOf(bucket)?.usage;
    if (usage?.files === 0) return "empty";
    return usage ? `${plural(usage.files, "file")} · ${formatBytes(usage.bytes)}` : "";
  };
  const item = ({ name }: { name: string }): HTMLElement =>
    h(
      "li",
      {},
      h("a", { href: homeFolder(name) }, icon("buckets"), name),
      h("span", { class: "muted small" }, () => sizeOf(name)),
      outageNote(name),
    );
  return panel(
    { title: "Choose a bucket" },
    errorNote(list.errorText),
    shown.filter,
    slot(() => {
      const buckets = shown.buckets();
      if (list.value()?.buckets.length !== 0) return buckets && h("ul", { class: "folders" }, buckets.map(item));
      return h("p", { class: "empty" }, "There are no buckets yet.", h("a", { href: linkTo("buckets") }, "Create one"));
    }),
  );
}
