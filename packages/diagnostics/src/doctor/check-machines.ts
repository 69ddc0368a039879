/** Checks of clocks and disks. */
import { type Facts, shortName } from "./facts.js";
import { error, type CheckResult, faultsOrOk, ok, warning } from "./finding.js";

// Clock skew does not affect voting, but it makes modification times, event times, retentions and file ages wrong.
const skewWarnMs = 1000;
const skewErrorMs = 60_000;

/** Compares each clock with the median of all clocks, including this machine's, to single out the wrong one. */
export function checkClocks({ superNode, processes }: Facts): readonly CheckResult[] {
  const clocks: readonly {
    readonly owner: string;
    readonly aheadMs: number;
    readonly uncertaintyMs: number;
    readonly node?: number;
  }[] = [
    { owner: "this machine", aheadMs: 0, uncertaintyMs: 0 },
    { owner: "the SuperNode", aheadMs: superNode.clockAheadMs, uncertaintyMs: superNode.roundTripMs / 2 },
    ...processes.flatMap(({ node, process }) =>
      process
        ? [{ owner: `node ${node}`, aheadMs: process.clockAheadMs, uncertaintyMs: process.roundTripMs / 2, node }]
        : [],
    ),
  ];
  const medianMs = median(clocks.map(({ aheadMs }) => aheadMs));
  const faults = clocks.flatMap(({ owner, aheadMs, uncertaintyMs, node }): readonly CheckResult[] => {
    const skewMs = aheadMs - medianMs;
    const minimumSkewMs = Math.abs(skewMs) - uncertaintyMs;
    if (minimumSkewMs < skewWarnMs) return [];
    const message = `the clock of ${owner} is ${skewText(Math.abs(skewMs))} ${skewMs > 0 ? "ahead" : "behind"}`;
    const advice = "set up chrony or systemd-timesyncd there; until then, file times and event times are wrong";
    return [minimumSkewMs < skewErrorMs ? warning(message, advice, node) : error(message, advice, node)];
  });
  const worstSkewMs = Math.max(...clocks.map(({ aheadMs }) => Math.abs(aheadMs - medianMs)));
  return faultsOrOk(faults, `all within ${skewText(worstSkewMs)}`);
}

function skewText(ms: number): string {
  return ms < 1000 ? `${ms.toFixed(0)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

// Thresholds for disk speed; the first two apply to the median fsync time. Every acknowledged write waits for W fsyncs.
const slowMs = 10;
const verySlowMs = 200;
const stallMs = 500;

export function checkDisks({ disks, status }: Facts): readonly CheckResult[] {
  if (!disks) return [ok("not measured (--no-disk)")];
  const faults = disks.flatMap(({ node, syncMs, error: failure }): readonly CheckResult[] => {
    const name = shortName(status.nodes.find(({ id }) => id === node) ?? { id: node });
    if (failure) {
      // Another check reports nodes that do not answer at all.
      if (failure.code === "unavailable" || failure.code === "cancelled") return [];
      if (failure.code === "permission_denied") {
        return [warning(`the disk of ${name} was not measured`, "use an access key with the operate right", node)];
      }
      return [
        failure.code === "resource_exhausted"
          ? warning(`the disk of ${name} was not measured: ${failure.message}`, "try again in a few seconds", node)
          : error(`the disk of ${name} is failing: ${failure.message}`, "check the disk and the log of the node", node),
      ];
    }
    const medianMs = median(syncMs);
    const longestMs = Math.max(0, ...syncMs);
    const message = `${name} takes ${msText(medianMs)} to make a small file durable, ${msText(longestMs)} at worst`;
    const advice = "every write waits for W disks: use SSDs with power-loss protection, not network or shared disks";
    if (medianMs >= verySlowMs) return [error(message, advice, node)];
    if (medianMs >= slowMs || longestMs >= stallMs) return [warning(message, advice, node)];
    return [];
  });
  const measurements = disks.flatMap(({ syncMs }) => (syncMs && syncMs.length > 0 ? [syncMs] : []));
  if (measurements.length === 0) return faultsOrOk(faults, "no disk could be measured");
  const slowestMedianMs = Math.max(...measurements.map(median));
  const worstMs = Math.max(...measurements.flat());
  return faultsOrOk(
    faults,
    `fsync takes ${msText(slowestMedianMs)} on the slowest of ${measurements.length}, ${msText(worstMs)} at worst`,
  );
}

function msText(ms: number): string {
  return `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const upper = sorted[Math.floor(sorted.length / 2)] ?? 0;
  const lower = sorted[Math.floor((sorted.length - 1) / 2)] ?? 0;
  return (upper + lower) / 2;
}
