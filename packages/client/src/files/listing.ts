import { type Clock, ListingGaps, noop } from "@quorumfs/core";
import type { ListResponse } from "@quorumfs/proto";
import type { ListOptions } from "../options.js";

/** What a listing adds to its requests, and does with each page, so that `onGap` hears of each gap once. */
export function gapReports({ onGap }: Pick<ListOptions, "onGap">) {
  const seen = onGap && new ListingGaps(onGap);
  return {
    requestFields: seen && { takesGaps: true },
    report({ gaps }: Pick<ListResponse, "gaps">): void {
      for (const gap of gaps?.list ?? []) seen?.add(gap);
    },
  };
}

/**
 * Yields pages in order. From the second page on, the next one is prefetched: a caller that asks for a second page
 * usually wants them all, and one that stops wastes a single page.
 */
export async function* prefetchedPages(
  fetch: (after: string) => Promise<ListResponse>,
  start: string,
  clock: Pick<Clock, "endOfTurn">,
): AsyncGenerator<ListResponse, void, undefined> {
  let page = await fetch(start);
  for (let count = 1; ; count += 1) {
    const after = page.nextAfter;
    let nextPage = count > 1 && after !== "" ? fetch(after) : undefined;
    // A failure is thrown when the page is awaited, or never if the caller leaves the loop.
    nextPage?.catch(noop);
    if (nextPage) await requestSent(clock);
    yield page;
    if (after === "") return;
    nextPage ??= fetch(after);
    page = await nextPage;
  }
}

/**
 * A caller may work through a whole page without letting the event loop turn, and the DataNode would be idle meanwhile.
 * The lane writes a request at the end of this turn, and HTTP/2 sends it at the end of the next.
 */
function requestSent(clock: Pick<Clock, "endOfTurn">): Promise<void> {
  return new Promise((resolve) => clock.endOfTurn(() => clock.endOfTurn(resolve)));
}
