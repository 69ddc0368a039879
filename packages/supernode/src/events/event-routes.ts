import {
  CancelScope,
  type CancelSignal,
  invalidArgument,
  type Route,
  serverStreamRoute,
  unaryRoute,
} from "@quorumfs/core";
import {
  AdminServiceService,
  type Event,
  EventFilter,
  type ListEventsRequest,
  type ListEventsResponse,
  Severity,
  type WatchEventsRequest,
  type WatchEventsResponse,
} from "@quorumfs/proto";
import type { Watchers } from "../watchers.js";
import type { EventLog } from "./event-log.js";

const limitMax = 1000;
const limitDefault = 100;

/** Keeps a message of a watch to a few hundred KiB. */
const eventsPerMessageMax = 500;

/** This is more than twice the number of kinds that exist. */
const kindsMax = 100;

export interface EventRoutesOptions {
  readonly events: EventLog;
  readonly watchers: Watchers;
  /** Aborted when the SuperNode stops. */
  readonly stopping: CancelSignal;
}

/** The ListEvents and WatchEvents routes of AdminService. */
export function eventRoutes(options: EventRoutesOptions): readonly Route[] {
  const { events, watchers, stopping } = options;
  return [
    unaryRoute(AdminServiceService.listEvents, async (request) => listEvents(events, request)),
    serverStreamRoute(AdminServiceService.watchEvents, (request, call) =>
      watchers.track(watchEvents(events, request, [call.signal, stopping]), call.principal),
    ),
  ];
}

function listEvents(log: EventLog, { filter, beforeId, limit }: ListEventsRequest): ListEventsResponse {
  const matches = eventFilter(filter);
  return log.list({ matches, beforeId, limit: Math.min(limitMax, limit === 0 ? limitDefault : limit) });
}

/**
 * Always sends a first message, even an empty one, so that the caller knows that the watch has begun. Nothing is
 * queued: a slow reader gets the events that are still in the log.
 */
async function* watchEvents(
  log: EventLog,
  { filter, afterId }: WatchEventsRequest,
  signals: readonly CancelSignal[],
): AsyncGenerator<WatchEventsResponse> {
  const matches = eventFilter(filter);
  using done = new CancelScope(...signals);
  const { newestId } = log;
  // An id of 0 asks for new events only. An id beyond the end of the log means that the store has been rebuilt, so
  // the client gets the whole log.
  let lastSeenId = afterId === 0 ? newestId : afterId > newestId ? 0 : afterId;
  let isFirst = true;
  while (!done.aborted) {
    const batch = log.after(lastSeenId, { matches, limit: eventsPerMessageMax });
    lastSeenId = batch.through;
    if (isFirst || batch.events.length > 0) yield { events: batch.events };
    else if (lastSeenId === log.newestId) await log.appended.next(done);
    isFirst = false;
  }
}

/** Turns a filter into a predicate. @throws QuorumError `invalid_argument` */
function eventFilter(filter: EventFilter | undefined): (event: Event) => boolean {
  const { kinds, node, severity } = filter ?? EventFilter.fromPartial({});
  if (kinds.length > kindsMax) {
    throw invalidArgument(`a filter can name at most ${kindsMax} kinds`);
  }
  const minimumSeverity = severity === Severity.UNRECOGNIZED ? Severity.SEVERITY_UNSPECIFIED : severity;
  return (event) =>
    (node === 0 || event.node === node) &&
    event.severity >= minimumSeverity &&
    (kinds.length === 0 || kinds.some((kind) => event.kind === kind || event.kind.startsWith(`${kind}.`)));
}
