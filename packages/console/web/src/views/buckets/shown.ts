/** The buckets that a page shows. Each is measured when it is shown, so a long list is cut, and gets a filter. */
import { computed, effect, signal } from "alien-signals";
import type { BucketList, BucketSummary, BucketView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { keyed } from "../../ui/dynamic.js";
import { formatCount } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { type Loadable, loadable } from "../../ui/loadable.js";
import { untracked } from "../../ui/scope.js";

/** Their names must fit into a URL. */
const shownMax = 100;

export interface ShownBuckets {
  readonly list: Loadable<BucketList>;
  /** Undefined until the list has loaded. */
  readonly buckets: () => readonly BucketView[] | undefined;
  readonly summaryOf: (name: string) => BucketSummary | undefined;
  readonly errorText: () => string;
  /** Empty while all buckets fit. */
  readonly filter: DocumentFragment;
}

export function shownBuckets(): ShownBuckets {
  const list = loadable((abort) => api.buckets(abort));
  const text = signal("");
  const buckets = computed(() =>
    list
      .value()
      ?.buckets.filter(({ name }) => name.includes(text()))
      .slice(0, shownMax),
  );
  const summaries = loadable(async (abort) => {
    const names = buckets()?.map(({ name }) => name) ?? [];
    return names.length === 0 ? [] : await api.bucketSummaries(names, abort);
  });
  effect(() => {
    if (buckets()) untracked(summaries.load);
  });
  list.load();
  const field: HTMLInputElement = h("input", {
    type: "search",
    placeholder: "Filter by name",
    "aria-label": "Filter by name",
    spellcheck: "false",
    oninput: () => text(field.value.trim().toLowerCase()),
  });
  const total = (): number => list.value()?.buckets.length ?? 0;
  const countText = (): string => `${formatCount(buckets()?.length ?? 0)} of ${formatCount(total())} buckets`;
  return {
    list,
    buckets,
    summaryOf: (name) => summaries.value()?.find((summary) => summary.name === name),
    errorText: () => list.errorText() || summaries.errorText(),
    filter: keyed(
      () => total() > shownMax || text() !== "",
      (isNeeded) =>
        isNeeded ? h("div", {}, field, h("p", { class: "muted small", role: "status" }, countText)) : undefined,
    ),
  };
}
