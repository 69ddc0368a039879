/**
 * If a cluster has had several SuperNodes, rebuilding its store starts a new group, which must not happen while the old
 * group can still work. The operator supplies the new generation number, so the flags apply to one recovery only and
 * are harmless if left set.
 */
import { type Network, refused } from "@quorumfs/core";
import type { Group } from "@quorumfs/proto";
import { addressesOf } from "../group/group.js";
import { probe } from "../group/joining.js";
import type { NodeMemory } from "./memory.js";

export interface GenerationFacts {
  /** The generation that the operator gave; 0 if none was given. */
  readonly generation: number;
  readonly memories: readonly NodeMemory[];
  /** The group in this SuperNode's store. */
  readonly group: Group | undefined;
  readonly network: Network;
  readonly hasTls: boolean;
}

/**
 * @returns whether a new group must be founded
 * @throws QuorumError `precondition_failed`
 */
export async function checkGeneration(facts: GenerationFacts): Promise<boolean> {
  const { generation, memories, group } = facts;
  const published = memories.flatMap(({ cluster }) => cluster.superNodes ?? []);
  const current = Math.max(group?.generation ?? 0, ...published.map((one) => one.generation));
  // Generation 0 means that the cluster has never had a group of SuperNodes.
  if (current === 0) return false;
  const addresses = [...new Set([...addressesOf(group), ...published.flatMap((one) => one.addresses)])];
  const answers = await Promise.all(addresses.map((address) => probe(address, facts)));
  // One that has given up its vote cannot keep the old group alive.
  const running = addresses.filter((_, index) => {
    const answer = answers[index];
    return answer?.clusterId === memories[0]?.cluster.clusterId && !answer?.rejoining;
  });
  if (running.length > 0) {
    throw refused(
      `this cluster still has SuperNodes running at ${running.join(", ")}; use --join to add this one to them, ` +
        "or stop them first if their majority is lost for good",
    );
  }
  if (generation !== current + 1) {
    throw refused(
      `the SuperNodes of this cluster are at generation ${current}; if a majority of them is lost for good, ` +
        `start exactly one with --reseed-from and --generation ${current + 1}`,
    );
  }
  return true;
}
