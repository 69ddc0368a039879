/** Combines the one-second samples of a machine's DataNodes into figures for the machine. */
import type { LiveSample, NodeSample } from "../../../../src/api/index.js";

/** Reads one figure of a machine from a sample. Returns null if none of its DataNodes reported the figure. */
export type Reading = (sample: LiveSample, members: readonly number[]) => number | null;

const indexes = new WeakMap<LiveSample, ReadonlyMap<number, NodeSample>>();

/** Indexes a sample's nodes by id, because every sparkline looks them up once a second. */
function byNode(sample: LiveSample): ReadonlyMap<number, NodeSample> {
  const index = indexes.get(sample) ?? new Map(sample.nodes.map((node) => [node.node, node]));
  indexes.set(sample, index);
  return index;
}

function reading(
  combine: (a: number, b: number) => number,
  read: (node: NodeSample) => number | null | undefined,
): Reading {
  return (sample, members) => {
    let result: number | null = null;
    for (const id of members) {
      const node = byNode(sample).get(id);
      const value = node && read(node);
      if (typeof value === "number") result = combine(result ?? 0, value);
    }
    return result;
  };
}

const add = (a: number, b: number): number => a + b;

export const operationsOf = reading(add, ({ traffic }) => traffic?.answeredPerSecond);
export const errorsOf = reading(add, ({ traffic }) => traffic?.errorsPerSecond);
export const cpuOf = reading(add, ({ load }) => load?.cpuFraction);
export const p50Of = reading(Math.max, ({ traffic }) => traffic?.p50Ms);
export const p99Of = reading(Math.max, ({ traffic }) => traffic?.p99Ms);
export const stallOf = reading(Math.max, ({ load }) => load?.eventLoopDelayMs);
