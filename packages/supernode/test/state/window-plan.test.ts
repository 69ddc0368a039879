import { describe, expect, test } from "@jest/globals";
import { firstLayout, type Layout, nodeId, type NodeId } from "@quorumfs/core";
import { ScanPart } from "@quorumfs/proto";
import { type PlanOptions, windowPlan, type WindowPlan } from "../../src/state/window-plan.js";

const nodesOf = (count: number): NodeId[] => Array.from({ length: count }, (_, index) => nodeId(index + 1));
const layoutOf = (count: number): Layout =>
  firstLayout(
    nodesOf(count).map((id) => ({ id, zone: "", weight: 1 })),
    3,
  );

const everything = { health: "any", heldBy: undefined, assignedTo: undefined, totalsOnly: false } as const;

function plan(layout: Layout, given: Partial<PlanOptions["query"]> = {}, away: readonly number[] = []): WindowPlan {
  return windowPlan({ layout, canAsk: (node) => !away.includes(node), query: { ...everything, ...given }, turn: 0 });
}

/** For each node, the number of partitions for which it is asked to send this part. */
function counts({ parts }: WindowPlan, part: number): number[] {
  return [...parts.values()].map((nodeParts) => nodeParts.filter((one) => one === part).length);
}

describe("plan of a state query", () => {
  test("with three nodes and N=3, one sends all rows and the others send digests", () => {
    const { onlyView, sources, ...rest } = plan(layoutOf(3));
    expect(onlyView?.reachable).toEqual(nodesOf(3));
    expect(sources).toBe(1);
    expect(counts({ onlyView, sources, ...rest }, ScanPart.SCAN_PART_ROWS)).toEqual([1024, 0, 0]);
    expect(counts({ onlyView, sources, ...rest }, ScanPart.SCAN_PART_DIGEST)).toEqual([0, 1024, 1024]);
  });

  test("nodes take turns in sending rows", () => {
    const layout = layoutOf(3);
    const leaders = [0, 1, 2].map(
      (turn) => [...windowPlan({ layout, canAsk: () => true, query: everything, turn }).parts.keys()][0],
    );
    expect(new Set(leaders).size).toBe(3);
  });

  test("with seven nodes and N=3, all replicas of each partition are asked, and one sends rows", () => {
    const layout = layoutOf(7);
    const { parts, views } = plan(layout);
    for (const [partition, { reachable }] of views.entries()) {
      const requestedNodes = [...parts].filter(([, some]) => some[partition] !== 0);
      expect(requestedNodes.map(([node]) => node).sort()).toEqual([...reachable]);
      expect(requestedNodes.filter(([, some]) => some[partition] === ScanPart.SCAN_PART_ROWS)).toHaveLength(1);
    }
  });

  test("a query for under-replicated files needs no rows while all nodes are up", () => {
    const healthy = plan(layoutOf(5), { health: "under_replicated" });
    expect(healthy.sources).toBe(0);
    expect(counts(healthy, ScanPart.SCAN_PART_ROWS)).toEqual([0, 0, 0, 0, 0]);
    expect(healthy.parts.size).toBe(5);
  });

  test("with a node down, exactly its partitions count as under-replicated", () => {
    const layout = layoutOf(5);
    const isAway = (partition: number): boolean => layout.partitions[partition]?.nodes.includes(nodeId(2)) === true;
    const rowsIn = ({ parts }: WindowPlan, partition: number): number =>
      [...parts.values()].filter((nodeParts) => nodeParts[partition] === ScanPart.SCAN_PART_ROWS).length;
    const lacking = plan(layout, { health: "under_replicated" }, [2]);
    const complete = plan(layout, { health: "complete" }, [2]);
    for (const partition of layout.partitions.keys()) {
      expect(rowsIn(lacking, partition)).toBe(isAway(partition) ? 1 : 0);
      expect(rowsIn(complete, partition)).toBe(isAway(partition) ? 0 : 1);
    }
    expect(lacking.parts.has(nodeId(2))).toBe(false);
  });

  test("a query for one node covers only its partitions; asking what a down node holds covers none", () => {
    const layout = layoutOf(5);
    const own = layout.partitions.filter(({ nodes }) => nodes.includes(nodeId(2))).length;
    const partitionsQueried = ({ parts }: WindowPlan): number =>
      layout.partitions.filter((_, partition) => [...parts.values()].some((some) => some[partition] !== 0)).length;
    expect(partitionsQueried(plan(layout, { heldBy: nodeId(2) }))).toBe(own);
    expect(partitionsQueried(plan(layout, { heldBy: nodeId(2) }, [2]))).toBe(0);
    expect(partitionsQueried(plan(layout, { assignedTo: nodeId(2) }, [2]))).toBe(own);
  });

  test("a query for totals asks for counts instead of rows", () => {
    const totals = plan(layoutOf(3), { totalsOnly: true });
    expect(counts(totals, ScanPart.SCAN_PART_COUNT)).toEqual([1024, 0, 0]);
    expect(counts(totals, ScanPart.SCAN_PART_ROWS)).toEqual([0, 0, 0]);
  });

  test("both groups of a moving partition are asked, and joining nodes do not count yet", () => {
    const still = layoutOf(4);
    const partitions = still.partitions.map(({ nodes, layout }) => {
      const joining = nodesOf(4).filter((node) => !nodes.includes(node) || node === nodes[0] || node === nodes[1]);
      return { nodes, joining, layout };
    });
    const joint = { ...still, number: 2, partitions };
    const { views } = plan(joint);
    expect(views.every(({ reachable }) => reachable.length === 4)).toBe(true);
    expect(plan(joint, { health: "under_replicated" }).sources).toBe(0);
    const third = joint.partitions[0]?.nodes[2] ?? 0;
    const lacking = plan(joint, { health: "under_replicated" }, [third]);
    expect([...lacking.parts.values()].some((nodeParts) => nodeParts[0] === ScanPart.SCAN_PART_ROWS)).toBe(true);
  });
});
