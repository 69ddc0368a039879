/** The buckets as folders. */
import { api } from "../../api.js";
import { homeFolder } from "../../rights.js";
import { linkTo } from "../../router.js";
import { slot } from "../../ui/dynamic.js";
import { errorNote } from "../../ui/failure.js";
import { formatBytes, plural } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { icon } from "../../ui/icons.js";
import { loadable } from "../../ui/loadable.js";
import { panel } from "../../ui/panel.js";
import { outageNote } from "../buckets/outage.js";

export function bucketChoice(): HTMLElement {
  const list = loadable((abort) => api.buckets(abort));
  const summaries = loadable((abort) => api.bucketSummaries(abort));
  list.load();
  summaries.load();
  const sizeOf = (bucket: string): string => {
    const usage = summaries.value()?.find(({ name }) => name === bucket)?.usage;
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
    slot(() => {
      const buckets = list.value()?.buckets;
      if (buckets?.length !== 0) return buckets && h("ul", { class: "folders" }, buckets.map(item));
      return h("p", { class: "empty" }, "There are no buckets yet.", h("a", { href: linkTo("buckets") }, "Create one"));
    }),
  );
}
