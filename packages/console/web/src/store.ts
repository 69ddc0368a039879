/** What the page knows of the cluster: filled by the stream, read by the views. */
import { signal } from "alien-signals";
import type {
  About,
  ClusterView,
  EventView,
  HiddenPart,
  LayoutView,
  LiveSample,
  OwnKey,
  WorkloadView,
} from "../../src/api/index.js";
import { untracked } from "./ui/scope.js";

/** The server keeps no more than 15 minutes either. */
export const historySeconds = 900;

/** The number of recent events that are kept; pages that need older ones load them. */
const eventsMax = 500;

export type Connection = "connecting" | "live" | "lost";

/** The server's `About`; undefined until it has answered. */
export const about = signal<About | undefined>(undefined);
/** The access key that is logged in; undefined in a cluster without TLS. */
export const ownKey = signal<OwnKey | undefined>(undefined);
export const connection = signal<Connection>("connecting");
/** When the last stream message arrived, by this machine's clock; undefined before the first. */
export const lastMessageAtMs = signal<number | undefined>(undefined);
export const cluster = signal<ClusterView | undefined>(undefined);
export const layout = signal<LayoutView | undefined>(undefined);
export const workload = signal<WorkloadView | undefined>(undefined);
/** What the access key may not see. */
export const hiddenParts = signal<readonly HiddenPart[]>([]);
/** The cluster's recent events, newest first. */
export const events = signal<readonly EventView[]>([]);
/** One sample per second, oldest first, at most {@link historySeconds}. */
export const samples = signal<readonly LiveSample[]>([]);
/** The newest sample, with its buckets and hot files. */
export const latestSample = signal<LiveSample | undefined>(undefined);

/** Keeps the samples that the page already has, because a restarted SuperNode may have fewer. */
export function addHistory(added: readonly LiveSample[]): void {
  const byTime = new Map([...untracked(samples), ...added].map((sample) => [sample.atMs, sample]));
  samples([...byTime.values()].sort((a, b) => a.atMs - b.atMs).slice(-historySeconds));
}

/** Drops any later samples, which are from before the clock was set back. */
export function addSample(sample: LiveSample): void {
  samples([...untracked(samples).filter(({ atMs }) => atMs < sample.atMs), sample].slice(-historySeconds));
  latestSample(sample);
}

export function addEvents(added: readonly EventView[]): void {
  const existing = untracked(events);
  const newestId = existing[0]?.id ?? 0;
  const newEvents = added.filter(({ id }) => id > newestId);
  if (newEvents.length > 0) events([...newEvents, ...existing].slice(0, eventsMax));
}
