import { describe, expect, test } from "@jest/globals";
import {
  type ChunkPlacement,
  isQuorumImpossible,
  hasQuorum,
  wouldHelpQuorum,
  weakestGroup,
} from "../../src/cluster/chunk-placement.js";

const one: ChunkPlacement = { groups: [{ nodes: [1, 2, 3], needed: 2 }], nodes: [1, 2, 3] };
const moving: ChunkPlacement = {
  groups: [
    { nodes: [1, 2, 3], needed: 2 },
    { nodes: [3, 4, 5], needed: 2 },
  ],
  nodes: [1, 2, 3, 4, 5],
};
const among =
  (...nodes: readonly number[]) =>
  (node: number) =>
    nodes.includes(node);

describe("the write quorum of a chunk", () => {
  const rows: readonly (readonly [string, ChunkPlacement, readonly number[], boolean])[] = [
    ["is reached with W copies in its only group", one, [1, 3], true],
    ["is not reached with fewer than W copies", one, [1], false],
    ["is not reached during a move with W copies in the old group only", moving, [1, 2, 3], false],
    ["is not reached during a move with W copies in the new group only", moving, [3, 4, 5], false],
    ["is reached during a move with W copies in each group, even if one counts for both", moving, [1, 3, 4], true],
    ["is not reached if the chunk has no known group", { groups: [], nodes: [] }, [1, 2, 3], false],
  ];
  test.each(rows)("%s", (_name, places, holders, safe) => {
    expect(hasQuorum(places, among(...holders))).toBe(safe);
  });

  test("is helped only by a copy on a node that lacks one, in a group that is short of its quorum", () => {
    const wanted = (node: number) => wouldHelpQuorum(moving, node, among(1, 2));
    expect([1, 2, 3, 4, 5].filter(wanted)).toEqual([3, 4, 5]);
  });

  test("reports the group that is furthest from its quorum", () => {
    expect(weakestGroup(moving, among(1, 2))).toEqual({ needed: 2, got: 0 });
    expect(weakestGroup(moving, among(3, 4))).toEqual({ needed: 2, got: 1 });
  });

  test("cannot be reached if too many nodes of any group have refused", () => {
    expect(isQuorumImpossible(moving, among(1))).toBe(false);
    expect(isQuorumImpossible(moving, among(4, 5))).toBe(true);
  });
});
