/** How much the buckets hold. */
import type { StoredView } from "../../../../src/api/index.js";
import { api } from "../../api.js";
import { figure } from "../../ui/figure.js";
import { formatBytes, formatCount, noValue, plural } from "../../ui/format.js";
import { recounted } from "../../ui/recounted.js";

export type Stored = () => StoredView | undefined;

export function watchStored(): Stored {
  return recounted(api.stored).value;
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
