/** Asks a DataNode for the voting state of a file. */
import { type Clock, parseFileName, QuorumError } from "@quorumfs/core";
import { FileServiceService } from "@quorumfs/proto";
import type { ClusterView } from "../cluster/cluster-view.js";
import { type Explanation, toExplanation } from "../model/explanation.js";
import { toCallOptions } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";
import type { DataNodes } from "../routing/data-nodes.js";

export interface ExplainContext {
  readonly clock: Clock;
  readonly dataNodes: DataNodes;
  readonly view: ClusterView;
}

// A DataNode waits a second for each replica, and longer for chunks. A hung node must not use up the whole deadline.
const attemptTimeoutMs = 10_000;

/**
 * @throws QuorumError `invalid_argument`, `not_found` (no such bucket), `unavailable`, `resource_exhausted`,
 * `cancelled`
 */
export async function explainFile(
  context: ExplainContext,
  name: string,
  options: OperationOptions,
): Promise<Explanation> {
  const { clock, dataNodes, view } = context;
  const { bucket, path } = parseFileName(name);
  const { timeoutMs, ...rest } = toCallOptions(options);
  const replicas = view.replicasOf(view.bucketId(bucket), path);
  const deadlineMs = clock.nowMs() + timeoutMs;
  const tried: number[] = [];
  let lastError: QuorumError | undefined;
  for (;;) {
    const nowMs = clock.nowMs();
    // Nothing is written: `pickWriter` only picks the coordinator, preferring the replicas in their order.
    const target = dataNodes.pickWriter(replicas, tried, nowMs, undefined);
    if (!target || nowMs >= deadlineMs) throw lastError ?? noDataNodesError();
    tried.push(target.id);
    try {
      const call = { ...rest, timeoutMs: Math.min(attemptTimeoutMs, deadlineMs - nowMs) };
      const response = await target.bulk.channel.unary(FileServiceService.explain, { bucket, path }, call);
      return toExplanation({ name, bucket, path }, response);
    } catch (thrown) {
      lastError = QuorumError.from(thrown);
      if (!lastError.retryable) throw lastError;
    }
  }
}

function noDataNodesError(): QuorumError {
  return new QuorumError({ code: "unavailable", message: "the cluster has no DataNodes; start at least one" });
}
