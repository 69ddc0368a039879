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
  heardAtMs,
  hidden,
  layout,
  ownKey,
  workload,
} from "./store.js";
import { batch } from "./ui/scope.js";

/** A message arrives about once a second; after three are missed, the view is marked as stale. */
const silenceMs = 4_000;
const retryFirstMs = 500;
/** A server that has come back is noticed within this time. */
const retryMaxMs = 3_000;
/** The polling interval of a hidden page. */
const pollEveryMs = 10_000;

type Handlers = { readonly [K in keyof StreamEvents]: (data: StreamEvents[K]) => void };

const handlers: Handlers = {
  history: (piece) => addHistory(piece.samples),
  sample: addSample,
  events: (page) => addEvents(page.events),
  nodes: (view) => cluster(view),
  layout: (view) => layout(view),
  workload: (view) => workload(view),
  hidden: (parts) => hidden(parts),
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
let isWanted = false;

/** Connects, and stays connected. */
export function startStream(): void {
  stopStream();
  isWanted = true;
  connect();
}

/** Closes the stream and polls instead. */
export function startPolling(): void {
  stopStream();
  const look = (): void => {
    api.cluster().then(
      (view) => {
        // If the stream has restarted meanwhile, its data is newer.
        if (!isWanted) cluster(view);
      },
      // Ignore the failure: the stream updates the page.
      () => undefined,
    );
  };
  look();
  pollTimer = setInterval(look, pollEveryMs);
}

export function stopStream(): void {
  isWanted = false;
  clearInterval(pollTimer);
  disconnect();
}

function connect(): void {
  disconnect();
  const opened = new EventSource("api/stream");
  source = opened;
  listen(opened, "history");
  listen(opened, "sample");
  listen(opened, "events");
  listen(opened, "nodes");
  listen(opened, "layout");
  listen(opened, "workload");
  listen(opened, "hidden");
  listen(opened, "key");
  opened.addEventListener("error", () => {
    connection("lost");
    if (opened.readyState === EventSource.CLOSED) retryLater();
  });
}

function disconnect(): void {
  clearTimeout(retryTimer);
  clearTimeout(silenceTimer);
  source?.close();
  source = undefined;
}

function listen<K extends keyof StreamEvents>(from: EventSource, name: K): void {
  from.addEventListener(name, (event: MessageEvent<string>) => {
    const data = JSON.parse(event.data) as StreamEvents[K];
    batch(() => {
      handlers[name](data);
      heardAtMs(Date.now());
      connection("live");
    });
    retryMs = retryFirstMs;
    watchSilence();
  });
}

/** Treats a connection that is open but silent as lost. */
function watchSilence(): void {
  clearTimeout(silenceTimer);
  silenceTimer = setTimeout(() => {
    connection("lost");
    retryLater();
  }, silenceMs);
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
    const answer = await api.about();
    if (!isWanted) return;
    about(answer);
    if (answer.authorised) connect();
    else loginNeeded(true);
  } catch {
    if (isWanted) retryLater();
  }
}
