/**
 * How many threads serve S3, and how connections spread over them. Pure.
 *
 * A gateway of one thread serves on its main thread. From two on, that thread only accepts connections, because a
 * single machine's DataNode runs there too, and is then what limits the rate.
 */

/** What one thread has done between two samples. */
export interface Load {
  /** The share of the time in which its event loop did not wait, from 0 to 1. */
  readonly busy: number;
  /** Open connections on which bytes have moved. */
  readonly activeConnections: number;
}

export interface ThreadRange {
  readonly min: number;
  readonly max: number;
}

export interface Scale {
  readonly count: number;
  /** For how many samples in a row there were too few threads, or too many. At most one of these is above 0. */
  readonly shortSamples: number;
  readonly spareSamples: number;
  /** The most threads that any of the spare samples needed. */
  readonly neededMax: number;
}

export const sampleEveryMs = 1000;
/** A thread starts cold, so a burst is served better without it. */
const growAfterSamples = 3;
const shrinkAfterSamples = 120;
const growAboveBusy = 0.7;
/** Threads end only if the others would be less busy than this, which is well below what starts them again. */
const shrinkToBusy = 0.4;

/** What a machine's roles may take without further threads, and what each thread may add under load. */
const baseBytes = 768 * 2 ** 20;
const threadBytes = 256 * 2 ** 20;
const automaticMax = 16;

export function planThreads(
  wanted: number | "auto",
  machine: { readonly cores: number; readonly memoryBytes: number },
): ThreadRange {
  if (wanted !== "auto") return { min: wanted, max: wanted };
  // One core is left to the main thread and the DataNode.
  const fitting = Math.min(automaticMax, machine.cores - 1, (machine.memoryBytes - baseBytes) / threadBytes);
  return { min: 1, max: Math.max(1, Math.floor(fitting)) };
}

export function scaleOf(count: number): Scale {
  return { count, shortSamples: 0, spareSamples: 0, neededMax: 0 };
}

/** @param loads `others` are the further threads that take connections */
export function nextScale(
  scale: Scale,
  loads: { readonly main: Load; readonly others: readonly Load[] },
  range: ThreadRange,
): Scale {
  const { count } = scale;
  const { main, others } = loads;
  const serving = others.length > 0 ? others : [main];
  const busy = sum(serving.map((load) => load.busy));
  // A connection stays on one thread. This also keeps a DataNode's own work from starting any.
  const usefulMax = Math.min(range.max, sum(serving.map((load) => load.activeConnections)));
  if (busy >= growAboveBusy * count && usefulMax > count) {
    const shortSamples = scale.shortSamples + 1;
    return shortSamples < growAfterSamples
      ? { ...scaleOf(count), shortSamples }
      : scaleOf(Math.min(2 * count, usefulMax));
  }
  const wanted = busy + main.busy <= shrinkToBusy ? 1 : Math.max(2, Math.ceil(busy / shrinkToBusy));
  const neededMax = Math.max(range.min, scale.neededMax, Math.min(wanted, usefulMax));
  if (neededMax >= count) return scaleOf(count);
  const spareSamples = scale.spareSamples + 1;
  return spareSamples < shrinkAfterSamples ? { ...scaleOf(count), spareSamples, neededMax } : scaleOf(neededMax);
}

/** A new connection costs a handshake, so a thread may keep this much more than its share. */
const toleratedExcess = 0.1;

/** How many connections a thread should end, so that their clients connect to others. @param all includes `own` */
export function connectionsToShed(own: Load, all: readonly Load[]): number {
  const counts = all.map((load) => load.activeConnections);
  const mean = sum(counts) / counts.length;
  const excess = own.activeConnections - mean;
  const isUneven = excess > toleratedExcess * mean && own.activeConnections - Math.min(...counts) >= 2;
  return isUneven && own.busy >= shrinkToBusy / 2 ? Math.max(1, Math.floor(excess)) : 0;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
