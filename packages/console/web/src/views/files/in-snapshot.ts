import { api } from "../../api.js";
import { snapshotSources } from "../../rights.js";
import { linkTo } from "../../router.js";
import { keyed } from "../../ui/dynamic.js";
import { h } from "../../ui/h.js";
import { loadable } from "../../ui/loadable.js";
import { note } from "../../ui/state.js";

/** Builds a page of files once it is known whether `photos--monday` is a real bucket, or a snapshot of `photos`. */
export function withSnapshotNote(bucket: string, page: () => HTMLElement): HTMLElement {
  const [, source, snapshot] = /^(.+)--(.+)$/.exec(bucket) ?? [];
  if (source === undefined) return page();
  const isSnapshot = loadable(async (abort) => {
    // Files can be read while no SuperNode lists the buckets.
    const names = (await api.buckets(abort).catch(() => undefined))?.buckets.map(({ name }) => name) ?? [];
    return names.includes(source) && !names.includes(bucket);
  });
  isSnapshot.load();
  const build = (isIt: boolean): HTMLElement => {
    snapshotSources.delete(bucket);
    if (!isIt) return page();
    snapshotSources.set(bucket, source);
    const link = h("a", { href: linkTo("buckets", source) }, source);
    return h(
      "div",
      { class: "stack" },
      note("info", `This is the read-only snapshot ${snapshot} of `, link, "."),
      page(),
    );
  };
  return h(
    "div",
    {},
    keyed(isSnapshot.value, (isIt) => (isIt === undefined ? undefined : build(isIt))),
  );
}
