import type { ActivitySample, ClusterEvent } from "@quorumfs/client";
import { NodeState, OperationKind as Kind } from "@quorumfs/proto";
import { toActivitySample } from "@quorumfs/test-support/client-internals";
import { nodeOf, operationsOf } from "@quorumfs/test-support/client-fixtures";
import { MemoryCluster } from "./memory-cluster.js";
import type { TopData } from "../../src/top/top-state.js";

export const evil = "files/\u001b]0;owned\u0007\u001b[2J\u009b31m\u202etxt";

export function sampleOf(): ActivitySample {
  const gets = operationsOf(Kind.OPERATION_KIND_GET, { answered: 90, failed: 3, latencyCounts: [0, 0, 50, 40] });
  const bucket = { bucket: "files", reads: 90, writes: 5, lists: 1, failed: 3, bytesRead: 9000, bytesWritten: 0 };
  return toActivitySample(
    {
      atMs: Date.UTC(2026, 10, 20, 16, 43, 36),
      nodes: [
        nodeOf(1, {
          operations: [gets],
          buckets: [bucket],
          hotFiles: [{ bucket: "files", path: evil.slice("files/".length), readsPerSecond: 40, writesPerSecond: 2 }],
        }),
        nodeOf(2, { operations: [operationsOf(Kind.OPERATION_KIND_PUT, { answered: 5, refused: 7 })] }),
        nodeOf(3, undefined, NodeState.NODE_STATE_DOWN),
      ],
    },
    false,
  );
}

export function eventsOf(count: number): readonly ClusterEvent[] {
  return Array.from({ length: count }, (_, index) => ({
    id: count - index,
    at: new Date((count - index) * 1000),
    kind: "node.suspected",
    severity: "warning" as const,
    node: 3,
    message: `event ${count - index} of ${evil}`,
    fields: {},
  }));
}

export async function dataOf(): Promise<TopData> {
  const status = await new MemoryCluster().status();
  const zoned = status.nodes.map((node) => ({ ...node, zone: evil }));
  return {
    status: { ...status, nodes: zoned },
    sample: sampleOf(),
    history: [1, 2, 3],
    events: eventsOf(30),
    lastSampleAtMs: 0,
  };
}
