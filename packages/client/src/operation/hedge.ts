/** Hedged reads: a read that is late is also sent to a second node, and the first useful answer wins. */
import { errorFromDetail } from "@quorumfs/rpc";
import { Attempt, type AttemptOwner, attemptTimeoutMs } from "./attempt.js";
import type { OperationDeps } from "./operation-deps.js";
import { type Answer, titleOf } from "./operation-spec.js";

/** @returns undefined if there is no suitable node, no time or no budget */
export function startHedge(
  { clock, dataNodes, hedgeBudget, log }: OperationDeps,
  read: {
    readonly owner: AttemptOwner;
    readonly lateAttempt: Attempt;
    readonly tried: readonly number[];
    readonly remainingMs: number;
  },
): Attempt | undefined {
  const { owner, lateAttempt, tried, remainingMs } = read;
  const { spec, kind } = owner;
  const nowMs = clock.nowMs();
  const target = dataNodes.pickHedge(spec.replicas, tried, nowMs, lateAttempt.target);
  if (!target || remainingMs <= 0 || !hedgeBudget.withdraw(nowMs)) return undefined;
  log.debug("operation.hedged", { operation: titleOf(spec), node: lateAttempt.target.id, second: target.id });
  spec.tracer?.recordHedge(target.id);
  // The timeout leaves room for a third attempt if both requests are lost.
  return new Attempt(owner, target, nowMs, Math.min(remainingMs, attemptTimeoutMs(target, kind)));
}

/** Whether any other node would give the same answer, so that the late attempt is not worth waiting for. */
export function isConclusive(answer: Answer | undefined): boolean {
  if (answer?.$case !== "error") return answer !== undefined;
  const { code } = errorFromDetail(answer.value);
  return code === "not_found" || code === "invalid_argument" || code === "permission_denied";
}
