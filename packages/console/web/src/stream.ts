/**
 * The server's event stream. Browsers reconnect after a broken connection, but not after an error response, which a
 * restarting server may give; this module handles that case.
 *
 * A stream uses one of the six connections that a browser allows per host over HTTP/1.1. So a hidden page closes its
 * stream, or a seventh tab would show nothing. It keeps its data, and polls the cluster's status for its title.
 */
import type { StreamEvents } from "../../src/api/index.js";
import { api, loginNeeded } from "./api.js";
import {
  about,
  addEvents,
  addHistory,
  addSample,
  cluster,
  connection,
  lastMessageAtMs,
  hiddenParts,
  layout,
  ownKey,
  workload,
} from "./store.js";
import { batch } from "./ui/scope.js";

/** A message arrives about once a second; after three are missed, the view is marked as stale. */
const silenceTimeoutMs = 4_000;
const retryFirstMs = 500;
/** A server that has come back is noticed within this time. */
const retryMaxMs = 3_000;
/** The polling interval of a hidden page. */
const pollEveryMs = 10_000;

type Handlers = { readonly [K in keyof StreamEvents]: (data: StreamEvents[K]) => void };

const handlers: Handlers = {
  history: (fragment) => addHistory(fragment.samples),
  sample: addSample,
  events: (page) => addEvents(page.events),
  nodes: (view) => cluster(view),
  layout: (view) => layout(view),
  workload: (view) => workload(view),
  // The parts of the console that the access key may not see. This is unrelated to a hidden page.
  hidden: (parts) => hiddenParts(parts),
  key: (key) => {
    // The stream resends the key after each reconnect. Skip an unchanged one, since it would rebuild much of the page.
    if (JSON.stringify(key) !== JSON.stringify(ownKey())) ownKey(key);
  },
};

let source: EventSource | undefined;
let retryTimer: number | undefined;
let silenceTimer: number | undefined;
let pollTimer: number | undefined;
let retryMs = retryFirstMs;
let shouldStream = false;

/** Connects, and stays connected. */
export function startStream(): void {
  stopStream();
  shouldStream = true;
  connect();
}

/** Closes the stream and polls instead. */
export function startPolling(): void {
  stopStream();
  const poll = (): void => {
    api.cluster().then(
      (view) => {
        // If the stream has restarted meanwhile, its data is newer.
        if (!shouldStream) cluster(view);
      },
      // Ignore the failure: the next poll tries again, and the stream resumes when the page becomes visible.
      () => undefined,
    );
  };
  poll();
  pollTimer = setInterval(poll, pollEveryMs);
}

export function stopStream(): void {
  shouldStream = false;
  clearInterval(pollTimer);
  disconnect();
}

function connect(): void {
  disconnect();
  const eventSource = new EventSource("api/stream");
  source = eventSource;
  listen(eventSource, "history");
  listen(eventSource, "sample");
  listen(eventSource, "events");
  listen(eventSource, "nodes");
  listen(eventSource, "layout");
  listen(eventSource, "workload");
  listen(eventSource, "hidden");
  listen(eventSource, "key");
  eventSource.addEventListener("error", () => {
    connection("lost");
    if (eventSource.readyState === EventSource.CLOSED) retryLater();
  });
}

function disconnect(): void {
  clearTimeout(retryTimer);
  clearTimeout(silenceTimer);
  source?.close();
  source = undefined;
}

function listen<K extends keyof StreamEvents>(eventSource: EventSource, name: K): void {
  eventSource.addEventListener(name, (event: MessageEvent<string>) => {
    const data = JSON.parse(event.data) as StreamEvents[K];
    batch(() => {
      handlers[name](data);
      lastMessageAtMs(Date.now());
      connection("live");
    });
    retryMs = retryFirstMs;
    restartSilenceTimer();
  });
}

/** Treats a connection that is open but silent as lost. */
function restartSilenceTimer(): void {
  clearTimeout(silenceTimer);
  silenceTimer = setTimeout(() => {
    connection("lost");
    retryLater();
  }, silenceTimeoutMs);
}

function retryLater(): void {
  disconnect();
  retryTimer = setTimeout(() => {
    retryMs = Math.min(retryMaxMs, retryMs * 2);
    void reconnect();
  }, retryMs);
}

/** EventSource does not report why it failed, so ask separately whether a login is needed. */
async function reconnect(): Promise<void> {
  try {
    const serverInfo = await api.about();
    if (!shouldStream) return;
    about(serverInfo);
    if (serverInfo.authorised) connect();
    else loginNeeded(true);
  } catch {
    if (shouldStream) retryLater();
  }
}
