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
/** Less would take one upload for a trend. A console that has just been opened knows the last 15 minutes. */
const observedMsMin = 10 * 60_000;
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
    const points = this.#diskSamples.flatMap((sample) => {
      const load = sampleOfNode(sample, node)?.load;
      return load && sample.atMs > nowMs - diskWindowMs ? [{ atMs: sample.atMs, load }] : [];
    });
    const [first, last] = [points[0], points.at(-1)];
    if (!first || !last || last.atMs - first.atMs < observedMsMin) return undefined;
    const observedMs = last.atMs - first.atMs;
    const grownBytes = ownGrowthBytes(first.load, last.load);
    const fullInMs = grownBytes > 0 ? Math.round((last.load.diskFreeBytes / grownBytes) * observedMs) : Infinity;
    return { fullInMs: fullInMs > forecastMsMax ? null : fullInMs, observedMs };
  }
}

/** Other programs write to the disk too, so its growth counts only as far as new chunks and records can explain it. */
function ownGrowthBytes(before: SampledLoad, after: SampledLoad): number {
  const recordBytesMax = Math.max(0, after.records - before.records) * inlineBytesMax;
  return Math.min(after.diskUsedBytes - before.diskUsedBytes, after.chunkBytes - before.chunkBytes + recordBytesMax);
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
