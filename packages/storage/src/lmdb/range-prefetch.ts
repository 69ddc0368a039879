import { Buffer } from "node:buffer";
import { type PageFetcher, trialsMax } from "./page-fetcher.js";
import { pageHeaderBytes } from "./tree-page.js";
import type { LeafRows, TreeReader } from "./tree-reader.js";

/** More could push the first values out of the page cache before they are used. */
const valueBytesMax = 4 * 2 ** 20;

/** How many leaves the rows fill is only a guess, so it is made again after this many. */
const leavesAheadMax = 16;

const lowestByte = Buffer.of(0);

interface Scan {
  readonly start: Buffer;
  readonly end: Buffer | undefined;
  readonly reverse: boolean;
  readonly rowsMax: number;
}

/**
 * Fetches the leaves and values of a scan, several at a time. Each trial goes on where the last one ended.
 *
 * @param reader returns the table in the newest commit
 */
export function prefetchRange(fetcher: PageFetcher, reader: () => TreeReader, scan: Scan): Promise<void> | undefined {
  const { reverse } = scan;
  let { start, end, rowsMax } = scan;
  let bytes = 0;
  const trial = (): void => {
    for (const leaf of reader().range(start, end, reverse)) {
      const { page, first, endIndex } = leaf;
      if (first === endIndex) continue;
      for (let step = 0; step < endIndex - first; step += 1) {
        const value = page.value(reverse ? endIndex - 1 - step : first + step);
        if (value.kind === "overflow") {
          bytes += value.bytes;
          if (bytes > valueBytesMax) return;
          fetcher.want(value.page, Math.ceil((pageHeaderBytes + value.bytes) / page.byteLength));
        }
        rowsMax -= 1;
        if (rowsMax <= 0) return;
      }
      if (reverse) end = page.key(first);
      else start = Buffer.concat([page.key(endIndex - 1), lowestByte]);
      wantNextLeaves(fetcher, leaf, { start, end, reverse, rowsMax });
    }
  };
  return fetcher.fetchFor([trial], trialsMax + rowsMax);
}

function wantNextLeaves(fetcher: PageFetcher, { page, parent, index }: LeafRows, rest: Scan): void {
  if (!parent) return;
  const { start, end, reverse, rowsMax } = rest;
  const count = Math.min(leavesAheadMax, Math.ceil(rowsMax / page.count));
  const first = reverse ? Math.max(index - count, parent.childFor(start)) : index + 1;
  const endIndex = reverse ? index : Math.min(first + count, end ? parent.search(end) : parent.count);
  for (let next = first; next < endIndex; next += 1) fetcher.want(parent.child(next), 1);
}
