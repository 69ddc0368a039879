import { type CallOptions, type Channel, invalidArgument, requireWholeNumber } from "@quorumfs/core";
import { AdminServiceService, type EventFilter, Severity, type WatchEventsResponse } from "@quorumfs/proto";
import type { ControlPlane } from "../cluster/control-plane.js";
import { resumedStream, type ResumedStreamOptions } from "../cluster/resumed-stream.js";
import { type ClusterEvent, type EventPage, severities, toEvent } from "../model/event.js";
import type { EventFilterOptions, ListEventsOptions, WatchEventsOptions } from "../options.js";

/** The most events in one SuperNode response. */
const limitMax = 1000;
const limitDefault = 100;
// Timeout of a list call made by a watch, which has no deadline of its own.
const listTimeoutMs = 10_000;

/** @throws QuorumError `invalid_argument` */
export async function listEvents(control: ControlPlane, options: ListEventsOptions): Promise<EventPage> {
  const { limit = limitDefault, before } = options;
  requireWholeNumber("limit", limit, { max: limitMax });
  const request = { filter: toFilter(options), beforeId: checkId("before", before), limit };
  const { events, more } = await control.ask(AdminServiceService.listEvents, request, options);
  return { events: events.map(toEvent), more };
}

/** Implements `QuorumFs.watchEvents`. */
export async function* watchEvents(
  watch: Pick<ResumedStreamOptions<never>, "control" | "clock" | "random">,
  options: WatchEventsOptions,
): AsyncGenerator<ClusterEvent, void, undefined> {
  const filter = toFilter(options);
  let after = options.after === undefined ? undefined : checkId("after", options.after);
  const responses = resumedStream({
    ...watch,
    call: options,
    open: (channel, call) => follow({ channel, call, filter, after, onStartPosition: (id) => (after = id) }),
  });
  for await (const { events } of responses) {
    for (const event of events) {
      after = event.id;
      yield toEvent(event);
    }
  }
}

interface FollowOptions {
  readonly channel: Channel;
  readonly call: CallOptions;
  readonly filter: EventFilter;
  /** The id of the last event seen; undefined to watch only new events. */
  readonly after: number | undefined;
  /** Called with the starting position, so that no event is missed if the stream breaks before the first one. */
  readonly onStartPosition: (after: number) => void;
}

async function* follow(options: FollowOptions): AsyncGenerator<WatchEventsResponse, void, undefined> {
  const { channel, call, filter, onStartPosition } = options;
  const list = (limit: number, eventFilter?: EventFilter) =>
    channel.unary(
      AdminServiceService.listEvents,
      { filter: eventFilter, beforeId: 0, limit },
      { ...call, timeoutMs: listTimeoutMs },
    );
  const newestId = (await list(1)).events[0]?.id ?? 0;
  let after = options.after ?? newestId;
  onStartPosition(after);
  // The stream cannot start at 0, which means "from now on" on the wire. Nor can it start beyond the newest id, where
  // `after` lies if the SuperNode's store was recreated and its event ids have started over.
  if (options.after === 0 || after > newestId) {
    // In both cases, list the retained events first, and watch from the newest.
    const { events } = await list(limitMax, filter);
    // The list may include events that came after `newestId` was read.
    after = Math.max(newestId, events[0]?.id ?? 0);
    yield { events: events.toReversed() };
    onStartPosition(after);
  }
  // Tells `resumedStream` that the SuperNode has answered, since the watch itself sends nothing until an event matches.
  yield { events: [] };
  yield* channel.serverStream(AdminServiceService.watchEvents, { filter, afterId: after }, call);
}

function toFilter({ kinds = [], node, severity }: EventFilterOptions): EventFilter {
  if (node !== undefined && (!Number.isInteger(node) || node < 1))
    throw invalidArgument(`${node} is not the id of a DataNode`);
  return {
    kinds: [...kinds],
    node: node ?? 0,
    severity: severity === undefined ? Severity.SEVERITY_UNSPECIFIED : severities[severity],
  };
}

/** On the wire, 0 means "not set". */
function checkId(what: "before" | "after", id: number | undefined): number {
  if (id === undefined) return 0;
  if (Number.isSafeInteger(id) && id >= 0) return id;
  throw invalidArgument(`${what} must be the id of an event, got ${id}`);
}
