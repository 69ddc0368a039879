import type { ClusterEvent, ListEventsOptions, QuorumFs } from "@quorumfs/client";

/** The most events that one call returns. */
const pageMax = 1000;

export interface EventQuery extends Omit<ListEventsOptions, "limit" | "before"> {
  /** The maximum number of events; the newest are kept. */
  readonly count: number;
  /** Skip events older than this, in ms since 1970. */
  readonly sinceMs: number;
}

/** The newest events, oldest first. */
export async function readEvents(cluster: QuorumFs, query: EventQuery): Promise<readonly ClusterEvent[]> {
  const { count, sinceMs, ...filter } = query;
  const events: ClusterEvent[] = [];
  let before: number | undefined;
  while (events.length < count) {
    const limit = Math.min(pageMax, count - events.length);
    const page = await cluster.events({ ...filter, limit, ...(before === undefined ? {} : { before }) });
    // Nodes report events with a delay, so timestamps are not strictly in id order.
    const recent = page.events.filter(({ at }) => at.getTime() >= sinceMs);
    events.push(...recent);
    before = page.events.at(-1)?.id;
    if (!page.more || recent.length === 0) break;
  }
  return events.reverse();
}
