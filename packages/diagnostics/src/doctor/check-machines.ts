/** Checks of clocks and disks. */
import { durationText } from "@quorumfs/core";
import { type Facts, nameIn } from "./facts.js";
import { error, type CheckResult, faultsOrOk, ok, warning } from "./finding.js";

// The cluster outvotes a wrong clock, but TLS and signed requests depend on it, and a second one may pause expiry.
const skewWarnMs = 1000;
const skewErrorMs = 60_000;

/** Compares each clock with the cluster's time or, if that is not agreed, with the median of all clocks. */
export function checkClocks({ status, superNode, processes }: Facts): readonly CheckResult[] {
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
        ? [{ owner: nameIn(status, node), aheadMs: process.clockAheadMs, uncertaintyMs: process.roundTripMs / 2, node }]
        : [],
    ),
  ];
  const agreedMs = processes.flatMap(({ process }) =>
    process?.time?.state === "agreed" ? process.clockAheadMs - process.time.machineAheadMs : [],
  );
  const medianMs = median(agreedMs.length > 0 ? agreedMs : clocks.map(({ aheadMs }) => aheadMs));
  const faults = clocks.flatMap(({ owner, aheadMs, uncertaintyMs, node }): readonly CheckResult[] => {
    const skewMs = aheadMs - medianMs;
    const minimumSkewMs = Math.abs(skewMs) - uncertaintyMs;
    if (minimumSkewMs < skewWarnMs) return [];
    const message = `the clock of ${owner} is ${skewText(Math.abs(skewMs))} ${skewMs > 0 ? "ahead" : "behind"}`;
    const advice = "set up chrony or systemd-timesyncd there";
    return [minimumSkewMs < skewErrorMs ? warning(message, advice, node) : error(message, advice, node)];
  });
  const refusals = processes
    .filter((answer) => answer.error?.details.clockDiffers === true)
    .map(({ node }) =>
      error(
        `the clock of ${nameIn(status, node)} is so far off that it refuses calls`,
        "correct it; no restart is needed",
        node,
      ),
    );
  const worstSkewMs = Math.max(...clocks.map(({ aheadMs }) => Math.abs(aheadMs - medianMs)));
  return faultsOrOk([...pausedExpiry(processes), ...faults, ...refusals], `all within ${skewText(worstSkewMs)}`);
}

function pausedExpiry(processes: Facts["processes"]): readonly CheckResult[] {
  const leapMs = processes.find(({ process }) => process?.time?.state === "leapt")?.process?.time?.machineAheadMs;
  if (leapMs !== undefined) {
    const leap =
      leapMs > 0 ? `${skewText(leapMs)} ahead, or the machine was off that long` : `${skewText(-leapMs)} back`;
    const advice = "if the clock is wrong, correct it; if it is right, run quorumfs time accept";
    return [error(`nothing expires: the clock of the only machine has leapt ${leap}`, advice)];
  }
  const nodes = processes.flatMap(({ node, process }) => (process?.time?.state === "disputed" ? node : []));
  if (nodes.length === 0) return [];
  const message = `nothing expires on ${nodes.length === 1 ? "node" : "nodes"} ${nodes.join(", ")}: no majority of machines agrees on the time`;
  return [warning(message, "correct the clocks, and start or remove the machines that are down; expiry then resumes")];
}

function skewText(ms: number): string {
  if (ms >= 3_600_000) return durationText(ms / 1000);
  return ms < 1000 ? `${ms.toFixed(0)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

// Thresholds for disk speed; the first two apply to the median fsync time. Every acknowledged write waits for W fsyncs.
const slowMs = 10;
const verySlowMs = 200;
const stallMs = 500;

export function checkDisks({ disks, status }: Facts): readonly CheckResult[] {
  if (!disks) return [ok("not measured (--no-disk)")];
  const faults = disks.flatMap(({ node, syncMs, error: failure }): readonly CheckResult[] => {
    const name = nameIn(status, node);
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
  if (measurements.length === 0)
    return faults.length > 0 ? faults : [warning("no disk could be measured", "try again when the DataNodes answer")];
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
