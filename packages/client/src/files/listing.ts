import { noop } from "@quorumfs/core";
import type { ListResponse } from "@quorumfs/proto";

/**
 * Yields pages in order. From the second page on, the next one is prefetched: a caller that asks for a second page
 * usually wants them all, and one that stops wastes a single page.
 */
export async function* pagesAhead(
  fetch: (after: string) => Promise<ListResponse>,
  start: string,
): AsyncGenerator<ListResponse, void, undefined> {
  let page = await fetch(start);
  for (let count = 1; ; count += 1) {
    const after = page.nextAfter;
    let ahead = count > 1 && after !== "" ? fetch(after) : undefined;
    // A failure is thrown when the page is awaited, or never if the caller leaves the loop.
    ahead?.catch(noop);
    yield page;
    if (after === "") return;
    ahead ??= fetch(after);
    page = await ahead;
  }
}
