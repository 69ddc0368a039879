/** The headline figures: what is stored, and the last second. */
import { cluster, latestSample, samples } from "../../store.js";
import { figure } from "../../ui/figure.js";
import { formatBytes, formatMs, formatShort, noValue } from "../../ui/format.js";
import { h } from "../../ui/h.js";
import { type Stored, storedFigure } from "./stored.js";

export function figures(stored: Stored): HTMLElement {
  // Until the first live sample arrives, use the end of the history.
  const lastSample = () => latestSample() ?? samples().at(-1);
  const fromLastSample = (read: (sample: NonNullable<ReturnType<typeof lastSample>>) => string): (() => string) => {
    return () => {
      const sample = lastSample();
      return sample ? read(sample) : noValue;
    };
  };
  return h(
    "dl",
    { class: "figures live" },
    storedFigure(stored),
    figure(
      "Operations",
      fromLastSample(({ total }) => formatShort(total.answeredPerSecond)),
      "per second",
    ),
    figure(
      "Median latency",
      fromLastSample(({ total }) => formatMs(total.p50Ms ?? undefined)),
      fromLastSample(({ total }) => `p99 ${formatMs(total.p99Ms ?? undefined)}`),
    ),
    figure(
      "Errors",
      fromLastSample(({ total }) => formatShort(total.errorsPerSecond)),
      fromLastSample(({ total }) => `${formatShort(total.refusedPerSecond)} refused`),
    ),
    figure(
      "Read",
      fromLastSample(({ bytesReadPerSecond }) => formatBytes(bytesReadPerSecond)),
      "per second",
    ),
    figure(
      "Written",
      fromLastSample(({ bytesWrittenPerSecond }) => formatBytes(bytesWrittenPerSecond)),
      "per second",
    ),
    figure("DataNodes", nodesUp, () => `up; each file on ${cluster()?.replicas ?? noValue}`),
  );
}

function nodesUp(): string {
  const nodes = cluster()?.nodes;
  if (!nodes) return noValue;
  return `${nodes.filter(({ state }) => state === "up").length} of ${nodes.length}`;
}
