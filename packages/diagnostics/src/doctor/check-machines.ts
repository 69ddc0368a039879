/** Checks of clocks and disks. */
import { type Facts, shortName } from "./facts.js";
import { error, type Judgement, faultsOrOk, ok, warning } from "./finding.js";

// Clock skew does not affect voting, but it makes modification times, event times, retentions and file ages wrong.
const skewWarnMs = 1000;
const skewErrorMs = 60_000;

/** Compares each clock with the median of all clocks, including this machine's, to single out the wrong one. */
export function checkClocks({ superNode, processes }: Facts): readonly Judgement[] {
  const clocks: readonly {
    readonly who: string;
    readonly aheadMs: number;
    readonly uncertaintyMs: number;
    readonly node?: number;
  }[] = [
    { who: "this machine", aheadMs: 0, uncertaintyMs: 0 },
    { who: "the SuperNode", aheadMs: superNode.clockAheadMs, uncertaintyMs: superNode.roundTripMs / 2 },
    ...processes.flatMap(({ node, process }) =>
      process
        ? [{ who: `node ${node}`, aheadMs: process.clockAheadMs, uncertaintyMs: process.roundTripMs / 2, node }]
        : [],
    ),
  ];
  const middleMs = median(clocks.map(({ aheadMs }) => aheadMs));
  const faults = clocks.flatMap(({ who, aheadMs, uncertaintyMs, node }): readonly Judgement[] => {
    const differsMs = aheadMs - middleMs;
    const certainMs = Math.abs(differsMs) - uncertaintyMs;
    if (certainMs < skewWarnMs) return [];
    const message = `the clock of ${who} is ${skewText(Math.abs(differsMs))} ${differsMs > 0 ? "ahead" : "behind"}`;
    const advice = "set up chrony or systemd-timesyncd there; until then, file times and event times are wrong";
    return [certainMs < skewErrorMs ? warning(message, advice, node) : error(message, advice, node)];
  });
  const worst = Math.max(...clocks.map(({ aheadMs }) => Math.abs(aheadMs - middleMs)));
  return faultsOrOk(faults, `all within ${skewText(worst)}`);
}

function skewText(ms: number): string {
  return ms < 1000 ? `${ms.toFixed(0)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

// Thresholds for disk speed; the first two apply to the median fsync time. Every acknowledged write waits for W fsyncs.
const slowMs = 10;
const verySlowMs = 200;
const stallMs = 500;

export function checkDisks({ disks, status }: Facts): readonly Judgement[] {
  if (!disks) return [ok("not measured (--no-disk)")];
  const faults = disks.flatMap(({ node, syncMs, error: failure }): readonly Judgement[] => {
    const name = shortName(status.nodes.find(({ id }) => id === node) ?? { id: node });
    if (failure) {
      // Another check reports nodes that do not answer at all.
      if (failure.code === "unavailable" || failure.code === "cancelled") return [];
      if (failure.code === "permission_denied") {
        return [warning(`the disk of ${name} was not measured`, "use an access key with the right operate", node)];
      }
      return [
        failure.code === "resource_exhausted"
          ? warning(`the disk of ${name} was not measured: ${failure.message}`, "try again in a few seconds", node)
          : error(`the disk of ${name} is failing: ${failure.message}`, "check the disk and the log of the node", node),
      ];
    }
    const middle = median(syncMs);
    const longest = Math.max(0, ...syncMs);
    const took = `${name} takes ${msText(middle)} to make a small file durable, ${msText(longest)} at worst`;
    const advice = "every write waits for W disks: use SSDs with power-loss protection, not network or shared disks";
    if (middle >= verySlowMs) return [error(took, advice, node)];
    if (middle >= slowMs || longest >= stallMs) return [warning(took, advice, node)];
    return [];
  });
  const measured = disks.flatMap(({ syncMs }) => (syncMs && syncMs.length > 0 ? [syncMs] : []));
  if (measured.length === 0) return faultsOrOk(faults, "no disk could be measured");
  const slowest = Math.max(...measured.map(median));
  const worst = Math.max(...measured.flat());
  return faultsOrOk(
    faults,
    `fsync takes ${msText(slowest)} on the slowest of ${measured.length}, ${msText(worst)} at worst`,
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
