/** How much the buckets hold. */
import type { StoredView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { every } from "../../ui/every.js";
import { figure } from "../../ui/figure.js";
import { formatBytes, formatCount, noValue, plural } from "../../ui/format.js";
import { loadable } from "../../ui/loadable.js";

const checkEveryMs = 5_000;
/** A large bucket may have to be scanned, so an open page spends at most 2 % of its time counting. */
const pauseFactor = 50;

export type Stored = () => StoredView | undefined;

/** Counts now, and again while the page is visible. */
export function watchStored(): Stored {
  let dueAtMs = Infinity;
  const stored = loadable(async (abort) => {
    const beganAtMs = performance.now();
    dueAtMs = Infinity;
    try {
      return await api.stored(abort);
    } finally {
      dueAtMs = performance.now() + pauseFactor * (performance.now() - beganAtMs);
    }
  });
  stored.load();
  every(checkEveryMs, () => {
    if (performance.now() >= dueAtMs) stored.load();
  });
  return stored.value;
}

export function storedFigure(stored: Stored): HTMLElement {
  const counted = (): StoredView | undefined => {
    const view = stored();
    return view && (view.bucketsCounted > 0 || view.buckets === 0) ? view : undefined;
  };
  const text = (format: (view: StoredView) => string, otherwise: string) => (): string => {
    const view = counted();
    return view ? format(view) : otherwise;
  };
  return figure(
    "Stored",
    text(({ bytes }) => formatBytes(bytes), noValue),
    text(contentText, "not counted"),
  );
}

function contentText({ files, olderBytes, buckets, bucketsCounted }: StoredView): string {
  const part = bucketsCounted < buckets ? ` of ${formatCount(bucketsCounted)} of ${plural(buckets, "bucket")}` : "";
  const older = olderBytes > 0 ? `, plus ${formatBytes(olderBytes)} in older versions` : "";
  return `in ${plural(files, "file")}${part}${older}`;
}
