/** What to do about DataNodes that are down or waiting, for `status`, `doctor` and the console. */
import type { ClusterStatus, NodeInfo, Placement } from "@quorumfs/client";
import { diagnose, nextStepText } from "@quorumfs/core";

const lostAdviceAfterMs = 60_000;

/** A node cannot come back from being declared lost, and a restart or a slow election makes it seem down for a while. */
export function mayBeLost({ stateSince }: NodeInfo, wallMs: number): boolean {
  return wallMs - stateSince.getTime() >= lostAdviceAfterMs;
}

/** Undefined if no DataNode needs an operator. */
export function nextStepOf(status: ClusterStatus, placement: Placement, wallMs: number): string | undefined {
  // An outdated SuperNode admits no node, so healthy ones look down.
  if (status.outdated) return undefined;
  const { nextStep } = diagnose(placement, status.nodes);
  return nextStep && nextStepText(nextStep, { mayBeLost: nextStep.nodes.every((node) => mayBeLost(node, wallMs)) });
}
