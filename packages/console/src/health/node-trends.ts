/** Trends over time: whether a DataNode is slow, and how fast its disk is filling up. */
import { inlineBytesMax } from "@quorumfs/core";
import type { DiskForecast, LiveSample, NodeSample, SampledLoad } from "../api/index.js";

/** Long enough that a node which stalls now and then does not flicker between slow and up. */
const slowWindowMs = 30_000;
/**
 * A node is slow if its event loop was delayed by `delayMs` or more in at least `seconds` of the window's one-second
 * samples. A single pause, at the start or for garbage collection, is not worth a warning.
 */
const stallLimits = [
  { delayMs: 250, seconds: 2 },
  { delayMs: 100, seconds: 5 },
];
/**
 * A slow disk or link does not delay the event loop. So a node is also slow if, in at least `seconds` samples, its
 * median latency reached `medianMs` and was over `factor` times that of most other nodes.
 */
const lagLimit = { medianMs: 50, factor: 5, seconds: 5 };

const diskSampleEveryMs = 10_000;
const diskWindowMs = 60 * 60_000;
/** A console that has just been opened knows the last 15 minutes. */
const observedMsMin = 10 * 60_000;
/** The rate is the median of this many parts of the time, so that one large upload is no trend. */
const trendParts = 5;
/** Slower growth is noise. */
const forecastMsMax = 5 * 365 * 86_400_000;

export class NodeTrends {
  /** Every sample of the last `slowWindowMs`. */
  #recentSamples: readonly LiveSample[] = [];
  /** One sample per `diskSampleEveryMs`, over the last `diskWindowMs`. */
  #diskSamples: readonly LiveSample[] = [];

  /**
   * An out-of-order sample replaces all later ones: either the history is being sent again, or the clock was set back.
   */
  add(sample: LiveSample): void {
    const within = (samples: readonly LiveSample[], windowMs: number): readonly LiveSample[] =>
      samples.filter(({ atMs }) => atMs < sample.atMs && atMs > sample.atMs - windowMs);
    this.#recentSamples = [...within(this.#recentSamples, slowWindowMs), sample];
    const diskSamples = within(this.#diskSamples, diskWindowMs);
    const isDue = sample.atMs - (diskSamples.at(-1)?.atMs ?? -Infinity) >= diskSampleEveryMs;
    this.#diskSamples = isDue ? [...diskSamples, sample] : diskSamples;
  }

  /** @returns why the node counts as slow; undefined if it does not */
  slowness(node: number, nowMs: number): string | undefined {
    const recent = this.#recentSamples.filter(({ atMs }) => atMs > nowMs - slowWindowMs);
    const delays = recent.map((sample) => sampleOfNode(sample, node)?.load?.eventLoopDelayMs ?? 0);
    if (stallLimits.some(({ delayMs, seconds }) => delays.filter((delay) => delay >= delayMs).length >= seconds)) {
      return `it stalls for up to ${Math.round(Math.max(...delays))} ms at a time`;
    }
    const isLagging = recent.filter((sample) => lagsBehind(sample, node)).length >= lagLimit.seconds;
    return isLagging ? `it takes over ${lagLimit.factor} times as long to answer as the other nodes` : undefined;
  }

  forecast(node: number, nowMs: number): DiskForecast | undefined {
    const samples = this.#diskSamples.filter(
      (sample) => sample.atMs > nowMs - diskWindowMs && sampleOfNode(sample, node)?.load,
    );
    const [first, last] = [samples[0], samples.at(-1)];
    const load = last && sampleOfNode(last, node)?.load;
    if (!first || !load || last.atMs - first.atMs < observedMsMin) return undefined;
    const boundary = (part: number) => samples[Math.round((part * (samples.length - 1)) / trendParts)] ?? last;
    const rates = Array.from({ length: trendParts }, (_, part) => bytesPerMs(node, boundary(part), boundary(part + 1)));
    const median = rates.sort((a, b) => a - b)[Math.floor(trendParts / 2)] ?? 0;
    // Files that are written and soon deleted again leave the disk as it was.
    const rate = Math.min(median, bytesPerMs(node, first, last));
    const fullInMs = rate > 0 ? Math.round(load.diskFreeBytes / rate) : Infinity;
    return { fullInMs: fullInMs > forecastMsMax ? null : fullInMs, observedMs: last.atMs - first.atMs };
  }
}

/**
 * How fast a node's disk has filled. Other programs write to it too, so its growth counts only as far as new chunks and
 * records can explain it. Nodes whose disks have the very same size may share one, as after `npm start`.
 */
function bytesPerMs(node: number, from: LiveSample, to: LiveSample): number {
  const sizeOf = (load: SampledLoad): number => load.diskUsedBytes + load.diskFreeBytes;
  const changes = to.nodes.flatMap(({ node: id, load: after }) => {
    const before = sampleOfNode(from, id)?.load;
    return before && after ? [{ id, before, after }] : [];
  });
  const own = changes.find(({ id }) => id === node);
  if (!own || to.atMs === from.atMs) return 0;
  const explainedBytes = changes
    .filter(({ after }) => sizeOf(after) === sizeOf(own.after))
    .reduce((sum, { before, after }) => {
      const recordBytesMax = Math.max(0, after.records - before.records) * inlineBytesMax;
      return sum + after.chunkBytes - before.chunkBytes + recordBytesMax;
    }, 0);
  return Math.min(own.after.diskUsedBytes - own.before.diskUsedBytes, explainedBytes) / (to.atMs - from.atMs);
}

function sampleOfNode({ nodes }: LiveSample, id: number): NodeSample | undefined {
  return nodes.find(({ node }) => node === id);
}

function lagsBehind(sample: LiveSample, id: number): boolean {
  const ownMs = sampleOfNode(sample, id)?.traffic?.p50Ms ?? 0;
  if (ownMs < lagLimit.medianMs) return false;
  const otherLatenciesMs = sample.nodes.flatMap(({ node, traffic }) => (node === id ? [] : (traffic?.p50Ms ?? [])));
  return otherLatenciesMs.filter((otherMs) => ownMs > lagLimit.factor * otherMs).length > otherLatenciesMs.length / 2;
}
